package forecast

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// stableRunMargin is how much longer than its failed predecessors a task must run before its service spec counts as
// working.
const stableRunMargin = time.Minute

// taskRestartFacts holds the facts that determine whether Swarm replaces a task when it ends.
type taskRestartFacts struct {
	limit state.RestartLimit
	// runsEarlierSpec is set if the task runs an earlier spec, so that its replacement gets the service's current spec.
	runsEarlierSpec bool
	// isCompletedJobTask is set if the task belongs to a job and has completed.
	isCompletedJobTask bool
	// getsNoReplacement is set if the task has ended and Swarm creates no replacement.
	getsNoReplacement bool
	// mayGetNoReplacement is set if it is not known whether Swarm has created a replacement.
	mayGetNoReplacement bool
	// hasLongRestartDelay is set if the task's replacement starts only after a long restart delay.
	hasLongRestartDelay bool
	// mayBeReplacedByForcedUpdate is set if a forced update may have replaced the task, which then runs only if a node
	// still fits.
	mayBeReplacedByForcedUpdate bool
}

// evictTask ends a task that can no longer run on node n, and applies the service's restart policy.
func (s *service) evictTask(t *task, n *Node) {
	t.lastNode = n
	switch isSure := !t.limit.MayBeFewer || t.limit.Condition == "none"; {
	case s.Mode == state.ModeGlobal: // Swarm applies the restart policy only when the node accepts tasks again.
		s.stopTaskWithoutReplacement(t)
	case s.IsJob() && n.Down() && !n.isOutOfSwarm: // Swarm waits a day for the node to return.
		s.stopTaskWithoutReplacement(t)
		t.getsNoReplacement = true
	default:
		s.endTaskUnderRestartPolicy(t, t.limit.IsReached(), isSure && len(t.candidateNodes) == 1)
	}
}

// restartTasksOn ends the service's tasks on node n, as stopping its Docker engine does. A task may exit with any
// status in that case.
func (s *service) restartTasksOn(n *Node) {
	for _, t := range s.allTasks() {
		if t.candidateNodes[n] && !t.isCompletedJobTask {
			isSure := t.limit.Condition == "none" || t.limit.IsReached() && !t.limit.MayBeFewer && !t.limit.HasWindow
			t.lastNode = n
			s.endTaskUnderRestartPolicy(t, t.limit.IsReached() || t.limit.Condition != "" || s.IsJob(),
				isSure && len(t.candidateNodes) == 1)
			s.queueForcedUpdateIfDelayed(t, n)
		}
	}
}

// queueForcedUpdateIfDelayed schedules a forced update if a task that requeen has stopped on node n would otherwise wait for
// a long restart delay.
func (s *service) queueForcedUpdateIfDelayed(t *task, n *Node) {
	// A recovery ignores data that needs no restore, and a forced update could move the other tasks away from it.
	isElsewhere := func(o *task) bool { return !o.needsScheduling && o.originalNode != n }
	mayPartData := s.world.isRecovery() && applications.HasWritablePersistentMounts(s.Application) &&
		slices.ContainsFunc(s.allTasks(), isElsewhere)
	if t.hasLongRestartDelay && s.isForcedUpdateSafe(n) && !mayPartData {
		s.mayGetForcedUpdate, s.hasPendingForcedUpdate = true, true
	}
}

// queueGlobalUpdateIfDelayed schedules a forced update of a global service if the recovery may end a task that has a
// long restart delay. This includes the task of an old node that a new host replaces.
func (s *service) queueGlobalUpdateIfDelayed(steps []document.Step) {
	for _, p := range lists.Filter(s.Tasks, state.PlannedTask.IsSlowToReplace) {
		n := s.world.nodesByID[p.NodeID]
		t := s.taskOn(n)
		if mayBeEnded := t == nil || t.needsNewContainer(steps); mayBeEnded && s.isForcedUpdateSafe(n) {
			s.mayGetForcedUpdate, s.hasPendingForcedUpdate = true, true
		}
	}
}

// endTaskUnderRestartPolicy ends a task and applies the restart policy. mayBeLast means that the policy may allow no
// replacement, and isSure means that this is certain.
func (s *service) endTaskUnderRestartPolicy(t *task, mayBeLast, isSure bool) {
	wasUnsure := t.mayGetNoReplacement
	t.limit.Attempts++
	if mayBeLast && isSure && s.Mode != "replicated-job" { // A replicated job refills the slot at its next event.
		s.stopTaskWithoutReplacement(t)
		t.getsNoReplacement = true
	} else {
		s.replaceTask(t)
		t.mayGetNoReplacement = mayBeLast || wasUnsure
	}
	if mayBeLast && s.isForcedUpdateSafe(t.lastNode) {
		s.mayGetForcedUpdate, s.hasPendingForcedUpdate = true, true
	}
	s.needsJobReconciliation = s.Mode == "global-job"
	if s.needsJobReconciliation {
		for _, n := range s.world.nodes {
			s.reconcileGlobalJob(n)
		}
	}
}

