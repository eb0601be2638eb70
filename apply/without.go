package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// setbacks are the failures that a run continues after.
type setbacks struct {
	postponed []string // nodes that could not be let back, and are tried again after the others
	retried   bool     // they have had their second try

	first   error    // the first failure of a backup or a node, with which the run ends
	backups []string // the blocks whose backups could not be made
	nodes   []string // that could not be brought back
	unmade  []string // see Result
}

// goWithout goes on without a host that was only to be let back into a swarm that answers, and
// that has died or can't be let back, as one whose engine does not start: the applications and
// the other hosts do not wait for it. A later plan lets it back. What else failed is the error;
// where a recovery can't go on without a dead host, that says what can.
func (r *runner) goWithout(ctx context.Context, s plan.Step, failure error) error {
	var run *RunError
	if !s.OfRecovery() && !s.BringsBack() || !errors.As(failure, &run) || ctx.Err() != nil || r.mayAct() != nil {
		return failure
	}
	if err := r.look(ctx); err != nil {
		return failure
	}
	dead := r.unreached(s.Node)
	if !r.plan.LetsBack(s) {
		if dead {
			run.Diag.Remedy += goneForGood(s.Node)
		}
		return failure
	}
	if r.seen.Swarm == nil || !dead && (run.Step != s.ID || s.OfRecovery() && r.halfJoined(s.Node)) {
		return failure // the next try leaves it to a new plan
	}
	t := r.task(s)
	if !dead && !r.setbacks.retried {
		r.setbacks.postponed = append(r.setbacks.postponed, s.Node)
		t.note(s, "the others come first; %s is tried again after them", s.Node)
		return nil
	}
	why := s.Node + " can't be reached"
	if !dead {
		why = strings.TrimSuffix(run.Diag.Summary+": "+run.Diag.Detail, ".")
	}
	if err := t.record(journal.Record{Type: journal.Complain, Text: why}); err != nil {
		return err
	}
	return t.omit(t.withoutIt())
}

// halfJoined tells whether a host counts for the quorum and does not help it: another one that
// joins the same way could cost the swarm its leader.
func (r *runner) halfJoined(name string) bool {
	h := r.seen.Host(name)
	return slices.ContainsFunc(r.seen.Swarm.Nodes, func(n state.SwarmNode) bool {
		address, _, _ := net.SplitHostPort(n.ManagerAddr)
		own := h.IsNode(n.ID) || address != "" && address == h.Address
		return own && n.Votes() && !n.Reachable()
	})
}

// isLate tells whether a step is for a host that is tried again after the others.
func (r *runner) isLate(s plan.Step) bool {
	return slices.Contains(r.setbacks.postponed, s.Node) && r.plan.LetsBack(s)
}

