package effects

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/source"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

var _ ports.Data = (*World)(nil)

// QuiesceService takes the tasks of a service away through a manager.
func (w *World) QuiesceService(ctx context.Context, s ports.Shape) (scale string, err error) {
	err = w.tells(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		scale, err = c.QuiesceService(ctx, s.Service, s.Scale)
		return err
	})
	return scale, noService(s, err)
}

// ResumeService gives a service its scale back through a manager, and the hostname under which its data lie.
func (w *World) ResumeService(ctx context.Context, s ports.Shape) error {
	return noService(s, w.tells(ctx, s, func(ctx context.Context, c *engine.Client) error {
		search := c.Hostnames.Search
		c.Hostnames.Search = func(ctx context.Context, mounts []engine.WritableMount) ([]engine.DataName, error) {
			if !slices.ContainsFunc(mounts, isOfErlang) { // a search would lengthen every backup's downtime
				return nil, nil
			}
			return search(ctx, mounts)
		}
		return errors.Join(c.NameServices(ctx, []string{s.Service}), c.ResumeService(ctx, s.Service, s.Scale))
	}))
}

// ServiceQuiesced goes by the swarm's list of tasks.
func (w *World) ServiceQuiesced(ctx context.Context, s ports.Shape) (bool, string, error) {
	v, err := w.standing(ctx, s)
	if err != nil {
		return false, "", err
	}
	return quiesced(v)
}

// ServiceResumed tells whether the record is gone and all tasks run that can. Those that an
// update lacks which the swarm has stopped come by no waiting, nor do those that have done their work.
func (w *World) ServiceResumed(ctx context.Context, s ports.Shape) (bool, string, error) {
	v, err := w.standing(ctx, s)
	if err != nil {
		return false, "", err
	}
	done, seen := resumed(v)
	return done, seen, nil
}

func resumed(v engine.Standing) (done bool, seen string) {
	waits := v.Unplaced > 0 && v.Awaited != ""
	done = (v.Scale == "" || v.ScaledBack) && !waits && (v.Halted || v.Running+v.Unplaced+v.Ended >= v.Wanted)
	if done && v.Running >= v.Wanted {
		return true, ""
	}
	seen = fmt.Sprintf("%s runs %d of %d tasks", v.Name, v.Running, v.Wanted)
	switch {
	case v.Halted:
		seen += ", and the swarm has stopped its update"
	case waits:
		seen += fmt.Sprintf(": %s has its data, and is down", v.Awaited)
	case v.Unplaced > 0:
		seen += ", and the swarm finds no node for the others"
	case v.Ended > 0:
		seen += ", and the others have done their work"
	}
	return done, seen
}

func quiesced(v engine.Standing) (bool, string, error) {
	switch {
	case v.Scale+v.FormerScale == "" || v.ScaledBack:
		return false, "", &ports.NotAtRestError{Service: v.Name}
	case v.Alive > 0:
		return false, fmt.Sprintf("%s has tasks that have not ended: %d", v.Name, v.Alive), nil
	}
	return true, notAwaited(v), nil
}

// notAwaited says which tasks of a service are not waited for, "" for none.
func notAwaited(v engine.Standing) string {
	if len(v.Gone) == 0 {
		return ""
	}
	return fmt.Sprintf("the swarm sees %s as down, so the tasks of %s there are not waited for", words.List(v.Gone), v.Name)
}

func (w *World) standing(ctx context.Context, s ports.Shape) (v engine.Standing, err error) {
	err = w.asks(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		v, err = c.ServiceScale(ctx, s.Service, s.DataOn...)
		return err
	})
	return v, noService(s, err)
}

// RunDataCommand runs a command on the host as root, or in a container of a service there.
func (w *World) RunDataCommand(ctx context.Context, c ports.DataCommand) error {
	if c.Service == "" {
		h, err := w.host(c.Node)
		if err != nil {
			return err
		}
		return h.RunCommand(ctx, host.Guard{Cluster: c.Cluster, Token: c.Token, MachineID: c.Host.MachineID}, c.Args, c.Seconds)
	}
	limit := time.Duration(c.Seconds) * time.Second
	return w.onEngineFor(ctx, c.Node, limit, func(ctx context.Context, e *engine.Client) error {
		var out source.Head
		status, err := e.RunInService(ctx, c.Service, c.Args, &out)
		switch {
		case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return fmt.Errorf("it did not end within %s in a container of %s, where it may run on", limit, c.Service)
		case err != nil:
			return err
		case status != 0:
			return fmt.Errorf("it ended with %d in a container of %s: %s", status, c.Service, strings.Join(strings.Fields(out.String()), " "))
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
func (w *World) putData(ctx context.Context, writer *repository.Writer, manifest *state.Backup, list []ports.StoredData) error {
	if len(list) == 0 {
		return nil
	}
	var full []state.BackupData
	for _, d := range list {
		d.Data.Options = w.optionsOf(ctx, d.Data)
		full = append(full, d.Data)
		manifest.Data = append(manifest.Data, d.Data.Public())
	}
	text, err := json.MarshalIndent(full, "", "  ")
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	if err := archive.WriteTar(&packed, []archive.File{{Name: state.DataFile, Data: append(text, '\n'), Mode: 0o600}}); err != nil {
		return err
	}
	stored, err := writer.Put(ctx, state.DataObject, &packed, nil)
	manifest.Stored = append(manifest.Stored, stored)
	return err
}

// begun is a writer for a backup, with what was stored ahead of it.
func begun(ctx context.Context, repo *repository.Repository, id string, data []ports.StoredData) (*repository.Writer, error) {
	if len(data) == 0 {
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
