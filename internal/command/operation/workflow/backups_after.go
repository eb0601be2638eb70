package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// makeBackupsAfterJob makes the backups that follow a job's run. Their failure is an error if a backup was asked for,
// with -create or -backup, or if a later recovery would undo a restore. Otherwise it is only a warning.
func (r *Runner) makeBackupsAfterJob(
	ctx context.Context, progress execution.Progress, job execution.Job, run execution.Run,
) (execution.Progress, error) {
	earlierRuns := len(progress.Runs)
	progress, err := r.MakeBackupsAnnouncedByPlan(ctx, progress, job.Plan, job.Options)
	if err == nil || interrupt.IsInterruptError(err) {
		return progress, err
	}
	if wasRequested := job.Plan.Creates() || job.Plan.BackupRequested; wasRequested {
		return progress, err
	}
	causes := terminal.ErrorDiagnostics(err)
	for i := range causes {
		causes[i].Severity = diag.Warning
	}
	r.Workspace.Screen(r.Workspace.Err).Diagnostics(causes)
	if parts := restoredPartsWithoutBackup(run, progress.Runs[earlierRuns:]); len(parts) > 0 {
		return progress, diag.Diagnostic{Severity: diag.Error,
			Summary: words.Some(parts) + words.Plural(len(parts), " is", " are") + " restored, but not backed up",
			Detail:  "The backup after the restore has failed. Until there is one, a recovery may undo the restore.",
			Remedy:  "fix the cause above, and then: requeen apply -backup"}
	}
	task := execution.BackUpRestoredStateTask("The backup after this run has failed, so a recovery may use an older state.")
	return progress.WithTasks(task), nil
}

// restoredPartsWithoutBackup returns the sources and applications whose restore a later recovery would undo, because the
// later runs have not backed them up. It returns nil for a recovery whose backup the user has not chosen.
func restoredPartsWithoutBackup(restore execution.Run, later []execution.Run) []string {
	if recovery := restore.Plan.Recovery; recovery != nil && !recovery.Asked {
		return nil
	}
	return lists.Filter(restore.PartsRestoredFromOlderBackup, func(part string) bool {
		return !slices.ContainsFunc(later, func(run execution.Run) bool {
			return slices.ContainsFunc(run.Backups, func(b state.Backup) bool { return holdsCompletely(&b, part) })
		})
	})
}

// holdsCompletely reports whether a backup holds a source, or all the data of an application.
func holdsCompletely(b *state.Backup, part string) bool {
	name, isApplication := strings.CutPrefix(part, "application.")
	if !isApplication {
		return b.Holds(part)
	}
	return state.IncludesApplication(b.Only, name) && !slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		mayBeOwn := !d.Found || d.Application == name || slices.Contains(d.OtherApplications, name)
		return d.Missing && mayBeOwn && d.Image == nil && !d.Durability.IsDisposable()
	})
}

// MakeBackupsAnnouncedByPlan makes the backups that a finished plan has announced. They are planned only now, because their
// data are found in the running swarm. Like a schedule's backups, they need no review. It returns the first failure.
func (r *Runner) MakeBackupsAnnouncedByPlan(
	ctx context.Context, progress execution.Progress, finished *document.Plan, options execution.Options,
) (_ execution.Progress, err error) {
	options.Approval = apply.Approval{} // it was for the finished plan
	byApplications := func(b document.FollowingBackup) string { return strings.Join(b.Only, ",") }
	for _, group := range words.GroupBy(finished.FollowingBackups(), byApplications) {
		var failure error
		job := execution.Job{Options: options, ShownAsLaterStep: progress.ViewOfLastRun(finished).BeginBackupStep(group[0].Block)}
		progress, failure = r.makeAnnouncedBackupsInOneRun(ctx, progress, finished, job, group)
		job.ShownAsLaterStep.End(failure)
		if interrupt.IsInterruptError(failure) {
			return progress, failure
		}
		err = cmp.Or(err, failure)
	}
	return progress, err
}

// makeAnnouncedBackupsInOneRun makes the following backups of the same applications in one run. It adds their plan to job.
func (r *Runner) makeAnnouncedBackupsInOneRun(
	ctx context.Context, progress execution.Progress, finished *document.Plan, job execution.Job,
	group []document.FollowingBackup,
) (execution.Progress, error) {
	request := planning.Request{Backup: true, IsBackupAroundOtherPlan: true,
		OnlyBackUpApplications: group[0].Only, IsQuiet: r.Workspace.JSON,
		Targets: lists.Map(group, func(b document.FollowingBackup) string { return plan.TargetBackup + b.Block })}
	if !slices.Contains(finished.FirstBackups, group[0].Block) {
		request.AfterRestore = &state.AfterRestore{Parts: finished.CompletelyRestored()}
	}
	p, progress, err := r.Plan(ctx, progress, request)
	if err != nil {
		return progress, err
	}
	job.EncodedPlan, err = planning.Encode(p)
	if err = errors.Join(err, planning.CheckNoStepNeedsReview(p)); err != nil {
		return progress, err
	}
	if len(p.Steps) > 0 {
		r.printJobHeading(job, "The applications are restored. Backing them up now.")
		if progress, err = r.Execute(ctx, progress, job); err != nil {
			return progress, err
		}
	}
	for _, b := range group {
		if err := planning.CheckBackupPlanned(p, b.Block, true); err != nil {
			return progress, err
		}
	}
	return progress, nil
}

// printJobHeading prints the heading of a job, unless the job appears as a numbered step of an earlier plan.
func (r *Runner) printJobHeading(job execution.Job, heading string) {
	if job.ShownAsLaterStep == nil {
		r.Workspace.PrintfWrappedUnlessJSON("\n%s\n", heading)
	}
}
