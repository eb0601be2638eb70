package apply

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/recovery"
	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// failurePolicy decides what follows a failure: which steps still run, and what is started again. The rooms do what
// it decides. A failure ends the run, with these exceptions:
//
//   - The copy that an interrupted backup has left stays on its host. It holds up no recovery.
//   - A host that was only to be let back is tried again after the others, and then left to a later plan.
//   - An application that can't be restored is taken out of the later steps. The journal records that.
//   - A backup, a copy, a schedule or a node's return holds up no other one. Only those still run.
//
// afterRun, in on_failure_end.go, has the end of a run that has failed.
type failurePolicy struct {
	*rooms
	runStep func(context.Context, plan.Step) error

	postponed []string // nodes that could not be let back, and are tried again after the others
	retried   bool     // they have had their second try

	first         error    // the first failure of a backup or a node, with which the run ends
	failedBackups []string // the blocks whose backups could not be made
	failedNodes   []string // that could not be brought back
	unmade        []string // see Result

	skipsCleanup bool // the run ends without bringing anything back: that is for a later plan
}

// afterStep takes the result of a step. It returns the error with which the run ends, or nil if it continues.
func (f *failurePolicy) afterStep(ctx context.Context, s plan.Step, err error) error {
	if err = f.continueWithoutPart(ctx, s, err); err == nil {
		return nil
	}
	return f.continueWithOthers(ctx, s, err)
}

// continueWithoutPart leaves out what a failed step was for, if all else can be done without it.
func (f *failurePolicy) continueWithoutPart(ctx context.Context, s plan.Step, err error) error {
	for _, rule := range []func(context.Context, plan.Step, error) error{f.continueWithoutOldCopy, f.continueWithoutHost, f.continueWithoutApplication} {
		if err != nil {
			err = rule(ctx, s, err)
		}
	}
	if stale, is := errors.AsType[*StaleError](err); is && !s.OfRecovery() {
		for _, name := range f.Progress.Behind() { // which may be why
			stale.Changes = append(stale.Changes, runerr.Change(plan.HostGone, name, "%s", f.Progress.WhyBehind(name)))
		}
	}
	return err
}

// continueWithoutOldCopy continues a recovery if the copy of an earlier run can't be stored, as in a repository that
// is full: a later plan finds on the host what is left there.
func (f *failurePolicy) continueWithoutOldCopy(ctx context.Context, s plan.Step, failure error) error {
	if !f.Progress.OldCopy(s) || !runerr.IsA[*RunError](failure) || ctx.Err() != nil || f.Locks.MayAct() != nil {
		return failure
	}
	return f.NewTask(s).Omit("the swarm comes first: what the run " + s.Run + " left stays on " + s.Node + ", for a later plan")
}

// continueWithoutApplication continues without the application of a restore step that has failed.
func (f *failurePolicy) continueWithoutApplication(ctx context.Context, s plan.Step, failure error) error {
	if !f.restores.IsForApplication(s) || !runerr.IsA[*RunError](failure) || f.Observe(ctx) != nil {
		return failure
	}
	return f.giveUpParts(ctx, s, failure, f.restores.PartsLostWith(s))
}

// afterStaging continues without the application of a step that can't be staged. parts name the failed containers or
// services of a step that has several, as -only does. It returns the error with which the run ends, if it has to.
func (f *failurePolicy) afterStaging(ctx context.Context, s plan.Step, failure error, parts ...string) error {
	if f.Plan.Recovery != nil && f.Plan.Move == nil {
		return ctx.Err() // only the recovered swarm knows the applications, so the step itself fails
	}
	if len(parts) == 0 {
		parts = restore.Parts(s)
	}
	return f.giveUpParts(ctx, s, failure, parts)
}

func (f *failurePolicy) giveUpParts(ctx context.Context, s plan.Step, failure error, parts []string) error {
	if len(parts) == 0 || f.concernsAll(ctx, s, failure) {
		return failure
	}
	return f.restores.GiveUpApplication(ctx, s, failure, parts)
}

