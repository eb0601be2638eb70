package restore

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/restoring"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// A recovery mostly waits until its swarm is back: for its state, for probes of the old managers, and for joins. Meanwhile the new
// hosts fetch their data. These only lie beside empty places, until the steps that follow the probes put them there.

// SendHelpers sends the helper to the nodes whose data a recovery restores, while the swarm comes up.
func (r *Runner) SendHelpers(ctx context.Context) {
	if r.Plan.Recovery == nil {
		return
	}
	waves := restoring.Waves(lists.Filter(r.Plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.RestoreVolume && !r.Journal.Done(s.ID) && !r.Unreached(s.Node)
	}))
	ctx, cancel := context.WithCancel(ctx)
	atOnce := r.nodesAtOnce()
	var sending sync.WaitGroup
	sending.Go(func() {
		parallel.Each(slices.Sorted(maps.Keys(waves)), atOnce, func(node string) { _ = r.Optional.SendHelper(ctx, node) })
	})
	r.stopSending = func() {
		cancel()
		sending.Wait()
	}
}

// StopTransfers ends what was sent or unpacked ahead of its steps.
func (r *Runner) StopTransfers() {
	if r.stopSending != nil {
		r.stopSending()
	}
	r.stopUnpacking()
}

// FetchAhead lets the new hosts of a recovery fetch their data, from the step next on. A manager that joins has to get
// the swarm's state in time, so until the last one has joined, nothing is fetched through any manager's link.
func (r *Runner) FetchAhead(ctx context.Context, next plan.Step) {
	bringsSwarm := next.OfRecovery() && r.Plan.Recovery.MakesCluster() && r.Plan.Move == nil
	if !bringsSwarm || r.Journal.Done(next.ID) {
		return
	}
	if isAboutToEnd := r.StopAsked() || r.Locks.MayAct() != nil; isAboutToEnd {
		return
	}
	steps := r.Plan.Steps[next.ID-1:]
	if len(volumeSteps(steps)) == 0 {
		return
	}
	awaitsManager := slices.ContainsFunc(steps, func(s plan.Step) bool { return s.Kind == plan.Join && s.Join.Role == state.RoleManager })
	isOperatorsManager := func(h state.Host) bool { return !r.joinsAsWorker(h.Name) && r.Optional.IsOperator(h) }
	if awaitsManager && slices.ContainsFunc(r.Seen.Hosts, isOperatorsManager) {
		return
	}
	r.unpackOn(ctx, r.Plan.Recovery.ID, steps, func(ofNode []plan.Step) bool {
		node := ofNode[0].Node
		mayUseLink := !awaitsManager || r.joinsAsWorker(node)
		hasEmptyPlaces := r.wasNew(ofNode[0]) && !slices.ContainsFunc(ofNode, r.mayServeOthers)
		hasRoom := node != r.Plan.Recovery.Node || r.leavesRoomForSwarm(ofNode)
		return mayUseLink && hasEmptyPlaces && hasRoom
	})
	r.unpacking.isEarly = true
}

// leavesRoomForSwarm reports whether the data of a node's steps fit beside the swarm that is to start there.
func (r *Runner) leavesRoomForSwarm(ofNode []plan.Step) bool {
	free, isKnown := r.Host(ofNode[0].Node).SwarmDir.RootRoom()
	for _, s := range ofNode {
		free -= s.DataRestore.Bytes
	}
	return !isKnown || free >= 3*cluster.ExtraRoom
}

// FreeLinks ends the transfers that run ahead, and reports whether there may have been any. The next step begins them again.
func (r *Runner) FreeLinks() bool {
	hasBegun := r.unpacking != nil && len(r.unpacking.waves) > 0
	if hasBegun {
		r.StopTransfers()
		r.unpacking = nil
	}
	return hasBegun
}

func (r *Runner) joinsAsWorker(node string) bool {
	return slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.Join && s.Node == node && s.Join.Role == state.RoleWorker
	})
}

// wasNew reports whether the plan found a step's host without a swarm, and the host is still that machine.
func (r *Runner) wasNew(s plan.Step) bool {
	isNew := func(h plan.HostPrint) bool { return h.Name == s.Node && h.NodeID == "" }
	return slices.ContainsFunc(r.Plan.Fingerprint.Hosts, isNew) && len(r.task(s).OtherMachine()) == 0
}

// mayServeOthers reports whether a step's place is not known to be empty, or may be one that the old swarm still uses:
// a share, or the device of a volume with options.
func (r *Runner) mayServeOthers(s plan.Step) bool {
	held := r.heldSource(s.DataRestore.Backup, Source(s))
	return !s.DataRestore.Gone || held.Shared || held.Mounted
}
