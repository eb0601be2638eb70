package advice

import (
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// BuildPlan is plan.Build with a check of the restores that the plan's messages recommend. If the plan has steps, those
// restores are for after its run.
func BuildPlan(in plan.Input) (*document.Plan, error) {
	return buildChecked(in, func(p *document.Plan) *Checker {
		switch {
		case p.Opens != nil: // the caller decrypts a backup, and plans again
			return nil
		case len(p.Steps) > 0:
			return NewCheckerForAfterRun(in)
		}
		return NewCheckerForNow(in)
	})
}

// BuildPlanForUnmetGoals is BuildPlan for a caller that shows only the plan's unmet goals, and does not run its steps.
func BuildPlanForUnmetGoals(in plan.Input) (*document.Plan, error) {
	return buildChecked(in, func(p *document.Plan) *Checker {
		if len(p.Unmet) == 0 {
			return nil
		}
		return NewCheckerForNow(in)
	})
}

// buildChecked builds a plan, and builds it again if it recommends a refused restore. Only the finished plan shows
// which checker applies. checkerFor returns nil for a plan that needs no check.
func buildChecked(in plan.Input, checkerFor func(*document.Plan) *Checker) (*document.Plan, error) {
	var offered []cmdline.Restore
	in.Advisor = func(r cmdline.Restore) string {
		offered = append(offered, r)
		return ""
	}
	p, err := plan.Build(in)
	if err != nil {
		return p, err
	}
	c := checkerFor(p)
	if c == nil || !slices.ContainsFunc(offered, c.isRefused) {
		return p, nil
	}
	in.Advisor = c.Refusal
	return plan.Build(in)
}
