package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// skipMet marks what is done, and so not stale: a due backup that somebody else
// has made meanwhile, and the recovery of a plan that came to its end before, as
// long as the swarm that it made answers.
func (r *runner) skipMet() {
	if r.afresh() && plan.Recovered(r.plan, r.seen) {
		for _, q := range r.ByStep {
			q.Met = q.Met || q.Purpose == plan.ForRecovery
		}
	}
	if r.afresh() && (r.plan.Recovery == nil || plan.Recovered(r.plan, r.seen)) {
		for _, q := range r.ByStep { // what was restored has been written to since
			q.Met = q.Met || q.Purpose == plan.ForData
		}
	}
	for _, q := range r.Backups {
		if q.Own && !r.Begun(q) && plan.Satisfied(r.plan, r.seen, q.First().Backup) {
			q.Met = true
		}
	}
}

// compare refuses a plan that the world no longer fits. What is begun is
// finished all the same: a manager must not stay stopped because the leader
// changed meanwhile.
func (r *runner) compare() error {
	r.skipMet()
	if changes := slices.Concat(r.otherCommands(), r.otherShape(), r.otherData(), r.goneRecovery()); len(changes) > 0 {
		return &StaleError{Changes: changes, Begun: true}
	}
	if changes := slices.Concat(r.recoveredSince(), r.letGoElsewhere()); len(changes) > 0 {
		_, replaces := r.Replacing() // else it can be given up
		return &StaleError{Changes: changes, Begun: true, Closed: replaces}
	}
	if err := r.dataGone(); err != nil {
		return err
	}
	done, left, node, open := 0, false, "", 0
	for _, s := range r.plan.Steps {
		q := r.ByStep[s.ID]
		if r.journal.Done(s.ID) && !left {
			done = s.ID
			continue
		}
		left = left || !q.Met
		if r.Open(q) {
			node, open = s.Node, s.ID
		}
	}
	if !left {
		return nil
	}
	first, replaces := r.Replacing()
	how := plan.Done{Steps: done, Node: node, Replaced: replaces, ReplacedAt: r.journal.Intents[first.ID].At}
	changes := r.changed(how)
	if len(changes) > 0 && open > 0 && r.ByStep[open].Purpose == plan.ForShape {
		// It was cut with its effect or without it.
		how.Steps = open
		if after := r.changed(how); len(after) < len(changes) {
			changes = after
		}
	}
	if len(changes) == 0 {
		return nil
	}
	if open > 0 && r.foundAnew(open, changes) {
		return &StaleError{Changes: changes, Begun: true, Closed: true}
	}
	undone := open > 0 && !replaces && (r.ByStep[open].Purpose == plan.ForRecovery || r.ByStep[open].Purpose == plan.ForData) // by giving it up
	undone = undone || open > 0 && r.plan.LetsBack(r.ByStep[open].First()) || r.lostIsBack(changes)
	if open > 0 && !undone && (r.ByStep[open].Purpose != plan.ForShape || r.seen.Swarm != nil) { // which nobody could finish
		r.changes = changes
		return nil
	}
	return &StaleError{Changes: changes, Begun: r.journal.EverActed}
}

// lostIsBack tells whether a recovery took a manager for lost that can be reached again, or has
// begun to replace a swarm that stands. With that manager the quorum may be back, or its log may
// be the furthest; and to finish the step in hand could cost the swarm its quorum. A new plan
// judges that.
func (r *runner) lostIsBack(changes []plan.Change) bool {
	_, replaces := r.Replacing()
	return replaces && r.plan.Stands(r.seen) || r.plan.Recovery != nil && slices.ContainsFunc(changes, func(c plan.Change) bool { return c.Kind == plan.HostBack })
}

