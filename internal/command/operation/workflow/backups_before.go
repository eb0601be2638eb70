package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// safetyBackupPinDuration is how long a backup that was made before a risky plan stays pinned.
const safetyBackupPinDuration = 14 * 24 * time.Hour

// BackUpDataEndangeredByJob backs up what a job endangers: the living members of a replicated database that an old member returns
// to, and the data that a rollback replaces. It makes each backup once, even if the job is interrupted and continued.
func (r *Runner) BackUpDataEndangeredByJob(
	ctx context.Context, progress execution.Progress, job execution.Job,
) (execution.Progress, error) {
	progress, err := r.protectRunningDatabaseMembers(ctx, progress, job)
	if err != nil {
		return progress, err
	}
	return r.backUpBeforeRollback(ctx, progress, job)
}

// backUpBeforeRollback saves what a rollback is about to replace. Later runs find that backup by its pin.
func (r *Runner) backUpBeforeRollback(
	ctx context.Context, progress execution.Progress, job execution.Job,
) (execution.Progress, error) {
	ws, p, rollback := r.Workspace, job.Plan, job.Plan.Rollback
	if rollback == nil || rollback.BackupBlock == "" {
		return progress, nil
	}
	if err := job.CheckApproval(); err != nil {
		return progress, err
	}
	defer ws.SwitchRepositoriesToAsOf("")()
	begun, err := ws.FindInterruptedRun(job.Digest)
	isExpired := !p.BegunUntil().IsZero() && ws.Now().After(p.BegunUntil()) // its run will refuse it
	if err != nil || begun != nil || isExpired {
		return progress, err
	}
	request := safetyBackupRequest(rollback.BackupBlock, rollback.BackupOnly)
	request.IsQuiet = ws.JSON
	backupPlan, progress, err := r.Plan(ctx, progress, request)
	if err != nil || progress.Known.BackupBeforeRollback(rollback) != nil {
		return progress, err
	}

	ws.PrintfWrappedUnlessJSON("\nBacking up %s first, so that the rollback can be undone.\n", words.Some(rollback.Applications))
	r.Observer.VanishedBackupDetector.MarkSuspectAfterNewLosses(ctx)
	if p.AsOf != "" {
		_ = markRepositories(ctx, ws, (*repository.Repository).MarkResticRepositoriesSuspect) // it has printed a warning
	}
	made, progress, err := r.executeBackupWithoutReporting(ctx, progress, backupPlan, rollback.BackupBlock)
	switch {
	case interrupt.IsInterruptError(err), made == nil && locking.IsRetryable(err):
		return progress, err
	case made == nil:
		return progress, rollbackBackupError(err)
	}
	if lacking := replacedSourcesMissingFrom(p, made); len(lacking) > 0 {
		return progress, rollbackBackupError(fmt.Errorf("backup %s does not contain %s", made.ID, words.Few(lacking, 8)))
	}
	pin := state.Pin{Undoes: rollback.ID, Reason: "undoes the rollback " + rollback.ID}
	if err := pinSafetyBackup(ctx, ws, made, pin); err != nil {
		return progress, rollbackBackupError(err)
	}
	ws.PrintfWrappedUnlessJSON("\nBackup %s is kept for %s. Starting the rollback.\n",
		made.ID, words.Span(safetyBackupPinDuration))
	return progress, r.Interrupts.Err()
}

func safetyBackupRequest(block string, applications []string) planning.Request {
	return planning.Request{
		Backup:                  true,
		IsBackupAroundOtherPlan: true,
		OnlyBackUpApplications:  applications,
		Targets:                 []string{plan.TargetBackup + block},
	}
}

// executeBackupWithoutReporting runs a plan of backups without hooks, messages or a verdict. It returns the backup of a block if
// that was made, even if the run has failed for another reason.
func (r *Runner) executeBackupWithoutReporting(
	ctx context.Context, progress execution.Progress, p *document.Plan, block string,
) (*state.Backup, execution.Progress, error) {
	encoded, err := planning.Encode(p)
	if err = errors.Join(err, planning.CheckNoStepNeedsReview(p)); err != nil {
		return nil, progress, err
	}
	if !planning.MakesBackup(p, block) {
		return nil, progress, planning.CheckBackupPlanned(p, block, true)
	}
	run := r.Executor.ExecuteBackupWithoutVerdict(ctx, progress.PriorForNextRun(), encoded, block)
	made := lists.FindPointer(run.Backups, func(b *state.Backup) bool { return b.Backup == block && b.Kind != state.KindSafety })
	if made == nil && run.Err == nil {
		return nil, progress.WithRun(run), errors.New("another run has made a backup in the meantime")
	}
	return made, progress.WithRun(run), run.Err
}

// pinSafetyBackup pins a backup for safetyBackupPinDuration in each repository of its block. One success is enough.
func pinSafetyBackup(ctx context.Context, ws *workspace.Workspace, b *state.Backup, pin state.Pin) (err error) {
	pin.At = ws.Now().UTC().Truncate(time.Second)
	pin.Until = pin.At.Add(safetyBackupPinDuration)
	isPinned := false
	for _, name := range ws.Config().Backup(b.Backup).Places() {
		repo, failure := ws.OpenRepository(ctx, *ws.Config().Repository(name))
		if failure == nil {
			failure = repo.Pin(ctx, b.ID, pin)
			_ = repo.Close()
		}
		isPinned = isPinned || failure == nil
		err = errors.Join(err, failure)
	}
	if isPinned {
		return nil
	}
	return err
}

// replacedSourcesMissingFrom returns the sources that a plan replaces, and of which a backup has no complete copy.
func replacedSourcesMissingFrom(p *document.Plan, b *state.Backup) (ids []string) {
	for _, step := range p.Steps {
		if step.Kind != document.RestoreVolume || step.DataRestore.Gone {
			continue
		}
		id := step.DataRestore.Kind + "." + step.DataRestore.Name
		if inside := step.DataRestore.Inside; inside != nil && b.Source(id) == nil {
			id = inside.OuterID()
		}
		if d := cmp.Or(b.Source(id+"@"+step.Node), b.Source(id)); d != nil && (d.Missing || len(d.MissedWrites) > 0) {
			ids = lists.AppendIfAbsent(ids, id)
		}
	}
	return ids
}

func rollbackBackupError(cause error) error {
	detail := cause.Error()
	if d, is := errors.AsType[diag.Diagnostic](cause); is {
		detail = words.Sentence(d.Summary) + " " + d.Detail
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "The backup before the rollback failed",
		Detail: words.Sentence(words.Capital(strings.TrimSpace(detail))) + " Nothing was rolled back.",
		Remedy: "Run the command again once a backup can be made. To roll back without that backup, " +
			"and so without a way to undo the rollback, plan again with -skip-backup"}
}
