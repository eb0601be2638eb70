package backup_test

import (
	"testing"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestOneSealedManagerHoldsNoRecoveryUp: auto-lock was turned off while m1 was down, so that m1 alone
// is still sealed. Then the swarm lost its quorum.
func TestOneSealedManagerHoldsNoRecoveryUp(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}}
	cfg.Cluster.UnlockKey = schema.NewSecret("SWMKEY-1-old")
	plantest.Lost(st)
	plantest.Locked(st, "m1")
	plantest.Forgot(st, "m2")
	plantest.Forgot(st, "m3")
	st.Host("m2").SwarmDir.Raft = plantest.Log("m2", 7, 970)
	if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.Rung != document.RungForce || p.Recovery.Node != "m2" {
		t.Errorf("the swarm is not brought back: %s; %+v", p.Summary, p.Unmet)
	}
}
