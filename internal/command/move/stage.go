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
type stages struct {
	before, during, after *clusterView // the nodes before, during and after the move
	command               *mover       // collects the results of all stages
	interrupt             <-chan struct{}
	lacksData             bool          // a stage has finished without some of its data
	hazards               []plan.Hazard // collected from the stages that have run; reported once the move is done
}

func (s *mover) stages(interrupt <-chan struct{}) *stages {
	cfg := s.Declared()
	return &stages{command: s, before: s.openView(cfg), during: s.openView(cfg.DuringMove()), after: s.openView(cfg.AfterMove()), interrupt: interrupt}
}

// viewForStage returns the view in which a stage is planned and run. Backup stages don't see the new nodes, so that the
// copies on those nodes are not backed up as sources.
func (g *stages) sideOf(stage plan.MoveStage, isWhole bool) *clusterView {
	switch {
	case stage == document.StageBackup, stage == document.StageLast, isWhole && stage == document.StageReturn:
		return g.before
	case isWhole && stage != document.StageAhead:
		return g.after
	}
	return g.during
}

// planStage returns the plan of a stage, and an error if the plan has unmet goals. restore is the ID of the backup from
// which a whole swarm is created, or "".
func (g *stages) plan(ctx context.Context, stage plan.MoveStage, m *state.Move, restore string) (*plan.Plan, error) {
	request := planning.Request{Restore: restore, Move: plan.MoveRequest{Stage: stage, Record: m}}
	p, err := g.command.planIn(ctx, g.sideOf(stage, m.Whole), request)
	if err != nil {
		return nil, err
	}
	return p, unreached(p)
}

// unmetGoalsError returns the unmet goals of a plan as an error, or nil if there are none.
func unreached(p *plan.Plan) error {
	var causes diag.Diagnostics
	for _, u := range p.Unmet {
		causes = append(causes, cluster.UnmetError(u))
	}
	return causes.Err()
}

// stopFunc stops the applications during the last backup. seen is the newest observation of that run.
type stopFunc func(ctx context.Context, seen *state.State) error

// executeStage runs the plan of a stage, which the approval of the move already covers. stop is nil except for the
// stage that makes the last backup.
func (g *stages) start(ctx context.Context, p *plan.Plan, isWhole bool, stop stopFunc) (result apply.Result, err error) {
	encoded, err := planning.Encode(p)
	if err != nil || len(p.Steps) == 0 {
		return result, err
	}
	return g.startEncoded(ctx, encoded, isWhole, stop)
}

func (g *stages) startEncoded(
	ctx context.Context, encoded planning.Encoded, isWhole bool, stop stopFunc,
) (result apply.Result, err error) {
	v := g.sideOf(encoded.Plan.Move.Stage, isWhole)
	stage := execution.MoveStage{Encoded: encoded, Interrupted: g.interrupt, StopApplications: stop}
	err = v.runner.NewLockWaiter().Retry(ctx, func() error {
		return g.command.in(v, func(progress execution.Progress) (execution.Progress, error) {
			run := v.runner.Executor.ExecuteMoveStage(ctx, progress.Prior(), stage)
			result = run.Result
			return progress.With(run), run.Err
		})
	})
	g.hazards = append(g.hazards, encoded.Plan.Hazards...)
	g.lacksData = g.lacksData || result.LacksData
	return result, err
}

func (g *stages) run(ctx context.Context, stage plan.MoveStage, m *state.Move) error {
	p, err := g.plan(ctx, stage, m, "")
	if err == nil {
		_, err = g.start(ctx, p, m.Whole, nil)
	}
	return err
}

// resumeInterruptedStage resumes an interrupted run of a stage, and reports whether there was one that was not stale.
// If there was none, it closes the journals of all stages.
func (g *stages) finishInterrupted(ctx context.Context, stage plan.MoveStage, m *state.Move) (isFinished bool, err error) {
	runs, err := g.before.InterruptedRuns()
	for _, run := range runs {
		if run.MoveStage() != stage {
			continue
		}
		_, err := g.startEncoded(ctx, planning.FromJournal(run), m.Whole, nil)
		if stale := (*apply.StaleError)(nil); !errors.As(err, &stale) {
			return true, err
		}
	}
	return false, errors.Join(err, g.closeInterrupted(ctx, m.Whole))
}

// closeInterruptedStages closes the journals of all interrupted stages of the move.
func (g *stages) closeInterrupted(ctx context.Context, isWhole bool) error {
	runs, err := g.before.InterruptedRuns()
	for _, run := range runs {
		if stage := run.MoveStage(); stage != "" {
			v := g.sideOf(stage, isWhole)
			err = errors.Join(err, g.command.in(v, func(progress execution.Progress) (execution.Progress, error) {
				return v.runner.GiveUpOrClose(ctx, progress, execution.ResumeJob(run, execution.Options{}))
			}))
		}
	}
	return err
}
