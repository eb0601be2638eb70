package restore

import (
	"context"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// PullAhead pulls an image by its digest onto a node ahead of a move's cut-over, unless the node has the image.
func (e *Effects) PullAhead(ctx context.Context, node, digest string) error {
	return e.Reach.OnEngineFor(ctx, node, time.Hour, func(ctx context.Context, c *engine.Client) error {
		return c.PullImageIfMissing(ctx, digest, "")
	})
}

// advanceCopyKey returns the key under which a host keeps the copy of a source that a move makes ahead of its cut-over.
// The key derives from the volume's name or the directory's path.
func advanceCopyKey(d ports.DataRestore) string {
	if d.Kind == state.DataVolume {
		return state.MovePrecopyKey(d.Kind, d.Volume)
	}
	return state.MovePrecopyKey(d.Kind, d.Path)
}

// advanceCopy is a copy of a source that a move keeps on a target node ahead of its cut-over, together with the backup
// that the copy is being updated to.
type advanceCopy struct {
	host.MoveCopyUpdate
	backupID string
	source   state.BackupData
}

// advanceCopyUpdater updates the copies that a move keeps on one node, so that they match their backups.
type advanceCopyUpdater struct {
	host     host.Machine
	guard    host.Guard
	repo     *repository.Repository
	progress func(ports.StoreProgress)
	copies   []*advanceCopy
}

// addIfCopyableAhead includes a source in the update. It skips sources that can't be copied ahead: those without their own
// folder in a restic snapshot, dumps, and those without a permanent directory on the host.
func (u *advanceCopyUpdater) addIfCopyableAhead(d ports.DataRestore, r host.DataRestore, held state.BackupData) {
	hasOwnFolder := held.Folder != "" && held.Inside == nil && held.Dump == nil
	hasPermanentPlace := r.Place != "" && r.Mounted.Name == ""
	if !hasOwnFolder || !hasPermanentPlace {
		return
	}
	r.File, r.Bytes = held.File, held.SizeOnDisk()
	u.copies = append(u.copies, &advanceCopy{
		MoveCopyUpdate: host.MoveCopyUpdate{MoveCopy: r.MoveCopyRequest(advanceCopyKey(d))}, backupID: d.Backup, source: held,
	})
}

// updateCopies transfers the changes to all copies. The caller sets isLast if a restore takes the copies over directly
// afterwards.
func (u *advanceCopyUpdater) updateCopies(ctx context.Context, isLast bool) error {
	var updates []*host.MoveCopyUpdate
	for _, some := range words.GroupBy(u.copies, func(c *advanceCopy) string { return c.backupID + "/" + c.source.Object }) {
		sources := lists.Map(some, func(c *advanceCopy) state.BackupData { return c.source })
		trees, versions, err := u.repo.SourceTreesAndVersions(ctx, some[0].backupID, sources)
		if err != nil {
			return err
		}
		for i, c := range some {
			c.Source, c.Wanted = trees[i], versions[i]
			if c.Wanted != nil {
				updates = append(updates, &c.MoveCopyUpdate)
			}
		}
	}
	return u.host.UpdateMoveCopies(ctx, u.guard, updates, isLast, func(bytes, total int64) {
		u.progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: bytes, Total: total})
	})
}

// CopyAhead copies sources from a backup to one target node ahead of a move's cut-over, or updates the existing copies,
// so that the later restore transfers only what has changed. It removes the node's copies of other sources.
func (e *Effects) CopyAhead(
	ctx context.Context, list []ports.DataRestore, progress func(ports.StoreProgress),
) (out ports.CopiedAhead, err error) {
	if len(list) == 0 {
		return out, nil
	}
	u := &advanceCopyUpdater{guard: hostGuard(list[0]), progress: progress}
	if u.host, err = e.Reach.Host(list[0].Node); err != nil {
		return out, err
	}
	if u.repo, err = e.Reach.OpenRepositoryForRestore(ctx, list[0].Repository); err != nil {
		return out, err
	}
	defer func() { _ = u.repo.Close() }()
	defer e.withoutCopies.Delete(list[0].Node)
	if err := e.addSourcesWithTargets(ctx, u, list); err != nil {
		return out, err
	}
	keys, err := u.host.ListMoveCopyKeys(ctx, u.guard.Cluster)
	if err == nil && len(keys) > 0 {
		err = u.host.RemoveMoveCopiesExcept(ctx, u.guard, lists.Map(u.copies, func(c *advanceCopy) string { return c.Key }))
	}
	if err == nil && len(u.copies) > 0 {
		if _, err = u.host.EnsureRestic(ctx); err == nil { // the cut-over needs restic for sources without a copy
			err = u.updateCopies(ctx, false)
		}
	}
	for _, d := range list {
		c := lists.Find(u.copies, func(c *advanceCopy) bool { return c.IsUpToDate && c.Key == advanceCopyKey(d) })
		if c != nil {
			out.Sources++
			out.Files += c.TransferStats.Files
			out.Bytes += c.TransferStats.Bytes
		} else {
			out.LeftOut = append(out.LeftOut, d.Kind+"."+d.Name)
		}
	}
	return out, err
}

