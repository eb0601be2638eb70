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

// prepareDrills is called before a run's backup. It reports whether drills may follow, and returns what to call after them.
// Only the runs of a timer drill.
func (s *Runner) prepareDrills(opts BackupRunOptions) (mayFollow bool, forgetKey func()) {
	block := s.Config().Backup(opts.Name)
	if opts.Last == "" || block.Schedule == nil {
		return false, nil
	}
	_ = os.Remove(s.driller.DrillingFile(block.Name)) // left by a power cut
	if block.DrillBudget == nil {
		return false, nil
	}
	forgetKey, err := encryption.UseRunKey()
	if err != nil {
		s.Warn("No application will be drilled", err)
		return false, nil
	}
	return true, forgetKey
}

// drill drills applications from a run's backup, once its result is reported. Nothing that happens in a drill changes that
// result, runErr. It returns the updated Knowledge.
func (s *Runner) drill(
	ctx context.Context, opts BackupRunOptions, began time.Time, progress execution.Progress, runErr error,
) observation.Knowledge {
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	block := s.Config().Backup(opts.Name)
	b := lists.Pointer(progress.NewBackups().Made, func(b *state.Backup) bool {
		return b.Backup == block.Name && b.Kind == state.KindRegular && len(b.Suspect) == 0
	})
	if b == nil || s.stages.Interrupts.Err() != nil || progress.Known.Inventory() == nil {
		return progress.Known
	}
	if runErr != nil { // services that a failed run has left stopped wait for the run's end
		var err error
		progress, err = s.stages.Observe(ctx, progress, observe.Options{})
		if err != nil || progress.Known.Swarm() == nil || len(plan.AtRest(progress.Known.Latest)) > 0 {
			return progress.Known
		}
	}
	before := alarmKeys(s.stages.Outcome(progress), block.Name)
	end := began.Add(min(block.Schedule.Period(), 24*time.Hour) * 3 / 4) // the timer starts no run while this one lasts
	hasDrilled, err := s.driller.DrillInTurn(ctx, s.stages.Outcome(progress), block, *b, end)
	if err != nil && ctx.Err() == nil {
		s.Warn("The drills ended early", err)
	}
	if after := s.stages.Outcome(progress); !slices.Equal(before, alarmKeys(after, block.Name)) {
		s.notifier.ReportRun(block.Name, began, runErr, after)
	}
	if hasDrilled && ctx.Err() == nil {
		return s.leaveMetrics(ctx, opts, progress.Known)
	}
	return progress.Known
}

func alarmKeys(result assessment.Outcome, block string) []string {
	return lists.Set(slices.Concat(lists.Map(result.Verdict().Alarms(block), verdict.Flaw.Keys)...))
}
