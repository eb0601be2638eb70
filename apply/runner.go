package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/apply/internal/backup"
	"github.com/requeen/requeen/apply/internal/maintenance"
	"github.com/requeen/requeen/apply/internal/recovery"
	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/schedule"
	"github.com/requeen/requeen/apply/internal/shape"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/plan/document"
)

// runner carries one plan out. It knows no kind of step: each step runner adds its own to the table, in its steps.go.
type runner struct {
	*stepRunners
	kinds     step.ImplementationTable // for each kind its payload check, probe, guard, effect and wait
	onFailure *failurePolicy
	isClosing bool // it runs none of the remaining steps
}

// stepRunners holds one Runner for each group of steps. Each keeps its own state, and gets only the ports that it
// needs.
type stepRunners struct {
	*step.SharedRunState
	ports    ports.Ports
	services *scaling.ServiceScaler

	backups     *backup.Runner
	recoveries  *recovery.Runner
	shapes      *shape.Runner
	restores    *restore.Runner
	schedules   *schedule.Runner
	maintenance *maintenance.Runner
}

// Start runs a plan, or continues it where its journal shows that an earlier try was interrupted. The error of a run
// that was asked to stop is ErrInterrupted. It is a *StaleError if something has changed that the plan rests on. Unless
// that says that the journal is closed, the caller ends the run with GiveUp or Abandon.
func Start(ctx context.Context, ports ports.Ports, req Request) (Result, error) {
	r, err := openRunnerIfApproved(ports, req)
	if err != nil {
		return Result{}, err
	}
	result, err := r.try(ctx)
	if stale, is := errors.AsType[*StaleError](err); is && !stale.Closed && result.Resumed && !r.canBeGivenUp() {
		stale.Closed = Abandon(ctx, ports, req) == nil // the caller's own attempt reports a failure
	}
	return result, err
}

// try runs the remaining steps, and closes the journal's file.
func (r *runner) try(ctx context.Context) (Result, error) {
	defer r.Journal.Close()
	err := r.run(ctx)
	if err != nil {
		err = r.onFailure.endFailedRun(ctx, err) // starts again what the run has stopped, where that is safe
	}
	return r.report(ctx, err), err
}

func (r *runner) canBeGivenUp() bool {
	_, hasReplaced := r.Progress.Replacing()
	return !hasReplaced && !r.IsSwarmLost()
}

// run is the course of a run. The first phase that fails ends it.
func (r *runner) run(ctx context.Context) error {
	defer r.restores.StopTransfers()
	err := inOrder(ctx, r.check, r.renewUndo, r.lock, r.confirm, r.skipLateUndo, r.recordOmissions, r.ready,
		r.runSteps, r.finish)
	r.forgetFetchedInVain(ctx, err)
	return err
}

func inOrder(ctx context.Context, phases ...func(context.Context) error) error {
	for _, phase := range phases {
		if err := phase(ctx); err != nil {
			return err
		}
	}
	return nil
}

// check journals the try, observes the world, and refuses a plan that no longer fits it.
func (r *runner) check(ctx context.Context) error {
	if err := inOrder(ctx, r.recordAttemptStart, r.recordOmissions, r.makeFirstObservation); err != nil {
		return err
	}
	if err := r.compare(); err != nil && !r.awaitsOtherRun(err) {
		return err
	}
	return r.checkSafeWithoutLocks()
}

// lock takes the locks of the cluster and of the repositories.
func (r *runner) lock(ctx context.Context) error {
	if repository, err := r.Locks.Take(ctx); err != nil {
		return r.onFailure.repositoryLockFailureError(ctx, repository, err)
	}
	r.services.ResumeServicesOfCrashedRun(ctx)
	if changes := r.outdatedUpkeep(); len(changes) > 0 { // only now is it known which repositories can be locked
		return &StaleError{Changes: changes, Begun: true}
	}
	return nil
}

// ready lets the step runners do what can fail before anything is stopped: find keys, stage images and data.
func (r *runner) ready(ctx context.Context) error {
	readyBackups := func(ctx context.Context) error {
		return r.backups.AssignIDsAndPrepareHosts(ctx, r.onFailure.continueWithIndependentSteps)
	}
	stageData := func(ctx context.Context) error {
		defer r.services.BeginProtectingRestoredVolumes(ctx)()
		return r.restores.StageDataBeforeStoppingServices(ctx)
	}
	return inOrder(ctx, r.backups.ReconcileInterruptedBackups, r.restores.SkipExcludedSources, r.checkResticAvailable, r.recoveries.Prepare, r.shapes.ReadyKeyDelivery,
		r.restores.StageImagesAndNetworks, r.restores.PrepareContainers, stageData,
		r.shapes.ReadyUnlocks, r.maintenance.ReadyUnlocks, r.schedules.Prepare, readyBackups)
}

// runSteps runs the plan's steps in their order. One that fails ends the run, unless onFailure finds that others do
// not depend on it. So if the restore of one of several applications fails, the others are restored, and finish fails.
// Either way an application starts again if its data are as they were, and else stays stopped for the next run.
func (r *runner) runSteps(ctx context.Context) error {
	r.restores.StartHelperProgramUploads(ctx)
	for _, s := range r.Plan.Steps {
		if r.onFailure.isSkippedAfterFailure(s) {
			continue
		}
		if err := r.adjustLocks(ctx, s); err != nil {
			return err
		}
		if r.onFailure.isPostponedForHostRetry(s) {
			continue
		}
		if err := r.beforeStep(ctx, s); err != nil {
			return err
		}
		if err := r.onFailure.handleStepResult(ctx, s, r.runStep(ctx, s)); err != nil {
			return err
		}
	}
	return r.onFailure.retryPostponedHosts(ctx)
}

