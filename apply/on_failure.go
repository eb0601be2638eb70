package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/backup"
	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/apply/internal/recovery"
	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// failurePolicy decides which steps still run after a failure, and what is restarted. The runners carry out its
// decisions. A failure ends the run, with these exceptions:
//
//   - A copy from an interrupted backup that can't be stored stays on its host, and does not block a recovery.
//   - A host that was only to rejoin the swarm is retried after the others, and then left to a later plan.
//   - An application that can't be restored is removed from the later steps. The journal records that.
//   - A failed backup, copy, schedule or node restart does not block other steps of these kinds. Only those still run.
//
// endFailedRun, in on_failure_end.go, ends a run that has failed.
type failurePolicy struct {
	*stepRunners
	runStep func(context.Context, document.Step) error

	// nodesAwaitingRejoinRetry lists the nodes that failed to rejoin, and are retried after the others.
	nodesAwaitingRejoinRetry []string
	hasRetriedNodes          bool // hasRetriedNodes is set once the postponed nodes have had their second attempt.

	// firstDeferredFailure is the first failure that the run continued after. The run ends with it.
	firstDeferredFailure        error
	failedBackupBlockLabels     []string // failedBackupBlockLabels lists the labels of the blocks whose backups failed.
	failedNodes                 []string // failedNodes lists the nodes that could not be brought back.
	incompleteBackupBlockLabels []string // incompleteBackupBlockLabels becomes Result.Unmade.

	// leavesRestartsToLaterPlan is set if the run ends without restarting anything, and leaves that to a later plan.
	leavesRestartsToLaterPlan bool
}

// handleStepResult handles the result of a step. It returns the error that ends the run, or nil if the run continues.
func (f *failurePolicy) handleStepResult(ctx context.Context, s document.Step, err error) error {
	if err = f.continueWithoutPart(ctx, s, err); err == nil {
		return nil
	}
	return f.continueWithIndependentSteps(ctx, s, err)
}

// continueWithoutPart returns nil if the run can continue without the old copy, host or application of a failed step.
// Otherwise it returns the error.
func (f *failurePolicy) continueWithoutPart(ctx context.Context, s document.Step, err error) error {
	for _, rule := range []func(context.Context, document.Step, error) error{f.continueWithoutStoringOldCopy,
		f.continueWithoutRejoiningHost, f.continueWithoutApplication} {
		if err != nil {
			err = rule(ctx, s, err)
		}
	}
	if staleErr, is := errors.AsType[*StaleError](err); is && !s.OfRecovery() {
		for _, name := range f.Progress.Behind() { // a missing host may be why the plan is stale
			staleErr.Changes = append(staleErr.Changes, runerr.Change(stale.HostGone, name, "%s", f.Progress.WhyBehind(name)))
		}
	}
	return err
}

// continueWithoutStoringOldCopy lets a recovery continue if the copy from an earlier backup can't be stored, as in a full
// repository. A later plan finds the copy on its host. It returns any other failure.
func (f *failurePolicy) continueWithoutStoringOldCopy(ctx context.Context, s document.Step, failure error) error {
	isFailedOldCopy := f.Progress.OldCopy(s) && runerr.IsA[*RunError](failure)
	if !isFailedOldCopy || ctx.Err() != nil || f.Locks.MayAct() != nil {
		return failure
	}
	return f.NewTask(s).JournalStepLeftOut("the recovery continues without this step. The copy from run " +
		s.Run + " stays on " + s.Node +
		" for a later plan")
}

// continueWithoutApplication removes the application of a failed restore step from the run and returns nil. It returns
// the failure if the run must end.
func (f *failurePolicy) continueWithoutApplication(ctx context.Context, s document.Step, failure error) error {
	if !f.restores.AffectsOnlySomeApplications(s) || !runerr.IsA[*RunError](failure) || f.Observe(ctx) != nil {
		return failure
	}
	return f.giveUpParts(ctx, s, failure, f.restores.IDsFailingWithStep(s))
}

// handleStagingFailure removes the application of a step that can't be staged from the run. For a step with several
// containers or services, parts holds the IDs of the failed ones. It returns the error that ends the run, or nil if the
// run continues.
func (f *failurePolicy) handleStagingFailure(ctx context.Context, s document.Step, failure error, parts ...string) error {
	if f.Plan.Recovery != nil && f.Plan.Move == nil {
		return ctx.Err() // only the recovered swarm knows the applications, so the step itself fails
	}
	if len(parts) == 0 {
		parts = restore.SourceAndWorkloadIDs(s)
	}
	return f.giveUpParts(ctx, s, failure, parts)
}

func (f *failurePolicy) giveUpParts(ctx context.Context, s document.Step, failure error, parts []string) error {
	if len(parts) == 0 || f.affectsWholeRun(ctx, s, failure) {
		return failure
	}
	return f.restores.DropFailedApplicationFromRun(ctx, s, failure, parts)
}

