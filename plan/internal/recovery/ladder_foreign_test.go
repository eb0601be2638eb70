package recovery_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// TestTheOthersAreStartedWhereOneIsElsewhere: after a power cut somebody typed docker swarm init on
// m3, and m1 and m2 are a quorum.
func TestTheOthersAreStartedWhereOneIsElsewhere(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	cfg.Cluster.ID = plantest.SwarmID
	plantest.Abroad(st, "m3")
	if p := plantest.Build(t, cfg, st); p.Condition.Name != cluster.Foreign || strings.Join(plantest.Started(p), " ") != "m1 m2" {
		t.Errorf("%s: %s; %+v", p.Condition.Name, p.Summary, p.Unmet)
	}
	plantest.Wiped(st, "m2")
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || !plantest.Says(p, diag.NotHealthy, "on m3, move that state aside") {
		t.Errorf("where they are none: %s; %+v", p.Summary, p.Unmet)
	}
	plantest.Wiped(st, "m3") // by that
	st.Host("m1").Engine.SwarmError = plantest.NoLeader
	if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.Rung != document.RungForce {
		t.Errorf("once it has left: %s; %+v", p.Summary, p.Unmet)
	}
}
