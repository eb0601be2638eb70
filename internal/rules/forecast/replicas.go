package forecast

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// desiredTasks returns the tasks that should be running at this point of the simulation.
func (s *service) desiredTasks() []*task {
	return lists.Filter(s.allTasks(), func(t *task) bool {
		return !t.isCompletedJobTask &&
			(s.Mode != state.ModeGlobal || len(t.candidateNodes) > 0 || s.isEligibleNode(t.globalTaskNode))
	})
}

// countRunningReplicas returns the minimum and maximum number of the given tasks that run at this point of the
// simulation.
func (s *service) countRunningReplicas(tasks []*task) document.Replicas {
	count := document.Replicas{Wanted: len(tasks)}
	isBroken := s.hasFailingSpec()
	var loose []*task
	for _, t := range lists.Filter(tasks, func(t *task) bool { return len(t.candidateNodes) > 0 }) {
		switch {
		case t.needsScheduling && t.globalTaskNode == nil:
			loose = append(loose, t)
		case t.needsScheduling:
			count.Least += s.minRunningTasks([]*task{t})
			count.Most += s.maxRunningTasks([]*task{t})
		case isBroken && !t.runsEarlierSpec:
			count.Most++
		default:
			count.Least++
			count.Most++
		}
	}
	count.Least += s.minRunningTasks(loose)
	count.Most += s.maxRunningTasks(loose)
	return count
}

// maxRunningTasks returns how many of the given rescheduled tasks run in the best case.
func (s *service) maxRunningTasks(loose []*task) int {
	return s.maxTasksThatFit(lists.Filter(loose, func(t *task) bool {
		return slices.ContainsFunc(sortedNodes(t.candidateNodes), func(n *Node) bool {
			return n == t.originalNode || s.mayHaveBindPathsAndImage(n)
		})
	}))
}

// minRunningTasks returns how many of the given rescheduled tasks run in the worst case.
func (s *service) minRunningTasks(loose []*task) int {
	if len(loose) == 0 || s.hasFailingSpec() {
		return 0
	}
	before := s.originalNodes()
	able := lists.Filter(candidateNodesOf(loose), func(n *Node) bool {
		return slices.Contains(before, n) || s.missingBindPathOrImage(n) == ""
	})
	mayHaveMoved := func(t *task) bool { return t.mayBeReplacedByForcedUpdate }
	if s.schedulingRequirements().CompetesForCapacity() || slices.ContainsFunc(loose, mayHaveMoved) {
		able = lists.Filter(able, func(n *Node) bool { return s.isEligibleNode(n) && s.rejectingFilter(n) == nil })
	}
	return s.minTasksThatFit(lists.Filter(loose, func(t *task) bool { return !t.mayGetNoReplacement }), able)
}

// isProblemIfNotRunning reports whether it counts as a problem if the task does not run. Services often have more replicas
// than nodes on purpose, so a task that was not running before counts only if it has data.
func (s *service) isProblemIfNotRunning(t *task) bool {
	if t.originalNode != nil || t.isOnNewlyEligibleNode {
		return true
	}
	fitsNone := len(t.candidateNodes) == 0 &&
		!slices.ContainsFunc(s.world.nodes, func(n *Node) bool { return s.taskMayStartOn(t, n) })
	return t.globalTaskNode == nil && fitsNone && t.lastNode != nil && s.dataOfTask(t).homeNode != nil
}

