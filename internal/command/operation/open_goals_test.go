package operation

import (
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/plan"
)

func TestOpenGoalsWithOneReasonAreOneError(t *testing.T) {
	u := plan.Unmet{Code: diag.NodeDiffers, Goal: "w1 has the declared labels", Reason: "w1 is down. It is not changed.", Fails: true}
	other := u
	other.Goal = "w1 has the availability drain"
	errs := diag.From(unreachedGoalsError(&plan.Plan{Steps: []plan.Step{{ID: 1}}, Unmet: []plan.Unmet{u, other}}))
	if len(errs) != 1 || errs[0].Summary != "w1 is down" {
		t.Errorf("%+v", errs)
	}
}
