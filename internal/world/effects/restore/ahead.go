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
func (room *Effects) PullAhead(ctx context.Context, node, digest string) error {
	return room.Reach.OnEngineFor(ctx, node, time.Hour, func(ctx context.Context, c *engine.Client) error {
		return c.PullMissing(ctx, digest, "")
	})
}

// copyKey returns the key under which a host keeps the copy of a source that a move makes ahead of its cut-over. The
// key derives from the volume's name or the directory's path.
func copyKey(d ports.DataRestore) string {
	if d.Kind == state.DataVolume {
		return state.CopyKey(d.Kind, d.Volume)
	}
	return state.CopyKey(d.Kind, d.Path)
}

// aheadCopy is a copy of a source that a move keeps on a target node ahead of its cut-over, together with the backup
// that the copy is being updated to.
type aheadCopy struct {
	host.CopyUpdate
	backup string
	held   state.BackupData
}

// copyUpdate updates the copies that a move keeps on one node, so that they match their backups.
type copyUpdate struct {
	host     host.Machine
	guard    host.Guard
	repo     *repository.Repository
	progress func(ports.StoreProgress)
	copies   []*aheadCopy
}

// add includes a source in the update. It skips sources that can't be copied ahead: those without their own folder in a
// restic snapshot, dumps, and those without a permanent directory on the host.
func (u *copyUpdate) add(d ports.DataRestore, r host.DataRestore, held state.BackupData) {
	hasOwnFolder := held.Folder != "" && held.Inside == nil && held.Dump == nil
	hasPermanentPlace := r.Place != "" && r.Mounted.Name == ""
	if !hasOwnFolder || !hasPermanentPlace {
		return
	}
	r.File, r.Bytes = held.File, held.SizeOnDisk()
	u.copies = append(u.copies, &aheadCopy{
		CopyUpdate: host.CopyUpdate{Copy: r.CopyOrder(copyKey(d))}, backup: d.Backup, held: held,
	})
}

// run transfers the changes to all copies. The caller sets isLast if a restore takes the copies over directly
// afterwards.
func (u *copyUpdate) run(ctx context.Context, isLast bool) error {
	var updates []*host.CopyUpdate
	for _, some := range words.Alike(u.copies, func(c *aheadCopy) string { return c.backup + "/" + c.held.Object }) {
		sources := lists.Map(some, func(c *aheadCopy) state.BackupData { return c.held })
		trees, versions, err := u.repo.Trees(ctx, some[0].backup, sources)
		if err != nil {
			return err
		}
		for i, c := range some {
			c.Source, c.Wanted = trees[i], versions[i]
			if c.Wanted != nil {
				updates = append(updates, &c.CopyUpdate)
			}
		}
	}
	return u.host.UpdateCopies(ctx, u.guard, updates, isLast, func(bytes, total int64) {
		u.progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: bytes, Total: total})
	})
}

// CopyAhead copies sources from a backup to one target node ahead of a move's cut-over, or updates the existing copies,
// so that the later restore transfers only what has changed. It removes the node's copies of other sources.
func (room *Effects) CopyAhead(
	ctx context.Context, list []ports.DataRestore, progress func(ports.StoreProgress),
) (out ports.CopiedAhead, err error) {
	if len(list) == 0 {
		return out, nil
	}
	u := &copyUpdate{guard: guardOf(list[0]), progress: progress}
	if u.host, err = room.Reach.Host(list[0].Node); err != nil {
		return out, err
	}
	if u.repo, err = room.Reach.RepositoryToRestore(ctx, list[0].Repository); err != nil {
		return out, err
	}
	defer func() { _ = u.repo.Close() }()
	defer room.withoutCopies.Delete(list[0].Node)
	if err := room.addFuturePlaces(ctx, u, list); err != nil {
		return out, err
	}
	keys, err := u.host.CopyKeys(ctx, u.guard.Cluster)
	if err == nil && len(keys) > 0 {
		err = u.host.KeepCopies(ctx, u.guard, lists.Map(u.copies, func(c *aheadCopy) string { return c.Key }))
	}
	if err == nil && len(u.copies) > 0 {
		if _, err = u.host.Restic(ctx); err == nil { // the cut-over needs restic for sources without a copy
			err = u.run(ctx, false)
		}
	}
	for _, d := range list {
		c := lists.Find(u.copies, func(c *aheadCopy) bool { return c.IsCurrent && c.Key == copyKey(d) })
		if c != nil {
			out.Sources++
			out.Files += c.Transfer.Files
			out.Bytes += c.Transfer.Bytes
		} else {
			out.LeftOut = append(out.LeftOut, d.Kind+"."+d.Name)
		}
	}
	return out, err
}

