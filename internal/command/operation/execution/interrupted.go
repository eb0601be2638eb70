package execution

import (
	"context"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/plan/document"
)

// CloseInterruptedRun closes the journal of an interrupted run that can't be finished. It restarts a manager that the
// run has stopped, and removes the run's temporary files.
func (e *Executor) CloseInterruptedRun(ctx context.Context, prior PriorProgress, job Job) Run {
	defer e.ws.SwitchRepositoriesToPlansAsOf(job.Plan)()
	a := e.newActiveRun(prior, job)
	interrupted, stop := e.planner.Interrupts.WatchSignalsDuringRun(job.Plan)
	defer stop()
	err := apply.Abandon(ctx, a.newPorts(a.newStepEffects()), a.newRequest(interrupted))
	return a.withCollectedResults(Run{Purpose: ForAuxiliaryWork, Err: err})
}

// UndoInterruptedRun undoes an interrupted run that has replaced nothing, and closes its journal. For a run that has
// gone further, the result's Err is an *apply.NotGivenUpError.
func (e *Executor) UndoInterruptedRun(ctx context.Context, prior PriorProgress, job Job) Run {
	defer e.ws.SwitchRepositoriesToPlansAsOf(job.Plan)()
	a := e.newActiveRun(prior, job)
	if err := a.checkRecoveryIsReversible(ctx); err != nil {
		return a.withCollectedResults(Run{Purpose: ForAuxiliaryWork, Err: err})
	}
	interrupted, stop := e.planner.Interrupts.WatchSignalsDuringRun(job.Plan)
	defer stop()
	err := apply.GiveUp(ctx, a.newPorts(a.newStepEffects()), a.newRequest(interrupted))
	return a.withCollectedResults(Run{Purpose: ForAuxiliaryWork, Err: err})
}

// checkRecoveryIsReversible returns an error if the hosts show that the job's recovery has gone too far to be undone.
func (a *activeRun) checkRecoveryIsReversible(ctx context.Context) error {
	recovery := a.job.Plan.Recovery
	if recovery == nil {
		return nil
	}
	st, err := a.tracker.Observe(ctx)
	if err != nil {
		return err
	}
	for _, left := range cluster.LeftRecoveries(a.ws.Config(), st) {
		if left.ID == recovery.ID && left.Stuck != "" {
			return &apply.NotGivenUpError{Reason: left.Stuck}
		}
	}
	return nil
}

// UndoRecoveryWithoutJournal undoes a recovery for which this machine has no journal. The caller must hold the locks.
func (e *Executor) UndoRecoveryWithoutJournal(ctx context.Context, prior PriorProgress, left apply.LeftOnHosts) Run {
	a := e.newActiveRun(prior, Job{EncodedPlan: planning.EncodedPlan{Plan: &document.Plan{}}})
	err := left.GiveUp(ctx, a.newPorts(a.newStepEffects()))
	return a.withCollectedResults(Run{Purpose: ForAuxiliaryWork, Err: err})
}

// FindChangesMakingPlanStale returns the changes in the cluster that make the plan of an interrupted run stale. It runs no step.
func (e *Executor) FindChangesMakingPlanStale(ctx context.Context, prior PriorProgress, job Job) ([]stale.Change, Run) {
	a := e.newActiveRun(prior, job)
	changes, err := apply.Outdated(ctx, a.newPorts(a.newStepEffects()), a.newRequest(nil))
	return changes, a.withCollectedResults(Run{Purpose: ForAuxiliaryWork, Err: err})
}
