package apply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// skipMet marks what is done, and so not stale: a due backup that somebody else
// has made meanwhile, and the recovery of a plan that came to its end before, as
// long as the swarm that it made answers.
func (r *runner) skipMet() {
	if r.Afresh() && plan.Recovered(r.Plan, r.Seen) {
		for _, q := range r.Progress.ByStep {
			q.Met = q.Met || q.Purpose == plan.ForRecovery
		}
	}
	if r.Afresh() && (r.Plan.Recovery == nil || plan.Recovered(r.Plan, r.Seen)) {
		for _, q := range r.Progress.ByStep { // what was restored has been written to since
			q.Met = q.Met || q.Purpose == plan.ForData
		}
	}
	for _, q := range r.Progress.Backups {
		if q.Own && !r.Progress.Begun(q) && plan.Satisfied(r.Plan, r.Seen, q.First().Backup) {
			q.Met = true
		}
	}
}

// compare refuses a plan that the world no longer fits. What is begun is
// finished all the same: a manager must not stay stopped because the leader
// changed meanwhile.
func (r *runner) compare() error {
	r.skipMet()
	if changes := slices.Concat(r.recoveries.OtherCommands(), r.shapes.OtherShape(), r.backups.OtherData(), r.recoveries.GoneRecovery()); len(changes) > 0 {
		return &StaleError{Changes: changes, Begun: true}
	}
	if changes := slices.Concat(r.recoveries.RecoveredSince(), r.recoveries.LetGoElsewhere()); len(changes) > 0 {
		_, replaces := r.Progress.Replacing() // else it can be given up
		return &StaleError{Changes: changes, Begun: true, Closed: replaces}
	}
	if err := r.dataGone(); err != nil {
		return err
	}
	if err := r.shareMounted(); err != nil {
		return err
	}
	done, left, node, open := 0, false, "", 0
	for _, s := range r.Plan.Steps {
		q := r.Progress.ByStep[s.ID]
		if r.Journal.Done(s.ID) && !left {
			done = s.ID
			continue
		}
		left = left || !q.Met
		if r.Progress.Open(q) {
			node, open = s.Node, s.ID
		}
	}
	if !left {
		return nil
	}
	first, replaces := r.Progress.Replacing()
	how := plan.Done{Steps: done, Node: node, Replaced: replaces, ReplacedAt: r.Journal.Intents[first.ID].At}
	changes := r.changed(how)
	if len(changes) > 0 && open > 0 && r.Progress.ByStep[open].Purpose == plan.ForShape {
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
	undone := open > 0 && !replaces && (r.Progress.ByStep[open].Purpose == plan.ForRecovery || r.Progress.ByStep[open].Purpose == plan.ForData) // by giving it up
	undone = undone || open > 0 && r.Plan.LetsBack(r.Progress.ByStep[open].First()) || r.recoveries.LostIsBack(changes)
	if open > 0 && !undone && (r.Progress.ByStep[open].Purpose != plan.ForShape || r.Seen.Swarm != nil) { // which nobody could finish
		r.Changes = changes
		return nil
	}
	return &StaleError{Changes: changes, Begun: r.Journal.EverActed}
}

func (r *runner) needsConfirmation() bool {
	_, hasReplaced := r.Progress.Replacing()
	return r.Request.Confirm != nil && !hasReplaced
}

// awaitsOtherRun reports whether a plan is stale only for a run that may still be at work, such as a scheduled backup.
// The locks wait for that run, and confirm compares again.
func (r *runner) awaitsOtherRun(err error) bool {
	refusal, isStale := errors.AsType[*StaleError](err)
	isOtherChange := func(c plan.Change) bool { return c.Kind != plan.RunBegun }
	isOnlyOtherRun := isStale && !slices.ContainsFunc(refusal.Changes, isOtherChange)
	isComparedBeforeActing := r.needsConfirmation() && !r.Journal.EverActed
	return isOnlyOtherRun && isComparedBeforeActing
}

// confirm observes under the locks, and refuses a plan whose approval no longer holds.
func (r *runner) confirm(ctx context.Context) error {
	if !r.needsConfirmation() || !slices.ContainsFunc(r.Plan.Steps, r.Progress.Remains) {
		return nil
	}
	if err := r.Observe(ctx); err != nil {
		return err
	}
	if err := r.compare(); err != nil {
		return err
	}
	return r.Request.Confirm(ctx, r.Seen, r.Journal.EverActed)
}

// recordOmissions journals the steps that the request omits, since the request of a later try may not know of them.
func (r *runner) recordOmissions(context.Context) error {
	if r.Request.Omits == nil {
		return nil
	}
	for _, s := range r.Plan.Steps {
		isDecided := r.Journal.Intended(s.ID) || r.Journal.Done(s.ID) || r.Journal.Omitted[s.ID] != ""
		if why := r.Request.Omits(s); why != "" && !isDecided {
			if err := r.Record(journal.Record{Type: journal.Omitted, Step: s.ID, Text: why}); err != nil {
				return err
			}
		}
	}
	return nil
}

// Outdated tells what has changed of what a plan rests on since it was made, as the next
// try of its run would find it. It looks, and changes nothing.
func Outdated(ctx context.Context, ports Ports, req Request) ([]plan.Change, error) {
	r, err := open(ports, req)
	if err != nil {
		return nil, err
	}
	defer r.Journal.Close()
	r.Progress.RecallIDs()
	r.Result.Resumed = r.Journal.EverActed
	if err := r.observeFirst(ctx); err != nil {
		return nil, err
	}
	err = r.compare()
	if stale, is := errors.AsType[*StaleError](err); is {
		return stale.Changes, nil
	}
	return r.Changes, err
}

// changed is what makes the plan stale. One that came to its end is not carried out
// a second time: a recovery's ID and epoch are for one.
func (r *runner) changed(done plan.Done) []plan.Change {
	changes := slices.Concat(runstate.StaleOnly(plan.Stale(r.Plan, r.Seen, done)), r.backups.Strangers())
	if !r.Afresh() {
		return changes
	}
	if r.Plan.Recovery == nil && r.Progress.Shapes() { // what it made is to be there, not what it was made from
		changes = append(runstate.StaleOnly(plan.Stale(r.Plan, r.Seen, plan.Done{Steps: len(r.Plan.Steps)})), r.backups.Strangers()...)
	}
	if r.Plan.Rollback != nil { // its specs would come back without their data
		return []plan.Change{r.CarriedOut()}
	}
	if r.Plan.Recovery == nil && (len(changes) > 0 || !r.Progress.BackupLeft()) {
		return changes
	}
	return []plan.Change{r.CarriedOut()}
}

// foundAnew tells whether a step that was begun is about nothing but what a plan finds by
// itself: a schedule, what an earlier run left on a host that can't be looked at any more, or a recovery that has lost
// the state of a host.
func (r *runner) foundAnew(step int, changes []plan.Change) bool {
	q := r.Progress.ByStep[step]
	gone := slices.ContainsFunc(changes, func(c plan.Change) bool { return c.Kind == plan.HostGone && c.Node == q.First().Node })
	hasLostState := slices.ContainsFunc(changes, func(c plan.Change) bool { return c.Kind == plan.SwarmGone && c.Node != "" })
	return q.First().Schedules() || hasLostState || gone && !q.Own && slices.Contains(r.Progress.Backups, q)
}

// leftToRecovery ends such a run: a new plan brings the swarm back, and a later one finds what
// is left on hosts and in the swarm.
func (r *runner) leftToRecovery() error {
	r.onFailure.skipsCleanup = true
	texts := append([]string{"No manager answers for the swarm any more, and to bring it back comes first"}, r.Progress.CommandsLeft()...)
	changes := lists.Map(texts, func(text string) plan.Change { return runerr.Change(plan.SwarmGone, "", "%s", text) })
	return &StaleError{Closed: true, Begun: true, Changes: changes}
}

// copyCut ends a run that was begun more than an hour ago, and was cut while it copied a backup. A
// copy that takes longer than the run may, as that of a schedule, would begin anew with each try and
// be cut again there, and no other backup ever be made. A new plan makes what is due, and copies
// what is missing.
func (r *runner) copyCut() error {
	if !r.Result.Resumed || !r.Progress.OnlyOnRepositories() || r.BegunNow() {
		return nil
	}
	for _, s := range r.Plan.Steps {
		if s.Kind != plan.CopyBackup || r.Journal.Done(s.ID) {
			continue
		}
		id, to := cmp.Or(s.Copy.ID, r.Progress.MadeFor(s)), r.Seen.Repository(s.Repository)
		if to != nil && slices.ContainsFunc(to.Backups, func(b state.Backup) bool { return b.ID == id && b.Problem == nil }) {
			continue // which is seen at once
		}
		return &StaleError{Step: s.ID, Closed: true, Begun: true, Changes: []plan.Change{
			runerr.Change(plan.RunGone, "", "The run was cut while it copied a backup into repository %s. A new plan makes what is due first, and then copies what is missing", s.Repository)}}
	}
	return nil
}

// outOfSight ends the try of a run that was cut where no host at all can be reached from here.
// That is this machine's network, most likely: nothing could be finished, and no plan could be
// made, so that the journal stays as it is.
func (r *runner) outOfSight(context.Context) error {
	looked := func(h state.Host) bool { return h.Looked == state.Present }
	if !r.Result.Resumed || len(r.Seen.Hosts) == 0 || slices.ContainsFunc(r.Seen.Hosts, looked) || r.Progress.OnlyOnRepositories() {
		return nil
	}
	r.onFailure.skipsCleanup = true
	why := ""
	if h := r.Seen.Hosts[0]; h.Problem != nil {
		why = " " + words.Sentence(h.Name+": "+h.Problem.Text)
	}
	return &RunError{Err: errors.New("no host can be reached"), Diag: diag.Diagnostic{Severity: diag.Error, Code: diag.HostUnreachable,
		Summary: "No host can be reached from here",
		Detail:  "An interrupted run has to be finished first." + why + " Nothing was changed.",
		Remedy:  "Check the network and the ssh keys of this machine, then continue: requeen apply. If all hosts are gone for good: requeen abandon"}}
}

// dataGone ends a run that was cut once it had replaced something, where the next data can't be put
// back: their host can't be looked at, or their backup is not in its repository any more. The swarm
// keeps what is still to come, and a new plan says how the services run without it, and goes on
// with everything else.
func (r *runner) dataGone() error {
	s, left := r.Progress.Next()
	if !left || !r.Result.Resumed || !r.restores.RestoresHalf() || s.Kind != plan.RestoreVolume {
		return nil
	}
	var gone plan.Change
	switch {
	case r.Unreached(s.Node):
		gone = runerr.Change(plan.HostGone, s.Node, "%s is to be restored on %s, which can't be reached", restore.Source(s), s.Node)
	case r.restores.BackupGone(s):
		gone = runerr.Change(plan.RepositoryGone, s.Node, "%s is to be restored out of backup %s, which is not in repository %s any more", restore.Source(s), s.DataRestore.Backup, s.Repository)
	default:
		return nil
	}
	r.onFailure.skipsCleanup = true
	return &StaleError{Step: s.ID, Node: s.Node, Closed: true, Begun: true, Changes: []plan.Change{gone}}
}

// awayMeanwhile ends a run that was cut before its last steps, on a repository that is
// away now.
func (r *runner) awayMeanwhile() error {
	if !r.Result.Resumed || len(r.Locks.Missed) == 0 || !r.Progress.OnlyOnRepositories() {
		return nil
	}
	e := &StaleError{Begun: true}
	for _, name := range slices.Sorted(maps.Keys(r.Locks.Missed)) {
		e.Changes = append(e.Changes, runerr.Change(plan.RepositoryGone, "", "What is left to do is in repository %s, which can't be used now: %s", name, runerr.OneText(r.Locks.Missed[name])))
	}
	return e
}
