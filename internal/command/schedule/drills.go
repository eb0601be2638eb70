package schedule

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
)

// prepareDrillKeyIfScheduled reports whether drills may follow a run, which is only the case for a run that a timer has
// started. It must be called before the backup, because it creates the temporary key with which the drills decrypt that
// backup. If mayFollow is true, the caller must call forgetKey after the drills.
func (s *Runner) prepareDrillKeyIfScheduled(opts BackupRunOptions) (mayFollow bool, forgetKey func()) {
	block := s.Config().Backup(opts.Name)
	if opts.Last == "" || block.Schedule == nil {
		return false, nil
	}
	_ = os.Remove(s.driller.DrillInProgressMarkerPath(block.Name)) // a power failure may have left the file behind
	if block.DrillBudget == nil {
		return false, nil
	}
	forgetKey, err := encryption.AddEphemeralRecipient()
	if err != nil {
		s.Warn("No application will be drilled", err)
		return false, nil
	}
	return true, forgetKey
}

// drillAfterBackupRun drills applications from the backup that a run has made, after the run's result runErr has been reported. A
// drill never changes that result, but new alarms are sent. It returns the updated observations.
func (s *Runner) drillAfterBackupRun(
	ctx context.Context, opts BackupRunOptions, began time.Time, progress execution.Progress, runErr error,
) observation.Knowledge {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	block := s.Config().Backup(opts.Name)
	b := lists.FindPointer(progress.BackupsOfLastPlanRun().Made, func(b *state.Backup) bool {
		return b.Backup == block.Name && b.Kind == state.KindRegular && len(b.Suspect) == 0
	})
	if b == nil || s.stages.Interrupts.Err() != nil || progress.Known.ObservationWithHostData() == nil {
		return progress.Known
	}
	// Services that a failed run left stopped are restarted only after the run ends, so don't delay that.
	if runErr != nil {
		var err error
		progress, err = s.stages.Observe(ctx, progress, observe.Options{})
		if err != nil || progress.Known.Swarm() == nil || len(plan.AtRest(progress.Known.Latest)) > 0 {
			return progress.Known
		}
	}
	before := alarmKeys(s.stages.ProtectionVerdictInput(progress), block.Name)
	// Stop well before the next run is due, because the timer starts no run while this one is active.
	end := began.Add(min(block.Schedule.Period(), 24*time.Hour) * 3 / 4) //
	hasDrilled, err := s.driller.DrillDueApplications(ctx, s.stages.ProtectionVerdictInput(progress), block, *b, end)
	if err != nil && ctx.Err() == nil {
		s.Warn("The drills ended early", err)
	}
	if after := s.stages.ProtectionVerdictInput(progress); !slices.Equal(before, alarmKeys(after, block.Name)) {
		s.notifier.NotifyOfBackupRunEnd(block.Name, began, runErr, after)
	}
	if hasDrilled && ctx.Err() == nil {
		return s.leaveMetrics(ctx, opts, progress.Known)
	}
	return progress.Known
}

// alarmKeys returns the sorted keys of a backup block's alarms, for detecting whether the alarms have changed.
func alarmKeys(result assessment.VerdictInput, block string) []string {
	return lists.SortedUnique(slices.Concat(lists.Map(result.Verdict().AlarmingFlaws(block), verdict.Flaw.StableKeys)...))
}
