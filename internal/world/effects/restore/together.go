package restore

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// maxConcurrentVolumeCreates is the number of volumes that are created concurrently on one engine.
const maxConcurrentVolumeCreates = 16

func hostGuard(d ports.DataRestore) host.Guard {
	return hostRestore(d, reach.DataLocation{}).Guard()
}

// UnpackTogether stages the data of several sources on one node in a single transfer. Each source is unpacked next to
// its empty target directory, and a source that was skipped has no Place in the result. All sources must come from one
// repository.
func (e *Effects) UnpackTogether(
	ctx context.Context, list []ports.DataRestore, progress func(ports.StoreProgress),
) ([]ports.Unpacked, error) {
	h, err := e.Reach.Host(list[0].Node)
	if err != nil {
		return nil, err
	}
	repo, err := e.Reach.OpenRepositoryWith(ctx, list[0].Repository, func(o *repository.Options) {
		o.Cache, o.Reuse = &e.Reach.Cache, repository.ReuseAnswers
	})
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	var total atomic.Int64
	counter := func() func(ports.StoreProgress) { // adds up the transfers, each of which counts from 0
		var counted atomic.Int64
		return func(p ports.StoreProgress) {
			progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: total.Add(p.Bytes - counted.Swap(p.Bytes))})
		}
	}
	all, held := make([]host.RestoreWithArchive, len(list)), make([]state.BackupData, len(list))
	for i, d := range list {
		if all[i], held[i], err = e.prepareUnpackInstructions(ctx, repo, d, counter()); err != nil {
			return nil, err
		}
	}
	if _, err := h.EnsureHelper(ctx); err != nil { // fails before any volume is created
		return nil, err
	}
	made, err := e.ensurePlainLocalVolumes(ctx, list, held, all)
	var begun host.EmptyTargetRestoreBatch
	var adopted []string
	if err == nil {
		restores := lists.Map(all, func(u host.RestoreWithArchive) host.DataRestore { return u.DataRestore })
		adopted = e.stageFromAdvanceCopies(ctx, repo, list, restores, counter())
		begun, err = h.BeginRestoreBatch(ctx, all)
	}
	e.removeUnrecordedVolumes(ctx, list, made, slices.Concat(adopted, begun.RestoreIDs()))
	if err != nil {
		return nil, err
	}
	volumes := lists.Filter(list, func(d ports.DataRestore) bool { return d.Kind == state.DataVolume })
	var holding sync.WaitGroup
	holding.Go(func() {
		e.holdVolumes(ctx, list[0], lists.Map(volumes, func(d ports.DataRestore) string { return d.Volume }))
	})
	unpackedIDs, err := h.UnpackRestoreBatch(ctx, begun)
	holding.Wait()
	out := make([]ports.Unpacked, len(list))
	for i, u := range all {
		if slices.Contains(unpackedIDs, u.ID) {
			out[i] = ports.Unpacked{
				Place: u.Place, File: u.File, ObjectSHA256: u.SHA256, Files: u.Files, Bytes: held[i].Bytes,
			}
		}
	}
	return out, err
}

// prepareUnpackInstructions returns the instructions with which a host unpacks one source, and the backup's record of the
// source. It also creates the target's missing parent directories. A volume's directory is filled in later.
func (e *Effects) prepareUnpackInstructions(
	ctx context.Context, repo *repository.Repository, d ports.DataRestore, progress func(ports.StoreProgress),
) (host.RestoreWithArchive, state.BackupData, error) {
	held, stored, err := e.Contents.FindBackedUpSource(ctx, repo, d)
	if err != nil {
		return host.RestoreWithArchive{}, held, err
	}
	u := host.RestoreWithArchive{
		DataRestore: hostRestore(d, reach.DataLocation{Path: d.Path}),
		OpenArchive: openCounted(repo.OpenSourceTarStream, d.Backup, held, progress),
	}
	u.File = held.File
	u.Backup = d.Backup
	u.SHA256 = stored.SHA256
	u.Bytes = held.SizeOnDisk()
	u.Files = held.Files
	u.Unused = func(context.Context) error { return nil } // unpacking does not touch the target
	switch {
	case contents.IsPerFileResticSnapshot(stored) && e.Reach.DirectAccessByRepository[d.Repository]:
		u.Snapshot = directSnapshot(repo, d.Backup, stored, progress)
	case contents.IsPerFileResticSnapshot(stored):
		u.Snapshot = servedSnapshot(repo, d.Backup, stored, progress)
	}
	return u, held, e.makeParents(ctx, d, held)
}