// concernsAll reports whether a failure is the whole run's. A move has all applications on one side.
func (f *failurePolicy) concernsAll(ctx context.Context, s plan.Step, failure error) bool {
	mustEnd := f.Ends(ctx, failure) || f.StopAsked() || slices.Contains([]string{diag.RunTokenRefused, diag.StorageAway}, runerr.CodeOf(failure, ""))
	var run *RunError
	isOfJournal := errors.As(failure, &run) && runerr.TraitsOf(run).OfJournal
	cannotContinue := f.Seen.Swarm == nil || f.Plan.Move != nil || isOfJournal
	return mustEnd || cannotContinue || f.Optional.EarlyStarter == nil
}

// continueWithoutHost goes on without a host that was only to be let back into a swarm that answers, and
// that has died or can't be let back, as one whose engine does not start: the applications and
// the other hosts do not wait for it. A later plan lets it back. What else failed is the error;
// where a recovery can't go on without a dead host, that says what can.
func (f *failurePolicy) continueWithoutHost(ctx context.Context, s plan.Step, failure error) error {
	var run *RunError
	if !s.OfRecovery() && !s.BringsBack() || !errors.As(failure, &run) || ctx.Err() != nil || f.Locks.MayAct() != nil {
		return failure
	}
	if err := f.Observe(ctx); err != nil {
		return failure
	}
	dead := f.Unreached(s.Node)
	if !f.Plan.LetsBack(s) {
		if dead {
			run.Diag.Remedy += recovery.GoneForGood(s.Node)
		}
		return failure
	}
	if f.Seen.Swarm == nil || !dead && (run.Step != s.ID || s.OfRecovery() && f.halfJoined(s.Node)) {
		return failure // the next try leaves it to a new plan
	}
	t := f.NewTask(s)
	if !dead && !f.retried {
		f.postponed = append(f.postponed, s.Node)
		t.Note(s, "the others come first; %s is tried again after them", s.Node)
		return nil
	}
	why := s.Node + " can't be reached"
	if !dead {
		why = strings.TrimSuffix(run.Diag.Summary+": "+run.Diag.Detail, ".")
	}
	if err := t.Record(journal.Record{Type: journal.Complain, Text: why}); err != nil {
		return err
	}
	return t.Omit(f.whyLeftBehind(s))
}

// halfJoined tells whether a host counts for the quorum and does not help it: another one that
// joins the same way could cost the swarm its leader.
func (f *failurePolicy) halfJoined(name string) bool {
	h := f.Seen.Host(name)
	return slices.ContainsFunc(f.Seen.Swarm.Nodes, func(n state.SwarmNode) bool {
		address, _, _ := net.SplitHostPort(n.ManagerAddr)
		own := h.IsNode(n.ID) || address != "" && address == h.Address
		return own && n.Votes() && !n.Reachable()
	})
}

// postpones reports whether a step is for a host that is tried again after the others.
func (f *failurePolicy) postpones(s plan.Step) bool {
	return slices.Contains(f.postponed, s.Node) && f.Plan.LetsBack(s)
}

// retryBefore retries the postponed hosts if the applications of a recovery have their data before the next step.
func (f *failurePolicy) retryBefore(ctx context.Context, next plan.Step) error {
	followsRecovery := f.Plan.Recovery != nil && !next.OfRecovery() && !next.RestoresData() && !next.BringsObjects()
	if followsRecovery || next.OfRecovery() && next.Kind == plan.AwaitServices {
		return f.retryPostponedHosts(ctx)
	}
	return nil
}

// retryPostponedHosts runs the steps of those hosts again, once.
func (f *failurePolicy) retryPostponedHosts(ctx context.Context) error {
	steps := lists.Filter(f.Plan.Steps, f.postpones)
	f.postponed, f.retried = nil, f.retried || len(steps) > 0
	for _, s := range steps {
		if err := f.continueWithoutPart(ctx, s, f.runStep(ctx, s)); err != nil {
			return err
		}
	}
	return nil
}

