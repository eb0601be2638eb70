package workflow

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/plan/document"
)

// metricsTimeout limits the observation from which a schedule's host writes its metrics.
const metricsTimeout = 5 * time.Minute

// writeMetricsOfNewSchedules lets the schedules that a run has installed write their textfiles, since their timers may
// not fire until the night. It follows the run, whose locks and unfinished steps would otherwise appear in the metrics.
func (r *Runner) writeMetricsOfNewSchedules(ctx context.Context, run execution.Run) {
	if !run.HasBegunStep || interrupt.IsInterruptError(run.Err) {
		return
	}
	for _, step := range run.Plan.Steps {
		if step.Kind != document.PutSchedule || step.Schedule.Textfile == "" || !isInstalledAsPlanned(run, step) {
			continue
		}
		if err := r.writeMetricsOn(ctx, step.Node, step.Schedule); err != nil {
			r.Workspace.Warn("The metrics on "+step.Node+" may be missing until the schedule's next run", err)
		}
	}
}

// isInstalledAsPlanned reports whether the schedule of a step was last seen on its host, with a writable textfile.
func isInstalledAsPlanned(run execution.Run, step document.Step) bool {
	seen := run.Known.Latest
	if seen == nil || seen.Host(step.Node) == nil {
		return false
	}
	installed := seen.Host(step.Node).Schedule(run.Plan.Cluster, step.Schedule.Backup)
	return installed != nil && installed.Declared == step.Schedule.Declared && installed.TextfileProblem == ""
}

func (r *Runner) writeMetricsOn(ctx context.Context, node string, s *document.Schedule) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	h, found := r.Workspace.Host(node)
	if !found {
		return errors.New("it has no connection")
	}
	result, err := h.RunAsSchedule(ctx, host.ScheduleCommand{
		ClusterLabel: r.Workspace.Config().Cluster.Name, BackupLabel: s.Backup, Timeout: metricsTimeout,
		Args: []string{"backup", "run", s.Backup, "-only-metrics", "-textfile=" + s.Textfile},
	})
	if err == nil && result.ExitStatus != 0 {
		err = errors.New(strings.Join(strings.Fields(result.Stderr), " "))
	}
	return err
}
