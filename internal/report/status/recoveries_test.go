package status_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// TestAHeldEngineThatRuns: one that was in no swarm runs on in a recovery, and does not start again after a reboot.
func TestAHeldEngineThatRuns(t *testing.T) {
	for runs, says := range map[string]string{"active": "It runs now, but won't after a reboot", "inactive": "keeps Docker stopped on w1, even after a reboot"} {
		r := judged(t, "fresh", func(in *status.Input) {
			h := host(in, "w1")
			h.Service.ActiveState = runs
			h.Recoveries = []state.HostRecovery{{ID: recoveryID, Cluster: "prod", Phase: state.RecoveryHeld, Held: true}}
		})
		told := false
		for _, f := range r.Findings {
			told = told || f.Node == "w1" && strings.Contains(f.Text, says)
		}
		if !told {
			t.Errorf("%s: nothing says %q: %+v", runs, says, r.Findings)
		}
	}
}
