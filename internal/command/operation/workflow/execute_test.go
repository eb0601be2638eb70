package workflow

import (
	"io"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/plan"
)

func TestOnlyARecoveryAdvisesNewSecrets(t *testing.T) {
	for _, recovery := range []*plan.Recovery{nil, {Rung: plan.RungRestore}} {
		out := &strings.Builder{}
		if adviseRotatingRestoredSecrets(workspacetest.New(t, out, io.Discard), &plan.Plan{Recovery: recovery}); strings.Contains(out.String(), "explain break-in") != (recovery != nil) {
			t.Errorf("%+v: %s", recovery, out)
		}
	}
}