// affectsWholeRun reports whether a failure must end the whole run, rather than only one application's restore. That is
// always so for a move, which keeps all applications in one cluster, and for the failed script of a copy.
func (f *failurePolicy) affectsWholeRun(ctx context.Context, s document.Step, failure error) bool {
	mustEnd := f.MustEndRun(ctx, failure) || f.IsStopRequested() ||
		slices.Contains([]string{diag.RunTokenRefused, diag.StorageAway, diag.ScriptFailed}, runerr.CodeOf(failure, ""))
	var run *RunError
	isOfJournal := errors.As(failure, &run) && runerr.TraitsOf(run).OfJournal
	cannotContinue := f.LatestObservation.Swarm == nil || f.Plan.Move != nil || isOfJournal
	return mustEnd || cannotContinue
}

// continueWithoutRejoiningHost lets the run continue without a host that was only to rejoin a running swarm, and that is
// unreachable or fails to rejoin. The applications and the other hosts do not wait for it, and a later plan brings it
// back. It returns any other failure. If a recovery needs the unreachable host, the remedy explains how to plan without
// it.
func (f *failurePolicy) continueWithoutRejoiningHost(ctx context.Context, s document.Step, failure error) error {
	var run *RunError
	concernsHost := s.OfRecovery() || s.BringsBack()
	if !concernsHost || !errors.As(failure, &run) {
		return failure
	}
	if ctx.Err() != nil || f.Locks.MayAct() != nil {
		return failure
	}
	if err := f.Observe(ctx); err != nil {
		return failure
	}
	dead := f.IsUnreachable(s.Node)
	if !f.Plan.LetsBack(s) {
		if dead {
			run.Diag.Remedy += recovery.LostHostRemedy(s.Node)
		}
		return failure
	}
	// In these cases the next attempt leaves the host to a new plan.
	if f.LatestObservation.Swarm == nil {
		return failure
	}
	if !dead && (run.Step != s.ID || (s.OfRecovery() && f.isUnreachableVoter(s.Node))) {
		return failure
	}
	t := f.NewTask(s)
	if !dead && !f.hasRetriedNodes {
		f.nodesAwaitingRejoinRetry = append(f.nodesAwaitingRejoinRetry, s.Node)
		t.Note(s, "Continuing with the other nodes first, and then retrying %s", s.Node)
		return nil
	}
	why := s.Node + " can't be reached"
	if !dead {
		why = strings.TrimSuffix(run.Diag.Summary+": "+run.Diag.Detail, ".")
	}
	if err := t.Record(journal.Record{Type: journal.Complain, Text: why}); err != nil {
		return err
	}
	return t.JournalStepLeftOut(f.skippedHostReason(s))
}

// isUnreachableVoter reports whether a host counts toward the quorum but is unreachable as a manager. A second host
// that fails in the same way could cost the swarm its leader.
func (f *failurePolicy) isUnreachableVoter(name string) bool {
	h := f.LatestObservation.Host(name)
	return slices.ContainsFunc(f.LatestObservation.Swarm.Nodes, func(n state.SwarmNode) bool {
		address, _, _ := net.SplitHostPort(n.ManagerAddr)
		own := h.IsNode(n.ID) || address != "" && address == h.Address
		return own && n.Votes() && !n.Reachable()
	})
}

// isPostponedForHostRetry reports whether a step is put off because its host is retried after the others.
func (f *failurePolicy) isPostponedForHostRetry(s document.Step) bool {
	return slices.Contains(f.nodesAwaitingRejoinRetry, s.Node) && f.Plan.LetsBack(s)
}

// retryPostponedIfDue retries the postponed hosts if next is past the steps that restore a recovery's swarm and data.
func (f *failurePolicy) retryPostponedIfDue(ctx context.Context, next document.Step) error {
	followsRecovery := f.Plan.Recovery != nil && !next.OfRecovery() && !next.RestoresData() && !next.BringsObjects()
	if followsRecovery || next.OfRecovery() && next.Kind == document.AwaitServices {
		return f.retryPostponedHosts(ctx)
	}
	return nil
}

// retryPostponedHosts runs the steps of the postponed hosts for a second and last time.
func (f *failurePolicy) retryPostponedHosts(ctx context.Context) error {
	steps := lists.Filter(f.Plan.Steps, f.isPostponedForHostRetry)
	f.nodesAwaitingRejoinRetry = nil
	f.hasRetriedNodes = f.hasRetriedNodes || len(steps) > 0
	for _, s := range steps {
		if err := f.continueWithoutPart(ctx, s, f.runStep(ctx, s)); err != nil {
			return err
		}
	}
	return nil
}

// omissionReason returns the reason why the run skips a step without attempting it, or "" if the step should run.
func (f *failurePolicy) omissionReason(s document.Step) string {
	switch {
	case f.Progress.LeftBehind(s):
		return f.skippedHostReason(s)
	case s.Kind == document.Save && f.Locks.Missed[s.Repository] != nil:
		return fmt.Sprintf("Repository %q can't be used, so the old swarm state is only set aside on %s", s.Repository,
			s.Node)
	}
	return ""
}

