package restore

import (
	"context"
	"errors"
	"path"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// readyPlace refuses a place that can't take the data, before a service is stopped for
// them. A volume that is not there is still to be made, and has its place then; an engine
// that does not answer may be started by a step before.
func (e *Effects) readyPlace(ctx context.Context, d ports.DataRestore, held state.BackupData) error {
	if d.Host.MachineID == "" {
		return nil
	}
	h, err := e.Reach.Host(d.Node)
	if err != nil {
		return err
	}
	ready := func(place reach.DataLocation) error {
		if err := e.checkSymlinksUnchanged(ctx, h, d, held, place); err != nil {
			return err
		}
		if err := noStranger(e.checkTargetUnused(ctx, d, place)); err != nil {
			return err
		}
		r := hostRestore(d, place)
		r.File, r.Bytes, r.Files, r.Apart, r.Exclude = held.File, held.SizeOnDisk(), held.Files, held.Apart, held.Exclude
		return h.ReadyData(ctx, r)
	}
	if d.Kind != state.DataVolume {
		err = ready(reach.DataLocation{Path: d.Path})
	} else {
		err = e.readyVolume(ctx, d, held, ready)
	}
	if reach.IsEngineUnresponsive(err) {
		return nil
	}
	return err
}

func (e *Effects) readyVolume(ctx context.Context, d ports.DataRestore, held state.BackupData, ready func(reach.DataLocation) error) error {
	v, err := e.Reach.InspectVolume(ctx, d.Node, d.Volume)
	if err != nil {
		return err
	}
	v, now, err := volumeToCheck(v, d, held)
	if err != nil || !now {
		return err
	}
	return e.Reach.WithMountedVolume(ctx, d.Node, v, ready)
}

// volumeToCheck returns the volume that data will go into, and whether its place can be checked before the
// services are stopped. A plugin may mount a volume on one node at a time.
func volumeToCheck(found state.Volume, d ports.DataRestore, held state.BackupData) (v state.Volume, now bool, err error) {
	switch {
	case found.Looked != state.Absent:
		return found, found.Driver == "local", nil
	case reach.HasRedactedOptions(held):
		return found, false, notMakeable(d, optionsUnknown)
	}
	v = contents.VolumeToCreateForRestore(d, held)
	return v, v.BindDevice() != "", nil
}

// dataRestoreID is what one source of a restore is called on its host.
func dataRestoreID(d ports.DataRestore) string {
	return d.RestoreID + "." + d.Kind + "." + state.SafeFileName(d.Name)
}

// noStranger leaves of what unused tells the containers that are no service's: nothing
// takes those away, so that the services would be stopped in vain.
func noStranger(err error) error {
	var used *ports.DataUsedError
	if errors.As(err, &used) && len(used.Strangers) == 0 {
		return nil
	}
	return err
}

// LookData tells how the place of a volume or directory stands. A volume that is not there has no place.
func (e *Effects) LookData(ctx context.Context, d ports.DataRestore) (out ports.DataPlace, err error) {
	h, err := e.Reach.Host(d.Node)
	if err != nil {
		return out, err
	}
	if d.Kind == state.DataDatabase {
		seen, err := dumpRestoreRecord(h, d).Progress(ctx)
		return ports.DataPlace{Replaced: seen.Phase != "", Filled: !d.Gone}, err
	}
	err = e.inExistingPlace(ctx, h, d, func(place reach.DataLocation) error {
		seen, err := h.LookData(ctx, hostRestore(d, place))
		out = ports.DataPlace(seen)
		return err
	})
	return out, err
}

// ForgetData gives up what a restore has begun in one place.
func (e *Effects) ForgetData(ctx context.Context, d ports.DataRestore) (replaced bool, err error) {
	h, err := e.Reach.Host(d.Node)
	if err != nil {
		return false, err
	}
	if d.Kind == state.DataDatabase {
		left, err := dumpRestoreRecord(h, d).DiscardIfDatabaseUnchanged(ctx)
		return left.Phase != "", err
	}
	if d.Unmakes && d.Kind == state.DataVolume && path.Base(d.Path) == "_data" {
		if err := e.removeEmptyVolume(ctx, d); err != nil {
			return false, err
		}
	}
	err = e.inExistingPlace(ctx, h, d, func(place reach.DataLocation) (err error) {
		replaced, err = h.ForgetData(ctx, hostRestore(d, place))
		return err
	})
	return replaced, err
}

// removeEmptyVolume removes the volume at a restore's Path if that holds nothing. Without the host's record of the
// restore, a later plan would take it for one that has its data.
func (e *Effects) removeEmptyVolume(ctx context.Context, d ports.DataRestore) error {
	name := path.Base(path.Dir(d.Path))
	v, err := e.Reach.InspectVolume(ctx, d.Node, name)
	if err != nil || v.Looked == state.Absent || !v.Plain() {
		return err
	}
	d.Volume, d.Path = name, ""
	if place, err := e.LookData(ctx, d); err != nil || place.Filled || place.Replaced {
		return err
	}
	return e.Reach.GuardedEngine(ctx, d.Node, hostGuard(d), func(ctx context.Context, c *engine.Client) error { return c.RemoveVolume(ctx, name) })
}

// inExistingPlace is inPlace that makes no volume, and does not call use where there is none.
func (e *Effects) inExistingPlace(ctx context.Context, h host.Machine, d ports.DataRestore, use func(reach.DataLocation) error) error {
	switch {
	case d.Kind != state.DataVolume:
		return use(reach.DataLocation{Path: d.Path})
	case d.Path != "": // from the host's own record
		return e.Reach.WithRestoreTargetMounted(ctx, h, d.Node, dataRestoreID(d), func(m host.MountedVolume) error { return use(reach.DataLocation{Path: d.Path, Mounted: m}) })
	}
	v, err := e.Reach.InspectVolume(ctx, d.Node, d.Volume)
	if err != nil || v.Looked == state.Absent {
		return err
	}
	return e.Reach.WithMountedVolume(ctx, d.Node, v, use)
}

// hostRestore is the restore as its host knows it.
func hostRestore(d ports.DataRestore, place reach.DataLocation) host.DataRestore {
	return host.DataRestore{ID: dataRestoreID(d), Cluster: d.Cluster, Token: d.Token, LatestToken: d.LatestToken, MachineID: d.Host.MachineID,
		Place: place.Path, Mounted: place.Mounted, Fill: !d.Replace}
}

// StageData lays the data of a volume or directory beside their place.
func (e *Effects) StageData(ctx context.Context, d ports.DataRestore, progress func(ports.StoreProgress)) error {
	if d.OnlyStage = e.canStage(ctx, d); !d.OnlyStage {
		return e.ReadyData(ctx, d)
	}
	_, err := e.RestoreData(ctx, d, progress)
	return err
}

// canStage reports whether a place can be reached before the run's first step. A step may have to start its engine,
// and a plugin may mount a volume on one node at a time.
func (e *Effects) canStage(ctx context.Context, d ports.DataRestore) bool {
	if d.Dump != nil || d.Host.MachineID == "" || d.Host.Engine.Answered != state.Present {
		return false
	}
	if d.Kind != state.DataVolume {
		return true
	}
	if v, err := e.Reach.InspectVolume(ctx, d.Node, d.Volume); err != nil || v.Looked != state.Absent {
		return err == nil && v.Driver == "local"
	}
	repo, held, _, err := e.openSource(ctx, d)
	if err != nil {
		return false
	}
	defer func() { _ = repo.Close() }()
	return contents.VolumeToCreateForRestore(d, held).Driver == "local"
}

// treeOf returns the files of a source for a restore that fetches only those which differ. A part of a server's
// database is of no use, so all of one is set aside.
func treeOf(repo *repository.Repository, backup string, held state.BackupData, progress func(ports.StoreProgress)) *host.SnapshotTree {
	hasServer := len(held.Instances) > 0 || slices.ContainsFunc(held.Databases, func(db state.Database) bool { return db.Kind != state.SQLite })
	return &host.SnapshotTree{Source: repo.SourceTree(backup, held), ForbidsHardLinks: hasServer,
		Progress: func(bytes int64) { progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: bytes}) }}
}

