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

// provingTime is how much longer than its failed starts a task has to run until its release counts as working.
const provingTime = time.Minute

// restarts are the facts by which the swarm decides whether a task gets a next one.
type restarts struct {
	limit      state.RestartLimit
	isOutdated bool // it has a former spec, and the next one gets the service's
	isComplete bool // it is a job's, and has done its work
	isGivenUp  bool // the swarm makes no next task
	isUnsure   bool // the swarm may have made none
	isSlow     bool // the next one waits out a long restart delay
	// mayHaveMoved reports that requeen may have replaced it, so that it has a node only if one fits now.
	mayHaveMoved bool
}

// evict ends a task that its node can't keep.
func (s *service) evict(t *task, n *Node) {
	t.last = n
	switch isSure := !t.limit.MayBeFewer || t.limit.Condition == "none"; {
	case s.Mode == state.ModeGlobal: // the policy is asked only when the node takes tasks again
		s.vacate(t)
	case s.IsJob() && n.Down() && !n.isGone: // the swarm waits a day for that node
		s.vacate(t)
		t.isGivenUp = true
	default:
		s.end(t, t.limit.IsReached(), isSure && len(t.on) == 1)
	}
}

// restartOn ends the tasks of a node, as a stop of its engine does. A program may end with any status then.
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

// forceIfSlow lets requeen end the long restart delay after a task that it has stopped on a node.
func (s *service) forceIfSlow(t *task, n *Node) {
	// A recovery does not count the data that need no restore, and the other tasks could leave those.
	isElsewhere := func(o *task) bool { return !o.isLoose && o.was != n }
	mayPartData := s.world.isSpared != nil && applications.HasWritableMounts(s.Application) && slices.ContainsFunc(s.all(), isElsewhere)
	if t.isSlow && s.isForceable(n) && !mayPartData {
		s.isForced, s.awaitsForce = true, true
	}
}

// forceSlowNodeTasks is forceIfSlow for a global service in a recovery. A new host may take over an old node's task.
func (s *service) forceSlowNodeTasks(steps []document.Step) {
	for _, p := range lists.Filter(s.Tasks, state.PlannedTask.IsSlowToReplace) {
		n := s.world.byID[p.NodeID]
		t := s.taskOn(n)
		if mayBeEnded := t == nil || t.needsNewContainer(steps); mayBeEnded && s.isForceable(n) {
			s.isForced, s.awaitsForce = true, true
		}
	}
}

// end follows the restart policy for a task that has ended.
func (s *service) end(t *task, mayBeLast, isSure bool) {
	wasUnsure := t.isUnsure
	if t.limit.Attempts++; mayBeLast && isSure && s.Mode != "replicated-job" { // such a job fills the slot at its next event
		s.vacate(t)
		t.isGivenUp = true
	} else {
		s.replace(t)
		t.isUnsure = mayBeLast || wasUnsure
	}
	if mayBeLast && s.isForceable(t.last) {
		s.isForced, s.awaitsForce = true, true
	}
	if s.isJobDue = s.Mode == "global-job"; s.isJobDue {
		for _, n := range s.world.nodes {
			s.reconcileJob(n)
		}
	}
}

// isForceable reports whether requeen may replace all tasks of the service for the sake of one that has ended on
// a node. That would resume an unfinished update, run completed replicas again, and could part the other tasks from
// their data.
func (s *service) isForceable(endedOn *Node) bool {
	hasDataElsewhere := func(t *task) bool { return !t.isLoose && t.was != endedOn && len(s.dataOf(t).places) > 0 }
	return !s.IsJob() && s.Update == "" && s.Completed == 0 && !s.world.forcesNone && !slices.ContainsFunc(s.all(), hasDataElsewhere)
}

// reconcileJob lets a global job run on a node that has no task of it, and leave a drained one. The swarm does so only
// when another task has ended.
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

// force replaces all tasks of the service, as docker service update --force does. Unless that is sure to happen, each
// task may also stay where it is. The update stalls at the first task that its node refuses.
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
			t.isUnsure, t.isGivenUp, t.mayHaveMoved = t.isGivenUp || mayBeLeft && mayStall, false, true
			s.place(t)
		}
	}
}

// forceIfRestored lets requeen start a service that the swarm has given up with its lost node, once its data are back.
func (s *service) forceIfRestored() {
	if t := lists.Find(s.tasks, func(t *task) bool { return t.isGivenUp }); t != nil && len(s.restores()) > 0 && s.isForceable(t.last) {
		s.isForced, s.awaitsForce, s.changedAt = true, true, s.world.step
	}
}

// forceGivenUp follows requeen's restart of the services that the swarm has given up after a step.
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

// isUpdating reports whether the swarm is still to replace some tasks, whatever the changes are.
func (s *service) isUpdating() bool {
	return s.Update != "" && !s.IsUpdatePaused() && slices.ContainsFunc(s.Tasks, func(t state.PlannedTask) bool { return t.Outdated })
}

// hasBrokenRelease reports whether tasks of the service's spec have failed, and none has stayed up.
func (s *service) hasBrokenRelease() bool {
	hasFailed := func(t state.PlannedTask) bool { return !t.Outdated && t.Crashes >= health.FailedStarts }
	hasStayedUp := func(t state.PlannedTask) bool {
		return !t.Outdated && t.Running && (t.Crashes == 0 || s.world.cluster.Observed.ObservedAt.After(t.OutlastsAt.Add(provingTime)))
	}
	return (s.IsUpdatePaused() || slices.ContainsFunc(s.Tasks, hasFailed)) && !slices.ContainsFunc(s.Tasks, hasStayedUp)
}
