package operation

import (
	"context"
	"errors"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/planfile"
)

// stages runs the plans that a move is made of, each on the view of the configuration that it needs.
type stages struct {
	before, during, after *Session
	command               *Session // writes the last lines
	interrupt             <-chan struct{}
	lacksData             bool          // a stage has ended without some of its data
	hazards               []plan.Hazard // of the stages that have run; their tasks count once the move is done
}

func (s *Session) stages(interrupt <-chan struct{}) *stages {
	cfg := s.declared()
	return &stages{command: s, before: s.side(cfg), during: s.side(cfg.DuringMove()), after: s.side(cfg.AfterMove()), interrupt: interrupt}
}

// sideOf returns the session in which a stage is planned and run. Backups don't see the new nodes, whose copies are no sources.
func (g *stages) sideOf(stage plan.MoveStage, isWhole bool) *Session {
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
	p, err := g.sideOf(stage, m.Whole).toRun(ctx, Request{Restore: restore, move: plan.MoveRequest{Stage: stage, Record: m}}, true)
	if err != nil {
		return nil, err
	}
	return p, unreached(p)
}

// unreached returns the unmet goals of a plan as an error.
func unreached(p *plan.Plan) error {
	var causes diag.Diagnostics
	for _, u := range p.Unmet {
		causes = append(causes, diag.Diagnostic{Severity: diag.Error, Code: u.Code, Node: u.Node, Summary: notReached + u.Goal, Detail: u.Reason, Remedy: u.Remedy})
	}
	return causes.Err()
}

// start runs the plan of a stage, which the approval of the move covers. stop is for the last backup.
func (g *stages) start(ctx context.Context, p *plan.Plan, isWhole bool, stop func(context.Context) error) (result apply.Result, err error) {
	raw, digest, err := planfile.Encode(p)
	if err != nil || len(p.Steps) == 0 {
		return result, err
	}
	return g.startEncoded(ctx, cutRun{Journal: apply.Journal{PlanBytes: raw}, plan: p, digest: digest}, isWhole, stop)
}

func (g *stages) startEncoded(ctx context.Context, run cutRun, isWhole bool, stop func(context.Context) error) (result apply.Result, err error) {
	s := g.sideOf(run.plan.Move.Stage, isWhole)
	request := s.request(ApplyOptions{}, run.plan, run.digest, run.PlanBytes, true, g.interrupt)
	request.StopForMove = stop
	err = s.turn().wait(ctx, func() (err error) {
		result, err = apply.Start(ctx, s.ports(run.plan), request)
		return err
	})
	g.hazards = append(g.hazards, run.plan.Hazards...)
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
	runs, err := g.before.cutRuns()
	for _, run := range runs {
		if stageOf(run) != stage {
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
	runs, err := g.before.cutRuns()
	for _, run := range runs {
		if stage := stageOf(run); stage != "" {
			err = errors.Join(err, g.sideOf(stage, isWhole).giveUpOrClose(ctx, ApplyOptions{}, run))
		}
	}
	return err
}

// stageOf returns the stage of a move that a run is for, or "".
func stageOf(run cutRun) plan.MoveStage {
	if run.plan == nil || run.plan.Move == nil {
		return ""
	}
	return run.plan.Move.Stage
}

// settleStage deals with the interrupted run of a stage outside a cut-over, and reports whether that is all. One that
// only prepares is closed. The others are left to the cut-over for as long as a move is declared.
func (s *Session) settleStage(ctx context.Context, run cutRun) (isSettled bool, err error) {
	switch stage := stageOf(run); {
	case stage == "":
		return false, nil
	case run.Running:
		return true, nil
	case stage == document.StageBackup, stage == document.StageAhead, stage == document.StageLast:
		return true, s.stages(nil).sideOf(stage, false).abandon(ctx, ApplyOptions{}, run)
	}
	return s.declared().DeclaresMove(), nil
}