// Outdated tells what has changed of what a plan rests on since it was made, as the next
// try of its run would find it. It looks, and changes nothing.
func Outdated(ctx context.Context, ports Ports, req Request) ([]plan.Change, error) {
	r, err := prepare(ports, req)
	if err != nil {
		return nil, err
	}
	defer r.journal.Close()
	r.RecallIDs()
	r.result.Resumed = r.journal.EverActed
	if err := r.observeFirst(ctx); err != nil {
		return nil, err
	}
	err = r.compare()
	var stale *StaleError
	if errors.As(err, &stale) {
		return stale.Changes, nil
	}
	return r.changes, err
}

// changed is what makes the plan stale. One that came to its end is not carried out
// a second time: a recovery's ID and epoch are for one.
func (r *runner) changed(done plan.Done) []plan.Change {
	changes := slices.Concat(staleOnly(plan.Stale(r.plan, r.seen, done)), r.strangers())
	if !r.afresh() {
		return changes
	}
	if r.plan.Recovery == nil && r.Shapes() { // what it made is to be there, not what it was made from
		changes = append(staleOnly(plan.Stale(r.plan, r.seen, plan.Done{Steps: len(r.plan.Steps)})), r.strangers()...)
	}
	if r.plan.Rollback != nil { // its specs would come back without their data
		return []plan.Change{r.carriedOut()}
	}
	if r.plan.Recovery == nil && (len(changes) > 0 || !r.BackupLeft()) {
		return changes
	}
	return []plan.Change{r.carriedOut()}
}

func (r *runner) carriedOut() plan.Change {
	return change(plan.RunGone, "", "This plan was carried out already, at %s", r.journal.FinishedAt.UTC().Format(time.RFC3339))
}

// afresh tells that the plan came to its end before, and that this try has begun
// nothing.
func (r *runner) afresh() bool { return r.try.ranBefore && !r.journal.EverActed }

// otherShape tells of a run that would go on towards a shape that is not the declared
// one any more: nothing of it is half done that a new plan does not see.
func (r *runner) otherShape() []plan.Change {
	if r.req.ConfigSHA256 == "" || r.req.ConfigSHA256 == r.plan.ConfigSHA256 || !r.Shapes() {
		return nil
	}
	return []plan.Change{change(plan.ConfigurationChanged, "", "The configuration was changed since the plan was made, which brings the cluster into the shape that it declares")}
}

// otherData tells of a run that would go on reading the data of a backup, under a
// configuration that was changed since: where it was changed so that what can't be read
// is no longer needed, the plan's would fail for ever. Nothing of the swarm is half done
// before the backup's manager is stopped, and the services come back with the run's end.
func (r *runner) otherData() []plan.Change {
	if !r.journal.EverActed || r.req.ConfigSHA256 == "" || r.req.ConfigSHA256 == r.plan.ConfigSHA256 {
		return nil
	}
	for _, s := range r.plan.Steps {
		q := r.ByStep[s.ID]
		switch {
		case r.journal.Done(s.ID) || q == nil || q.Met:
		case s.OfRecovery():
			return nil // which is finished as it was approved
		case q.OnData && q.Of != nil && !q.Of.Met && !r.Begun(q.Of):
			return []plan.Change{change(plan.ConfigurationChanged, "", "The configuration was changed since the run was cut, which had not read all the data of backup %s yet", s.Backup)}
		}
	}
	return nil
}

// strangers are runs on the plan's hosts that began after the plan was made and
// are not in the journal: the plan was half carried out from elsewhere, or its
// journal is lost.
func (r *runner) strangers() []plan.Change {
	known := map[string]bool{}
	for _, q := range r.Backups {
		known[q.ID] = true
	}
	planned := r.plan.PlannedAt.UTC().Format(state.IDTime)
	var list []plan.Change
	for _, print := range r.plan.Fingerprint.Hosts {
		h := r.seen.Host(print.Name)
		if h == nil {
			continue
		}
		for _, run := range h.Runs {
			if run.Cluster == r.plan.Cluster && !known[run.ID] && run.ID >= planned {
				list = append(list, change(plan.RunBegun, h.Name,
					"The run %s was begun on %s after the plan was made, and there is no journal of it here; a new plan finishes it", run.ID, h.Name))
			}
		}
	}
	return list
}

