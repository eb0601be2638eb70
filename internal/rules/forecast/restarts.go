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

// provingTime is how much longer than its failed predecessors a task must run before its service spec counts as
// working.
const provingTime = time.Minute

// restarts holds the facts that determine whether Swarm replaces a task when it ends.
type restarts struct {
	limit state.RestartLimit
	// isOutdated is set if the task runs an earlier spec, so that its replacement gets the service's current spec.
	isOutdated bool
	// isComplete is set if the task belongs to a job and has completed.
	isComplete bool
	// isGivenUp is set if the task has ended and Swarm creates no replacement.
	isGivenUp bool
	// isUnsure is set if it is not known whether Swarm has created a replacement.
	isUnsure bool
	// isSlow is set if the task's replacement starts only after a long restart delay.
	isSlow bool
	// mayHaveMoved is set if a forced update may have replaced the task, which then runs only if a node still fits.
	mayHaveMoved bool
}

// evict ends a task that can no longer run on node n, and applies the service's restart policy.
func (s *service) evict(t *task, n *Node) {
	t.last = n
	switch isSure := !t.limit.MayBeFewer || t.limit.Condition == "none"; {
	case s.Mode == state.ModeGlobal: // Swarm applies the restart policy only when the node accepts tasks again.
		s.vacate(t)
	case s.IsJob() && n.Down() && !n.isGone: // Swarm waits a day for the node to return.
		s.vacate(t)
		t.isGivenUp = true
	default:
		s.end(t, t.limit.IsReached(), isSure && len(t.on) == 1)
	}
}

// restartOn ends the service's tasks on node n, as stopping its Docker engine does. A task may exit with any status in
// that case.
func (s *service) restartOn(n *Node) {
	for _, t := range s.all() {
		if t.on[n] && !t.isComplete {
			isSure := t.limit.Condition == "none" || t.limit.IsReached() && !t.limit.MayBeFewer && !t.limit.HasWindow
			t.last = n
			s.end(t, t.limit.IsReached() || t.limit.Condition != "" || s.IsJob(), isSure && len(t.on) == 1)
			s.forceIfSlow(t, n)
		}
	}
}

// forceIfSlow schedules a forced update if a task that requeen has stopped on node n would otherwise wait for a long
// restart delay.
func (s *service) forceIfSlow(t *task, n *Node) {
	// A recovery ignores data that needs no restore, and a forced update could move the other tasks away from it.
	isElsewhere := func(o *task) bool { return !o.isLoose && o.was != n }
	mayPartData := s.world.isRecovery() && applications.HasWritableMounts(s.Application) &&
		slices.ContainsFunc(s.all(), isElsewhere)
	if t.isSlow && s.isForceable(n) && !mayPartData {
		s.isForced, s.awaitsForce = true, true
	}
}

// forceSlowNodeTasks schedules a forced update of a global service if the recovery may end a task that has a long
// restart delay. This includes the task of an old node that a new host replaces.
func (s *service) forceSlowNodeTasks(steps []document.Step) {
	for _, p := range lists.Filter(s.Tasks, state.PlannedTask.IsSlowToReplace) {
		n := s.world.byID[p.NodeID]
		t := s.taskOn(n)
		if mayBeEnded := t == nil || t.needsNewContainer(steps); mayBeEnded && s.isForceable(n) {
			s.isForced, s.awaitsForce = true, true
		}
	}
}

// end ends a task and applies the restart policy. mayBeLast means that the policy may allow no replacement, and isSure
// means that this is certain.
func (s *service) end(t *task, mayBeLast, isSure bool) {
	wasUnsure := t.isUnsure
	t.limit.Attempts++
	if mayBeLast && isSure && s.Mode != "replicated-job" { // A replicated job refills the slot at its next event.
		s.vacate(t)
		t.isGivenUp = true
	} else {
		s.replace(t)
		t.isUnsure = mayBeLast || wasUnsure
	}
	if mayBeLast && s.isForceable(t.last) {
		s.isForced, s.awaitsForce = true, true
	}
	s.isJobDue = s.Mode == "global-job"
	if s.isJobDue {
		for _, n := range s.world.nodes {
			s.reconcileJob(n)
		}
	}
}

