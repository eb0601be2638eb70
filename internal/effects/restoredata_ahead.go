package effects

import (
	"context"
	"io"
	"path"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/helper/changes"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

var _ ports.AheadCopier = (*World)(nil)

// copyKey names the copy of a source by its place.
func copyKey(d ports.DataRestore) string {
	if d.Kind == state.DataVolume {
		return state.CopyKey(d.Kind, d.Volume)
	}
	return state.CopyKey(d.Kind, d.Path)
}

// aheadCopy is a copy on its way to the state of a backup.
type aheadCopy struct {
	host.Copy
	backup    string
	held      state.BackupData
	isCurrent bool
}

// copyUpdate brings the copies of one node to the state of their backups.
type copyUpdate struct {
	host     *host.Host
	guard    host.Guard
	repo     *repository.Repository
	progress func(ports.StoreProgress)
	copies   []*aheadCopy

	files, bytes int64 // that were transferred
	read         int64 // from the repository
}

// add adds a source, unless no snapshot has it in a folder.
func (u *copyUpdate) add(d ports.DataRestore, r host.DataRestore, held state.BackupData) {
	if held.Folder != "" && held.Inside == nil && held.Dump == nil && r.Place != "" && r.Mounted.Name == "" {
		u.copies = append(u.copies, &aheadCopy{Copy: r.CopyOrder(copyKey(d)), backup: d.Backup, held: held})
	}
}

// run edits the copies, which hold what the host has recorded.
func (u *copyUpdate) run(ctx context.Context, recorded []host.Copy) error {
	for _, c := range u.copies {
		c.Holds = lists.Find(recorded, func(o host.Copy) bool { return o.Key == c.Key }).Holds
	}
	for _, some := range words.Alike(u.copies, func(c *aheadCopy) string { return c.backup + "/" + c.held.Object }) {
		if err := u.edit(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// edit edits copies of one snapshot.
func (u *copyUpdate) edit(ctx context.Context, some []*aheadCopy) error {
	differences := lists.Map(some, func(c *aheadCopy) *repository.Difference {
		return &repository.Difference{Folder: c.held.Folder, IsStream: c.held.Stream, From: c.Holds}
	})
	delta, err := u.repo.Delta(ctx, some[0].backup, some[0].held.Object, differences)
	if err != nil {
		return err
	}
	var orders []host.Copy
	total := u.read
	for i, c := range some {
		d := differences[i]
		if c.Wanted, c.isCurrent = d.To, d.To != nil && d.Edit == nil; c.isCurrent {
			c.Wanted = c.Holds // it may differ in what no restore sets
		}
		if d.Edit == nil {
			continue
		}
		if d.Edit.Action == changes.Replace {
			d.Files, d.Bytes = c.held.Files, c.held.SizeOnDisk()
		}
		order := c.Copy
		order.Edit, order.Place.Folder, order.Place.Bytes = d.Edit, d.Folder, min(d.Bytes, c.held.SizeOnDisk())
		orders, total = append(orders, order), total+order.Place.Bytes
	}
	if len(orders) == 0 {
		return nil
	}
	edited, err := u.host.EditCopies(ctx, u.guard, orders, u.served(delta, total))
	for i, c := range some {
		if slices.ContainsFunc(edited, func(o host.Copy) bool { return o.Key == c.Key }) {
			c.isCurrent, u.files, u.bytes = true, u.files+differences[i].Files, u.bytes+differences[i].Bytes
		}
	}
	return err
}

func (u *copyUpdate) served(delta *repository.Delta, total int64) *host.ResticSnapshot {
	return &host.ResticSnapshot{ID: delta.ID, Serve: func(ctx context.Context, run func(context.Context, host.ResticLink) error) error {
		before := u.read
		reads := func(n int64) { // one call at a time
			u.read = before + n
			u.progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: u.read, Total: total})
		}
		return delta.Serve(ctx, reads, func(ctx context.Context, password string, conn io.ReadWriter) error {
			return run(ctx, host.ResticLink{Password: password, Conn: conn})
		})
	}}
}

// CopyAhead brings the copies that one node keeps for a move to the state of the requests' backup.
func (w *World) CopyAhead(ctx context.Context, list []ports.DataRestore, progress func(ports.StoreProgress)) (out ports.CopiedAhead, err error) {
	if len(list) == 0 {
		return out, nil
	}
	u := &copyUpdate{guard: guardOf(list[0]), progress: progress}
	if u.host, err = w.host(list[0].Node); err != nil {
		return out, err
	}
	if u.repo, err = w.repositoryToRestore(ctx, list[0].Repository); err != nil {
		return out, err
	}
	defer func() { _ = u.repo.Close() }()
	defer w.withoutCopies.Delete(list[0].Node)
	if err := w.addFuturePlaces(ctx, u, list); err != nil {
		return out, err
	}
	keys, err := u.host.CopyKeys(ctx, u.guard.Cluster)
	if err == nil && len(keys)+len(u.copies) > 0 {
		var kept []host.Copy
		if kept, err = u.host.KeepCopies(ctx, u.guard, lists.Map(u.copies, func(c *aheadCopy) string { return c.Key })); err == nil {
			err = u.run(ctx, kept)
		}
	}
	out.Files, out.Bytes = u.files, u.bytes
	for _, d := range list {
		if slices.ContainsFunc(u.copies, func(c *aheadCopy) bool { return c.isCurrent && c.Key == copyKey(d) }) {
			out.Sources++
		} else {
			out.LeftOut = append(out.LeftOut, d.Kind+"."+d.Name)
		}
	}
	return out, err
}

// addFuturePlaces adds the sources, each with the place that it has or will have.
func (w *World) addFuturePlaces(ctx context.Context, u *copyUpdate, list []ports.DataRestore) error {
	dataRoot := sync.OnceValues(func() (root string, err error) {
		err = w.onEngine(ctx, list[0].Node, func(ctx context.Context, c *engine.Client) error {
			info, err := c.Info(ctx)
			root = info.DataRoot
			return err
		})
		return root, err
	})
	for _, d := range list {
		held, _, err := w.heldData(ctx, u.repo, d)
		if err != nil {
			return err
		}
		place := d.Path
		if d.Kind == state.DataVolume {
			if place, err = w.futureDirectory(ctx, d, held, dataRoot); err != nil {
				return err
			}
		}
		u.add(d, hostRestore(d, dataPlace{path: place}), held)
	}
	return nil
}

// futureDirectory returns where a volume has or will have its files, "" where it is mounted only while it is used.
func (w *World) futureDirectory(ctx context.Context, d ports.DataRestore, held state.BackupData, dataRoot func() (string, error)) (string, error) {
	v, err := w.volume(ctx, d.Node, d.Volume)
	if err != nil || v.Looked != state.Absent {
		return v.Directory(), err
	}
	v = volumeAsHeld(d, held)
	root, err := dataRoot()
	v.Mountpoint = path.Join(root, "volumes", d.Volume, "_data")
	return v.Directory(), err
}

// DropAhead removes all of the cluster's copies from a node.
func (w *World) DropAhead(ctx context.Context, d ports.DataRestore) error {
	h, err := w.host(d.Node)
	if err != nil {
		return err
	}
	keys, err := h.CopyKeys(ctx, d.Cluster)
	if err == nil && len(keys) > 0 {
		_, err = h.KeepCopies(ctx, guardOf(d), nil)
	}
	return err
}

// copyKeys returns the keys of a node's copies, none where it can't be asked. A node without any is asked once.
func (w *World) copyKeys(ctx context.Context, d ports.DataRestore) []string {
	h, err := w.host(d.Node)
	if _, hasNone := w.withoutCopies.Load(d.Node); hasNone || err != nil || d.Host.MachineID == "" {
		return nil
	}
	keys, err := h.CopyKeys(ctx, d.Cluster)
	if err == nil && len(keys) == 0 {
		w.withoutCopies.Store(d.Node, true)
	}
	return keys
}

// adoptCopies makes the copies of some sources of a node the unpacked data of their restores, and returns the IDs of
// those. It reports no error: a restore transfers whatever is not unpacked.
func (w *World) adoptCopies(ctx context.Context, repo *repository.Repository, list []ports.DataRestore, restores []host.DataRestore, progress func(ports.StoreProgress)) []string {
	keys := w.copyKeys(ctx, list[0])
	u := &copyUpdate{guard: guardOf(list[0]), repo: repo, progress: progress}
	var useless []host.Copy
	for i, d := range list {
		if !slices.Contains(keys, copyKey(d)) || restores[i].Place == "" {
			continue
		}
		held, stored, err := w.heldData(ctx, repo, d)
		if err == nil && isTree(stored) {
			u.add(d, restores[i], held)
		} else if err == nil { // the files beside a stream are of no one moment
			useless = append(useless, host.Copy{Key: copyKey(d)})
		}
	}
	if len(u.copies)+len(useless) == 0 {
		return nil
	}
	u.host, _ = w.host(list[0].Node) // it has listed the keys
	if recorded, err := u.host.Copies(ctx, u.guard); err == nil {
		_ = u.run(ctx, recorded)
	}
	adopted, _ := u.host.AdoptCopies(ctx, u.guard, append(useless, lists.Map(u.copies, func(c *aheadCopy) host.Copy { return c.Copy })...))
	return adopted
}
