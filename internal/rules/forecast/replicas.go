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

// wanted returns the tasks that should be running at this point of the simulation.
func (s *service) wanted() []*task {
	return lists.Filter(s.all(), func(t *task) bool {
		return !t.isComplete && (s.Mode != state.ModeGlobal || len(t.on) > 0 || s.isWantedOn(t.node))
	})
}

// count returns the minimum and maximum number of the given tasks that run at this point of the simulation.
func (s *service) count(tasks []*task) document.Replicas {
	count := document.Replicas{Wanted: len(tasks)}
	isBroken := s.hasBrokenRelease()
	var loose []*task
	for _, t := range lists.Filter(tasks, func(t *task) bool { return len(t.on) > 0 }) {
		switch {
		case t.isLoose && t.node == nil:
			loose = append(loose, t)
		case t.isLoose:
			count.Least += s.leastRunning([]*task{t})
			count.Most += s.mostRunning([]*task{t})
		case isBroken && !t.isOutdated:
			count.Most++
		default:
			count.Least++
			count.Most++
		}
	}
	count.Least += s.leastRunning(loose)
	count.Most += s.mostRunning(loose)
	return count
}

// mostRunning returns how many of the given rescheduled tasks run in the best case.
func (s *service) mostRunning(loose []*task) int {
	return s.mostPlaced(lists.Filter(loose, func(t *task) bool {
		return slices.ContainsFunc(sorted(t.on), func(n *Node) bool { return n == t.was || s.mayHavePrerequisites(n) })
	}))
}

// leastRunning returns how many of the given rescheduled tasks run in the worst case.
func (s *service) leastRunning(loose []*task) int {
	if len(loose) == 0 || s.hasBrokenRelease() {
		return 0
	}
	before := s.nodesBefore()
	able := lists.Filter(nodesOf(loose), func(n *Node) bool { return slices.Contains(before, n) || s.lack(n) == "" })
	if s.filters().Competes() || slices.ContainsFunc(loose, func(t *task) bool { return t.mayHaveMoved }) {
		able = lists.Filter(able, func(n *Node) bool { return s.isWantedOn(n) && s.refusal(n) == nil })
	}
	return s.leastPlaced(lists.Filter(loose, func(t *task) bool { return !t.isUnsure }), able)
}

// isOwed reports whether it counts as a problem if the task does not run. Services often have more replicas than nodes
// on purpose, so a task that was not running before counts only if it has data.
func (s *service) isOwed(t *task) bool {
	if t.was != nil || t.isNew {
		return true
	}
	fitsNone := len(t.on) == 0 && !slices.ContainsFunc(s.world.nodes, func(n *Node) bool { return s.mayStart(t, n) })
	return t.node == nil && fitsNone && t.last != nil && s.dataOf(t).home != nil
}

// lacksReplicas reports whether the service has, or may have, fewer running replicas than it should. If so, it fills in
// the result with that problem and its remedy.
func (r *Result) lacksReplicas(replicas []*task) bool {
	s := r.service
	wanted := s.wanted()
	count := s.count(wanted)
	owed := max(lists.Count(wanted, s.isOwed), 1)
	isChanged := r.IsChanged || slices.ContainsFunc(wanted, func(t *task) bool { return t.isNew && s.changedAt > 0 })
	if isChanged && (count.Least < count.Wanted || s.isForced) {
		r.Replicas = &count
	}
	if count.Most >= owed && (count.Least >= owed || !isChanged) {
		return false
	}
	isMoved := func(t *task) bool { return t.isLoose && s.isOwed(t) || t.node == nil && len(t.on) == 0 && t.was != nil }
	r.about(lists.Filter(replicas, func(t *task) bool { return isMoved(t) || count.Least == 0 }))
	r.Outcome, r.IsChanged, r.Replicas = document.NoNode, isChanged, &count
	if count.Most >= owed {
		r.Outcome = document.MayNotRun
	}
	r.Text = fmt.Sprintf("%s, because %s.", r.standing(), s.cause(wanted))
	if count.Most == 0 {
		r.After = nil
	}
	if len(r.Data) > 0 && r.Outcome == document.NoNode {
		r.Text += " It needs " + r.whereData() + "."
	}
	if s.hasBrokenRelease() && s.Ran() && s.isRestarted {
		r.Text += " If it loses a replica that runs now, the apply fails."
	}
	r.Remedy = s.wayToRun(wanted)
	return true
}

