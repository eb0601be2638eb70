package recovery_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// TestRecoveryWithoutALeaderForAWhile: a swarm that grows back loses its leader between
// two steps, as two managers do when one of them is cut off. An engine that gave up its
// join is joined anew, and what only a leader carries out is asked for again.
func TestRecoveryWithoutALeaderForAWhile(t *testing.T) {
	for _, l := range runtest.Losses {
		t.Run(l.Name, func(t *testing.T) {
			w := l.Make()
			w.Faults.JoinsGivenUp, w.Faults.NoLeader = 2, 3
			q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
			process := w.Process()
			_, err, _ := runtest.Start(process, q)
			if err != nil {
				t.Fatal(err)
			}
			for _, wrong := range runtest.Recovered(w) {
				t.Error(wrong)
			}
			var text strings.Builder
			for _, e := range process.Events {
				if e.Type == ports.Note {
					text.WriteString(e.Text + "\n")
				}
			}
			joins := slices.ContainsFunc(q.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Join })
			if joins && !strings.Contains(text.String(), "Joining again") {
				t.Errorf("nobody is told that a host joins anew:\n%s", text.String())
			}
		})
	}
}
