// Package execution implements the execute stage for a single plan. An Executor connects package apply to the real hosts
// and repositories, prints the run, and returns all that has happened as a Run. Package workflow composes such runs.
package execution

import (
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/plan/document"
)

// Executor runs plans in one workspace. It keeps nothing from one run to the next.
type Executor struct {
	ws       *workspace.Workspace
	planner  *planning.Planner // confirms saved plans, and provides the observer and the interrupt handler
	assessor *assessment.Assessor
}

// NewExecutor returns an Executor for the workspace of a planner.
func NewExecutor(planner *planning.Planner, assessor *assessment.Assessor) *Executor {
	return &Executor{ws: planner.Workspace, planner: planner, assessor: assessor}
}

// RefreshSourcesAndMarkLosses precedes Execute. It updates what an older plan says about its sources, and marks the
// repositories that have lost backups before the job writes to them. It returns the updated Knowledge.
func (e *Executor) RefreshSourcesAndMarkLosses(ctx context.Context, prior PriorProgress, job Job) observation.Knowledge {
	a := e.newActiveRun(prior, job)
	if job.Origin != JustPlanned {
		a.refreshPlannedSourceDirectories(ctx)
	}
	if slices.ContainsFunc(job.Plan.Steps, document.Step.Writes) {
		e.planner.Observer.VanishedBackupDetector.MarkSuspectAfterNewLosses(ctx)
	}
	return a.tracker.Knowledge
}

// Execute runs the steps of a job, and starts none after interrupted is closed. It then prints the verdict on the job's
// backups, and compares what it has restored with the backup.
func (e *Executor) Execute(ctx context.Context, prior PriorProgress, job Job, interrupted <-chan struct{}) Run {
	a, p := e.newActiveRun(prior, job), job.Plan
	began := e.ws.Now()
	request := a.newRequest(interrupted)
	request.Unprotected = func(result apply.Result) []string { return a.describeBackupGaps(ctx, result) }
	request.RecordRestored = a.recordRestoredSources
	confirmation := a.requireSavedPlanConfirmation(&request)
	if changesMoreThanBackups := planning.CheckNoStepNeedsReview(p) != nil; changesMoreThanBackups {
		a.tracker.DiscardInventory()
	}
	world := a.newStepEffects()
	result, err := apply.Start(WithProbeReuseIfHostsUnchanged(ctx, p), a.newPorts(world), request)

	run := Run{Result: result, Purpose: ForPlan, Began: began, Err: err, Plan: p}
	run.EndedBeforePlanFileConfirmed = confirmation.isPending && err != nil && !result.Resumed
	if len(result.Backups) > 0 {
		a.saveKnownBackupLists(ctx)
	}
	if !errors.Is(err, apply.ErrInterrupted) {
		if endsApplyWithVerdict := len(result.Backups) > 0 && p.Recovery == nil && !job.IsBackupRun; endsApplyWithVerdict {
			run.IsObservedAfterSteps = a.observeAfterBackup(ctx)
		}
		run.AtRiskApplications, run.HasPrintedBackupVerdict = a.printVerdictIfBackedUp(ctx, result)
	}
	run.UserTasks = a.findUserTasks(ctx, world, run)
	return a.withCollectedResults(run)
}

// findUserTasks returns what a run leaves to the user.
func (a *activeRun) findUserTasks(ctx context.Context, world *effects.World, run Run) []document.Hazard {
	var hazards []document.Hazard
	if run.HasPassedAllRestoreSteps() && !run.LacksData { // otherwise the error names the parts, and how to continue
		differences, faults := a.compareWithBackups(ctx, world, run.Plan.Comparisons)
		hazards = differences
		a.unrecordedPendingChecks = append(a.unrecordedPendingChecks, state.Owed{Debts: faults})
	}
	if run.HasPassedAllRestoreSteps() || run.IsRolledBack || run.LacksData { // the plan that continues the run lacks these tasks
		hazards = append(hazards, run.Plan.Hazards...)
	}
	return UserTasksAmongHazards(a.ws, append(hazards, a.tasksForExcludedSetAsideFiles(ctx, world)...)...)
}

