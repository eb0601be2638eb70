package workflow

import (
	"context"
	"errors"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// safetyBackupPinDuration is how long a backup that was made before a risky plan stays pinned.
const safetyBackupPinDuration = 14 * 24 * time.Hour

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