// detectMissingReplicas reports whether the service has, or may have, fewer running replicas than it should. If so, it
// fills in the result with that problem and its remedy.
func (r *Result) detectMissingReplicas(replicas []*task) bool {
	s := r.service
	wanted := s.desiredTasks()
	count := s.countRunningReplicas(wanted)
	expected := max(lists.Count(wanted, s.isProblemIfNotRunning), 1)
	isChanged := r.IsCausedByChanges || slices.ContainsFunc(wanted, func(t *task) bool {
		return t.isOnNewlyEligibleNode && s.lastChangeStepID > 0
	})
	if isChanged && (count.Least < count.Wanted || s.mayGetForcedUpdate) {
		r.Replicas = &count
	}
	if count.Most >= expected && (count.Least >= expected || !isChanged) {
		return false
	}
	isMoved := func(t *task) bool {
		return t.needsScheduling && s.isProblemIfNotRunning(t) ||
			t.globalTaskNode == nil && len(t.candidateNodes) == 0 && t.originalNode != nil
	}
	r.addAffectedData(lists.Filter(replicas, func(t *task) bool { return isMoved(t) || count.Least == 0 }))
	r.Outcome, r.IsCausedByChanges, r.Replicas = document.NoNode, isChanged, &count
	if count.Most >= expected {
		r.Outcome = document.MayNotRun
	}
	r.Text = fmt.Sprintf("%s, because %s.", r.describeReplicaCount(), s.explainMissingReplicas(wanted))
	if count.Most == 0 {
		r.After = nil
	}
	if len(r.Data) > 0 && r.Outcome == document.NoNode {
		r.Text += " It needs " + r.describeDataLocation() + "."
	}
	if s.hasFailingSpec() && s.Ran() && s.hasHadTaskEnded {
		r.Text += " If it loses a replica that runs now, the apply fails."
	}
	r.Remedy = s.restartRemedy(wanted)
	return true
}

// describeReplicaCount returns a phrase about how many replicas run, such as "has 1 of 3 replicas".
func (r *Result) describeReplicaCount() string {
	switch c := r.Replicas; {
	case c.Most == 0:
		return "is down"
	case c.Least == 0:
		return "may be down"
	case c.Least == c.Most:
		return fmt.Sprintf("has %d of %d replicas", c.Least, c.Wanted)
	default:
		return fmt.Sprintf("may have only %d of %d replicas", c.Least, c.Wanted)
	}
}

// explainMissingReplicas returns a clause that explains why some of the given tasks do not run, or may not run.
func (s *service) explainMissingReplicas(tasks []*task) string {
	loose := lists.Filter(tasks, func(t *task) bool { return t.needsScheduling })
	nodes := candidateNodesOf(loose)
	unable := lists.Filter(nodes, func(n *Node) bool { return s.missingBindPathOrImage(n) != "" })
	isBroken := s.hasFailingSpec() && (len(nodes) > 0 || len(loose) == 0)
	isLast := func(t *task) bool { return t.getsNoReplacement || t.mayGetNoReplacement }
	endsExpectedTask := func(t *task) bool { return isLast(t) && (t.originalNode != nil || t.isOnNewlyEligibleNode) }
	switch {
	case isBroken && s.IsUpdatePaused():
		return "its update is paused, and its next task would run the new version"
	case isBroken:
		return "its last starts have failed"
	case slices.ContainsFunc(loose, endsExpectedTask), len(loose) > 0 && lists.Count(loose, isLast) == len(loose):
		return explainNoRestart(lists.Find(loose, isLast))
	case len(unable) > 0 && s.mayPullMissingImage(unable[0]):
		return s.describeMissingPathOrImage(unable) + ", and no registry is known to have it"
	case len(unable) > 0:
		return s.describeMissingPathOrImage(unable)
	case len(s.competingTasks(nodes)) > 0 && s.minRunningTasks(loose) < s.maxRunningTasks(loose):
		rivals := lists.SortedUnique(lists.Map(s.competingTasks(nodes), func(h capacityUsingTask) string {
			return h.service.Name
		}))
		return fmt.Sprintf("%s may use up the capacity of %s first", words.Few(rivals, 3), words.Some(nodeNames(nodes)))
	}
	return s.explainNoNode(loose)
}

// explainNoRestart returns a clause that explains why Swarm starts no replacement for the task.
func explainNoRestart(t *task) string {
	if t.limit.Condition == "" && t.limit.MaxAttempts == 0 {
		return "the swarm may no longer schedule its pending task"
	}
	if t.limit.Condition == "none" || t.limit.MaxAttempts == 0 || t.limit.Attempts < t.limit.MaxAttempts {
		return "its restart condition does not allow a new task"
	}
	return "its " + words.Count(t.limit.MaxAttempts, "restart attempt is", "restart attempts are") + " used up"
}