// goneRecovery tells of what the run has prepared or held on a host and is not there any
// more: it was given up from another machine. That is possible also where the run was cut
// right before it would have replaced the first thing, and nothing is left to go on with.
func (r *runner) goneRecovery() []plan.Change {
	if r.plan.Recovery == nil || slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Replaces() && r.journal.Done(s.ID) }) {
		return nil
	}
	for _, s := range r.plan.Steps {
		h := r.seen.Host(s.Node)
		if !s.OfRecovery() || s.Kind != plan.Prepare && s.Kind != plan.Hold || !r.journal.Done(s.ID) || h == nil || h.Looked != state.Present {
			continue
		}
		if !slices.ContainsFunc(h.Recoveries, func(l state.HostRecovery) bool { return l.ID == s.Recovery }) {
			return []plan.Change{change(plan.RunGone, s.Node, "%s has nothing of the recovery %s any more: it was given up", s.Node, s.Recovery)}
		}
	}
	return nil
}

// letGoElsewhere tells of a host that the run has held and not let go, and that its recovery does not
// hold any more: somebody has gone on with it from another machine. What this run would still
// fence takes part in the swarm that came of that.
func (r *runner) letGoElsewhere() []plan.Change {
	begun := func(s plan.Step) bool { return r.journal.Intended(s.ID) || r.journal.Done(s.ID) }
	for _, s := range r.plan.Steps {
		h := r.seen.Host(s.Node)
		if !s.Kind.HoldsEngine() || !r.journal.Done(s.ID) || r.LeftBehind(s) || h == nil || h.Looked != state.Present {
			continue
		}
		letsGo := func(o plan.Step) bool {
			return o.OfRecovery() && o.Node == s.Node && (o.Kind == plan.Start || o.Kind == plan.Join) && begun(o)
		}
		holds := func(l state.HostRecovery) bool { return l.ID == s.Recovery && l.Held }
		if !slices.ContainsFunc(r.plan.Steps, letsGo) && !slices.ContainsFunc(h.Recoveries, holds) {
			return []plan.Change{change(plan.RunGone, s.Node, "The recovery %s does not hold %s any more: somebody has finished it from another machine, or given it up", s.Recovery, s.Node)}
		}
	}
	return nil
}

// recoveredSince tells of a recovery that was begun later and has made a cluster of its own:
// whoever would still join that of this run holds state that the newer one does not know.
// The epochs that the plan knew are older; of another one the clocks tell, which those who
// planned may have set differently, unless this run has made its own cluster already.
func (r *runner) recoveredSince() []plan.Change {
	rec, sw := r.plan.Recovery, r.seen.Swarm
	if !rec.MakesCluster() || sw == nil || !r.journal.EverActed {
		return nil
	}
	if slices.Contains([]string{"", rec.ID, rec.ParentEpoch, r.plan.Epoch}, sw.Epoch) {
		return nil
	}
	made := slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Init && r.journal.Done(s.ID) })
	if !made && cluster.LongBefore(sw.Epoch, rec.ID) {
		return nil
	}
	return []plan.Change{change(plan.SwarmChanged, "", "The swarm is in epoch %q: it was recovered again since this recovery, %s, was begun", sw.Epoch, rec.ID)}
}

// staleOnly leaves out what somebody else has done already.
func staleOnly(changes []plan.Change) []plan.Change {
	return slices.DeleteFunc(changes, func(c plan.Change) bool { return c.Kind == plan.AlreadyDone })
}

// change is one that only a run sees.
func change(kind plan.ChangeKind, node, format string, args ...any) plan.Change {
	row, _ := diag.Lookup(diag.PlanStale)
	return plan.Change{Kind: kind, Node: node, Text: words.Capital(fmt.Sprintf(format, args...)) + ".", Remedy: row.Remedy}
}

