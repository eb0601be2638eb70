package workflow

import (
	"io"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/plan/document"
)

func TestOnlyARecoveryAdvisesNewSecrets(t *testing.T) {
	for _, recovery := range []*document.Recovery{nil, {Rung: document.RungRestore}} {
		out := &strings.Builder{}
		if adviseRotatingRestoredSecrets(workspacetest.New(t, out, io.Discard), &document.Plan{Recovery: recovery}); strings.Contains(out.String(), "explain break-in") != (recovery != nil) {
			t.Errorf("%+v: %s", recovery, out)
		}
	}
}
