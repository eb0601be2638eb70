package apply

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/backup"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// endFailedRun ends a run that has failed or was interrupted. It restarts what the run has stopped, closes the journal
// if no later attempt can continue it, releases the locks, and returns the error with its remedy.
func (f *failurePolicy) endFailedRun(ctx context.Context, err error) error {
	if err = f.closeIfBlockingNewPlans(err); ctx.Err() != nil {
		f.Locks.ReleaseAll(ctx)
		f.Emit(ports.Event{Type: ports.RunFailed, Digest: f.Request.Digest, Error: err.Error(),
			Remedy: "Work on the hosts continues by itself. To continue this run: requeen apply"})
		return err
	}
	report, restoreRemedy := f.restartStoppedAndDescribe(ctx, err)
	stale := f.closeJournalUnlessResumable(ctx, err)
	if stale {
		f.removeUnusedSwarmState(ctx)
	}
	f.services.ReleaseHolders(ctx, false)
	f.Locks.ReleaseAll(ctx)
	if errors.Is(err, ErrInterrupted) {
		return f.endInterrupted(report, restoreRemedy)
	}
	if restoreRemedy != "" {
		report += " " + words.Sentence(words.Capital(restoreRemedy))
	}
	if runerr.CodeOf(err, "") != diag.ApplicationsNotBack {
		report = strings.Join(append([]string{report}, f.restores.FailedApplications().CauseAndRetryMessages(f.Plan)...), "\n")
	}
	err = withRestartReport(err, report, stale)
	d, _ := runerr.DiagnosticOf(err)
	f.Emit(ports.Event{Type: ports.RunFailed, Digest: f.Request.Digest, Error: err.Error(), Remedy: d.Remedy})
	return err
}

// restartStoppedAndDescribe restarts the managers and services that a backup has stopped, and the applications whose data a
// restore has not changed yet. It returns sentences on what runs and what does not. If the run has lost its locks, it
// only observes. restoreRemedy says how to continue a restore whose applications stay stopped.
func (f *failurePolicy) restartStoppedAndDescribe(ctx context.Context, err error) (report, restoreRemedy string) {
	if f.leavesRestartsToLaterPlan {
		return "", ""
	}
	mayAct := f.Locks.MayUndo(ctx, err)
	report = f.backups.RestartStoppedManagers(ctx, err, mayAct)
	report = strings.TrimSpace(report + " " + f.backups.RestartStoppedServices(ctx, mayAct))
	if mayAct && !f.hasReplacedAnything() {
		f.backups.DiscardUndo(ctx)
	}
	restoreReport, restoreRemedy := f.restores.RestartUnchangedApplications(ctx, mayAct, f.backups.DiscardUndo)
	report = strings.TrimSpace(report + " " + restoreReport)
	if mayAct && f.hasReplacedAnything() && !f.IsStopRequested() {
		f.backups.StoreChangesAfterFailure(ctx)
	}
	report = strings.TrimSpace(report + " " + f.backups.DescribeUnstoredChanges())
	report = strings.TrimSpace(report + " " + f.maintenance.DescribeNode())
	if mayAct {
		f.services.ResumeServicesAfterRecovery(ctx)
	}
	return report, restoreRemedy
}

// repositoryLockFailureError returns the error for a run that can't take the named repository's lock. The error closes a resumed
// run, unless the repository may be back soon and has no substitute. The application data that was already read is
// stored there, and should not be read again just because a server was busy.
func (f *failurePolicy) repositoryLockFailureError(ctx context.Context, name string, err error) error {
	f.services.ResumeServicesAfterLockFailure(ctx)
	restores := f.restores.RestoresHalf()
	isUnusable := name != "" && !runerr.IsHeld(err) && !runerr.IsInterrupt(err)
	blocksUndo := isUnusable && f.Plan.MakesUndo() && !f.hasReplacedAnything()
	if failure, is := errors.AsType[*RunError](err); is && blocksUndo {
		failure.Diag.Remedy = words.Sentence(failure.Diag.Remedy) + " The plan backs up the current data first. " + backup.SkipUndoRemedy
	}
	canPlanAnew := f.Result.Resumed && (f.Progress.OnlyBacksUp() || restores)
	if !isUnusable || !canPlanAnew {
		return err
	}
	hasConfigChanged := f.Request.ConfigSHA256 != "" && f.Request.ConfigSHA256 != f.Plan.ConfigSHA256
	changed := f.LatestObservation.Repository(name) == nil || hasConfigChanged
	if !changed && !f.hasReachableCopyTarget(name) && f.BeganWithinAnHour() {
		return err
	}
	f.leavesRestartsToLaterPlan = f.leavesRestartsToLaterPlan || restores
	return runerr.NeedsRepository(name, err)
}