// isForcedUpdateSafe reports whether requeen may force an update of the whole service in order to replace a task that has
// ended on one node. It may not if the update would resume an unfinished update, run completed replicas again, or
// possibly separate the other tasks from their data.
func (s *service) isForcedUpdateSafe(endedOn *Node) bool {
	if s.IsJob() || s.Update != "" || s.Completed != 0 || s.world.skipsForcedUpdates {
		return false
	}
	hasDataElsewhere := func(t *task) bool {
		return !t.needsScheduling && t.originalNode != endedOn && len(s.dataOfTask(t).locations) > 0
	}
	return !slices.ContainsFunc(s.allTasks(), hasDataElsewhere)
}

// reconcileGlobalJob simulates Swarm's reconciliation of a global job with node n: the job starts there if the node has no
// task yet, and leaves the node if it is drained. Swarm reconciles a job only after one of its tasks has ended.
func (s *service) reconcileGlobalJob(n *Node) {
	t := s.taskOn(n)
	if t != nil && t.candidateNodes[n] && !t.isCompletedJobTask && n.Drained() {
		s.releaseCapacity(t)
		t.mayGetNoReplacement = true
	}
	if !s.isEligibleNode(n) || t != nil && !t.getsNoReplacement {
		return
	}
	if t == nil {
		t = s.newTask(state.PlannedTask{}, nil)
		t.globalTaskNode, s.tasks = n, append(s.tasks, t)
	}
	t.getsNoReplacement, t.mayGetNoReplacement = false, true
	s.addCandidateNode(t, n)
}

// simulateForcedUpdate simulates "docker service update --force", which replaces all tasks of the service. If isSure is
// false, the update may not happen, so each task may also stay on its node. An update stalls at the first task whose
// node rejects it.
func (s *service) simulateForcedUpdate(isSure bool) {
	wanted := s.desiredTasks()
	isStuck := func(t *task) bool {
		return !t.getsNoReplacement && len(t.candidateNodes) == 0 || s.schedulingRequirements().CompetesForCapacity()
	}
	mayStall := s.Mode == state.ModeGlobal && len(wanted) > 1 && slices.ContainsFunc(wanted, isStuck)
	for _, t := range s.allTasks() {
		mayBeLeft := t.getsNoReplacement || t.mayGetNoReplacement
		if isSure && len(t.candidateNodes) > 0 || t.getsNoReplacement && (isSure || t.originalNode != nil) {
			s.replaceTask(t)
			t.mayGetNoReplacement = mayBeLeft && mayStall
		} else if len(t.candidateNodes) > 0 || t.getsNoReplacement {
			s.releaseCapacity(t)
			t.mayGetNoReplacement = t.getsNoReplacement || mayBeLeft && mayStall
			t.getsNoReplacement = false
			t.mayBeReplacedByForcedUpdate = true
			s.findCandidateNodes(t)
		}
	}
}

// queueForcedUpdateIfRestored schedules a forced update of a service whose data the plan restores, if Swarm stopped
// restarting the service when its node was lost.
func (s *service) queueForcedUpdateIfRestored() {
	t := lists.Find(s.tasks, func(t *task) bool { return t.getsNoReplacement })
	if t != nil && len(s.ownRestoreSteps()) > 0 && s.isForcedUpdateSafe(t.lastNode) {
		s.mayGetForcedUpdate, s.hasPendingForcedUpdate, s.lastChangeStepID = true, true, s.world.currentStepID
	}
}

// runPendingForcedUpdates simulates the scheduled forced updates, with which requeen starts the services that Swarm has
// stopped restarting.
func (w *World) runPendingForcedUpdates() {
	step := w.currentStepID
	for _, s := range w.services {
		if s.hasPendingForcedUpdate {
			w.currentStepID, s.hasPendingForcedUpdate = s.lastChangeStepID, false
			s.simulateForcedUpdate(false)
			w.scheduleOnFreedCapacity()
		}
	}
	w.currentStepID = step
}

// isUpdating reports whether the service has an update in progress, which replaces tasks regardless of the plan.
func (s *service) isUpdating() bool {
	isOutdated := func(t state.PlannedTask) bool { return t.Outdated }
	return s.Update != "" && !s.IsUpdatePaused() && slices.ContainsFunc(s.Tasks, isOutdated)
}

// hasFailingSpec reports whether the service's current spec appears not to work: its update is paused or its tasks
// have failed repeatedly, and none of its tasks has stayed up.
func (s *service) hasFailingSpec() bool {
	hasFailed := func(t state.PlannedTask) bool { return !t.Outdated && t.Crashes >= health.FailedStartsBeforeLongerWait }
	hasStayedUp := func(t state.PlannedTask) bool {
		if t.Outdated || !t.Running {
			return false
		}
		return t.Crashes == 0 || s.world.cluster.Observed.ObservedAt.After(t.OutlastsAt.Add(stableRunMargin))
	}
	return (s.IsUpdatePaused() || slices.ContainsFunc(s.Tasks, hasFailed)) && !slices.ContainsFunc(s.Tasks, hasStayedUp)
}
