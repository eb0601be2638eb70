package view_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestProofsAreShown(t *testing.T) {
	r := report(t, "fresh", func(cfg *schema.Config, st *state.State) {
		stacks(3)(cfg, st)
		cfg.Backups[0].Applications = &schema.Applications{}
		at := st.ObservedAt.AddDate(0, 0, -3)
		st.Repositories[0].Proofs = []state.Proof{{Application: "app000", At: at, Result: state.ProofPassed, Took: 14 * time.Second},
			{Application: "app001", At: at, Result: state.ProofInconclusive, Reason: "it is privileged"}}
	})
	const want = "Drills: 0 of 3 proved, 1 only started, 1 not judged (oldest 3 d ago)"
	if text := shown(view.Screen{Width: 80}, func(s view.Screen) { s.Status(r, true) }); !strings.Contains(text, want) || !strings.Contains(text, "it is privileged") ||
		!strings.Contains(text, "app000: started 3 days ago") {
		t.Error(text)
	}
	const series = "requeen_application_proved_duration_seconds{"
	if text := view.Metrics(r); strings.Count(text, series) != 1 || !strings.Contains(text, series+`cluster="prod",application="app000"} 14`) {
		t.Error(text)
	}
}