// standing returns a phrase about how many replicas run, such as "has 1 of 3 replicas".
func (r *Result) standing() string {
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

// cause returns a clause that explains why some of the given tasks do not run, or may not run.
func (s *service) cause(tasks []*task) string {
	loose := lists.Filter(tasks, func(t *task) bool { return t.isLoose })
	nodes := nodesOf(loose)
	unable := lists.Filter(nodes, func(n *Node) bool { return s.lack(n) != "" })
	isBroken := s.hasBrokenRelease() && (len(nodes) > 0 || len(loose) == 0)
	isLast := func(t *task) bool { return t.isGivenUp || t.isUnsure }
	switch {
	case isBroken && s.IsUpdatePaused():
		return "its next task gets the release at which its update has paused"
	case isBroken:
		return "its last starts have failed"
	case slices.ContainsFunc(loose, func(t *task) bool { return isLast(t) && (t.was != nil || t.isNew) }),
		len(loose) > 0 && lists.Count(loose, isLast) == len(loose):
		return policyWords(lists.Find(loose, isLast))
	case len(unable) > 0 && s.mayPull(unable[0]):
		return s.lackWords(unable) + ", and no registry is known to have it"
	case len(unable) > 0:
		return s.lackWords(unable)
	case len(s.rivals(nodes)) > 0 && s.leastRunning(loose) < s.mostRunning(loose):
		rivals := lists.Set(lists.Map(s.rivals(nodes), func(h holder) string { return h.service.Name }))
		return fmt.Sprintf("%s may take the room on %s first", words.Few(rivals, 3), words.Some(names(nodes)))
	}
	return s.withoutNode(loose)
}

// policyWords returns a clause that explains why Swarm starts no replacement for the task.
func policyWords(t *task) string {
	if t.limit.Condition == "" && t.limit.MaxAttempts == 0 {
		return "the swarm may have forgotten its pending task"
	}
	if t.limit.Condition == "none" || t.limit.MaxAttempts == 0 || t.limit.Attempts < t.limit.MaxAttempts {
		return "its restart condition starts no other task"
	}
	return "its " + words.Count(t.limit.MaxAttempts, "restart attempt is", "restart attempts are") + " used up"
}

// lackWords returns a clause that names the image or bind path which the nodes are missing for the service.
func (s *service) lackWords(nodes []*Node) string {
	return fmt.Sprintf("%s %s %s", words.Some(names(nodes)), words.Plural(len(nodes), "lacks", "lack"), s.lack(nodes[0]))
}

// withoutNode returns a clause that explains why no node can run the given tasks. If the scheduler's filters reject the
// nodes, the clause quotes the scheduler's own reasons.
func (s *service) withoutNode(loose []*task) string {
	var refusals []placement.Refusal
	counts := map[placement.Refusal]int{}
	for _, n := range s.world.nodes {
		isAsked := len(loose) == 0 || slices.ContainsFunc(loose, func(t *task) bool { return t.node == nil || t.node == n })
		if !isAsked || !s.isWantedOn(n) {
			continue
		}
		refusal, load := s.refusal(n), s.sureLoad(n)
		for _, t := range loose { // The node may become full only after it has taken some of these tasks.
			load = load.Plus(holder{s, t}.loadFor(s))
			refusal = cmp.Or(refusal, s.filters().Crowded(n.filtered(), load))
		}
		if refusal != nil {
			refusals = lists.AppendNew(refusals, refusal)
			counts[refusal]++
		}
	}
	switch {
	case len(refusals) > 0:
		reasons := lists.Map(refusals, func(f placement.Refusal) string { return f.Explain(counts[f]) })
		return "the swarm finds no suitable node (" + strings.Join(reasons, "; ") + ")"
	case len(s.own) > 0:
		return "no node that takes tasks fulfils " + words.List(s.own)
	}
	return "no node takes tasks"
}

// wayToRun returns the remedy for tasks that do not run because of the restart policy or a paused update. It returns ""
// for any other cause.
func (s *service) wayToRun(tasks []*task) string {
	mayBeLast := func(t *task) bool { return t.isGivenUp || t.isUnsure }
	hasEnded := !s.isForced && s.Update == "" && slices.ContainsFunc(tasks, mayBeLast)
	switch {
	case hasEnded && len(s.homes()) > 0: // New tasks could start on any node that fits.
		return "To start it again afterwards, tie it to the nodes with its data, " +
			"and then on a manager: docker service update --force " + s.Name
	case s.hasBrokenRelease() && s.Update == "paused":
		return "To return to the former release first, on a manager: docker service rollback " + s.Name
	case hasEnded:
		return "To start it again afterwards, on a manager: docker service update --force " + s.Name
	}
	return ""
}

// job fills in the result for a Swarm job. It sets an outcome only if the changes end or start one of the job's tasks.
func (r *Result) job() {
	s := r.service
	moved := lists.Filter(s.tasks, func(t *task) bool { return t.isLoose && (t.was != nil || len(t.on) > 0) })
	nodes := names(lists.Filter(nodesOf(moved), func(n *Node) bool { return !n.Drained() }))
	switch count := s.count(moved); {
	case len(moved) == 0:
		return
	case count.Most == 0 || len(nodes) == 0:
		r.Outcome, r.Text = document.Stops, "is a job. Its task ends, and the swarm starts no other."
	case count.Least < count.Wanted:
		r.Outcome, r.Text = document.Restarts, fmt.Sprintf("is a job, and may run anew on %s.", oneOf(nodes))
	default:
		r.Outcome, r.Text = document.Restarts, fmt.Sprintf("is a job, and runs anew on %s.", oneOf(nodes))
	}
	r.IsChanged = true
}
