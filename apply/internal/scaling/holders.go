package scaling

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// A stopped workload has no running container, so a prune would delete its volumes and its image. A holder is a
// placeholder container that keeps them in use, from before the stop until the end of a run that finds the workload
// running again. A workload that a step stops permanently gets its own holder, which stays until the workload runs
// again or is removed.

// pruneProtection tracks the placeholder containers that protect the volumes and images of stopped workloads from a
// prune.
type pruneProtection struct {
	// scaledServices lists the services that this run has scaled or evicted. Their holders may be from an earlier run.
	scaledServices []string
	// protectedNodes lists the nodes on which this run's recovery holds all tasks, and unprotectedNodes those on which
	// that has failed at least once.
	protectedNodes, unprotectedNodes []string
	// earlierHolders has a key for each node whose containers this run interrupts, with the holders that it found there.
	earlierHolders map[string][]state.PlaceholderContainerOwner
}

// NotePruneProtectionFailure emits a note that something which the run has restored got no holder. The run continues,
// because the backup still has it.
func (t *Task) NotePruneProtectionFailure(err error) {
	t.Note(t.Step, "Do not prune until this run ends, because restored volumes or images are not protected: %s",
		runerr.OneText(err))
}

// ProtectRestored starts holders for what the step has restored on a node. A failure is only noted.
func (t *Task) ProtectRestored(ctx context.Context, node string, h ports.PruneProtectionRequest) {
	if err := t.services.Stopper.StartHolders(ctx, node, h); err != nil {
		t.NotePruneProtectionFailure(err)
	}
}

// BeginProtectingRestoredVolumes begins to protect the existing volumes that the plan restores from a prune, with one holder
// container for each node and restore. The returned function waits for them. A volume that a step creates gets its holder
// from that step. So does a service: its holder has its name, and "docker ps -f name=" would find both while it runs.
func (r *ServiceScaler) BeginProtectingRestoredVolumes(ctx context.Context) (wait func()) {
	steps := lists.Filter(r.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.RestoreVolume && s.DataRestore.Volume != "" &&
			slices.Contains(r.NodesWithRunningEngine(), s.Node)
	})
	var starting sync.WaitGroup
	for _, group := range words.GroupBy(steps, func(s document.Step) string { return s.Node + " " + s.DataRestore.ID }) {
		volumes := lists.Map(group, func(s document.Step) string { return s.DataRestore.Volume })
		starting.Go(func() { // The step of each volume tries again, and reports a failure.
			_ = r.Stopper.StartHolders(ctx, group[0].Node, ports.PruneProtectionRequest{
				RestoreID: group[0].DataRestore.ID, Volumes: volumes,
			})
		})
	}
	return starting.Wait
}

// MarkPlaceholdersForRemoval marks the services' holder containers for removal at the end of the run.
func (r *ServiceScaler) MarkPlaceholdersForRemoval(services ...string) {
	r.protection.scaledServices = append(r.protection.scaledServices, services...)
}

// placeholderRemovalTaskTimeout is how long a successful run waits for services' tasks just to remove their holder containers.
const placeholderRemovalTaskTimeout = 30 * time.Second

// ReleaseHolders removes the holder containers that are no longer needed, including those of earlier runs. If wait is
// set, it first waits briefly for the tasks of the services that this run has scaled.
func (r *ServiceScaler) ReleaseHolders(ctx context.Context, wait bool) {
	if r.LatestObservation == nil || ctx.Err() != nil {
		return
	}
	for _, s := range r.Plan.Steps {
		// A recovery restores a service's volumes after it has stopped the service.
		if s.Adapt == nil || !r.Journal.Done(s.ID) {
			continue
		}
		t := r.task(s)
		for node, holds := range t.permanentHolds() {
			for _, h := range holds {
				t.ProtectRestored(ctx, node, h)
			}
		}
	}
	nodes := r.NodesWithRunningEngine()
	held := make([][]state.PlaceholderContainerOwner, len(nodes))
	failed := ForEachNodeConcurrently(nodes, func(i int, node string) (err error) {
		held[i], err = r.Stopper.ListHolders(ctx, node)
		return err
	})
	// A node that has failed meanwhile is no concern of a run that has stopped nothing.
	if len(r.protection.scaledServices) == 0 {
		failed = nil
	}
	owners := lists.AppendIfAbsent(nil, slices.Concat(held...)...)
	unneeded, lacking := r.ownersWhoseServicesHaveTasks(ctx, r.ownersNoLongerKeptStopped(ctx, owners), wait)
	isStillNeeded := r.holdersThatNodesNeed(ctx, unneeded)
	missing := make([][]state.Debt, len(nodes))
	failed = append(failed, ForEachNodeConcurrently(nodes, func(i int, node string) (err error) {
		released := lists.Filter(held[i], func(h state.PlaceholderContainerOwner) bool {
			return slices.Contains(unneeded, h) && !isStillNeeded(node, h)
		})
		if len(released) == 0 {
			return nil
		}
		if err := r.Stopper.ReleaseHolders(ctx, node, released); err != nil {
			return err
		}
		missing[i], err = r.checksForContainersNotBack(ctx, node, released)
		return err
	})...)
	if debts := slices.Concat(missing...); len(debts) > 0 {
		r.AddPendingChecks(ctx, debts...)
		for _, d := range debts {
			r.Emit(ports.Event{Type: ports.Note, Text: fmt.Sprintf("A requeen-holder-* container on %s keeps the volumes "+
				"and the image of %s until that runs again. If it is finished for good, remove the holder with docker rm -f",
				d.Node, d.Name)})
		}
	}
	for _, err := range failed {
		r.Emit(ports.Event{
			Type: ports.Note,
			Text: "a requeen-holder-* container may remain until the next run: " + runerr.OneText(err),
		})
	}
	if len(lacking) > 0 {
		r.Emit(ports.Event{
			Type: ports.Note,
			Text: fmt.Sprintf("Containers named requeen-holder-* keep docker prune from deleting the volumes and images "+
				"of %s. A later run removes these containers once all tasks are running again", words.List(lacking)),
		})
	}
}