// runStep passes over a step that has nothing to do, and runs any other by its row in the table of kinds.
func (r *runner) runStep(ctx context.Context, s document.Step) error {
	if r.Journal.Done(s.ID) {
		return nil
	}
	t, k := r.BeginStep(r.restores.FailedApplications().StepWithoutFailedWorkloads(s)), r.kinds.Find(s)
	if t.Sequence.Met {
		return t.JournalNothingToDo(t.Sequence.MetBy())
	}
	if r.Progress.SkipsData(t.Sequence, s) {
		return t.JournalNothingToDo(t.Sequence.Of.MetBy())
	}
	if why := cmp.Or(r.onFailure.omissionReason(s), r.Journal.Omitted[s.ID]); why != "" {
		return t.JournalStepLeftOut(why)
	}
	if err := r.mayBegin(ctx, t, k); err != nil {
		return err
	}
	if err := r.RecordChecksBeforeChange(ctx, t.Step); err != nil {
		return err
	}
	r.recordRestored(ctx, s)
	return k.Run(ctx, t) // probe, guard, journalled intent, effect, wait, journalled outcome
}

// recordRestored reports the sources of a successful restore before its last step, after which no plan continues it.
func (r *runner) recordRestored(ctx context.Context, next document.Step) {
	endsRestore := next.Kind == document.Resume && next.DataRestore != nil
	canRecord := r.Request.RecordRestored != nil && r.LatestObservation.Swarm != nil
	if !endsRestore || !canRecord || len(r.restores.FailedApplications()) > 0 {
		return
	}
	r.Request.RecordRestored(ctx, r.LatestObservation, r.finishedStepsOf(document.RestoreVolume))
}

// finishedStepsOf returns the steps of some kinds that have done their work.
func (r *runner) finishedStepsOf(kinds ...document.Kind) []document.Step {
	return lists.Filter(r.Plan.Steps, func(s document.Step) bool {
		if !slices.Contains(kinds, s.Kind) || !r.Journal.Done(s.ID) {
			return false
		}
		return !r.Journal.Outcomes[s.ID].LeftOut && r.onFailure.omissionReason(s) == ""
	})
}

// finish fails a run that has continued after a failure. Any other is journalled as finished, and fails only for
// what its steps have complained of, such as a service that does not run.
func (r *runner) finish(ctx context.Context) error {
	unsynced := r.syncDisks(ctx)
	if errors.Is(unsynced, ports.ErrDisk) || unsynced != nil && ctx.Err() != nil { // a silent host holds up no other
		return unsynced
	}
	if r.onFailure.firstDeferredFailure != nil {
		r.Result.Unmade = r.onFailure.incompleteBackupBlockLabels
		return r.onFailure.firstDeferredFailure
	}
	r.services.ResumeServicesAfterRecovery(ctx)
	r.services.ConstrainToJoinedNodes(ctx)
	if err := r.services.RemoveRemainingConstraints(ctx); err != nil {
		return err
	}
	r.services.RevertStopFirstOverrides(ctx)
	if len(r.restores.FailedApplications()) > 0 {
		r.closeSuperseded()
		return r.restores.FailedApplicationsError()
	}
	if unsynced != nil {
		return unsynced
	}
	r.Locks.ReleaseAll(ctx)
	if err := r.Record(journal.Record{Type: journal.Finished}); err != nil {
		return err
	}
	r.closeSuperseded()
	r.removeOldJournals()
	return r.complaints(ctx)
}

// adjustLocks gives back the locks that no remaining step needs, and takes those of the next step.
func (r *runner) adjustLocks(ctx context.Context, next document.Step) error {
	if r.recoveries.IsSwarmBack() {
		r.services.ResumeServicesAfterRecovery(ctx) // before the cluster's lock is given back, and before a command judges the swarm
	}
	r.Locks.RetakeLost(ctx, next)
	r.services.ConstrainToJoinedNodes(ctx)
	r.Locks.ReleaseUnneededLocks(ctx, next)
	return r.backups.TakeDeferredRepositoryLock(ctx, next)
}

// beforeStep does what is due between two steps.
func (r *runner) beforeStep(ctx context.Context, next document.Step) error {
	if err := r.onFailure.retryPostponedIfDue(ctx, next); err != nil {
		return err
	}
	if err := r.shapes.StopApplicationsForMoveIfDue(ctx, next); err != nil {
		return err
	}
	r.restores.ForgetOldSwarm(next)
	r.restores.StartPrefetchToNewHosts(ctx, next)
	r.services.AwaitResumedBeforeCheckCommand(ctx, next)
	return nil
}

// mayBegin returns why a step may not begin, or nil. What a backup has stopped is brought back also after an
// interrupt.
func (r *runner) mayBegin(ctx context.Context, t *step.Task, k step.Implementation) error {
	if err := r.Locks.Awake(ctx); err != nil {
		return err
	}
	if err := cmp.Or(r.Locks.MayAct(), r.backups.MissingLockError(t.Step)); err != nil {
		return err
	}
	if bringsBack := r.Progress.Begun(t.Sequence) && k.RunsAfterInterrupt; r.IsStopRequested() && !bringsBack {
		return ErrInterrupted
	}
	return r.Locks.TakePendingClusterLock(ctx)
}