// hasReachableCopyTarget reports whether the plan copies the named repository's backups to another repository that is
// reachable.
func (f *failurePolicy) hasReachableCopyTarget(name string) bool {
	return slices.ContainsFunc(f.Plan.Steps, func(s document.Step) bool {
		if s.Copy == nil || s.Copy.From != name {
			return false
		}
		other := f.LatestObservation.Repository(s.Repository)
		return other != nil && other.Looked == state.Present
	})
}

// closeIfBlockingNewPlans replaces the error of a resumed run that has failed again with a *StaleError that closes the
// run, if a new plan would find all remaining work by itself: backups, and changes to the cluster's shape. Such a run
// blocks due backups for at most an hour, and does not block an explicitly requested backup at all. A complete copy
// stays on its host.
func (f *failurePolicy) closeIfBlockingNewPlans(err error) error {
	var run *RunError
	hasFailed := errors.As(err, &run) && !runerr.IsHeld(err) && !errors.Is(err, ErrInterrupted)
	mayBeDropped := f.Result.Resumed && !f.leavesRestartsToLaterPlan && !f.Progress.Restores()
	if !hasFailed || !mayBeDropped {
		return err
	}
	asked := f.Request.Only != "" && !slices.ContainsFunc(f.Plan.Steps, func(s document.Step) bool {
		return s.Backup == f.Request.Only
	})
	// No new plan would report again that services are down.
	isVerdict := run.Diag.Code == diag.ServicesDown && !f.Journal.Unfinished && f.Request.Only == ""
	if isVerdict || !asked && f.BeganWithinAnHour() {
		return err
	}
	changes := []stale.Change{runerr.Change(stale.RunGone, run.Diag.Node,
		"The interrupted run failed again, so it is closed: %s",
		strings.TrimSuffix(runerr.WhatHappened(err), "."))}
	for _, s := range f.Plan.Steps {
		if s.Kind == document.Check && !f.Journal.Done(s.ID) {
			changes = append(changes,
				runerr.Change(stale.RunGone, "", "No later run retries the command %q, so run it by hand", s.Command))
		}
	}
	return &StaleError{Step: run.Step, Node: run.Diag.Node, Closed: true, Begun: true, Changes: changes}
}

// attemptOutcome classifies a failed attempt: either the run can be resumed, or it is over for a specific reason.
type attemptOutcome int

const (
	// resumable means that the next attempt continues from the journal.
	resumable attemptOutcome = iota
	// endedNothingBegun means that no step has changed anything.
	endedNothingBegun
	// endedStalePlan means that the plan is stale, and a new plan finds everything that is half done.
	endedStalePlan
	// endedOnlyRepositoryStepsLeft means that only copy and prune steps remain, which the next plan finds again.
	endedOnlyRepositoryStepsLeft
	// endedOldCopyUnusable means that the copy left by an earlier run can't be stored as a backup.
	endedOldCopyUnusable
	// endedHostRefusedBackup means that the host refused to begin the backup, and would refuse again.
	endedHostRefusedBackup
	// endedDamagedData means that the archive or the WAL to be restored is damaged, which no retry can fix.
	endedDamagedData
	// endedIndependentStepsDone means that all steps are done that do not depend on the failed ones.
	endedIndependentStepsDone
	// endedEngineCrashed means that an engine that was only to be restarted has crashed.
	endedEngineCrashed
	// endedNoLeader means that the engines were started, but elected no leader.
	endedNoLeader
	// endedNothingToResume means that the failed step has left nothing to resume.
	endedNothingToResume
)

