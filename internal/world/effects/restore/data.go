// Package restore does the steps that bring data, images, objects and containers back.
package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/scaling"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// Effects does the steps of restores.
type Effects struct {
	Reach    *reach.Reach
	Contents *contents.Reader
	Scaling  *scaling.Scaler
	Began    time.Time // of the run

	asides  asideList
	layers  imageLoadsByNode
	parents sync.Map // the directories that makeParents has dealt with, by node and path
	// withoutCopies has the names of the nodes that were seen to keep no copies for a move.
	withoutCopies sync.Map
	// salvaged has a salvagedSource for each damaged source, by repository, backup and source.
	salvaged sync.Map
	// staged has a stagedSource for each source that awaits SwapStaged, by stagedKey.
	staged sync.Map
	// mountSources has the sources of the mounts that containers were last seen to have, by node.
	mountSources sync.Map
}

// openSource opens the repository of a restore, and finds the source in its backup.
func (e *Effects) openSource(ctx context.Context, d ports.DataRestore) (repo *repository.Repository, held state.BackupData, stored state.StoredObject, err error) {
	if repo, err = e.Reach.OpenRepositoryForRestore(ctx, d.Repository); err == nil {
		if held, stored, err = e.Contents.FindBackedUpSource(ctx, repo, d); err != nil {
			_ = repo.Close()
		}
	}
	return repo, held, stored, err
}

// ReadyData reads an archive to its end and keeps nothing of it, and looks whether its
// place can take it. A snapshot of files is checked as by verify: to decrypt it here would take longer than its restore.
func (e *Effects) ReadyData(ctx context.Context, d ports.DataRestore) error {
	repo, held, stored, err := e.openSource(ctx, d)
	if err != nil {
		return err
	}
	defer repo.Close()
	if d.Dump == nil {
		if err := e.readyPlace(ctx, d, held); err != nil {
			return err
		}
	}
	if contents.IsPerFileResticSnapshot(stored) {
		return e.verifyOrSalvage(ctx, repo, d, held)
	}
	object, err := repo.OpenSource(ctx, d.Backup, held)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, object)
	return errors.Join(err, object.Close())
}

// RestoreData brings one volume or directory back.
func (e *Effects) RestoreData(ctx context.Context, d ports.DataRestore, progress func(ports.StoreProgress)) (ports.DataRestored, error) {
	var out ports.DataRestored
	repo, held, stored, err := e.openSource(ctx, d)
	if err != nil {
		return out, err
	}
	defer repo.Close()
	h, err := e.Reach.Host(d.Node)
	if err != nil {
		return out, err
	}
	open := openCounted(repo.OpenSource, d.Backup, held, progress)
	if d.Dump != nil {
		return e.restoreDump(ctx, d, dumpRestoreRecord(h, d), held.Bytes, open)
	}
	if d.OnlyStage && contents.IsPerFileResticSnapshot(stored) && !held.File {
		defer prepareStaging(ctx, h, repo, d.Backup, held)()
	}
	if err := e.makeParents(ctx, d, held); err != nil {
		return out, err
	}
	if err := h.MakeLinks(ctx, hostGuard(d), held.Links()); err != nil {
		return out, err
	}
	err = e.inPlace(ctx, d, held, func(place reach.DataLocation) error {
		if err := e.checkSymlinksUnchanged(ctx, h, d, held, place); err != nil {
			return err
		}
		if err := e.checkTargetUnused(ctx, d, place); err != nil && (!d.OnlyStage || noStranger(err) != nil) {
			return err
		}
		r := hostRestore(d, place)
		r.File, r.Backup, r.SHA256, r.Bytes, r.Files = held.File, d.Backup, stored.SHA256, held.SizeOnDisk(), held.Files
		r.Apart, r.Exclude, r.OnlyStage = held.Apart, held.Exclude, d.OnlyStage
		if contents.IsPerFileResticSnapshot(stored) {
			r.Snapshot = servedSnapshot(repo, d.Backup, stored, progress)
			r.Snapshot.Tree = treeOf(repo, d.Backup, held, progress)
		} else if held.Inside != nil && !held.Stream {
			r.Snapshot = &host.ResticSnapshot{ID: stored.SHA256, Tree: treeOf(repo, d.Backup, held, progress)}
		}
		r.Unused = func(ctx context.Context) error {
			if err := e.checkTargetUnused(ctx, d, place); err != nil {
				return err
			}
			if err := e.checkSymlinksUnchanged(ctx, h, d, held, place); err != nil {
				return err
			}
			return d.Replacing()
		}
		r = e.withReplaysAndScripts(r, d, held, progress)
		e.stageFromAdvanceCopies(ctx, repo, []ports.DataRestore{d}, []host.DataRestore{r}, progress)
		done, err := e.restoreOrSalvage(ctx, repo, h, d, held, r, progress)
		e.asides.add(d.Node, r, done.Asides)
		out = ports.DataRestored{Place: place.Path, Before: done.Before, Kept: done.Kept, Asides: done.Asides, Files: held.Files, Bytes: held.Bytes}
		if err != nil || done.Kept {
			return err
		}
		if d.OnlyStage && !done.Before {
			e.rememberStaged(stagedSource{request: d, held: held, place: place, onHost: r})
		}
		return e.setLogsAside(ctx, d, held)
	})
	return out, err
}

