package move

import (
	"context"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
)

// precopyBackupToNewNodes copies the newest backup to the new nodes of the declared move, so that the cut-over has less
// to transfer.
func (s *mover) precopyBackupToNewNodes(ctx context.Context, p *document.Plan) error {
	if err := s.runner.Interrupts.Err(); err != nil {
		return err
	}
	interrupted, stop := s.runner.Interrupts.WatchSignalsDuringRun(p)
	defer stop()
	g := s.newStageRunner(interrupted)
	if _, err := g.viewBeforeMove.observeWith(ctx, observe.Options{Storage: true}); err != nil {
		return err
	}
	m := cluster.Join(g.viewBeforeMove.Config(), g.viewBeforeMove.lastObservation()).Moves.NextDeclaredMove()
	if m == nil || g.viewBeforeMove.moveRecord().IsOpen() {
		return diag.Diagnostic{Severity: diag.Error, Code: diag.MoveUnfit,
			Summary: "Nothing was copied ahead of the cut-over",
			Detail:  "The swarm has changed since the plan was made.", Remedy: "requeen apply"}
	}
	s.PrintfWrappedUnlessJSON("\nCopying the data to %s ahead of the cut-over.\n", words.Some(m.Targets()))
	if _, err := g.precopyBackupAndPlanRestore(ctx, &m.Move); err != nil {
		return err
	}
	s.PrintfWrappedUnlessJSON("\nNothing runs on the new nodes yet. To copy later changes, apply again. " +
		"To move:\n$ requeen apply -cut-over\n")
	return nil
}

// precopyBackupAndPlanRestore copies the newest backup to the new nodes, and returns the plan that would restore it there.
// It warns about services that would run differently on the new nodes.
func (g *stageRunner) precopyBackupAndPlanRestore(ctx context.Context, m *state.Move) (*document.Plan, error) {
	ahead, err := g.planStage(ctx, document.StageAhead, m, "")
	if err == nil {
		_, err = g.executeStage(ctx, ahead, m.Whole, nil)
	}
	if err != nil {
		return nil, err
	}
	backup := ""
	if m.Whole {
		backup = ahead.Steps[len(ahead.Steps)-1].DataRestore.Backup
	}
	restorePlan, err := g.planStage(ctx, document.StageRestore, m, backup)
	if err != nil {
		return nil, err
	}
	for _, h := range restorePlan.Hazards {
		switch h.Code {
		case diag.ConstraintDropped, diag.LinkMoved, diag.ServiceWontRun, diag.OtherArchitecture:
			row, _ := diag.Lookup(h.Code)
			g.viewBeforeMove.Screen(g.viewBeforeMove.Err).Diagnostics(diag.Diagnostics{{
				Severity: diag.Warning, Code: h.Code, Summary: row.Title, Detail: h.Text, Remedy: h.Remedy,
			}})
		}
	}
	return restorePlan, nil
}
