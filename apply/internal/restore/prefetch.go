package restore

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/internal/restoring"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// A recovery spends most of its time waiting for the swarm: for its state, for probes of the old managers, and for
// joins. Meanwhile the new hosts prefetch their data and images. The data is only staged next to its empty targets,
// and the images have no tags, until the steps that follow the probes put them into place.

// StartHelperProgramUploads starts uploading requeen's helper program in the background, to the nodes whose data a recovery
// restores.
func (r *Runner) StartHelperProgramUploads(ctx context.Context) {
	if r.Plan.Recovery == nil {
		return
	}
	waves := restoring.Waves(lists.Filter(r.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.RestoreVolume && !r.Journal.Done(s.ID) && !r.IsUnreachable(s.Node)
	}))
	ctx, cancel := context.WithCancel(ctx)
	atOnce := r.maxConcurrentNodes()
	var sending sync.WaitGroup
	sending.Go(func() {
		parallel.Each(slices.Sorted(maps.Keys(waves)), atOnce, func(node string) { _ = r.Applications.SendHelper(ctx, node) })
	})
	r.stopHelperUploads = func() {
		cancel()
		sending.Wait()
	}
}

// StopTransfers cancels the background uploads and prefetches, and waits for them to end.
func (r *Runner) StopTransfers() {
	if r.stopHelperUploads != nil {
		r.stopHelperUploads()
	}
	r.stopStagingImages()
	r.stopUnpacking()
}

// StartPrefetchToNewHosts starts prefetching data and images to the new hosts of a recovery, for next and the steps
// after it. A joining manager must receive the swarm state in time, so nothing crosses a manager's network link until
// the last manager has joined.
func (r *Runner) StartPrefetchToNewHosts(ctx context.Context, next document.Step) {
	bringsSwarm := next.OfRecovery() && r.Plan.Recovery.MakesCluster() && r.Plan.Move == nil
	if !bringsSwarm || r.Journal.Done(next.ID) {
		return
	}
	if isAboutToEnd := r.IsStopRequested() || r.Locks.MayAct() != nil; isAboutToEnd {
		return
	}
	steps := r.Plan.Steps[next.ID-1:]
	awaitsManager := slices.ContainsFunc(steps, func(s document.Step) bool {
		return s.Kind == document.Join && s.Join.Role == state.RoleManager
	})
	isOperatorsManager := func(h state.Host) bool { return !restoring.JoinsAsWorker(r.Plan, h.Name) && r.Operator.IsOperator(h) }
	if awaitsManager && slices.ContainsFunc(r.LatestObservation.Hosts, isOperatorsManager) {
		return
	}
	mayUseLink := func(node string) bool { return !awaitsManager || restoring.JoinsAsWorker(r.Plan, node) }
	r.startStagingImages(ctx, steps, func(b imageBatch) bool {
		volumes := lists.Filter(volumeSteps(steps), func(s document.Step) bool { return s.Node == b.node })
		// An engine keeps an image's archive while it unpacks the layers.
		hasFreeSpace := r.mayFitDataAndSwarmState(b.node, slices.Concat(volumes, b.steps, b.steps))
		return mayUseLink(b.node) && r.isNewHost(b.steps[0], b.node) && hasFreeSpace
	})
	if len(volumeSteps(steps)) == 0 {
		return
	}
	r.startUnpackOnNodes(ctx, r.Plan.Recovery.ID, steps, func(ofNode []document.Step) bool {
		node := ofNode[0].Node
		hasEmptyTargets := r.isNewHost(ofNode[0], node) && !slices.ContainsFunc(ofNode, r.mayTargetBeInUse)
		return mayUseLink(node) && hasEmptyTargets && r.mayFitDataAndSwarmState(node, ofNode)
	})
	r.unpacking.isUnclaimedPrefetch = true
}

// mayFitDataAndSwarmState reports whether a node has enough free space for the steps' data and for the swarm that is to
// start there. It returns true if the swarm starts elsewhere, or the free space is unknown.
func (r *Runner) mayFitDataAndSwarmState(node string, ofNode []document.Step) bool {
	free, isKnown := r.LastObservedHost(node).SwarmDir.RootRoom()
	for _, s := range ofNode {
		free -= s.DataRestore.Bytes
	}
	return node != r.Plan.Recovery.Node || !isKnown || free >= 3*cluster.ExtraRoom
}

// CancelPrefetches cancels the prefetches to free the network, and reports whether any may have been running. The next
// step starts them again.
func (r *Runner) CancelPrefetches() bool {
	hasBegun := r.imageStaging != nil || r.unpacking != nil && len(r.unpacking.batchByStepID) > 0
	if hasBegun {
		r.StopTransfers()
		r.unpacking = nil
	}
	return hasBegun
}

// isNewHost reports whether a host of a step was in no swarm when the plan was made, and is still the same machine.
func (r *Runner) isNewHost(s document.Step, node string) bool {
	return restoring.WasInNoSwarm(r.Plan, node) && len(r.task(s).DetectMachineChangeOf(node)) == 0
}

// mayTargetBeInUse reports whether a step's target is not known to be empty, or may still be used by the old swarm
// because it is a share or the device of a volume with driver options.
func (r *Runner) mayTargetBeInUse(s document.Step) bool {
	held := r.manifestEntryForSource(s.DataRestore.Backup, RestoredSourceID(s))
	return !s.DataRestore.Gone || held.Shared || held.Mounted
}
