package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// A new host that can have no restic does not join, or its service would start without its data.
func TestAReplacedHostNeedsRestic(t *testing.T) {
	for _, c := range []struct {
		edit    func(*state.State)
		restore bool
	}{{plantest.ResticHere, true}, {plantest.ArmWorker, false}} {
		p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
			c.edit(st)
			stored := st.Repositories[0].Backups[0].Stored
			stored[len(stored)-1].Snapshot.ID = "5e"
		}), "")
		steps := plantest.StepsOf(p)
		if strings.Contains(steps, "restore-volume w1") != c.restore || strings.Contains(steps, "join w1") != c.restore {
			t.Errorf("steps are %q", steps)
		}
		if slices.Contains(plantest.CodesOf(p), diag.ResticMissing) == c.restore {
			t.Errorf("unmet are %+v", p.Unmet)
		}
	}
}
