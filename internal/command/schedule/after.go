package schedule

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// longestAfter is for how long services are given their scale back after a run. The next one does so, too.
const longestAfter = 24 * time.Hour

// afterRun sees to what a schedule's run has left that failed. One whose process was killed could tell
// nobody, so that is made up for first.
func (s *Runner) afterRun(ctx context.Context, opts BackupRunOptions) (progress execution.Progress, _ error) {
	began := s.Now()
	var untold error
	if wasDrilling := os.Remove(s.driller.DrillInProgressMarkerPath(opts.Name)) == nil; opts.After != "exited" && !wasDrilling {
		untold = opts.leave(began, began, false)
		s.notifier.FailureHook(opts.Name, began, diag.Diagnostic{Severity: diag.Error, Summary: "The scheduled run was killed", Node: opts.On,
			Detail: "Its process ended before the backup was made, perhaps because the host ran out of memory. requeen now scales up the services that it had scaled to 0.",
			Remedy: "look for the cause with journalctl, then run: requeen backup run " + opts.Name})
		s.stages.SendNotificationsAndHeartbeats(progress)
		progress.Known = s.leaveMetrics(ctx, opts, progress.Known)
	}
	told := ""
	for pause := runAgain; ; pause = min(2*pause, longestRunAgain) {
		why, next, err := s.wakeLeft(ctx, opts, progress)
		progress = next
		if why == "" || s.Now().Sub(began) > longestAfter {
			return progress, errors.Join(untold, err)
		}
		if why != told {
			told = why
			fmt.Fprintf(s.Err, "Waiting, and trying again: %s\n", why)
		}
		if err := s.stages.Interrupts.SleepUnlessInterrupted(ctx, pause); err != nil {
			return progress, errors.Join(untold, err)
		}
	}
}

// wakeLeft gives services their scale back that a run has left at rest, and does nothing else: to read
// their data again could end as it did before. why is why that is to be tried again, "" where it is not.
func (s *Runner) wakeLeft(
	ctx context.Context, opts BackupRunOptions, progress execution.Progress,
) (why string, _ execution.Progress, err error) {
	p, progress, err := s.stages.Plan(ctx, progress, planning.Request{Targets: []string{plan.TargetBackup + opts.Name}, IsQuiet: true})
	if err != nil {
		return strings.ReplaceAll(err.Error(), "\n", "; "), progress, err
	}
	if progress.Known.Latest.Swarm == nil {
		rests, err := s.mayRest()
		if !rests {
			return "", progress, err
		}
		return "no manager answers, so the services can't be scaled up again", progress, nil
	}
	resting := plan.AtRest(progress.Known.Latest)
	if len(resting) == 0 {
		return "", progress, nil
	}
	p.Steps = slices.DeleteFunc(p.Steps, func(step document.Step) bool { return !step.GivesScaleBack() })
	if len(p.Steps) == 0 {
		return words.List(resting) + " may be scaled down by a run that is still active", progress, nil
	}
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
	}
	p.Unmet, p.Summary = nil, "scale "+words.List(resting)+" back"
	if progress, err = s.stages.ExecuteForBackupRun(ctx, progress, p); err != nil {
		return strings.ReplaceAll(err.Error(), "\n", "; "), progress, err
	}
	return "", progress, nil
}

// mayRest tells whether a run that has a journal here may have left services at rest.
func (s *Runner) mayRest() (bool, error) {
	runs, err := s.InterruptedRuns()
	return slices.ContainsFunc(runs, func(c workspace.InterruptedRun) bool {
		return c.PlanReadErr == nil && slices.ContainsFunc(c.Plan.Steps, func(step document.Step) bool {
			return step.Kind == document.Quiesce && slices.Contains(c.Intended, step.ID)
		})
	}), err
}