// addSourcesWithTargets adds each source in list to u, with the host directory that holds its files now, or will hold
// them once its volume is created.
func (e *Effects) addSourcesWithTargets(ctx context.Context, u *advanceCopyUpdater, list []ports.DataRestore) error {
	dataRoot := sync.OnceValues(func() (string, error) {
		info, err := reach.QueryEngine(ctx, e.Reach, list[0].Node, reach.EngineCallTimeout, (*engine.Client).Info)
		return info.DataRoot, err
	})
	for _, d := range list {
		held, _, err := e.Contents.FindBackedUpSource(ctx, u.repo, d)
		if err != nil {
			return err
		}
		place := d.Path
		if d.Kind == state.DataVolume {
			if place, err = e.expectedVolumeDirectory(ctx, d, held, dataRoot); err != nil {
				return err
			}
		}
		u.addIfCopyableAhead(d, hostRestore(d, reach.DataLocation{Path: place}), held)
	}
	return nil
}

// expectedVolumeDirectory returns the host directory that holds a volume's files, or will hold them once the volume is
// created. It returns "" for a volume that is mounted only while it is in use.
func (e *Effects) expectedVolumeDirectory(
	ctx context.Context, d ports.DataRestore, held state.BackupData, dataRoot func() (string, error),
) (string, error) {
	v, err := e.Reach.InspectVolume(ctx, d.Node, d.Volume)
	if err != nil || v.Looked != state.Absent {
		return v.Directory(), err
	}
	v = contents.VolumeToCreateForRestore(d, held)
	root, err := dataRoot()
	v.Mountpoint = path.Join(root, "volumes", d.Volume, "_data")
	return v.Directory(), err
}

// DropAhead removes from a node all copies that this cluster has made ahead of a move's cut-over.
func (e *Effects) DropAhead(ctx context.Context, d ports.DataRestore) error {
	h, err := e.Reach.Host(d.Node)
	if err != nil {
		return err
	}
	keys, err := h.ListMoveCopyKeys(ctx, d.Cluster)
	if err == nil && len(keys) > 0 {
		err = h.RemoveMoveCopiesExcept(ctx, hostGuard(d), nil)
	}
	return err
}

// listAdvanceCopyKeys returns the keys of the copies that a move has made ahead on a node, or nil if the node can't be
// queried. A node without copies is queried only once.
func (e *Effects) listAdvanceCopyKeys(ctx context.Context, d ports.DataRestore) []string {
	h, err := e.Reach.Host(d.Node)
	_, hasNone := e.withoutCopies.Load(d.Node)
	if hasNone || err != nil || d.Host.MachineID == "" {
		return nil
	}
	keys, err := h.ListMoveCopyKeys(ctx, d.Cluster)
	if err == nil && len(keys) == 0 {
		e.withoutCopies.Store(d.Node, true)
	}
	return keys
}

// stageFromAdvanceCopies updates the copies that a move has made ahead for the given sources on one node, and turns
// them into the staged data of their restores. It returns the IDs of those restores. Errors are ignored, because a
// restore transfers whatever is not staged.
func (e *Effects) stageFromAdvanceCopies(
	ctx context.Context, repo *repository.Repository, list []ports.DataRestore, restores []host.DataRestore,
	progress func(ports.StoreProgress),
) []string {
	keys := e.listAdvanceCopyKeys(ctx, list[0])
	u := &advanceCopyUpdater{guard: hostGuard(list[0]), repo: repo, progress: progress}
	var useless []host.MoveCopy
	for i, d := range list {
		if !slices.Contains(keys, advanceCopyKey(d)) || restores[i].Place == "" {
			continue
		}
		held, stored, err := e.Contents.FindBackedUpSource(ctx, repo, d)
		if err == nil && contents.IsPerFileResticSnapshot(stored) {
			u.addIfCopyableAhead(d, restores[i], held)
		} else if err == nil { // the source is stored as a stream, so the copy's files are not from one moment
			useless = append(useless, host.MoveCopy{Key: advanceCopyKey(d)})
		}
	}
	if len(u.copies)+len(useless) == 0 {
		return nil
	}
	u.host, _ = e.Reach.Host(list[0].Node) // cannot fail, because the host has listed the keys
	_ = u.updateCopies(ctx, true)
	updated := lists.Map(u.copies, func(c *advanceCopy) host.MoveCopy { return c.MoveCopy })
	adopted, _ := u.host.AdoptMoveCopies(ctx, u.guard, append(useless, updated...))
	return adopted
}