// whyOmitted returns why the run continues without a step that it has not tried, or "".
func (f *failurePolicy) whyOmitted(s plan.Step) string {
	switch {
	case f.Progress.LeftBehind(s):
		return f.whyLeftBehind(s)
	case s.Kind == plan.Save && f.Locks.Missed[s.Repository] != nil:
		return "repository " + s.Repository + " can't be used: what " + s.Node + " holds stays on it alone, set aside"
	}
	return ""
}

func (f *failurePolicy) whyLeftBehind(s plan.Step) string {
	return f.Progress.WhyBehind(s.Node) + ": the run goes on without it, and a later plan lets it back"
}

// drops reports whether a step is not run, because a backup or a node has failed.
func (f *failurePolicy) drops(s plan.Step) bool { return f.first != nil && !f.allows(s) }

// continueWithOthers goes on with the other backups of a plan, and with the nodes that are to come back
// before them, once one of them has failed. What a backup had stopped is back first; the error is
// the run's in the end.
func (f *failurePolicy) continueWithOthers(ctx context.Context, s plan.Step, failure error) error {
	if f.first != nil && runerr.IsA[*StaleError](failure) {
		return f.first // which is why the rest does not fit any more
	}
	q := f.Progress.BackupOf(s)
	standsAlone := q != nil || s.BringsBack() || mayFailAlone(s, failure)
	if !standsAlone || !runerr.IsA[*RunError](failure) {
		return failure
	}
	canContinue := ctx.Err() == nil && !f.StopAsked() && f.Locks.StillHolds(ctx) == nil
	if !canContinue || !f.othersLeft(s) {
		return failure
	}
	if q != nil && !f.runsAgainAfter(ctx, q) {
		return failure
	}
	f.add(s, q != nil, failure)
	f.Note(s, "what can be done without that is done all the same")
	return nil
}

// runsAgainAfter brings back what a backup that failed has stopped, and tells whether all of it runs.
func (f *failurePolicy) runsAgainAfter(ctx context.Context, q *progress.Sequence) bool {
	if f.backups.MayHaveStopped(q) {
		if back, _ := f.backups.Back(ctx, q, true); !back {
			return false
		}
	}
	f.backups.RestartStoppedServices(ctx, true)
	return !slices.ContainsFunc(q.Data, f.Progress.Open)
}

// mayFailAlone tells whether nothing else rests on a step that failed, as on a copy, on the removal of
// what keep does not keep, and on a schedule. Where a repository loses what is to stay nothing more is
// removed.
func mayFailAlone(s plan.Step, failure error) bool {
	return s.Schedules() || s.OnRepository() && runerr.CodeOf(failure, "") != diag.RepositoryEmptied
}

// add records the failure of a step.
func (f *failurePolicy) add(s plan.Step, makesBackup bool, failure error) {
	f.first = cmp.Or(f.first, failure)
	unmade := s.Backup // a node and a schedule have none
	switch {
	case s.Kind == plan.PruneBackups:
		unmade = ""
	case s.BringsBack():
		f.failedNodes = append(f.failedNodes, s.Node)
	case makesBackup:
		f.failedBackups = append(f.failedBackups, s.Backup)
	}
	f.unmade = append(f.unmade, unmade)
}

// othersLeft tells whether anything is still to be done that does not rest on a step.
func (f *failurePolicy) othersLeft(s plan.Step) bool {
	return slices.ContainsFunc(f.Plan.Steps, func(o plan.Step) bool {
		other := o.Backup != s.Backup && f.Progress.BackupOf(o) != nil
		switch {
		case o.BringsBack():
			other = o.Node != s.Node
		case o.OnRepository():
			other = s.OnRepository() || s.Schedules()
		case o.Schedules():
			other = true
		}
		return other && o.ID != s.ID && f.allows(o) && f.Progress.Remains(o)
	})
}

// allows reports whether a step is run though another backup or node of the plan has failed.
func (f *failurePolicy) allows(s plan.Step) bool {
	if s.BringsBack() {
		return !slices.Contains(f.failedNodes, s.Node)
	}
	isForBackup := s.Backup != "" && (s.Purpose() == plan.ForBackup || s.OnRepository())
	return s.Schedules() || (isForBackup && !slices.Contains(f.failedBackups, s.Backup))
}
