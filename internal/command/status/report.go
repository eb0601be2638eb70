package status

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/report/loss"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
)

// unprotectedDataSizeTimeout is how long hosts may take to measure the data that is in no backup.
const unprotectedDataSizeTimeout = time.Second

// BuildReport observes the cluster, and returns its status report without the sizes of the repositories. It also
// returns known updated with the new observation, even if there is an error.
func (s *Monitor) BuildReport(
	ctx context.Context, known observation.Knowledge, t status.Thresholds,
) (*status.Report, observation.Knowledge, error) {
	return s.buildReportWithSizes(ctx, known, t, &repositorySizeCache{measuredAt: s.Now()})
}

// buildReportWithSizes is like BuildReport, but includes the sizes of the repositories, which it measures again when
// they are due.
func (s *Monitor) buildReportWithSizes(
	ctx context.Context, known observation.Knowledge, t status.Thresholds, sizes *repositorySizeCache,
) (*status.Report, observation.Knowledge, error) {
	runs, err := s.InterruptedRuns()
	if err != nil {
		return nil, known, err
	}
	now := s.Now()
	known, err = s.planner.Observer.ObserveAndUpdateKnowledge(ctx, known, observe.Options{VolumeHolders: true, Storage: true,
		SealTests: true, SizeTime: unprotectedDataSizeTimeout, Usage: s.OnlyBackupBlockName == "" && sizes.isMeasurementDue(now)})
	if err != nil {
		return nil, known, err
	}
	st := known.Latest
	sizes.syncWithObservation(st, now)
	observation.DecryptTableNamesForAlarms(ctx, s.Workspace, st, nil)
	in := status.Input{Config: s.Config(), State: st, Now: s.Now().UTC(), ToolVersion: s.Version, Thresholds: t,
		Here: s.planner.LocalFacts(st)}
	for _, run := range runs {
		in.Unfinished = append(in.Unfinished, status.Run{Digest: run.PlanDigest, Dir: run.Dir, BeganAt: run.BeganAt,
			Running: run.Running, Replaced: run.HasBegunDestructiveWork() && !run.Plan.Stands(st)})
	}
	report, err := status.Judge(in)
	return report, known, err
}

// forecastLossPerHostFailure observes the cluster, and returns what would be lost if each of its hosts failed.
func (s *Monitor) forecastLossPerHostFailure(ctx context.Context) (*loss.Table, error) {
	st, err := s.planner.Observer.Observe(ctx, observe.Options{Storage: true})
	if err != nil {
		return nil, err
	}
	in := plan.Input{Config: s.Config(), State: st, Now: s.Now().UTC()}
	in.HelperSystems, in.HelperLacks = planning.FindHelperProgramsForHostSystems(st)
	table, err := loss.Predict(in)
	if err != nil {
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "-if-lost needs a working swarm",
			Detail: "The swarm is not working at the moment.", Remedy: "to see why: requeen status"}
	}
	return table, nil
}