// isForceable reports whether requeen may force an update of the whole service in order to replace a task that has
// ended on one node. It may not if the update would resume an unfinished update, run completed replicas again, or
// possibly separate the other tasks from their data.
func (s *service) isForceable(endedOn *Node) bool {
	if s.IsJob() || s.Update != "" || s.Completed != 0 || s.world.forcesNone {
		return false
	}
	hasDataElsewhere := func(t *task) bool { return !t.isLoose && t.was != endedOn && len(s.dataOf(t).places) > 0 }
	return !slices.ContainsFunc(s.all(), hasDataElsewhere)
}

// reconcileJob simulates Swarm's reconciliation of a global job with node n: the job starts there if the node has no
// task yet, and leaves the node if it is drained. Swarm reconciles a job only after one of its tasks has ended.
func (s *service) reconcileJob(n *Node) {
	t := s.taskOn(n)
	if t != nil && t.on[n] && !t.isComplete && n.Drained() {
		s.loosen(t)
		t.isUnsure = true
	}
	if !s.isWantedOn(n) || t != nil && !t.isGivenUp {
		return
	}
	if t == nil {
		t = s.newTask(state.PlannedTask{}, nil)
		t.node, s.tasks = n, append(s.tasks, t)
	}
	t.isGivenUp, t.isUnsure = false, true
	s.offer(t, n)
}

// force simulates "docker service update --force", which replaces all tasks of the service. If isSure is false, the
// update may not happen, so each task may also stay on its node. An update stalls at the first task whose node rejects
// it.
func (s *service) force(isSure bool) {
	wanted := s.wanted()
	isStuck := func(t *task) bool { return !t.isGivenUp && len(t.on) == 0 || s.filters().Competes() }
	mayStall := s.Mode == state.ModeGlobal && len(wanted) > 1 && slices.ContainsFunc(wanted, isStuck)
	for _, t := range s.all() {
		mayBeLeft := t.isGivenUp || t.isUnsure
		if isSure && len(t.on) > 0 || t.isGivenUp && (isSure || t.was != nil) {
			s.replace(t)
			t.isUnsure = mayBeLeft && mayStall
		} else if len(t.on) > 0 || t.isGivenUp {
			s.loosen(t)
			t.isUnsure = t.isGivenUp || mayBeLeft && mayStall
			t.isGivenUp = false
			t.mayHaveMoved = true
			s.place(t)
		}
	}
}

// forceIfRestored schedules a forced update of a service whose data the plan restores, if Swarm stopped restarting the
// service when its node was lost.
func (s *service) forceIfRestored() {
	t := lists.Find(s.tasks, func(t *task) bool { return t.isGivenUp })
	if t != nil && len(s.restores()) > 0 && s.isForceable(t.last) {
		s.isForced, s.awaitsForce, s.changedAt = true, true, s.world.step
	}
}

// forceGivenUp simulates the scheduled forced updates, with which requeen starts the services that Swarm has stopped
// restarting.
func (w *World) forceGivenUp() {
	step := w.step
	for _, s := range w.services {
		if s.awaitsForce {
			w.step, s.awaitsForce = s.changedAt, false
			s.force(false)
			w.offerVacancies()
		}
	}
	w.step = step
}

// isUpdating reports whether the service has an update in progress, which replaces tasks regardless of the plan.
func (s *service) isUpdating() bool {
	isOutdated := func(t state.PlannedTask) bool { return t.Outdated }
	return s.Update != "" && !s.IsUpdatePaused() && slices.ContainsFunc(s.Tasks, isOutdated)
}

// hasBrokenRelease reports whether the service's current spec appears not to work: its update is paused or its tasks
// have failed repeatedly, and none of its tasks has stayed up.
func (s *service) hasBrokenRelease() bool {
	hasFailed := func(t state.PlannedTask) bool { return !t.Outdated && t.Crashes >= health.FailedStarts }
	hasStayedUp := func(t state.PlannedTask) bool {
		if t.Outdated || !t.Running {
			return false
		}
		return t.Crashes == 0 || s.world.cluster.Observed.ObservedAt.After(t.OutlastsAt.Add(provingTime))
	}
	return (s.IsUpdatePaused() || slices.ContainsFunc(s.Tasks, hasFailed)) && !slices.ContainsFunc(s.Tasks, hasStayedUp)
}