// ensurePlainLocalVolumes creates the missing volumes that are plain local ones, and sets each plain volume's directory as
// its target in all. Other volumes get no target. It reports for each source whether its volume was created.
func (e *Effects) ensurePlainLocalVolumes(
	ctx context.Context, list []ports.DataRestore, held []state.BackupData, all []host.RestoreWithArchive,
) (isMade []bool, err error) {
	isMade = make([]bool, len(list))
	var volumes []int
	for i, d := range list {
		if d.Kind != state.DataVolume {
			continue
		}
		all[i].Place = ""
		if contents.VolumeToCreateForRestore(d, held[i]).Plain() {
			volumes = append(volumes, i)
		}
	}
	if len(volumes) == 0 {
		return isMade, nil
	}
	guard := hostGuard(list[0])
	return isMade, e.Reach.GuardedEngine(ctx, list[0].Node, guard, func(ctx context.Context, c *engine.Client) error {
		// Errors are ignored here, because each volume's own step reports them later.
		found := make([]state.Volume, len(list))
		inspect := func(some []int) {
			_, _ = keepalive.Map(ctx, some, func(ctx context.Context, i int) (struct{}, error) {
				found[i], _ = c.Volume(ctx, list[i].Volume)
				return struct{}{}, nil
			})
		}
		inspect(volumes)
		missing := lists.Filter(volumes, func(i int) bool {
			return found[i].Looked == state.Absent && !reach.HasRedactedOptions(held[i])
		})
		parallel.Each(missing, maxConcurrentVolumeCreates, func(i int) {
			isMade[i] = true
			_ = c.CreateVolume(ctx, contents.VolumeToCreateForRestore(list[i], held[i]))
		})
		inspect(missing)
		for _, i := range volumes {
			if v := found[i]; v.Looked == state.Present && v.Plain() {
				all[i].Place = v.Mountpoint
			}
		}
		return nil
	})
}

// removeUnrecordedVolumes removes the volumes that were just created, but whose restores the host has not recorded as
// begun. Without that record, a later plan would assume that the empty volume has its data.
func (e *Effects) removeUnrecordedVolumes(ctx context.Context, list []ports.DataRestore, isMade []bool, begun []string) {
	for i, d := range list {
		if isMade[i] && !slices.Contains(begun, dataRestoreID(d)) {
			err := e.Reach.OnEngineFor(context.WithoutCancel(ctx), d.Node, reach.SlowEngineCallTimeout,
				func(ctx context.Context, c *engine.Client) error { return c.RemoveVolume(ctx, d.Volume) })
			if reach.IsEngineUnresponsive(err) {
				return
			}
		}
	}
}

// FillTogether moves the data that UnpackTogether has staged into those target directories that are still empty and
// unused. It reports for each source whether its target was filled.
func (e *Effects) FillTogether(
	ctx context.Context, list []ports.DataRestore, unpacked []ports.Unpacked,
) (isFilled []bool, err error) {
	h, err := e.Reach.Host(list[0].Node)
	if err != nil {
		return nil, err
	}
	places := make([]engine.Place, len(list))
	for i, d := range list {
		places[i] = engine.Place{Volume: d.Volume, Path: unpacked[i].Place}
	}
	var filled []string
	err = h.Guarded(ctx, hostGuard(list[0]), func(ctx context.Context) error {
		users, err := e.findContainersAndProcessesUsing(ctx, list[0].Node, list[0].Host.MachineID, places, false)
		if err != nil {
			return err
		}
		var unused []host.DataRestore
		for i, d := range list {
			if len(users[i]) > 0 {
				continue
			}
			if err := d.Replacing(); err != nil {
				return err
			}
			r := hostRestore(d, reach.DataLocation{Path: unpacked[i].Place})
			r.File, r.Backup, r.SHA256 = unpacked[i].File, d.Backup, unpacked[i].ObjectSHA256
			unused = append(unused, r)
		}
		if len(unused) > 0 {
			filled, err = h.FinishRestoreBatch(ctx, unused)
		}
		return err
	})
	return lists.Map(list, func(d ports.DataRestore) bool { return slices.Contains(filled, dataRestoreID(d)) }), err
}
