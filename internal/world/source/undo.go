package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// The sources of an undo are read while their users run. After the stop the helper copies what has changed since, and
// keeps that on the host (undo_host.go). Once the users run again, these copies override the entries of the first snapshot.

// undoRequest names the sources of an undo on the helper's host.
type undoRequest struct {
	BackupID string
	Folders  []string
}

// CatchChanges makes a host keep what has changed in the sources of an undo since they were read. It reports whether
// anything has.
func (r *Reader) CatchChanges(ctx context.Context, u ports.UndoOnHost, sources []state.BackupData) (bool, error) {
	q := undoRequest{BackupID: u.BackupID, Folders: lists.Map(sources, repository.SnapshotFolderName)}
	a, err := r.callHelperOnce(ctx, u, helperRequest{Catch: &q})
	if err == nil && !a.IsCaught {
		err = errUnexpectedHelperResponse
	}
	return a.HasChanges, err
}

// DropChanges removes what a host keeps for an undo.
func (r *Reader) DropChanges(ctx context.Context, u ports.UndoOnHost) error {
	_, err := r.callHelperOnce(ctx, u, helperRequest{DropCaught: u.BackupID})
	return err
}

// callHelperOnce starts a helper for one request. It waits neither for the helper's greeting nor for its end, since an
// application may be down meanwhile.
func (r *Reader) callHelperOnce(ctx context.Context, u ports.UndoOnHost, q helperRequest) (helperResponse, error) {
	h, err := r.access.Host(u.Node)
	if err != nil {
		return helperResponse{}, err
	}
	program, err := h.EnsureHelper(ctx)
	if err != nil {
		return helperResponse{}, err
	}
	helper, _ := launchHelper(ctx, h, u.MachineID, program)
	defer func() { go helper.close() }()
	return helper.call(ctx, q)
}

// StoreCaughtChanges stores those of an undo's sources for which a host keeps changes, under the ID of a backup that is still
// to be made. stored are the sources as the undo has them.
func (r *Reader) StoreCaughtChanges(
	ctx context.Context, u ports.UndoOnHost, repositoryName, newID string, stored []ports.StoredData,
	progress func(ports.StoreProgress),
) (_ []ports.StoredData, err error) {
	b := &snapshotBatch{Reader: *r, node: u.Node, machineID: u.MachineID, progress: progress, readingDone: make(chan struct{})}
	if b.host, err = r.access.Host(u.Node); err != nil {
		return nil, err
	}
	repo, err := r.openRepository(ctx, repositoryName)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	if b.helperPath, err = b.host.EnsureHelper(ctx); err != nil {
		return nil, err
	}
	b.helper, _ = launchHelper(ctx, b.host, b.machineID, b.helperPath)
	defer b.helper.close()
	opened := make(chan error, 1)
	go func() {
		password, err := b.host.EnsureResticPassword(ctx, b.machineID, repo.HostPasswordFileName(b.node), "")
		if err == nil {
			err = b.openResticRepository(ctx, repo, password)
		}
		opened <- err
	}()
	a, err := b.helper.call(ctx, helperRequest{PrepareCaught: u.BackupID})
	if err := errors.Join(err, <-opened); err != nil {
		return nil, err
	}
	b.helper.workDir = a.Dir
	defer b.resticRepo.QueueSmallUploads(ctx)()
	c := &restic.Composition{Host: b.node, Time: r.access.Now().UTC()}
	hasCopies := false
	for _, s := range stored {
		if caught, hasChanged := a.Caught[s.Data.Folder]; hasChanged && s.Data.Node == u.Node {
			it := newItemWithCaughtChanges(s, caught)
			b.items, c.Folders = append(b.items, it), append(c.Folders, it.snapshotFolder)
			hasCopies = hasCopies || caught.hasCopies()
		}
	}
	if len(b.items) == 0 || len(b.items) != len(a.Caught) {
		return nil, fmt.Errorf("the changes on %s are not those of backup %s", u.Node, u.BackupID)
	}
	if hasCopies {
		if c.ChangedFilesSnapshotID, err = b.runResticOnChangedFiles(ctx); err != nil {
			return nil, err
		}
	}
	if err := b.commitSnapshot(ctx, newID, c); err != nil {
		return nil, err
	}
	results := lists.Map(b.items, func(it *batchItem) ports.StoredData { return it.result })
	for i, f := range c.Folders {
		if f.MissingPath != "" {
			d := &results[i].Data
			d.Disturbed, d.Failure = true, f.MissingPath+" was moved away and back while it was read, and is not in the copy"
		}
	}
	return results, cmp.Or(lists.Map(b.items, func(it *batchItem) error { return it.err })...)
}

// newItemWithCaughtChanges returns the item of a stored source whose entries the caught changes override.
func newItemWithCaughtChanges(stored ports.StoredData, caught changeCheckResult) *batchItem {
	it := newItem(ports.DataRequest{Source: stored.Data})
	it.fileStats, it.result.Apart = caught.Census, stored.Apart
	it.recordEstimatedTarSize(caught.Size)
	d, folder := &it.result.Data, &it.snapshotFolder
	d.Consistency, d.Changed, d.Failure = state.DataQuiesced, false, ""
	folder.SourceSnapshotID, folder.RequiredEntryName = stored.Object.Snapshot.ID, caught.RootName
	for _, e := range caught.Changes {
		e.Path = path.Join(caught.RootName, e.Path)
		folder.OverridingEntries = append(folder.OverridingEntries, e)
	}
	return it
}

func (a changeCheckResult) hasCopies() bool {
	for _, e := range a.Changes {
		if e.Copy != "" {
			return true
		}
	}
	return false
}

// undoID returns the ID of the undo whose last changes to the item are caught later, or "".
func (it *batchItem) undoID() string {
	if it.req.AwaitsCatch {
		return it.req.ID
	}
	return ""
}
