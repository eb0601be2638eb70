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

// stages runs the plans that a move is made of, each on the view of the configuration that it needs.
type stages struct {
	before, during, after *clusterView
	command               *mover // collects the results
	interrupt             <-chan struct{}
	lacksData             bool          // a stage has ended without some of its data
	hazards               []plan.Hazard // of the stages that have run; their tasks count once the move is done
}

func (s *mover) stages(interrupt <-chan struct{}) *stages {
	cfg := s.Declared()
	return &stages{command: s, before: s.openView(cfg), during: s.openView(cfg.DuringMove()), after: s.openView(cfg.AfterMove()), interrupt: interrupt}
}

// sideOf returns the view in which a stage is planned and run. Backups don't see the new nodes, whose copies are no sources.
func (g *stages) sideOf(stage plan.MoveStage, isWhole bool) *clusterView {
	switch {
	case stage == document.StageBackup, stage == document.StageLast, isWhole && stage == document.StageReturn:
		return g.before
	case isWhole && stage != document.StageAhead:
		return g.after
	}
	return g.during
}

// plan makes the plan of a stage. restore is the ID of the backup from which a whole swarm is made, else "".
func (g *stages) plan(ctx context.Context, stage plan.MoveStage, m *state.Move, restore string) (*plan.Plan, error) {
	request := planning.Request{Restore: restore, Move: plan.MoveRequest{Stage: stage, Record: m}}
	p, err := g.command.planIn(ctx, g.sideOf(stage, m.Whole), request)
	if err != nil {
		return nil, err
	}
	return p, unreached(p)
}

// unreached returns the unmet goals of a plan as an error.
func unreached(p *plan.Plan) error {
	var causes diag.Diagnostics
	for _, u := range p.Unmet {
		causes = append(causes, cluster.UnmetError(u))
	}
	return causes.Err()
}

// stopFunc stops the applications during the last backup. seen is the newest observation of that run.
type stopFunc func(ctx context.Context, seen *state.State) error

// start runs the plan of a stage, which the approval of the move covers. stop is for the last backup.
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

// run plans a stage and runs it.
func (g *stages) run(ctx context.Context, stage plan.MoveStage, m *state.Move) error {
	p, err := g.plan(ctx, stage, m, "")
	if err == nil {
		_, err = g.start(ctx, p, m.Whole, nil)
	}
	return err
}

// finishInterrupted continues the interrupted run of a stage, and reports whether there was one that could be.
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

// closeInterrupted closes the journals of all stages.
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
