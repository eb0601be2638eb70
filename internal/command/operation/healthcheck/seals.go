package healthcheck

import (
	"context"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
)

// checkSeals tests the seals of a copy, and returns an error unless they hold. Another cluster has none.
func (c *Checker) checkSeals(ctx context.Context) error {
	if !c.ws.Config().IsCopy() {
		return nil
	}
	observed, err := c.observer.Observe(ctx, observe.Options{SealTests: true})
	if err != nil {
		return err
	}
	problems := plan.SealProblems(c.ws.Config(), observed)
	if len(problems) == 0 {
		return nil
	}
	return diag.Diagnostic{
		Severity: diag.Error, Code: diag.CopyNotSealed, Summary: "The copy is not sealed as it is declared",
		Detail: strings.Join(lists.Map(problems, func(p plan.SealProblem) string { return p.Text }), " "),
		Remedy: problems[0].Remedy,
	}
}
