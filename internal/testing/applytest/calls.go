package applytest

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// A call whose effect the world does not model is still a point of its hook, so that faults meet the paths of real runs.

func noEffect() error            { return nil }
func noEffectOnHost(*host) error { return nil }

// StoreTogether is ports.Data's. A fault of the call costs all sources, since they share one snapshot.
func (p *Process) StoreTogether(ctx context.Context, list []ports.DataRequest, progress func(int, ports.StoreProgress)) []ports.DataResult {
	results := make([]ports.DataResult, len(list))
	for i, r := range list {
		results[i].Stored, results[i].Err = p.StoreData(ctx, r, func(at ports.StoreProgress) { progress(i, at) })
	}
	if err := p.w.call("StoreTogether", list[0].Source.Node, noEffect); err != nil {
		return slices.Repeat([]ports.DataResult{{Err: err}}, len(list))
	}
	return results
}

func (p *Process) RestoreFiles(_ context.Context, d ports.DataRestore, paths []string, _ int64, _ func(ports.StoreProgress)) (out ports.FilesRestored, err error) {
	err = p.atHost("RestoreFiles", d.Shape, func(*host) error {
		if p.w.Damaged == d.Name {
			return errDamaged
		}
		out.Added = len(paths)
		return nil
	})
	return out, err
}

func (p *Process) CopyAhead(_ context.Context, list []ports.DataRestore, _ func(ports.StoreProgress)) (ports.CopiedAhead, error) {
	if len(list) == 0 {
		return ports.CopiedAhead{}, nil
	}
	return ports.CopiedAhead{Sources: len(list)}, p.atHost("CopyAhead", list[0].Shape, noEffectOnHost)
}

func (p *Process) PullAhead(_ context.Context, node, _ string) error {
	return p.w.call("PullAhead", node, noEffect)
}

func (p *Process) DropAhead(_ context.Context, d ports.DataRestore) error {
	return p.atHost("DropAhead", d.Shape, noEffectOnHost)
}

func (p *Process) MakeDirectory(_ context.Context, d ports.DataRestore, _ state.ExcludedPath) error {
	return p.atHost("MakeDirectory", d.Shape, noEffectOnHost)
}

func (p *Process) MakeVolume(_ context.Context, d ports.DataRestore) error {
	return p.atHost("MakeVolume", d.Shape, noEffectOnHost)
}

func (p *Process) Authorize(_ context.Context, a ports.AccessAt) error {
	return p.w.call("Authorize", a.Node, noEffect)
}

func (p *Process) Revoke(_ context.Context, a ports.AccessAt) error {
	return p.w.call("Revoke", a.Node, noEffect)
}

func (p *Process) ReadyRestic(_ context.Context, node string) error {
	return p.w.call("ReadyRestic", node, noEffect)
}

func (p *Process) ReadShare(_ context.Context, _, _ string, _ func(ports.StoreProgress)) error {
	return p.w.call("ReadShare", "", noEffect)
}

func (p *Process) PruneSnapshots(_ context.Context, _ string, _ bool, _ func(ports.StoreProgress)) ([]string, error) {
	return nil, p.w.call("PruneSnapshots", "", noEffect)
}

func (p *Process) CheckPort(_ context.Context, s ports.Shape) error {
	return p.w.call("CheckPort", s.Node, noEffect)
}

// The calls below go to all nodes at once, so they are no points of the hook.

// KeepVolumes finds no anonymous volume.
func (p *Process) KeepVolumes(context.Context, string, []string) ([]ports.AnonymousVolume, error) {
	return nil, nil
}

// LiveMounts is ports.Applications's. The world's tasks have no processes, and so no mount to examine.
func (p *Process) LiveMounts(context.Context, string, string, func(state.LiveMount) bool) ([]state.LiveMount, error) {
	return nil, nil
}