func (f *failurePolicy) skippedHostReason(s document.Step) string {
	return f.Progress.WhyBehind(s.Node) + ". The run continues without this node, and a later plan brings it back"
}

// isSkippedAfterFailure reports whether a step is skipped because an earlier backup or node has failed.
func (f *failurePolicy) isSkippedAfterFailure(s document.Step) bool {
	return f.firstDeferredFailure != nil && !f.mayRunAfterFailure(s)
}

// continueWithIndependentSteps returns nil if the plan's other backups, copies, schedules and node restarts can continue after
// one of them has failed. It first restarts what a failed backup has stopped, and saves the failure as the run's final
// error. Otherwise it returns the error that ends the run.
func (f *failurePolicy) continueWithIndependentSteps(ctx context.Context, s document.Step, failure error) error {
	if s.IsForUndo() {
		return backup.UndoFailedError(s, failure)
	}
	if f.firstDeferredFailure != nil && runerr.IsA[*StaleError](failure) {
		return f.firstDeferredFailure // the first failure is why the rest of the plan is stale
	}
	q := f.Progress.BackupOf(s)
	standsAlone := q != nil || s.BringsBack() || isIndependentFailure(s, failure)
	if !standsAlone || !runerr.IsA[*RunError](failure) {
		return failure
	}
	canContinue := ctx.Err() == nil && !f.IsStopRequested() && f.Locks.StillHolds(ctx) == nil
	if !canContinue || !f.hasIndependentStepsLeft(s) {
		return failure
	}
	if q != nil && !f.restartAfterFailedBackup(ctx, q) {
		return failure
	}
	f.recordDeferredFailure(s, q != nil, failure)
	f.Note(s, "Continuing with the steps that do not depend on this one")
	return nil
}

// restartAfterFailedBackup restarts the manager and the services that a failed backup has stopped, and reports whether
// all of them run again.
func (f *failurePolicy) restartAfterFailedBackup(ctx context.Context, q *progress.Sequence) bool {
	if f.backups.MayHaveStoppedManager(q) {
		if back, _ := f.backups.AwaitStoppedManagerUp(ctx, q, true); !back {
			return false
		}
	}
	f.backups.RestartStoppedServices(ctx, true)
	return !slices.ContainsFunc(q.Data, f.Progress.Open)
}

// isIndependentFailure reports whether no other step depends on a failed step, as with a copy, a prune, a schedule
// or a replication slot. It returns false if a repository has lost a backup that was to stay, so that nothing more is removed.
func isIndependentFailure(s document.Step, failure error) bool {
	hasLostKeptBackup := runerr.CodeOf(failure, "") == diag.RepositoryEmptied
	return needsNoBackup(s) || s.OnRepository() && !hasLostKeptBackup
}

// needsNoBackup reports whether a step is for a schedule or a replication slot, which work even if a backup has failed.
func needsNoBackup(s document.Step) bool { return s.Schedules() || s.Purpose() == document.ForWAL }

// recordDeferredFailure records the failure of a step that the run continues after.
func (f *failurePolicy) recordDeferredFailure(s document.Step, makesBackup bool, failure error) {
	f.firstDeferredFailure = cmp.Or(f.firstDeferredFailure, failure)
	unmade := s.Backup // a node and a schedule have none
	switch {
	case s.Kind == document.PruneBackups || s.Kind == document.PruneWAL:
		unmade = ""
	case s.BringsBack():
		f.failedNodes = append(f.failedNodes, s.Node)
	case makesBackup:
		f.failedBackupBlockLabels = append(f.failedBackupBlockLabels, s.Backup)
	}
	f.incompleteBackupBlockLabels = append(f.incompleteBackupBlockLabels, unmade)
}

// hasIndependentStepsLeft reports whether any remaining step can still run after the failure of s.
func (f *failurePolicy) hasIndependentStepsLeft(s document.Step) bool {
	return slices.ContainsFunc(f.Plan.Steps, func(o document.Step) bool {
		other := o.Backup != s.Backup && f.Progress.BackupOf(o) != nil
		switch {
		case o.BringsBack():
			other = o.Node != s.Node
		case o.OnRepository():
			other = s.OnRepository() || s.Schedules()
		case needsNoBackup(o):
			other = true
		}
		return other && o.ID != s.ID && f.mayRunAfterFailure(o) && f.Progress.Remains(o)
	})
}

// mayRunAfterFailure reports whether a step may still run after a backup or a node of the plan has failed.
func (f *failurePolicy) mayRunAfterFailure(s document.Step) bool {
	if s.BringsBack() {
		return !slices.Contains(f.failedNodes, s.Node)
	}
	isForBackup := s.Backup != "" && (s.Purpose() == document.ForBackup || s.OnRepository())
	return needsNoBackup(s) || isForBackup && !slices.Contains(f.failedBackupBlockLabels, s.Backup)
}