// moved tells what about the step's host is not as the plan has it: the
// machine, its key, the node and the swarm (safety rule 17).
func (t *task) moved() []plan.Change {
	all := plan.Stale(t.plan, t.seen, plan.Done{Steps: t.step.ID - 1, Node: t.step.Node, Replaced: true})
	return lists.Filter(all, func(c plan.Change) bool { return c.Kind == plan.HostChanged && c.Node == t.step.Node })
}

// unstoppable tells what is in the way of stopping the step's manager now. It counts by itself, apart
// from the planner: a fault of the plan must not cost the quorum.
func (t *task) unstoppable() []plan.Change {
	list := t.unreachable()
	if t.seen.Swarm == nil {
		return list
	}
	tally := cluster.Counted(t.seen.Swarm.Nodes)
	alone := tally.Managers == 1 && t.step.Margin.Managers <= 1
	if tally.Spare() < 1 && !alone {
		list = append(list, change(plan.ManagerLost, t.step.Node,
			"The quorum would be lost: %d of %d managers are reachable and %d are needed", tally.Up, tally.Managers, tally.Needed()))
	}
	return list
}

// quorumWithout tells whether the other managers are a quorum by themselves. It counts those that
// are seen now, as a guard before a restart.
func (t *task) quorumWithout() bool {
	if t.seen.Swarm == nil {
		return false
	}
	others := cluster.Counted(t.seen.Swarm.Nodes)
	if me := t.listed(t.step.NodeID); me != nil && me.Reachable() {
		others.Up--
	}
	return others.Spare() >= 0
}

// unreachable tells what is in the way of copying the step's manager now: without a leader nobody can
// say how much of the swarm's state the copy has to hold.
func (t *task) unreachable() []plan.Change {
	list := staleOnly(plan.Stale(t.plan, t.seen, plan.Done{Steps: t.step.ID - 1, Replaced: true}))
	if t.seen.Swarm == nil {
		return append(list, change(plan.SwarmGone, "", "No manager answers for the swarm"))
	}
	if me := t.listed(t.step.NodeID); me == nil || !me.Reachable() {
		list = append(list, change(plan.ManagerLost, t.step.Node, "%s is not a reachable manager now", t.step.Node))
	}
	return list
}

// quorumWith tells whether the others, with the step's manager, can be a quorum: an unlock without
// one hangs the engine. It counts those that are seen now, as a guard after the planner's own count.
func (t *task) quorumWith() bool {
	tally := cluster.Tally{Managers: len(t.plan.Fingerprint.Managers), Up: 1}
	if sw := t.seen.Swarm; sw != nil {
		tally = cluster.Counted(sw.Nodes)
		if me := t.listed(t.step.NodeID); me == nil || !me.Reachable() {
			tally.Up++
		}
	} else {
		for _, m := range t.plan.Fingerprint.Managers {
			h := t.seen.Host(m.Name)
			if h != nil && m.NodeID != t.step.NodeID && h.Engine.ControlAvailable {
				tally.Up++
			}
		}
	}
	return tally.Spare() >= 0
}

// reached looks again; its error may pass while the host can't be reached.
func (t *task) reached(ctx context.Context) error {
	if err := t.look(ctx); err != nil {
		return err
	}
	h := t.seen.Host(t.step.Node)
	if h == nil || h.Looked == state.Present {
		return nil
	}
	if h.Problem != nil {
		return fmt.Errorf("%s: %s", t.step.Node, h.Problem.Text)
	}
	return fmt.Errorf("%s can't be reached", t.step.Node)
}

// bound looks again and is a final error when the host is not the plan's.
func (t *task) bound(ctx context.Context) error {
	if err := t.reached(ctx); err != nil {
		return err
	}
	if list := t.moved(); len(list) > 0 {
		return final(t.stale(list))
	}
	return nil
}

func (t *task) stale(list []plan.Change) error {
	return &StaleError{Step: t.step.ID, Node: t.step.Node, Changes: list, Begun: t.journal.EverActed}
}
