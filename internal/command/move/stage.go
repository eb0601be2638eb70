package move

import (
	"context"
	"errors"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/planfile"
)

// stages runs the plans that a move is made of, each on the view of the configuration that it needs.
type stages struct {
	before, during, after *Mover
	command               *Mover // writes the last lines
	interrupt             <-chan struct{}
	lacksData             bool          // a stage has ended without some of its data
	hazards               []plan.Hazard // of the stages that have run; their tasks count once the move is done
}

func (s *Mover) stages(interrupt <-chan struct{}) *stages {
	cfg := s.Declared()
	return &stages{command: s, before: s.side(cfg), during: s.side(cfg.DuringMove()), after: s.side(cfg.AfterMove()), interrupt: interrupt}
}

// sideOf returns the session in which a stage is planned and run. Backups don't see the new nodes, whose copies are no sources.
func (g *stages) sideOf(stage plan.MoveStage, isWhole bool) *Mover {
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
	p, err := g.sideOf(stage, m.Whole).PlanToRun(ctx, operation.Request{Restore: restore, Move: plan.MoveRequest{Stage: stage, Record: m}}, true)
	if err != nil {
		return nil, err
	}
	return p, unreached(p)
}

// unreached returns the unmet goals of a plan as an error.
func unreached(p *plan.Plan) error {
	var causes diag.Diagnostics
	for _, u := range p.Unmet {
		causes = append(causes, diag.Diagnostic{Severity: diag.Error, Code: u.Code, Node: u.Node, Summary: operation.NotReached + u.Goal, Detail: u.Reason, Remedy: u.Remedy})
	}
	return causes.Err()
}

// start runs the plan of a stage, which the approval of the move covers. stop is for the last backup.
func (g *stages) start(ctx context.Context, p *plan.Plan, isWhole bool, stop func(context.Context) error) (result apply.Result, err error) {
	raw, digest, err := planfile.Encode(p)
	if err != nil || len(p.Steps) == 0 {
		return result, err
	}
	return g.startEncoded(ctx, operation.InterruptedRun{Journal: apply.Journal{PlanBytes: raw}, Plan: p, Digest: digest}, isWhole, stop)
}

func (g *stages) startEncoded(ctx context.Context, run operation.InterruptedRun, isWhole bool, stop func(context.Context) error) (result apply.Result, err error) {
	result, err = g.sideOf(run.Plan.Move.Stage, isWhole).RunStage(ctx, run, g.interrupt, stop)
	g.hazards = append(g.hazards, run.Plan.Hazards...)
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
		if operation.StageOf(run) != stage {
			continue
		}
		_, err := g.startEncoded(ctx, run, m.Whole, nil)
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
		if stage := operation.StageOf(run); stage != "" {
			err = errors.Join(err, g.sideOf(stage, isWhole).GiveUpOrClose(ctx, operation.ApplyOptions{}, run))
		}
	}
	return err
}

// SettleStage deals with the interrupted run of a stage outside a cut-over, and reports whether that is all. One that
// only prepares is closed. The others are left to the cut-over for as long as a move is declared.
func (s *Mover) SettleStage(ctx context.Context, run operation.InterruptedRun) (isSettled bool, err error) {
	switch stage := operation.StageOf(run); {
	case run.Running:
		return true, nil
	case stage == document.StageBackup, stage == document.StageAhead, stage == document.StageLast:
		return true, s.stages(nil).sideOf(stage, false).CloseRun(ctx, operation.ApplyOptions{}, run)
	}
	return s.Declared().DeclaresMove(), nil
}

// recordSide returns a session for the swarm that keeps the record of the declared move.
func (s *Mover) recordSide() *Mover {
	if cfg := s.Declared(); !cfg.MovesWholeSwarm() {
		return s.side(cfg.DuringMove())
	}
	return s.side(s.Declared())
}

// moveRecord returns the record in the swarm that was observed last, or nil.
func (s *Mover) moveRecord() *state.Move {
	if s.Seen() == nil || s.Seen().Swarm == nil {
		return nil
	}
	return s.Seen().Swarm.Move
}