// prepareStaging puts the helper on a host, and opens a source's snapshot, while the target is still being checked. The
// staging reports a failure of either. The returned function ends both.
func prepareStaging(
	ctx context.Context, h host.Machine, repo *repository.Repository, backup string, held state.BackupData,
) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var preparing sync.WaitGroup
	preparing.Go(func() { _, _ = h.EnsureHelper(ctx) })
	preparing.Go(func() { repo.PreloadSource(ctx, backup, held) })
	return func() {
		cancel()
		preparing.Wait()
	}
}

// inPlace calls use with the place that the data belong into. A volume that is not there is made, as it was.
func (e *Effects) inPlace(ctx context.Context, d ports.DataRestore, held state.BackupData, use func(reach.DataLocation) error) error {
	if d.Kind != state.DataVolume {
		return use(reach.DataLocation{Path: d.Path})
	}
	v, err := e.Reach.InspectVolume(ctx, d.Node, d.Volume)
	isPlainVolume := err == nil && v.Looked == state.Present && v.Directory() != ""
	if !isPlainVolume { // to make or mount one needs the host's guard
		err = e.Reach.GuardedEngine(ctx, d.Node, hostGuard(d), func(ctx context.Context, c *engine.Client) (err error) {
			v, err = volumeOf(ctx, c, d, held)
			return err
		})
	}
	if err != nil {
		return err
	}
	if !isPlainVolume || !d.IsBeingHeld {
		e.holdVolumes(ctx, d, []string{v.Name})
	}
	return e.Reach.WithMountedVolume(ctx, d.Node, v, use)
}

// holdVolumes protects volumes of a restore from a prune until their applications have started.
func (e *Effects) holdVolumes(ctx context.Context, d ports.DataRestore, volumes []string) {
	if len(volumes) == 0 {
		return
	}
	if err := e.Scaling.StartHolders(ctx, d.Node, ports.PruneProtectionRequest{RestoreID: d.RestoreID, Volumes: volumes}); err != nil && d.Unheld != nil {
		d.Unheld(err)
	}
}

func volumeOf(ctx context.Context, c *engine.Client, d ports.DataRestore, held state.BackupData) (state.Volume, error) {
	v, err := c.Volume(ctx, d.Volume)
	if err != nil || v.Looked != state.Absent {
		return v, err
	}
	if reach.HasRedactedOptions(held) {
		return v, notMakeable(d, optionsUnknown)
	}
	err = c.CreateVolume(ctx, contents.VolumeToCreateForRestore(d, held))
	if reach.IsEngineUnresponsive(err) || ctx.Err() != nil {
		return v, cmp.Or(err, ctx.Err())
	}
	if err != nil {
		return v, notMakeable(d, err.Error())
	}
	if v, err = c.Volume(ctx, d.Volume); err == nil && v.Looked != state.Present {
		err = fmt.Errorf("the volume %s was removed right after it was created", d.Volume)
	}
	return v, err
}

const optionsUnknown = "the backup does not hold the options of its driver"

func notMakeable(d ports.DataRestore, why string) error {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.DataUnfit, Node: d.Node, Summary: "The volume " + d.Volume + " can't be restored",
		Detail: fmt.Sprintf("%s has no such volume, and it can't be recreated: %s.", d.Node, why),
		Remedy: "Create the volume on that node with the right driver and options, " +
			"then apply again: docker volume create " + d.Volume}
}