// tryLate tries those hosts again, once.
func (r *runner) tryLate(ctx context.Context) error {
	late := r.setbacks.postponed
	if len(late) == 0 {
		return nil
	}
	r.setbacks.postponed, r.setbacks.retried = nil, true
	for _, s := range r.plan.Steps {
		if slices.Contains(late, s.Node) && r.plan.LetsBack(s) {
			if err := r.stepOrWithout(ctx, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// stepOrWithout runs one step, or goes on without its host.
func (r *runner) stepOrWithout(ctx context.Context, s plan.Step) error {
	err := r.runStep(ctx, s)
	if err != nil && r.OldCopy(s) {
		err = r.swarmFirst(ctx, s, err)
	}
	if err != nil {
		err = r.goWithout(ctx, s, err)
	}
	if err != nil {
		err = r.restoreFailed(ctx, s, err)
	}
	var stale *StaleError
	if errors.As(err, &stale) && !s.OfRecovery() {
		for _, name := range r.Behind() { // which may be why
			stale.Changes = append(stale.Changes, change(plan.HostGone, name, "%s", r.WhyBehind(name)))
		}
	}
	return err
}

// goneForGood says how a recovery is had without a host.
func goneForGood(name string) string {
	return fmt.Sprintf(" If %s is gone for good: requeen plan -out now.plan plans without it, and requeen apply now.plan leaves this run as it is.", name)
}

func (t *task) withoutIt() string {
	return t.WhyBehind(t.step.Node) + ": the run goes on without it, and a later plan lets it back"
}

// unreached tells whether a host could not be looked at.
func (r *runner) unreached(name string) bool {
	h := r.seen.Host(name)
	return h == nil || h.Looked != state.Present
}

// neverCame are the hosts that a recovery was to let back and went on without, where its plan is
// applied once more after it has ended: all of its steps count as done then.
func (r *runner) neverCame() (names []string) {
	for _, s := range r.plan.Steps {
		if s.Kind != plan.Join || !s.OfRecovery() || !r.plan.LetsBack(s) || !r.ByStep[s.ID].Met {
			continue
		}
		if h := r.seen.Host(s.Node); h == nil || h.Looked != state.Present || !h.Engine.Active() {
			names = append(names, s.Node)
		}
	}
	return names
}

// notBack is the end of a run that has done all but let hosts back.
func (r *runner) notBack() error {
	names := r.Behind()
	if len(names) == 0 {
		names = r.neverCame()
	}
	if len(names) == 0 {
		return nil
	}
	row, _ := diag.Lookup(diag.ManagerGone)
	who, why := strings.Join(names, ", "), make([]string, len(names))
	for i, name := range names {
		why[i] = words.Sentence(cmp.Or(r.WhyBehind(name), name+" is in no swarm, though this recovery was carried out"))
	}
	return &RunError{Step: len(r.plan.Steps) + 1, Err: errors.New(strings.Join(why, " ")), Diag: diag.Diagnostic{Severity: diag.Error, Code: row.ID, Node: names[0],
		Summary: "The swarm answers, without " + who,
		Detail:  strings.Join(why, " ") + " Every step that does not need it is done.",
		Remedy:  fmt.Sprintf("Once that is fixed, requeen apply lets %s back. Where a host is gone for good, declare another node in its place.", who)}}
}

// A backup that can't be made, as where its repository is full, and a node that does not come back
// keep no other one waiting: neither the others of their plan, nor what a later run is to do.

// othersFirst goes on with the other backups of a plan, and with the nodes that are to come back
// before them, once one of them has failed. What a backup had stopped is back first; the error is
// the run's in the end.
func (r *runner) othersFirst(ctx context.Context, s plan.Step, failure error) error {
	if r.setbacks.first != nil && isA[*StaleError](failure) {
		return r.setbacks.first // which is why the rest does not fit any more
	}
	q := r.BackupOf(s)
	standsAlone := q != nil || s.BringsBack() || mayFailAlone(s, failure)
	if !standsAlone || !isA[*RunError](failure) {
		return failure
	}
	canContinue := ctx.Err() == nil && !r.stopAsked() && r.stillHolds(ctx) == nil
	if !canContinue || !r.othersLeft(s) {
		return failure
	}
	if q != nil && !r.runsAgainAfter(ctx, q) {
		return failure
	}
	r.setbacks.add(s, q != nil, failure)
	r.note(s, "what can be done without that is done all the same")
	return nil
}

// runsAgainAfter brings back what a backup that failed has stopped, and tells whether all of it runs.
func (r *runner) runsAgainAfter(ctx context.Context, q *progress.Sequence) bool {
	if r.mayHaveStopped(q) {
		if back, _ := r.back(ctx, q, true); !back {
			return false
		}
	}
	r.bringApplicationsBack(ctx, true)
	return !slices.ContainsFunc(q.Data, r.Open)
}

// mayFailAlone tells whether nothing else rests on a step that failed, as on a copy, on the removal of
// what keep does not keep, and on a schedule. Where a repository loses what is to stay nothing more is
// removed.
func mayFailAlone(s plan.Step, failure error) bool {
	return s.Schedules() || s.OnRepository() && codeOf(failure, "") != diag.RepositoryEmptied
}

// add records the failure of a step.
func (b *setbacks) add(s plan.Step, makesBackup bool, failure error) {
	b.first = cmp.Or(b.first, failure)
	unmade := s.Backup // a node and a schedule have none
	switch {
	case s.Kind == plan.PruneBackups:
		unmade = ""
	case s.BringsBack():
		b.nodes = append(b.nodes, s.Node)
	case makesBackup:
		b.backups = append(b.backups, s.Backup)
	}
	b.unmade = append(b.unmade, unmade)
}

// othersLeft tells whether anything is still to be done that does not rest on a step.
func (r *runner) othersLeft(s plan.Step) bool {
	return slices.ContainsFunc(r.plan.Steps, func(o plan.Step) bool {
		other := o.Backup != s.Backup && r.BackupOf(o) != nil
		switch {
		case o.BringsBack():
			other = o.Node != s.Node
		case o.OnRepository():
			other = s.OnRepository() || s.Schedules()
		case o.Schedules():
			other = true
		}
		return other && o.ID != s.ID && r.setbacks.allows(o) && r.Remains(o)
	})
}

// allows reports whether a step is run though another backup or node of the plan has failed.
func (b *setbacks) allows(s plan.Step) bool {
	if s.BringsBack() {
		return !slices.Contains(b.nodes, s.Node)
	}
	isForBackup := s.Backup != "" && (s.Purpose() == plan.ForBackup || s.OnRepository())
	return s.Schedules() || (isForBackup && !slices.Contains(b.backups, s.Backup))
}

// inTheWay ends a run that was cut and fails again, where all that is left of it a new plan finds by
// itself: backups, and the cluster's shape. Those that are due do not wait for it for more than an
// hour, and one that is asked for does not wait at all. A copy that is whole stays on its host.
func (r *runner) inTheWay(err error) error {
	var run *RunError
	hasFailed := errors.As(err, &run) && !isHeld(err) && !errors.Is(err, ErrInterrupted)
	mayBeDropped := r.result.Resumed && !r.try.skipsCleanup && !r.Restores()
	if !hasFailed || !mayBeDropped {
		return err
	}
	asked := r.req.Only != "" && !slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Backup == r.req.Only })
	if !asked && r.begunNow() {
		return err
	}
	changes := []plan.Change{change(plan.RunGone, run.Diag.Node, "What was begun could not be finished, and is not waited for any longer: %s", strings.TrimSuffix(whatHappened(err), "."))}
	for _, s := range r.plan.Steps {
		if s.Kind == plan.Check && !r.journal.Done(s.ID) {
			changes = append(changes, change(plan.RunGone, "", "No later run tries the command %q again: run it by hand", s.Command))
		}
	}
	return &StaleError{Step: run.Step, Node: run.Diag.Node, Closed: true, Begun: true, Changes: changes}
}

// begunNow tells whether the run was begun within the last hour. A clock that was days ahead then, and
// is right now, lets nobody wait for days.
func (r *runner) begunNow() bool {
	return r.Clock.Now().Sub(r.journal.BeganAt).Abs() < dataPatience
}
