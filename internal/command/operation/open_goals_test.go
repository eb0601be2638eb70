package operation

import (
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

func TestOpenGoalsWithOneReasonAreOneError(t *testing.T) {
	u := cluster.Unmet{Code: diag.NodeDiffers, Goal: "w1 has the declared labels", Reason: "w1 is down. It is not changed.", Fails: true}
	other := u
	other.Goal = "w1 has the availability drain"
	errs := diag.From(unreachedGoalsError(&document.Plan{Steps: []document.Step{{ID: 1}}, Unmet: []cluster.Unmet{u, other}}))
	if len(errs) != 1 || errs[0].Summary != "w1 is down" {
		t.Errorf("%+v", errs)
	}
}