// ExecuteBackupWithoutVerdict runs a plan of backups without a verdict, for applications that are known to be broken.
// The run is shown as one step, which makes a backup of block.
func (e *Executor) ExecuteBackupWithoutVerdict(
	ctx context.Context, prior PriorProgress, encoded planning.EncodedPlan, block string,
) Run {
	job := Job{EncodedPlan: encoded}
	if !e.ws.JSON {
		job.ShownAsLaterStep = view.BeginSafetyBackup(runScreen(e.ws), block, runClock(e.ws))
	}
	a := e.newActiveRun(prior, job)
	interrupted, stop := e.planner.Interrupts.WatchSignalsDuringRun(encoded.Plan)
	defer stop()
	result, err := apply.Start(ctx, a.newPorts(a.newStepEffects()), a.newRequest(interrupted))
	job.ShownAsLaterStep.End(err)
	return a.withCollectedResults(Run{Result: result, Purpose: ForAuxiliaryWork, Err: err})
}

// MoveStage is a plan that the approval of a move covers.
type MoveStage struct {
	planning.EncodedPlan
	// Interrupted is the move's own channel for an interrupt.
	Interrupted <-chan struct{}
	// StopApplications stops the applications during the last backup, given the run's newest observation. It is nil for
	// other stages.
	StopApplications func(ctx context.Context, seen *state.State) error
}

// ExecuteMoveStage starts or continues one stage of a move.
func (e *Executor) ExecuteMoveStage(ctx context.Context, prior PriorProgress, stage MoveStage) Run {
	a := e.newActiveRun(prior, Job{EncodedPlan: stage.EncodedPlan, Options: Options{Approval: apply.Approval{Typed: true}}})
	request := a.newRequest(stage.Interrupted)
	if stage.StopApplications != nil {
		request.StopForMove = func(ctx context.Context) error { return stage.StopApplications(ctx, a.tracker.Latest) }
	}
	result, err := apply.Start(ctx, a.newPorts(a.newStepEffects()), request)
	return a.withCollectedResults(Run{Result: result, Purpose: ForMove, Err: err})
}

// ExecuteInSandbox runs a plan in the workspace of a drill. It takes no locks, and records nothing in the swarm.
func (e *Executor) ExecuteInSandbox(
	ctx context.Context, p *document.Plan, journalRoot string, sink ports.Sink, drill ports.Drill,
) error {
	encoded, err := planning.Encode(p)
	if err != nil {
		return err
	}
	approved := apply.Approval{Digest: encoded.Digest, Typed: true}
	a := e.newActiveRun(PriorProgress{}, Job{EncodedPlan: encoded, Options: Options{Approval: approved}})
	request := a.newRequest(nil)
	request.JournalRoot, request.NoLock = journalRoot, true
	request.Drill, request.RecordOwed = drill, nil
	all := a.newPorts(a.newStepEffects())
	all.Locker, all.Sink = nil, sink
	_, err = apply.Start(ctx, all, request)
	return err
}

// RecheckAwaitedServices checks again that the services which a run has waited for are up. known is the latest Knowledge.
func (e *Executor) RecheckAwaitedServices(ctx context.Context, known observation.Knowledge, run Run) Run {
	a := run.active // the check belongs to package apply, and uses the ports of the run
	a.tracker.Knowledge, a.unrecordedPendingChecks, a.containerHostnameTasks = known, nil, &ContainerHostnameTasks{}
	err := run.CheckStillRunning(ctx)
	return a.withCollectedResults(Run{Purpose: ForAuxiliaryWork, Err: err})
}

// WithProbeReuseIfHostsUnchanged returns a context that lets a plan reuse the hosts' recent probes, if its steps change no host.
func WithProbeReuseIfHostsUnchanged(ctx context.Context, p *document.Plan) context.Context {
	if slices.ContainsFunc(p.Steps, changesHost) {
		return ctx
	}
	return host.WithCachedWorkerProbes(ctx)
}

// WithProbeReuseIfHostsUnchanged returns a context that reuses the hosts' recent probes, if the command has run plans,
// and none of their steps changes a host.
func (p Progress) WithProbeReuseIfHostsUnchanged(ctx context.Context) context.Context {
	mayHaveChangedHost := func(run Run) bool { return run.Plan == nil || slices.ContainsFunc(run.Plan.Steps, changesHost) }
	if len(p.Runs) == 0 || slices.ContainsFunc(p.Runs, mayHaveChangedHost) {
		return ctx
	}
	return host.WithCachedWorkerProbes(ctx)
}

func changesHost(s document.Step) bool {
	onlyReads := s.Kind == document.ArchiveData || s.Kind == document.Verify || s.Live
	return !onlyReads && !s.OnRepository()
}
