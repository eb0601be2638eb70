package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/source"
)

// RunDataCommand runs a command on the host as root, or in a container of a service there.
func (room *Effects) RunDataCommand(ctx context.Context, c ports.DataCommand) error {
	if c.Service == "" {
		h, err := room.Reach.Host(c.Node)
		if err != nil {
			return err
		}
		return h.RunCommand(ctx, host.Guard{Cluster: c.Cluster, Token: c.Token, MachineID: c.Host.MachineID}, c.Args, c.Seconds)
	}
	limit := time.Duration(c.Seconds) * time.Second
	return room.Reach.OnEngineFor(ctx, c.Node, limit, func(ctx context.Context, e *engine.Client) error {
		var out source.HeadBuffer
		status, err := e.RunInService(ctx, c.Service, c.Args, &out)
		switch {
		case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return fmt.Errorf("it did not finish within %s in a container of %s, and may still be running", limit,
				c.Service)
		case err != nil:
			return err
		case status != 0:
			return fmt.Errorf("it exited with status %d in a container of %s: %s", status, c.Service,
				strings.Join(strings.Fields(out.String()), " "))
		}
		return nil
	})
}

// ahead are the objects of the data that was stored before the swarm's.
func ahead(list []ports.StoredData) []state.StoredObject {
	var objects []state.StoredObject
	for _, d := range list {
		if !d.Data.Missing && !slices.Contains(objects, d.Object) { // the sources of a node share theirs
			objects = append(objects, d.Object)
		}
	}
	return objects
}

// putData stores what is known of the data, which is too telling for the manifest, and
// gives the manifest what it may say.
func (room *Effects) putData(ctx context.Context, writer *repository.Writer, manifest *state.Backup, list []ports.StoredData) error {
	if len(list) == 0 {
		return nil
	}
	var full []state.BackupData
	for _, d := range list {
		d.Data.Options = room.Reach.UnredactedVolumeOptions(ctx, d.Data)
		full = append(full, d.Data)
		manifest.Data = append(manifest.Data, d.Data.Public())
	}
	text, err := json.MarshalIndent(full, "", "  ")
	if err != nil {
		return err
	}
	return reach.PutFilesAsArchive(ctx, writer, manifest, state.DataObject, archive.File{Name: state.DataFile, Data: append(text, '\n'), Mode: 0o600})
}

// begun is a writer for a backup, with what was stored ahead of it.
func begun(ctx context.Context, repo *repository.Repository, id string, data []ports.StoredData) (*repository.Writer, error) {
	if len(data) == 0 {
		if err := repo.RemoveIncomplete(ctx, id); err != nil {
			return nil, occupied(err)
		}
		return repo.Create(ctx, id)
	}
	writer, err := repo.Continue(ctx, id, ahead(data))
	if errors.Is(err, repoerr.ErrDigest) { // everything is to be read anew
		err = &ports.UnreadableError{Err: err}
	}
	return writer, occupied(err)
}

// occupied tells of a place whose storage keeps what a cut try left there.
func occupied(err error) error {
	if errors.Is(err, repoerr.ErrRetained) {
		return &ports.OccupiedError{Err: err}
	}
	return err
}

// StoreData is StoreTogether of one source.
func (room *Effects) StoreData(ctx context.Context, req ports.DataRequest, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	result := room.StoreTogether(ctx, []ports.DataRequest{req}, func(_ int, p ports.StoreProgress) { progress(p) })[0]
	return result.Stored, result.Err
}

// StoreTogether stores sources of one node.
func (room *Effects) StoreTogether(ctx context.Context, list []ports.DataRequest, progress func(int, ports.StoreProgress)) []ports.DataResult {
	results := room.Reach.Sources.StoreTogether(ctx, room.withSymlinkTargetsRecorded(ctx, list), progress)
	for i, r := range results {
		if errors.Is(r.Err, repoerr.ErrNoSpace) {
			results[i].Err = fmt.Errorf("%w: %w", ports.ErrRepositoryFull, r.Err)
		}
	}
	return results
}

// ReadyRestic is ports.Data's.
func (room *Effects) ReadyRestic(ctx context.Context, node string) error {
	if lack := room.Reach.Pool.LocalRestic().LackHere(); lack.Exists() {
		return host.MissingResticError(lack)
	}
	if node == "" {
		return nil
	}
	h, err := room.Reach.Host(node)
	if err != nil {
		return err
	}
	_, err = h.EnsureRestic(ctx)
	return err
}

// ReadShare is ports.Data's.
func (room *Effects) ReadShare(ctx context.Context, name, node string, progress func(ports.StoreProgress)) error {
	repo, err := room.Reach.OpenRepositoryForBackup(ctx, name, reach.WithReadBackProgress(progress))
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	return repo.ReadBackDailyPortion(ctx, node)
}
