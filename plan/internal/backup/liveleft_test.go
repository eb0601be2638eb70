package backup_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestALiveCopyThatWasLeft: a run was cut after it had copied a running manager. Only it knew what the
// copy has to hold, so another one is made. Of a swarm that is gone the copy is the newest state there is.
func TestALiveCopyThatWasLeft(t *testing.T) {
	left := func(managers int, on string) (*schema.Config, *state.State) {
		cfg, st, run := plantest.Literal(managers, "state"), plantest.Observed(managers), plantest.CutRun(10*time.Minute)
		cfg.Backups[0].Consistency = schema.ConsistencyLive
		run.Live, run.Phase, run.NodeID, run.CopyBegan = true, state.PhaseCopied, plantest.IDOf(on), run.StoppedAt
		run.StoppedAt, run.StartedAt = time.Time{}, time.Time{}
		st.Host(on).Runs = []state.HostRun{run}
		return cfg, st
	}
	cfg, st := left(3, "m2")
	if have := plantest.StepsOf(plantest.Build(t, cfg, st)); have != "clean-up m2, archive m2, verify m2" {
		t.Errorf("with a swarm that answers: %s", have)
	}
	cfg, st = left(1, "m1")
	plantest.Down(st, "m1")
	plantest.Silent(st, "no manager answers")
	if p := plantest.Build(t, cfg, st); !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Verify && s.Run != "" }) {
		t.Errorf("without one: %s", plantest.StepsOf(p))
	}
}