// sourceOpener is a repository's OpenSource or OpenSourceTarStream.
type sourceOpener func(ctx context.Context, backup string, held state.BackupData) (io.ReadCloser, error)

// openCounted returns a function that opens a source as an archive.
func openCounted(open sourceOpener, backup string, held state.BackupData, progress func(ports.StoreProgress)) func(context.Context) (io.ReadCloser, error) {
	return func(ctx context.Context) (io.ReadCloser, error) {
		object, err := open(ctx, backup, held)
		if err != nil {
			return nil, err
		}
		return readCounted(object, held.Bytes, progress), nil
	}
}

// readCounted tells how much of an archive was read.
func readCounted(r io.ReadCloser, total int64, progress func(ports.StoreProgress)) io.ReadCloser {
	a := &countedArchive{Closer: r, total: total, scale: 1}
	a.Reader = reach.NewProgressReader(r, ports.StageStore, total, func(p ports.StoreProgress) {
		p.Bytes = int64(float64(p.Bytes) * a.scale)
		progress(p)
	})
	return a
}

// countedArchive counts in plain bytes, also while it is read compressed.
type countedArchive struct {
	io.Reader
	io.Closer
	total int64
	scale float64
}

// StayCompressed is host.CompressedArchive's.
func (a *countedArchive) StayCompressed() (size int64) {
	if archive, can := a.Closer.(host.CompressedArchive); can {
		size = archive.StayCompressed()
	}
	if size > 0 {
		a.scale = float64(a.total) / float64(size)
	}
	return size
}

// Aliases asks each host of the places once.
func (e *Effects) Aliases(ctx context.Context, places []ports.DataRestore, dirs []string) (map[string][]string, error) {
	paths, machines := map[string][]string{}, map[string]string{}
	for _, d := range places {
		paths[d.Node], machines[d.Node] = append(paths[d.Node], d.Path), d.Host.MachineID
	}
	aliases := map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(paths)) {
		h, err := e.Reach.Host(node)
		if err != nil {
			return nil, err
		}
		byPlace, err := h.BesideEach(ctx, machines[node], paths[node], dirs)
		if err != nil {
			return nil, err
		}
		for _, names := range byPlace {
			for dir, name := range names {
				if name != dir && !slices.Contains(aliases[dir], name) {
					aliases[dir] = append(aliases[dir], name)
				}
			}
		}
	}
	return aliases, nil
}

// servedSnapshot returns the snapshot of a backup's object for a host to restore.
func servedSnapshot(repo *repository.Repository, backup string, o state.StoredObject, progress func(ports.StoreProgress)) *host.ResticSnapshot {
	reads := func(n int64) { progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: n}) }
	return &host.ResticSnapshot{ID: o.Snapshot.ID, TopLevelDataFolder: o.Snapshot.Folder, WithConnection: func(ctx context.Context, run func(context.Context, host.ResticConnection) error) error {
		return repo.ServeSnapshotToHost(ctx, backup, o.Name, reads, func(ctx context.Context, password string, conn io.ReadWriter) error {
			return run(ctx, host.ResticConnection{PasswordAndStorageSettings: password, Conn: conn})
		})
	}}
}

// directSnapshot is servedSnapshot for a host that reads from the storage itself. Its progress is repeated each second,
// also while nothing moves: restic ends by itself where the storage is silent.
func directSnapshot(repo *repository.Repository, backup string, o state.StoredObject, progress func(ports.StoreProgress)) *host.ResticSnapshot {
	return &host.ResticSnapshot{ID: o.Snapshot.ID, TopLevelDataFolder: o.Snapshot.Folder, WithConnection: func(ctx context.Context, run func(context.Context, host.ResticConnection) error) error {
		ctx, ended := context.WithCancel(ctx)
		defer ended()
		var written atomic.Int64
		go func() {
			for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
				progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: written.Load()})
			}
		}()
		return repo.RunDirectRestore(ctx, backup, o.Name, written.Store, func(ctx context.Context, login string, conn io.ReadWriter) error {
			return run(ctx, host.ResticConnection{PasswordAndStorageSettings: login, Conn: conn})
		})
	}}
}
