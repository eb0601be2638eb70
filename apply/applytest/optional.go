package applytest

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// A Process has every optional port that the real world has, so that faults meet the paths of real runs. A call whose
// effect the world does not model is still a point of its hook.

func noEffect() error            { return nil }
func noEffectOnHost(*host) error { return nil }

// StoreTogether is ports.DataTogether's. A fault of the call costs all sources, since they share one snapshot.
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

// RestoreFiles is ports.FilesRestorer's.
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

// CopyAhead is ports.AheadCopier's.
func (p *Process) CopyAhead(_ context.Context, list []ports.DataRestore, _ func(ports.StoreProgress)) (ports.CopiedAhead, error) {
	if len(list) == 0 {
		return ports.CopiedAhead{}, nil
	}
	return ports.CopiedAhead{Sources: len(list)}, p.atHost("CopyAhead", list[0].Shape, noEffectOnHost)
}

// PullAhead is ports.AheadCopier's.
func (p *Process) PullAhead(_ context.Context, node, _ string) error {
	return p.w.call("PullAhead", node, noEffect)
}

// DropAhead is ports.AheadCopier's.
func (p *Process) DropAhead(_ context.Context, d ports.DataRestore) error {
	return p.atHost("DropAhead", d.Shape, noEffectOnHost)
}

// MakeDirectory is ports.MountMaker's.
func (p *Process) MakeDirectory(_ context.Context, d ports.DataRestore, _ state.ExcludedPath) error {
	return p.atHost("MakeDirectory", d.Shape, noEffectOnHost)
}

// MakeVolume is ports.MountMaker's.
func (p *Process) MakeVolume(_ context.Context, d ports.DataRestore) error {
	return p.atHost("MakeVolume", d.Shape, noEffectOnHost)
}

// Authorize is ports.Authorizer's.
func (p *Process) Authorize(_ context.Context, a ports.AccessAt) error {
	return p.w.call("Authorize", a.Node, noEffect)
}

// Revoke is ports.Authorizer's.
func (p *Process) Revoke(_ context.Context, a ports.AccessAt) error {
	return p.w.call("Revoke", a.Node, noEffect)
}

// ReadyRestic is ports.ResticKeeper's.
func (p *Process) ReadyRestic(_ context.Context, node string) error {
	return p.w.call("ReadyRestic", node, noEffect)
}

// ReadShare is ports.ShareReader's.
func (p *Process) ReadShare(_ context.Context, _, _ string, _ func(ports.StoreProgress)) error {
	return p.w.call("ReadShare", "", noEffect)
}

// PruneSnapshots is ports.SnapshotPruner's.
func (p *Process) PruneSnapshots(_ context.Context, _ string, _ bool, _ func(ports.StoreProgress)) ([]string, error) {
	return nil, p.w.call("PruneSnapshots", "", noEffect)
}

// CheckPort is ports.PortChecker's.
func (p *Process) CheckPort(_ context.Context, s ports.Shape) error {
	return p.w.call("CheckPort", s.Node, noEffect)
}

// PutRehearsed is ports.Rehearser's.
func (p *Process) PutRehearsed(ctx context.Context, s ports.ScheduleAt) ([]string, error) {
	return nil, p.PutSchedule(ctx, s)
}

// The calls below go to all nodes at once, so they are no points of the hook.

// KeepVolumes finds no anonymous volume.
func (p *Process) KeepVolumes(context.Context, string, []string) ([]ports.AnonymousVolume, error) {
	return nil, nil
}

// HoldImages is ports.ImageHolders'.
func (p *Process) HoldImages(_ context.Context, node string, services []string) error {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.w.holders[node] = lists.AppendNew(p.w.holders[node], services...)
	return nil
}

// HeldImages is ports.ImageHolders'.
func (p *Process) HeldImages(_ context.Context, node string) ([]string, error) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return slices.Clone(p.w.holders[node]), nil
}

// ReleaseImages is ports.ImageHolders'.
func (p *Process) ReleaseImages(_ context.Context, node string, services []string) error {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.w.holders[node] = slices.DeleteFunc(p.w.holders[node], func(name string) bool { return slices.Contains(services, name) })
	return nil
}
