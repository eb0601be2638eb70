package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Execute runs the steps of an approved plan, and then the backups and the schedules that the plan announces.
func (r *Runner) Execute(ctx context.Context, progress execution.Progress, job execution.Job) (execution.Progress, error) {
	ws, p := r.Workspace, job.Plan
	defer ws.SwitchRepositoriesToPlansAsOf(p)()
	run := r.executeStepsAndBackupHooks(ctx, progress, job)

	var unmarked error
	if ws.AsOf != "" {
		if run.HasRecoveredSwarmAndData() {
			defer adviseRotatingRestoredSecrets(ws, p)
		}
		run.Known, unmarked = r.endAsOfAndMarkRepositories(ctx, run)
	}
	if run.HasPassedAllRestoreSteps() || run.LacksData {
		run = r.Executor.RecordRestoresRecoveryWouldUndo(ctx, run)
	}
	progress, err := progress.WithRun(run), run.Err

	if err == nil && len(p.FollowingBackups()) > 0 && !ws.NoLock {
		progress, err = r.makeBackupsAfterJob(ctx, progress, job, run)
		if err = cmp.Or(err, unmarked); err == nil {
			progress, err = r.recheckAwaitedServices(ctx, progress, run)
		}
	}
	schedulesFollow := len(p.LaterSchedules) > 0 && !job.IsBackupRun && run.HasRecoveredSwarmAndData()
	if !schedulesFollow || interrupt.IsInterruptError(err) {
		return progress, err
	}
	due := schedulesAnnouncedByRun(ws.Config(), run, progress.BackupsOfLastPlanRun().Made)
	return r.InstallSchedulesAndJoinErrors(ctx, progress, p, due, err)
}

// executeStepsAndBackupHooks runs only the steps of a job, and then the hooks of its backups. An interrupt lets a hook
// finish, too.
func (r *Runner) executeStepsAndBackupHooks(ctx context.Context, progress execution.Progress, job execution.Job) execution.Run {
	progress.Known = r.Executor.RefreshSourcesAndMarkLosses(ctx, progress.PriorForNextRun(), job)
	interrupted, stop := r.Interrupts.WatchSignalsDuringRun(job.Plan)
	defer stop()
	run := r.Executor.Execute(ctx, progress.PriorForNextRun(), job, interrupted)
	r.Notifier.AfterRun(run)
	r.writeMetricsOfNewSchedules(ctx, run)
	return run
}

// ExecuteForBackupRun is Execute for the plan of a backup run, which needs no approval and installs no schedules.
func (r *Runner) ExecuteForBackupRun(ctx context.Context, progress execution.Progress, p *document.Plan) (execution.Progress, error) {
	encoded, err := planning.Encode(p)
	if err != nil {
		return progress, err
	}
	return r.Execute(ctx, progress, execution.Job{EncodedPlan: encoded, Options: execution.Options{IsBackupRun: true}})
}

// recheckAwaitedServices returns an error if a service that a run has waited for has failed during the backups after it.
func (r *Runner) recheckAwaitedServices(
	ctx context.Context, progress execution.Progress, run execution.Run,
) (execution.Progress, error) {
	hasStoppedDocker := slices.ContainsFunc(r.Workspace.Config().Backups, func(b schema.Backup) bool {
		return slices.Contains(run.Plan.FirstBackups, b.Name) && b.Consistency != schema.ConsistencyLive
	})
	if hasStoppedDocker { // that looks like a crash of the daemon's tasks
		return progress, nil
	}
	check := r.Executor.RecheckAwaitedServices(ctx, progress.Known, run)
	return progress.WithRun(check), check.Err
}

// endAsOfAndMarkRepositories ends -as-of after a run, and returns the updated Knowledge. It marks the repositories, so that new
// backups reuse their data only after reading them back, and after a recovery not at all. If that fails, it warns, and
// returns the error that the following backups must end with.
func (r *Runner) endAsOfAndMarkRepositories(ctx context.Context, run execution.Run) (observation.Knowledge, error) {
	p, known := run.Plan, run.Known
	r.Workspace.SwitchRepositoriesToAsOf("")
	if p.Recovery == nil { // RecordRestoresRecoveryWouldUndo needs the present backups
		known, _ = r.Observer.ObserveAndUpdateKnowledge(ctx, known, observe.Options{})
	}
	if !run.HasRecoveredSwarmAndData() || r.Workspace.NoLock || !r.Workspace.Config().Capabilities().StoresBackups {
		return known, nil
	}
	mark := (*repository.Repository).MarkResticRepositoriesSuspect
	if isRecovery := p.Recovery.MakesCluster() || len(p.FirstBackups) > 0; isRecovery {
		mark = (*repository.Repository).RetireCompromisedResticRepositories
	}
	return known, markRepositories(ctx, r.Workspace, mark)
}

// markRepositories calls mark for each repository. After a failure it warns, and returns an error.
func markRepositories(
	ctx context.Context, ws *workspace.Workspace, mark func(*repository.Repository, context.Context) error,
) error {
	open, err := ws.OpenRepositories(ctx, "", "")
	for _, repo := range open.RepositoriesByName {
		err = errors.Join(err, mark(repo, ctx), repo.Close())
	}
	if err == nil {
		return nil
	}
	const risk = "New backups may build on files that an intruder has changed"
	ws.Warn(risk, err)
	return diag.Diagnostic{Severity: diag.Error, Summary: risk,
		Detail: "The recovery is complete, but requeen could not mark a repository's old data as untrusted.",
		Remedy: "check the new backup: requeen backup verify -read-all latest"}
}

// adviseRotatingRestoredSecrets prints that a recovery with -as-of has also restored the secrets that an intruder may know.
func adviseRotatingRestoredSecrets(ws *workspace.Workspace, p *document.Plan) {
	if p.Recovery.MakesCluster() {
		ws.PrintfWrappedUnlessJSON("\nThe old passwords and keys were restored too. After a break-in, replace them: " +
			"requeen explain break-in\n")
	}
}
