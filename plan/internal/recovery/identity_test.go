package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/schema"
)

// TestAWorkerElsewhereStopsNothing: a machine that was a swarm of its own is declared as a worker.
// The managers and the backups leave no doubt which swarm is meant.
func TestAWorkerElsewhereStopsNothing(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	plantest.Keep(st, plantest.Aged(26*time.Hour))
	plantest.Abroad(st, "w1")
	plantest.Drop(st, "w1")
	p := plantest.Build(t, cfg, st)
	if plantest.StepsOf(p) != plantest.BackupM2 || !plantest.Says(p, diag.WrongCluster, "w1 (10.0.0.21) belongs to the swarm an0ther") {
		t.Errorf("%s: %+v", p.Summary, p.Unmet)
	}

	for _, id := range []string{"", plantest.SwarmID} {
		cfg, st = plantest.PowerCut(3)
		cfg.Cluster.ID = id
		plantest.Keep(st, plantest.Aged(26*time.Hour))
		plantest.Abroad(st, "w1")
		if p := plantest.Build(t, cfg, st); strings.Join(plantest.Started(p), " ") != "m1 m2 m3" {
			t.Errorf("after a power cut, with cluster.id %q: %s; %+v", id, p.Summary, p.Unmet)
		}
	}

	cfg, st = plantest.Literal(3, "state"), plantest.Observed(3)
	plantest.Keep(st, plantest.Aged(26*time.Hour))
	plantest.Abroad(st, "w1")
	st.Swarm = &state.Swarm{ID: "an0ther", SeenFrom: "w1", Nodes: []state.SwarmNode{{ID: "elsewhere", Role: "manager", Status: "ready", Leader: true}}}
	st.FirstLookedAt = st.ObservedAt.Add(-time.Hour)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster, schema.AllowRestore}}
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 {
		t.Errorf("where its own swarm is taken for the cluster's: %s", p.Summary)
	}
}
