package recovery_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestASwarmThatLostItsLogIsTold: the only manager started without its raft log ten minutes ago, and
// answers as an empty swarm with the old ID. The last backup is an hour old, so that none is due.
func TestASwarmThatLostItsLogIsTold(t *testing.T) {
	cfg, st := plantest.Literal(1, "state"), plantest.Observed(1)
	plantest.Keep(st, plantest.Aged(time.Hour))
	for _, empty := range []bool{false, true} {
		if empty {
			st.Swarm.CreatedAt = plantest.ObservedAt.Add(-10 * time.Minute)
		}
		if p := plantest.Build(t, cfg, st); plantest.Says(p, diag.NotHealthy, "requeen plan -restore=latest -only=swarm") != empty {
			t.Errorf("empty %v: %s; %+v", empty, p.Summary, p.Unmet)
		}
	}
}

// TestARecoveredSwarmThatLostItsLogIsTold: the same of a swarm that a recovery had made, or the second of
// two. Its backups are of an epoch with a name, and the new one has none: it is no old line of it.
func TestARecoveredSwarmThatLostItsLogIsTold(t *testing.T) {
	for _, parent := range []string{"", "20250301T020000Z-aaaaaa"} {
		cfg, st := plantest.Literal(1, "state"), plantest.Observed(1)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
		b := plantest.BackedUp(time.Hour, plantest.CutID)
		b.ParentEpoch, b.Raft.Members = parent, b.Raft.Members[:1]
		plantest.Keep(st, b)
		st.Swarm.CreatedAt = plantest.ObservedAt.Add(-10 * time.Minute)
		if p := plantest.Build(t, cfg, st); !plantest.Says(p, diag.NotHealthy, "requeen plan -restore=latest -only=swarm") || plantest.Says(p, diag.NotHealthy, "trial") {
			t.Errorf("after %q: %s; %s", parent, p.Summary, plantest.UnmetText(p))
		}
		if p := plantest.Restoring(t, cfg, st, "latest", ""); plantest.RungOf(p) != document.RungRestore {
			t.Errorf("after %q, typed: %s; %s", parent, p.Summary, plantest.UnmetText(p))
		}
	}
}
