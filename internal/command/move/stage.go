package move

import (
	"context"
	"errors"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// stageRunner plans and runs the stages of a move, each in the view of the configuration that it needs.
type stageRunner struct {
	viewBeforeMove, viewDuringMove, viewAfterMove *clusterView // the nodes before, during and after the move
	mover                                         *mover       // collects the results of all stages
	interrupt                                     <-chan struct{}
	hasStageMissedData                            bool // a stage has finished without some of its data
	// collected from the stages that have run; reported once the move is done
	collectedHazards []document.Hazard
}

func (s *mover) newStageRunner(interrupt <-chan struct{}) *stageRunner {
	cfg := s.ConfigAsLoaded()
	return &stageRunner{mover: s, viewBeforeMove: s.openView(cfg), viewDuringMove: s.openView(cfg.DuringMove()),
		viewAfterMove: s.openView(cfg.AfterMove()), interrupt: interrupt}
}

// viewForStage returns the view in which a stage is planned and run. Backup stages don't see the new nodes, so that the
// copies on those nodes are not backed up as sources.
func (g *stageRunner) viewForStage(stage document.MoveStage, isWhole bool) *clusterView {
	switch {
	case stage == document.StageBackup, stage == document.StageLast, isWhole && stage == document.StageReturn:
		return g.viewBeforeMove
	case isWhole && stage != document.StageAhead:
		return g.viewAfterMove
	}
	return g.viewDuringMove
}

// planStage returns the plan of a stage, and an error if the plan has unmet goals. restore is the ID of the backup from
// which a whole swarm is created, or "".
func (g *stageRunner) planStage(
	ctx context.Context, stage document.MoveStage, m *state.Move, restore string,
) (*document.Plan, error) {
	request := planning.Request{Restore: restore, MoveStageRequest: plan.MoveRequest{Stage: stage, Record: m}}
	p, err := g.mover.planInView(ctx, g.viewForStage(stage, m.Whole), request)
	if err != nil {
		return nil, err
	}
	return p, unmetGoalsError(p)
}

// unmetGoalsError returns the unmet goals of a plan as an error, or nil if there are none.
func unmetGoalsError(p *document.Plan) error {
	var causes diag.Diagnostics
	for _, u := range p.Unmet {
		causes = append(causes, cluster.UnmetError(u))
	}
	return causes.Err()
}

// stopApplicationsFunc stops the applications during the last backup. seen is the newest observation of that run.
type stopApplicationsFunc func(ctx context.Context, seen *state.State) error

// executeStage runs the plan of a stage, which the approval of the move already covers. stop is nil except for the
// stage that makes the last backup.
func (g *stageRunner) executeStage(
	ctx context.Context, p *document.Plan, isWhole bool, stop stopApplicationsFunc,
) (result apply.Result, err error) {
	encoded, err := planning.Encode(p)
	if err != nil || len(p.Steps) == 0 {
		return result, err
	}
	return g.executeEncodedStage(ctx, encoded, isWhole, stop)
}

func (g *stageRunner) executeEncodedStage(
	ctx context.Context, encoded planning.EncodedPlan, isWhole bool, stop stopApplicationsFunc,
) (result apply.Result, err error) {
	v := g.viewForStage(encoded.Plan.Move.Stage, isWhole)
	stage := execution.MoveStage{EncodedPlan: encoded, Interrupted: g.interrupt, StopApplications: stop}
	err = v.runner.NewLockWaiter().RetryWhileLocked(ctx, func() error {
		return g.mover.runInView(v, func(progress execution.Progress) (execution.Progress, error) {
			run := v.runner.Executor.ExecuteMoveStage(ctx, progress.PriorForNextRun(), stage)
			result = run.Result
			return progress.WithRun(run), run.Err
		})
	})
	g.collectedHazards = append(g.collectedHazards, encoded.Plan.Hazards...)
	g.hasStageMissedData = g.hasStageMissedData || result.LacksData
	return result, err
}

func (g *stageRunner) planAndExecuteStage(ctx context.Context, stage document.MoveStage, m *state.Move) error {
	p, err := g.planStage(ctx, stage, m, "")
	if err == nil {
		_, err = g.executeStage(ctx, p, m.Whole, nil)
	}
	return err
}

// resumeInterruptedStage resumes an interrupted run of a stage, and reports whether there was one that was not stale.
// If there was none, it undoes or closes the interrupted runs of all stages.
func (g *stageRunner) resumeInterruptedStage(
	ctx context.Context, stage document.MoveStage, m *state.Move,
) (isFinished bool, err error) {
	runs, err := g.viewBeforeMove.InterruptedRuns()
	for _, run := range runs {
		if run.MoveStage() != stage {
			continue
		}
		_, err := g.executeEncodedStage(ctx, planning.PlanOfInterruptedRun(run), m.Whole, nil)
		if stale := (*apply.StaleError)(nil); !errors.As(err, &stale) {
			return true, err
		}
	}
	return false, errors.Join(err, g.undoOrCloseInterruptedStages(ctx, m.Whole))
}

// undoOrCloseInterruptedStages undoes each interrupted stage of the move. If a stage has gone too far to be undone, its
// journal is closed instead.
func (g *stageRunner) undoOrCloseInterruptedStages(ctx context.Context, isWhole bool) error {
	runs, err := g.viewBeforeMove.InterruptedRuns()
	for _, run := range runs {
		if stage := run.MoveStage(); stage != "" {
			v := g.viewForStage(stage, isWhole)
			err = errors.Join(err, g.mover.runInView(v, func(progress execution.Progress) (execution.Progress, error) {
				return v.runner.UndoOrCloseInterruptedRun(ctx, progress, execution.ResumeJob(run, execution.Options{}))
			}))
		}
	}
	return err
}