// MakeDirectory makes an excluded directory again.
func (e *Effects) MakeDirectory(ctx context.Context, d ports.DataRestore, excluded state.ExcludedPath) error {
	return e.Reach.OnHost(d.Node, func(h host.Machine) error { return h.MakeDirectory(ctx, hostGuard(d), excluded) })
}

// makeParents makes the missing directories above a found directory with their former owners, each once in a run.
func (e *Effects) makeParents(ctx context.Context, d ports.DataRestore, held state.BackupData) error {
	if held.Layout == nil || d.Path != held.Subject() {
		return nil
	}
	for _, p := range held.Layout.Parents {
		key := [2]string{d.Node, p.Path}
		if _, isThere := e.parents.Load(key); isThere {
			continue
		}
		if err := e.MakeDirectory(ctx, d, state.ExcludedPath{Path: p.Path, Owner: p.Owner, Mode: p.Mode}); err != nil {
			return err
		}
		e.parents.Store(key, true)
	}
	return nil
}

// MakeVolume makes a shared volume on a node that does not restore its data.
func (e *Effects) MakeVolume(ctx context.Context, d ports.DataRestore) error {
	repo, held, _, err := e.openSource(ctx, d)
	if err != nil {
		return err
	}
	defer repo.Close()
	return e.Reach.GuardedEngine(ctx, d.Node, hostGuard(d), func(ctx context.Context, c *engine.Client) error {
		_, err := volumeOf(ctx, c, d, held)
		return err
	})
}
