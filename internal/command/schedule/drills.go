package schedule

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// prepareDrills is called before a run's backup. It returns what to call once the backup's result is reported.
// Only the runs of a timer drill, and nothing that happens in a drill changes their result.
func (s *Runner) prepareDrills(opts BackupRunOptions, began time.Time) func(ctx context.Context, runErr error) {
	block, nothing := s.Config().Backup(opts.Name), func(context.Context, error) {}
	if opts.Last == "" || block.Schedule == nil {
		return nothing
	}
	_ = os.Remove(s.driller.DrillingFile(block.Name)) // left by a power cut
	if block.DrillBudget == nil {
		return nothing
	}
	forget, err := encryption.UseRunKey()
	if err != nil {
		s.Warn("No application is drilled", err)
		return nothing
	}
	return func(ctx context.Context, runErr error) {
		defer forget()
		ctx, stop := terminal.Interruptible(ctx)
		defer stop()
		b := lists.Pointer(s.Outcome().Made, func(b *state.Backup) bool {
			return b.Backup == block.Name && b.Kind == state.KindRegular && len(b.Suspect) == 0
		})
		if b == nil || !s.mayDrill(ctx, runErr) {
			return
		}
		before := s.alarmKeys(block.Name)
		end := began.Add(min(block.Schedule.Period(), 24*time.Hour) * 3 / 4) // the timer starts no run while this one lasts
		hasDrilled, err := s.driller.DrillInTurn(ctx, block, *b, end)
		if err != nil && ctx.Err() == nil {
			s.Warn("The drills have ended early", err)
		}
		if !slices.Equal(before, s.alarmKeys(block.Name)) {
			s.notifier.ReportRun(block.Name, began, runErr)
		}
		if hasDrilled && ctx.Err() == nil {
			s.leaveMetrics(ctx, opts)
		}
	}
}

// mayDrill reports whether nothing waits for the run's end, as services do that a failed run has left stopped.
func (s *Runner) mayDrill(ctx context.Context, runErr error) bool {
	if s.MayBegin() != nil || s.Outcome().Inventoried == nil {
		return false
	}
	if runErr == nil {
		return true
	}
	st, err := s.Observe(ctx)
	return err == nil && st.Swarm != nil && len(plan.AtRest(st)) == 0
}

func (s *Runner) alarmKeys(block string) []string {
	return lists.Set(slices.Concat(lists.Map(s.Outcome().Verdict().Alarms(block), verdict.Flaw.Keys)...))
}
