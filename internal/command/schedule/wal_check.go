package schedule

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/wal"
	"github.com/requeen/requeen/schema"
)

// walCheckTimeout limits the work on the WAL that follows a backup, for which the run's notification has to wait.
const walCheckTimeout = time.Hour

// checkWALAfterBackup reads back the WAL of a block that no run has read yet, in each of its repositories.
// before is the observation from before the new backup, whose prune may have deleted the previous one.
func (s *Runner) checkWALAfterBackup(ctx context.Context, opts BackupRunOptions, before *state.State) {
	block := s.Config().Backup(opts.Name)
	if block.PointInTime == nil || s.stages.Interrupts.Err() != nil {
		return
	}
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	limited, cancel := context.WithTimeout(ctx, walCheckTimeout)
	defer cancel()
	if opts.Last != "" && block.DrillBudget != nil {
		s.storeWALForDrills(limited, block)
	}
	span := spanToCheck(before, block.Name, s.ScheduleNodeName != "")
	for _, name := range block.Places() {
		if err := s.readBackWAL(limited, block, name, span); err != nil && ctx.Err() == nil {
			s.Warn(fmt.Sprintf("The WAL in repository %q could not be read back", name), err)
		}
	}
}

// storeWALForDrills stores the WAL that follows the new backup. The run's temporary key opens only what the run itself
// has stored, so the drills can replay nothing else.
func (s *Runner) storeWALForDrills(ctx context.Context, block *schema.Backup) {
	effects := &wal.Effects{Reach: reach.New(s.EffectsOptions())}
	for _, database := range block.PointInTime.Databases {
		// The runs of the WAL timer report a database whose WAL can't be stored.
		_, _ = effects.StoreWAL(ctx, ports.WALSource{Database: database, Repositories: block.Places()})
	}
}

// checkSpan limits the WAL that a run reads back.
type checkSpan struct {
	// since is the time of the oldest usable backup. Nothing leads to the WAL before it, which may also be from before the
	// repository required signatures.
	since time.Time
	// previousRun is the time of the last backup after which a run has read WAL back, or zero.
	previousRun time.Time
}

// spanToCheck returns the span for a block. A schedule counts only scheduled backups, because apply reads no WAL back.
func spanToCheck(seen *state.State, block string, isScheduled bool) checkSpan {
	var previous time.Time
	oldestUsable := seen.ObservedAt
	for _, r := range seen.Repositories {
		for _, b := range r.Backups {
			if b.Backup != block || b.Problem != nil || b.TakenAt.After(seen.ObservedAt) {
				continue
			}
			if b.TakenAt.Before(oldestUsable) {
				oldestUsable = b.TakenAt
			}
			hasChecked := b.Kind == state.KindRegular && (b.ScheduledOn != "" || !isScheduled)
			if hasChecked && b.TakenAt.After(previous) {
				previous = b.TakenAt
			}
		}
	}
	return checkSpan{since: oldestUsable, previousRun: previous}
}

func (s *Runner) readBackWAL(ctx context.Context, block *schema.Backup, name string, span checkSpan) error {
	repo, err := s.OpenRepository(ctx, *s.Config().Repository(name))
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	var failure error
	for _, database := range block.PointInTime.Databases {
		checked, err := wal.ReadBack(ctx, repo, database, span.since)
		found := assessment.WALDamage{Repository: name, Database: database, Batches: checked.NewDamage}
		if hasFailedBefore := checked.UnreadSince.Before(span.previousRun); hasFailedBefore && ctx.Err() == nil {
			found.UnreadSince = checked.UnreadSince
		}
		if len(found.Batches) > 0 || !found.UnreadSince.IsZero() {
			s.stages.Assessor.Damage.AddWALDamage(found)
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}
