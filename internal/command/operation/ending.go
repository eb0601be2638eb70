package operation

import (
	"context"
	"errors"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// AddTasks keeps the tasks among some hazards for the command's last lines. Their restores get the run's -as-of.
func (s *Session) AddTasks(hazards ...plan.Hazard) {
	const restore = "requeen apply -restore="
	samePast := strings.NewReplacer(restore, "requeen apply"+AsOfFlag(s.AsOf)+" -restore=")
	for _, h := range lists.Filter(hazards, func(h plan.Hazard) bool { return h.Task.Kind != "" }) {
		h.Task.Commands, h.Remedy = samePast.Replace(h.Task.Commands), samePast.Replace(h.Remedy)
		s.tasks = lists.AppendNew(s.tasks, h)
	}
}

// hasRestored reports whether a run has passed all steps that restore something, even if it has failed afterwards.
func hasRestored(p *plan.Plan, err error) bool {
	var failure *apply.RunError
	if !errors.As(err, &failure) {
		return err == nil
	}
	return failure.Step > len(p.Steps) || p.Recovery != nil && isBack(p, err)
}

// endWithoutSteps adds the tasks of a plan that has nothing to run.
func (s *Session) endWithoutSteps(ctx context.Context, p *plan.Plan) {
	defer s.readFor(p)()
	if len(p.Comparisons) > 0 {
		s.AddTasks(s.Differences(ctx, p.Comparisons)...)
	}
	s.AddTasks(p.Hazards...)
}

// checkWithoutSteps fails for a plan that has nothing to run if its apply would.
func (s *Session) checkWithoutSteps(ctx context.Context, p *plan.Plan) error {
	s.endWithoutSteps(ctx, p)
	missing := document.Tasks(s.tasks, document.TaskMissing)
	if s.tasks = nil; len(missing) == 0 { // the lines of a plan have no tasks
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NotAsItWas, Summary: "The plan has no steps, but not everything is as in the backup",
		Detail: strings.Join(lists.Map(missing, func(h plan.Hazard) string { return h.Text + " " + h.Remedy }), "\n")}
}

// ShowEnding writes a command's last lines, once: its tasks, the undo of a rollback, the services that are down for
// their own reasons, and the result of an apply. They follow its error.
func (s *Session) ShowEnding() {
	if s.JSON {
		for _, h := range document.Tasks(s.tasks, document.TaskOptional, document.TaskMissing, document.TaskRequired) {
			s.writeNote(h.Node, h.Text, h.Remedy)
		}
		s.showUndo()
		s.showOwnTroubles()
	} else {
		s.showOwnTroubles()
		s.Screen(s.Out).Tasks(s.tasks, s.Chdir)
		s.showUndo()
		if s.result.hasEnded {
			s.Screen(s.Out).Result(s.resultLine())
		}
	}
	s.tasks, s.rollback, s.ownTroubles, s.result = nil, nil, nil, applyResult{}
}