// RefillStandby is ports.DataRestorer's. No server of the world is a standby, so the call is only a point of its hook.
func (p *Process) RefillStandby(_ context.Context, d ports.DataRestore, _ string) error {
	return p.atHost("RefillStandby", d.Shape, noEffectOnHost)
}

// StartTimeline is ports.DataRestorer's. No server of the world archives its WAL.
func (p *Process) StartTimeline(context.Context, ports.DataRestore, ports.RestoredServer) (ports.StartedTimeline, error) {
	return ports.StartedTimeline{}, nil
}

// ReloadReplica is ports.DataRestorer's. No server of the world is a replica.
func (p *Process) ReloadReplica(context.Context, ports.MemberAt, ports.MemberAt) error { return nil }

// CountRows is ports.DataRestorer's. No container of the world has a database.
func (p *Process) CountRows(context.Context, ports.DataRequest) ([]state.Contents, error) {
	return nil, nil
}

// AskMember is ports.DataRestorer's. No container of the world has a store's client.
func (p *Process) AskMember(context.Context, string, state.Membership) (database.Standing, error) {
	return database.Standing{}, ports.ErrNotAskable
}

// Connect is ports.Applications's. The world has no networks, so the call is only a point of its hook.
func (p *Process) Connect(_ context.Context, s ports.Shape, _ state.Attachment) error {
	return p.atHost("Connect", s, noEffectOnHost)
}

// DetachedTasks is ports.Applications's. No task of the world loses a network.
func (p *Process) DetachedTasks(context.Context, string) (map[string][]string, error) {
	return nil, nil
}

func (p *Process) StopTasks(_ context.Context, s ports.Shape, _ []string) error {
	return p.atHost("StopTasks", s, noEffectOnHost)
}

func (p *Process) SyncDisks(_ context.Context, hosts []state.Host) error {
	return p.w.call("SyncDisks", hosts[0].Name, noEffect)
}

// UnpackTogether lays data beside the empty places. It runs beside the steps, so it is no point of the world's hook.
func (p *Process) UnpackTogether(_ context.Context, list []ports.DataRestore, _ func(ports.StoreProgress)) ([]ports.Unpacked, error) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	out := make([]ports.Unpacked, len(list))
	for i, d := range list {
		place, _ := p.w.place(d)
		if place.Holds == "" && p.w.Damaged != d.Name && place.begin(d).Phase == state.RestoreBegun {
			place.restore(d).Phase = state.RestoreUnpacked
			p.w.restores++
			out[i].Place = "/data/" + d.Name
		}
	}
	return out, nil
}

// FillTogether moves the unpacked data into the places that are empty and unused. A recovery fills several nodes at
// once, and hooks are called one after the other.
func (p *Process) FillTogether(_ context.Context, list []ports.DataRestore, _ []ports.Unpacked) ([]bool, error) {
	p.filling.Lock()
	defer p.filling.Unlock()
	isFilled := make([]bool, len(list))
	for i, d := range list {
		if err := d.Replacing(); err != nil {
			return isFilled, err
		}
		err := p.atHost("FillTogether", d.Shape, func(*host) error {
			place, key := p.w.place(d)
			if isFilled[i] = place.Holds == "" && p.w.usedBy(d, key) == nil; isFilled[i] {
				place.Holds, place.restore(d).Phase = d.Backup, state.RestoreDone
			}
			return nil
		})
		if err != nil {
			return isFilled, err
		}
	}
	return isFilled, nil
}

// NodesAtOnce is ports.Operator's.
func (p *Process) NodesAtOnce(bool) int { return p.w.NodesAtOnce }

// IsOperator is ports.Operator's.
func (p *Process) IsOperator(h state.Host) bool { return h.Name == p.w.Operator }

// SwapStaged leaves every source to its own step.
func (*Process) SwapStaged(_ context.Context, list []ports.DataRestore) ([]ports.Swapped, error) {
	return make([]ports.Swapped, len(list)), nil
}
