package operation

import (
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/move"
	"github.com/requeen/requeen/internal/command/notify"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/recording"
	"github.com/requeen/requeen/plan/document"
)

// execute runs an approved plan, and tries again while another run holds a lock. The plan becomes the one by which the
// command's result is judged.
func (c *Commands) execute(
	ctx context.Context, job execution.Job, progress execution.Progress, waiter *locking.Waiter,
) (execution.Progress, error) {
	p := job.Plan
	if len(p.Steps) == 0 {
		c.runner.Notifier.AfterPlan(p, c.ws.Now(), nil)
		return c.executeWithoutSteps(ctx, p, progress), nil
	}
	progress.Plan = p
	err := waiter.RetryWhileLocked(ctx, func() (err error) {
		if p.Move.IsCutOver() {
			progress, err = c.executeCutOver(ctx, job, progress)
		} else {
			progress, err = c.executeWithSurroundingBackups(ctx, job, progress)
		}
		return err
	})
	if err == nil && !slices.ContainsFunc(p.OpenGoals(), func(u cluster.Unmet) bool { return u.Fails }) {
		progress = c.recordBackupProtectionSettings(ctx, p, progress)
	}
	return progress, err
}

// executeWithSurroundingBackups runs a plan with the backups around it, and tells the hooks of the due backups that it
// does not make. If the plan prepares a move, it then copies the new backup to the target cluster.
func (c *Commands) executeWithSurroundingBackups(
	ctx context.Context, job execution.Job, progress execution.Progress,
) (execution.Progress, error) {
	progress, err := c.runner.ProtectRunningDatabaseMembers(ctx, progress, job)
	if err != nil {
		return progress, err
	}
	began, earlierRuns := c.ws.Now(), len(progress.Runs)
	progress, err = c.runner.Execute(ctx, progress, job)
	wasRefused := slices.ContainsFunc(progress.Runs[earlierRuns:], func(run execution.Run) bool {
		return run.Plan == job.Plan && notify.WasRefused(run)
	})
	if !wasRefused {
		c.runner.Notifier.AfterPlan(job.Plan, began, err)
	}

	// A source that the backup lacks does not keep the others from being copied.
	hasPartialBackup := len(progress.BackupsOfLastPlanRun().Made) > 0 && !interrupt.IsInterruptError(err)
	if job.Plan.Move == nil || err != nil && !hasPartialBackup {
		return progress, err
	}
	progress, copyErr := move.PrecopyBackupToNewNodes(ctx, c.runner, progress, job.Plan)
	return progress, errors.Join(err, copyErr)
}

// executeCutOver runs the plan of a cut-over. That stops the applications before any step writes the state record, so an
// unusable record is refused first.
func (c *Commands) executeCutOver(
	ctx context.Context, job execution.Job, progress execution.Progress,
) (_ execution.Progress, err error) {
	st := progress.Known.Latest
	if st == nil {
		if st, err = execution.ObserveOnlyForStateRecord(ctx, c.ws); err != nil {
			return progress, err
		}
	}
	if st.Swarm != nil && st.Swarm.Record.IsUnusable() && !progress.Approvals.MayOverwriteUnusableStateRecord() {
		return progress, recording.UnusableStateRecordError(cluster.UnmetForUnusableRecord(st.Swarm.Record))
	}
	return move.RunCutOver(ctx, c.runner, progress, job)
}

// executeWithoutSteps handles a plan that has nothing to run, and returns the command's progress with that plan.
func (c *Commands) executeWithoutSteps(ctx context.Context, p *document.Plan, progress execution.Progress) execution.Progress {
	progress.Plan = p
	if len(p.OpenGoals()) > 0 {
		return progress
	}
	progress = c.recordBackupProtectionSettings(ctx, p, progress)
	return progress.WithTasks(c.userTasksOfEmptyPlan(ctx, p, progress.Known)...)
}

// userTasksOfEmptyPlan returns the tasks of a plan that has nothing to run, including its differences from the backup.
func (c *Commands) userTasksOfEmptyPlan(ctx context.Context, p *document.Plan, known observation.Knowledge) []document.Hazard {
	defer c.ws.SwitchRepositoriesToPlansAsOf(p)()
	var differences []document.Hazard
	if len(p.Comparisons) > 0 {
		differences = c.runner.Executor.CompareWithBackups(ctx, known, p.Comparisons)
	}
	return lists.AppendIfAbsent(nil, execution.UserTasksAmongHazards(c.ws, append(differences, p.Hazards...)...)...)
}

func (c *Commands) recordBackupProtectionSettings(
	ctx context.Context, p *document.Plan, progress execution.Progress,
) execution.Progress {
	progress.Known = c.runner.Recorder(progress.Approvals).RecordBackupProtectionSettings(ctx,
		c.runner.Observer, progress.Known, p)
	return progress
}