// describeMissingPathOrImage returns a clause that names the image or bind path which the nodes are missing for the
// service.
func (s *service) describeMissingPathOrImage(nodes []*Node) string {
	return fmt.Sprintf("%s %s %s", words.Some(nodeNames(nodes)), words.Plural(len(nodes), "lacks", "lack"),
		s.missingBindPathOrImage(nodes[0]))
}

// explainNoNode returns a clause that explains why no node can run the given tasks. If the scheduler's filters reject
// the nodes, the clause quotes the scheduler's own reasons.
func (s *service) explainNoNode(loose []*task) string {
	var refusals []placement.RejectingFilter
	counts := map[placement.RejectingFilter]int{}
	for _, n := range s.world.nodes {
		isAsked := len(loose) == 0 || slices.ContainsFunc(loose, func(t *task) bool {
			return t.globalTaskNode == nil || t.globalTaskNode == n
		})
		if !isAsked || !s.isEligibleNode(n) {
			continue
		}
		refusal, load := s.rejectingFilter(n), s.certainLoadOn(n)
		for _, t := range loose { // The node may become full only after it has taken some of these tasks.
			load = load.Plus(capacityUsingTask{s, t}.loadFor(s))
			refusal = cmp.Or(refusal, s.schedulingRequirements().CheckCapacity(n.schedulerFilterProperties(), load))
		}
		if refusal != nil {
			refusals = lists.AppendIfAbsent(refusals, refusal)
			counts[refusal]++
		}
	}
	switch {
	case len(refusals) > 0:
		reasons := lists.Map(refusals, func(f placement.RejectingFilter) string { return f.Explain(counts[f]) })
		if missing := s.missingPlugins(); missing.Exists() {
			reasons = append(reasons, missing.Cause())
		}
		return "the swarm finds no suitable node (" + strings.Join(reasons, "; ") + ")"
	case len(s.userConstraints) > 0:
		return "no active node satisfies " + words.List(s.userConstraints)
	}
	return "no node is active"
}

// restartRemedy returns the remedy for tasks that do not run because of the restart policy or a paused update. It
// returns "" for any other cause.
func (s *service) restartRemedy(tasks []*task) string {
	mayBeLast := func(t *task) bool { return t.getsNoReplacement || t.mayGetNoReplacement }
	hasEnded := !s.mayGetForcedUpdate && s.Update == "" && slices.ContainsFunc(tasks, mayBeLast)
	switch {
	case hasEnded && len(s.dataHomes()) > 0: // New tasks could start on any node that fits.
		return "To start it again afterwards, constrain it to the nodes with its data, " +
			"and then on a manager: docker service update --force " + s.Name
	case s.hasFailingSpec() && s.Update == "paused":
		return "To roll back to the previous version first, on a manager: docker service rollback " + s.Name
	case hasEnded:
		return "To start it again afterwards, on a manager: docker service update --force " + s.Name
	}
	return ""
}

// setJobOutcome fills in the result for a Swarm job. It sets an outcome only if the changes end or start one of the
// job's tasks.
func (r *Result) setJobOutcome() {
	s := r.service
	moved := lists.Filter(s.tasks, func(t *task) bool {
		return t.needsScheduling && (t.originalNode != nil || len(t.candidateNodes) > 0)
	})
	nodes := nodeNames(lists.Filter(candidateNodesOf(moved), func(n *Node) bool { return !n.Drained() }))
	switch count := s.countRunningReplicas(moved); {
	case len(moved) == 0:
		return
	case count.Most == 0 || len(nodes) == 0:
		r.Outcome, r.Text = document.Stops, "is a job. Its task ends, and the swarm does not replace it."
	case count.Least < count.Wanted:
		r.Outcome, r.Text = document.Restarts, fmt.Sprintf("is a job, and may run again on %s.", formatAlternativeNodes(nodes))
	default:
		r.Outcome, r.Text = document.Restarts, fmt.Sprintf("is a job, and runs again on %s.", formatAlternativeNodes(nodes))
	}
	r.IsCausedByChanges = true
}
