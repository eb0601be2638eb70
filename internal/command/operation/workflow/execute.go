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
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Execute runs the steps of an approved plan, and then the backups and the schedules that the plan announces.
func (r *Runner) Execute(ctx context.Context, progress execution.Progress, job execution.Job) (execution.Progress, error) {
	ws, p := r.Workspace, job.Plan
	defer ws.ReadAsPlanned(p)()
	run := r.executeSteps(ctx, progress, job)

	var unmarked error
	if ws.AsOf != "" {
		if run.IsSwarmBack() {
			defer adviseNewSecrets(ws, p)
		}
		run.Known, unmarked = r.returnToPresent(ctx, run)
	}
	if run.HasRestored() || run.LacksData {
		run = r.Executor.RecordReverted(ctx, run)
	}
	progress, err := progress.With(run), run.Err

	if err == nil && len(p.FollowingBackups()) > 0 && !ws.NoLock {
		progress, err = r.backUpAfter(ctx, progress, job)
		if err = cmp.Or(err, unmarked); err == nil {
			progress, err = r.checkStillRunning(ctx, progress, run)
		}
	}
	schedulesFollow := len(p.LaterSchedules) > 0 && !job.IsUnattended && run.IsSwarmBack()
	if !schedulesFollow || interrupt.Is(err) {
		return progress, err
	}
	due := dueSchedules(ws.Config(), run, progress.NewBackups().Made)
	return r.FinishWithSchedules(ctx, progress, p, due, err)
}

// executeSteps runs only the steps of a job, and then the hooks of its backups. An interrupt lets a hook finish, too.
func (r *Runner) executeSteps(ctx context.Context, progress execution.Progress, job execution.Job) execution.Run {
	progress.Known = r.Executor.Prepare(ctx, progress.Prior(), job)
	interrupted, stop := r.Interrupts.Watch(job.Plan)
	defer stop()
	run := r.Executor.Execute(ctx, progress.Prior(), job, interrupted)
	r.Notifier.AfterRun(run)
	return run
}

// ExecuteUnattended is Execute for a plan that needs no approval.
func (r *Runner) ExecuteUnattended(ctx context.Context, progress execution.Progress, p *plan.Plan) (execution.Progress, error) {
	encoded, err := planning.Encode(p)
	if err != nil {
		return progress, err
	}
	return r.Execute(ctx, progress, execution.Job{Encoded: encoded, Options: execution.Options{IsUnattended: true}})
}

// checkStillRunning returns an error if a service that a run has waited for has failed during the backups after it.
func (r *Runner) checkStillRunning(
	ctx context.Context, progress execution.Progress, run execution.Run,
) (execution.Progress, error) {
	hasStoppedDocker := slices.ContainsFunc(r.Workspace.Config().Backups, func(b schema.Backup) bool {
		return slices.Contains(run.Plan.FirstBackups, b.Name) && b.Consistency != schema.ConsistencyLive
	})
	if hasStoppedDocker { // that looks like a crash of the daemon's tasks
		return progress, nil
	}
	check := r.Executor.CheckStillRunning(ctx, progress.Known, run)
	return progress.With(check), check.Err
}

// returnToPresent ends -as-of after a run, and returns the updated Knowledge. It marks the repositories, so that new
// backups reuse their data only after reading them back, and after a recovery not at all. If that fails, it warns, and
// returns the error that the following backups must end with.
func (r *Runner) returnToPresent(ctx context.Context, run execution.Run) (observation.Knowledge, error) {
	p, known := run.Plan, run.Known
	r.Workspace.ReadAsOf("")
	if p.Recovery == nil { // the undo of a rollback and RecordReverted need the present backups
		known, _ = r.Observer.Refresh(ctx, known, observe.Options{})
	}
	if !run.IsSwarmBack() || r.Workspace.NoLock {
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
	for _, repo := range open.Repositories {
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

// adviseNewSecrets prints that a recovery with -as-of has also restored the secrets that an intruder may know.
func adviseNewSecrets(ws *workspace.Workspace, p *plan.Plan) {
	if p.Recovery.MakesCluster() {
		ws.Sayf("\nThe old passwords and keys were restored too. After a break-in, replace them: " +
			"requeen explain break-in\n")
	}
}
