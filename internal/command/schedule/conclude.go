package schedule

import (
	"context"
	"errors"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/healthcheck"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/recording"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/plan/document"
)

// checkApplicationsAfterBackupRun checks the applications at the end of a backup run, and returns the error that
// decides the run's exit status. runErr is the error of the run's steps. Apart from that error, a backup run fails only
// if a service runs without its data, or the state record is unusable. Even a failed run records which node holds each
// service's data.
func (s *Runner) checkApplicationsAfterBackupRun(
	ctx context.Context, progress execution.Progress, runErr error,
) (execution.Progress, error) {
	if interrupt.IsInterruptError(runErr) || errors.As(runErr, new(*locking.RetryableError)) {
		return progress, runErr
	}
	planned := progress.Known.InventoryOrLatestObservation()
	checked := s.stages.HealthChecker.Check(ctx, progress, healthcheck.Options{
		IsBackupRun: true, HasCommandFailed: runErr != nil,
	})
	progress.Known = checked.Known
	findings, err := checked.Findings, checked.Err
	switch {
	case runErr != nil:
		if recording.IsStateRecordError(err) && !recording.IsStateRecordError(runErr) {
			recording.WarnOfStateRecordError(s.Workspace, "The state record is not up to date", err)
		}
		return progress, runErr
	case err == nil || recording.IsStateRecordError(err):
	case planned == nil:
		return progress, err
	case planned.Swarm == nil: // a recent backup is enough, whether or not the swarm answers
		return progress, nil
	default: // the backup exists, and the observation behind its plan still shows where the services ran
		findings, err = health.Judge(planned, forecast.HealthExpectations(cluster.Join(s.Config(), planned))), nil
		if record := planned.Swarm.Record; record.IsUnusable() {
			err = recording.UnusableStateRecordError(cluster.UnmetForUnusableRecord(record))
		}
	}
	misplaced := lists.Filter(findings, func(f health.Finding) bool { return f.Blame() == health.Data })
	if len(misplaced) == 0 {
		return progress, err
	}
	texts := lists.Map(misplaced, func(f health.Finding) string {
		return strings.TrimSpace(f.Name + " " + f.Text() + " " + f.Copies)
	})
	return progress, diag.Diagnostic{Severity: diag.Error, Code: diag.DataLeftBehind,
		Summary: summary.DescribeServicesWithoutTheirData(misplaced),
		Detail:  strings.Join(texts, " "), Remedy: view.RemedyText(document.TroubleOf(misplaced[0]))}
}