// attemptOutcomeAfter returns the state in which an error leaves the run.
func (f *failurePolicy) attemptOutcomeAfter(ctx context.Context, err error) attemptOutcome {
	var stale *StaleError
	var run *RunError
	isFailure := errors.As(err, &run)
	hasNothingToFinish := !f.Progress.AnyOpen() && !f.Progress.MayBeDown()
	switch {
	case !f.Journal.EverActed, isFailure && runerr.TraitsOf(run).Untouched:
		return endedNothingBegun
	case errors.As(err, &stale) && (stale.Closed || hasNothingToFinish):
		return endedStalePlan
	case !isFailure:
		return resumable
	case f.Progress.OnlyOnRepositories():
		return endedOnlyRepositoryStepsLeft
	case f.backups.IsOldCopyUnusable(run):
		return endedOldCopyUnusable
	case f.backups.HasHostRefusedBackup(run):
		return endedHostRefusedBackup
	case f.restores.DamagedData(run), runerr.IsA[*ports.WALDamagedError](run):
		return endedDamagedData
	case f.Result.Unmade != nil && !f.Progress.AnyOpen():
		return endedIndependentStepsDone
	case runerr.TraitsOf(run).Crashed && f.Plan.Steps[run.Step-1].BringsBack() && !f.Progress.AnyOpen():
		return endedEngineCrashed
	case f.hasStartFailedToElectLeader(ctx):
		return endedNoLeader
	case runerr.TraitsOf(run).PlansAnew:
		return endedNothingToResume
	}
	return resumable
}

// closeJournalUnlessResumable closes the journal of a run that can't be resumed, and reports whether it did.
func (f *failurePolicy) closeJournalUnlessResumable(ctx context.Context, err error) bool {
	if f.attemptOutcomeAfter(ctx, err) == resumable || !f.Journal.Unfinished {
		return false
	}
	return f.Record(journal.Record{Type: journal.Closed, Text: err.Error()}) == nil
}

// hasStartFailedToElectLeader reports whether a recovery that only starts engines has produced no leader. Repeating it
// would not help: a new plan observes the engines, and chooses the next recovery strategy if needed.
func (f *failurePolicy) hasStartFailedToElectLeader(ctx context.Context) bool {
	if f.Plan.Recovery == nil || f.Plan.Recovery.Rung != document.RungStart {
		return false
	}
	isBegunOtherStep := func(s document.Step) bool { return !s.OfRecovery() && f.Journal.Intended(s.ID) }
	if slices.ContainsFunc(f.Plan.Steps, isBegunOtherStep) {
		return false
	}
	return f.Observe(ctx) == nil && f.LatestObservation.Swarm == nil
}

// endInterrupted reports that the run has stopped on request, and returns an error that describes its state and how to
// continue.
func (f *failurePolicy) endInterrupted(report, restoreRemedy string) error {
	e := &InterruptedError{Done: "nothing was started", Next: "to start again, repeat the whole command"}
	if runstate.RestoresData(f.Plan) {
		e.Done = "nothing was stopped or replaced"
	}
	if f.Journal.EverActed {
		e.Done = "the current step has finished, and no manager is stopped"
		e.Next = cmp.Or(restoreRemedy, "to continue: requeen apply")
	}
	if f.Plan.Recovery != nil && f.Journal.EverActed {
		if f.recoveries.MayKeepEngineStopped() {
			e.Done = "the current step has finished; Docker does not start again on the hosts of this recovery " +
				"until it is complete"
		}
		if _, replaces := f.Progress.Replacing(); !replaces {
			e.Next += ". Nothing was replaced yet. To abandon the recovery: requeen abandon"
		} else if f.Plan.KeepsSwarm(slices.Sorted(maps.Keys(f.Journal.Intents))) {
			e.Next += ". To keep the old swarm instead, if it still has its quorum: requeen abandon"
		}
	}
	if report != "" {
		e.Done = strings.TrimSuffix(report, ".")
	}
	f.Emit(ports.Event{Type: ports.Interrupted, Digest: f.Request.Digest, Text: e.Done, Remedy: e.Next})
	return e
}

// withRestartReport adds the report on restarted managers and services to an error. If closed is set, it marks a
// *StaleError as closed.
func withRestartReport(err error, report string, closed bool) error {
	var e *RunError
	var lost *LockLostError
	var stale *StaleError
	switch {
	case errors.As(err, &e):
		e.Diag.Detail = strings.TrimSpace(e.Diag.Detail + " " + report)
	case errors.As(err, &lost):
		lost.Back = report
	case errors.As(err, &stale):
		stale.Closed, stale.Back = stale.Closed || closed, report
	default:
		d, ok := runerr.DiagnosticOf(err)
		if !ok {
			d = diag.Diagnostic{Severity: diag.Error, Summary: "The run could not continue", Detail: err.Error() + ".",
				Remedy: runerr.FixAndApply}
		}
		d.Detail = strings.TrimSpace(d.Detail + " " + report)
		return &RunError{Err: err, Diag: d}
	}
	return err
}