// holdersThatNodesNeed returns a function that reports whether a node needs the holder of one of the owners, although
// that owner runs all that it can. Without an observation, a workload's holder stays.
func (r *ServiceScaler) holdersThatNodesNeed(
	ctx context.Context, owners []state.PlaceholderContainerOwner,
) func(node string, h state.PlaceholderContainerOwner) bool {
	isOfWorkload := func(h state.PlaceholderContainerOwner) bool { return h.RestoreID == "" }
	if slices.ContainsFunc(owners, isOfWorkload) {
		if seen, err := r.Observer.ObserveEngines(ctx); err == nil && seen.Swarm != nil {
			return seen.NodeNeedsHolder
		}
	}
	return func(_ string, h state.PlaceholderContainerOwner) bool { return isOfWorkload(h) }
}

func (r *ServiceScaler) hasScaled(h state.PlaceholderContainerOwner) bool {
	return slices.Contains(r.protection.scaledServices, h.TemporarilyStoppedService)
}

// belongsToThisRunsRestore reports whether a holder belongs to a restore or recovery of this run.
func (r *ServiceScaler) belongsToThisRunsRestore(h state.PlaceholderContainerOwner) bool {
	return h.RestoreID != "" && slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return s.Recovery == h.RestoreID || s.RestoresData() && s.DataRestore.ID == h.RestoreID
	})
}

// ownersNoLongerKeptStopped returns the holders whose workloads neither this run nor another one keeps stopped. The caller has
// listed the holders before this method observes the swarm, so a run that started one has either ended or holds the
// cluster lock.
func (r *ServiceScaler) ownersNoLongerKeptStopped(
	ctx context.Context, owners []state.PlaceholderContainerOwner,
) []state.PlaceholderContainerOwner {
	scaled := lists.Filter(owners, r.hasScaled)
	// A cut-over releases its holders when it ends. A copy ahead can't leave that to a cut-over, which may never follow.
	isLeftToCutOver := r.Plan.Move != nil && r.Plan.Move.Stage != document.StageAhead
	if len(scaled) == len(owners) || isLeftToCutOver {
		return scaled
	}
	seen, err := r.Observer.Observe(ctx)
	if err != nil {
		return scaled
	}
	return lists.Filter(owners, func(h state.PlaceholderContainerOwner) bool {
		swarm := seen.Swarm
		switch {
		case r.hasScaled(h):
			return true
		case r.belongsToThisRunsRestore(h) && r.Journal.Unfinished:
			return false
		case swarm == nil:
			return r.belongsToThisRunsRestore(h) && (r.IsAbandoning || !r.Journal.EverActed)
		case swarm.RecordsOwnerAsStopped(h):
			return false
		case r.belongsToThisRunsRestore(h):
			return true
		}
		isOtherRunActive := swarm.Lock != nil && !r.Locks.HoldsCluster() || swarm.Move.IsOpen()
		return !isOtherRunActive
	})
}

// ownersWhoseServicesHaveTasks returns the holders that can be removed because no service of theirs lacks tasks. lacking
// names the services that this run has scaled and that still lack tasks.
func (r *ServiceScaler) ownersWhoseServicesHaveTasks(
	ctx context.Context,
	owners []state.PlaceholderContainerOwner,
	wait bool,
) (rest []state.PlaceholderContainerOwner, lacking []string) {
	t := r.task(document.Step{Kind: document.Resume, Data: &document.DataWork{}})
	deadline := r.Clock.Now()
	if wait {
		deadline = deadline.Add(placeholderRemovalTaskTimeout)
	}
	for _, h := range owners {
		switch {
		case h.PermanentlyStoppedService != "" && !t.isRunningOrRemoved(ctx, h.PermanentlyStoppedService):
		case h.TemporarilyStoppedService == "", !r.hasScaled(h) && t.isRunningOrRemoved(ctx, h.TemporarilyStoppedService):
			rest = append(rest, h)
		case !r.hasScaled(h):
		case t.AwaitServiceRunningOrRemoved(ctx, h.TemporarilyStoppedService,
			"a container protects its volumes from pruning", deadline):
			rest = append(rest, h)
		default:
			lacking = append(lacking, h.TemporarilyStoppedService)
		}
	}
	slices.Sort(lacking)
	return rest, lacking
}