// addFuturePlaces adds each source in list to u, with the host directory that holds its files now, or will hold them
// once its volume is created.
func (room *Effects) addFuturePlaces(ctx context.Context, u *copyUpdate, list []ports.DataRestore) error {
	dataRoot := sync.OnceValues(func() (string, error) {
		info, err := reach.FromEngine(ctx, room.Reach, list[0].Node, reach.CallTimeout, (*engine.Client).Info)
		return info.DataRoot, err
	})
	for _, d := range list {
		held, _, err := room.Contents.HeldData(ctx, u.repo, d)
		if err != nil {
			return err
		}
		place := d.Path
		if d.Kind == state.DataVolume {
			if place, err = room.futureDirectory(ctx, d, held, dataRoot); err != nil {
				return err
			}
		}
		u.add(d, hostRestore(d, reach.DataPlace{Path: place}), held)
	}
	return nil
}

// futureDirectory returns the host directory that holds a volume's files, or will hold them once the volume is created.
// It returns "" for a volume that is mounted only while it is in use.
func (room *Effects) futureDirectory(
	ctx context.Context, d ports.DataRestore, held state.BackupData, dataRoot func() (string, error),
) (string, error) {
	v, err := room.Reach.Volume(ctx, d.Node, d.Volume)
	if err != nil || v.Looked != state.Absent {
		return v.Directory(), err
	}
	v = contents.VolumeAsHeld(d, held)
	root, err := dataRoot()
	v.Mountpoint = path.Join(root, "volumes", d.Volume, "_data")
	return v.Directory(), err
}

// DropAhead removes from a node all copies that this cluster has made ahead of a move's cut-over.
func (room *Effects) DropAhead(ctx context.Context, d ports.DataRestore) error {
	h, err := room.Reach.Host(d.Node)
	if err != nil {
		return err
	}
	keys, err := h.CopyKeys(ctx, d.Cluster)
	if err == nil && len(keys) > 0 {
		err = h.KeepCopies(ctx, guardOf(d), nil)
	}
	return err
}

// copyKeys returns the keys of the copies that a move has made ahead on a node, or nil if the node can't be queried. A
// node without copies is queried only once.
func (room *Effects) copyKeys(ctx context.Context, d ports.DataRestore) []string {
	h, err := room.Reach.Host(d.Node)
	_, hasNone := room.withoutCopies.Load(d.Node)
	if hasNone || err != nil || d.Host.MachineID == "" {
		return nil
	}
	keys, err := h.CopyKeys(ctx, d.Cluster)
	if err == nil && len(keys) == 0 {
		room.withoutCopies.Store(d.Node, true)
	}
	return keys
}

// adoptCopies updates the copies that a move has made ahead for the given sources on one node, and turns them into the
// staged data of their restores. It returns the IDs of those restores. Errors are ignored, because a restore transfers
// whatever is not staged.
func (room *Effects) adoptCopies(
	ctx context.Context, repo *repository.Repository, list []ports.DataRestore, restores []host.DataRestore,
	progress func(ports.StoreProgress),
) []string {
	keys := room.copyKeys(ctx, list[0])
	u := &copyUpdate{guard: guardOf(list[0]), repo: repo, progress: progress}
	var useless []host.Copy
	for i, d := range list {
		if !slices.Contains(keys, copyKey(d)) || restores[i].Place == "" {
			continue
		}
		held, stored, err := room.Contents.HeldData(ctx, repo, d)
		if err == nil && contents.IsTree(stored) {
			u.add(d, restores[i], held)
		} else if err == nil { // the source is stored as a stream, so the copy's files are not from one moment
			useless = append(useless, host.Copy{Key: copyKey(d)})
		}
	}
	if len(u.copies)+len(useless) == 0 {
		return nil
	}
	u.host, _ = room.Reach.Host(list[0].Node) // cannot fail, because the host has listed the keys
	_ = u.run(ctx, true)
	updated := lists.Map(u.copies, func(c *aheadCopy) host.Copy { return c.Copy })
	adopted, _ := u.host.AdoptCopies(ctx, u.guard, append(useless, updated...))
	return adopted
}
