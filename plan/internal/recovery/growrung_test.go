package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// TestAPromotionThatHangsStopsNoPlan: a recovery made m1 a cluster. m2 is to be a manager again and
// does not become one, and m3 waits to join. No engine demotes m2, which is no member of its raft; and
// m3, which the recovery holds, keeps its entry, also before the swarm has missed it.
func TestAPromotionThatHangsStopsNoPlan(t *testing.T) {
	const epoch = "20250310T025000Z-c0ffee"
	for _, c := range []struct{ undelivered, status string }{{"", "down"}, {epoch, "down"}, {"", "ready"}} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		st.Swarm.Epoch, st.Swarm.KeyUndelivered = epoch, c.undelivered
		b := plantest.Aged(time.Minute)
		b.Epoch = st.Swarm.Epoch
		plantest.Keep(st, b)
		st.Host("m3").SwarmDir.Raft = plantest.Log("m3", 7, 960)
		plantest.Cut(st, "m3", state.RecoveryFenced)
		for _, name := range []string{"m2", "m3"} {
			m := plantest.Member(st, name)
			m.Reachability, m.ManagerAddr = "", ""
		}
		plantest.Member(st, "m3").Status = c.status
		p := plantest.Build(t, cfg, st)
		told := false
		for _, u := range p.Unmet {
			told = told || u.Node == "m3" && strings.HasSuffix(u.Remedy, ": docker node rm --force m2")
		}
		if len(p.Steps) > 0 || !told {
			t.Errorf("what m3 waits for is not told: %s; %+v", p.Summary, p.Unmet)
		}
	}
}

// TestWhatSomebodyJoinedWhileItWasHeld: a host that was in no swarm runs on in a recovery, and somebody joins it by
// hand. In this swarm it is let go, and starts again after a reboot; what it has of another one is set aside.
func TestWhatSomebodyJoinedWhileItWasHeld(t *testing.T) {
	const epoch = "20250310T025000Z-c0ffee"
	for summary, elsewhere := range map[string]bool{"start m3": false, "fence m3, join m3": true} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		st.Swarm.Epoch = epoch
		b := plantest.Aged(time.Minute)
		b.Epoch = epoch
		plantest.Keep(st, b)
		h := st.Host("m3")
		h.Recoveries = []state.HostRecovery{{ID: epoch, Cluster: "prod", Phase: state.RecoveryFenced, Held: true}}
		if elsewhere {
			h.Engine.ClusterID, h.Engine.NodeID = "other", "n9"
			h.SwarmDir.ClusterID, h.SwarmDir.NodeID = "other", "n9"
			st.Swarm.Nodes = slices.DeleteFunc(st.Swarm.Nodes, func(n state.SwarmNode) bool { return n.Hostname == "m3" })
		}
		if p := plantest.Build(t, cfg, st); !strings.Contains(p.Summary, "nodes come back: "+summary+";") {
			t.Errorf("want %s, have %s: %+v %+v", summary, p.Summary, p.Steps, p.Unmet)
		}
	}
}

// TestARecoveryEndsWhereItsHoldWasRemoved: a plan has told somebody to remove it, and the manager is back. As long as
// the recovery is not at its end there, no backup is deleted and no schedule is changed.
func TestARecoveryEndsWhereItsHoldWasRemoved(t *testing.T) {
	const epoch = "20250310T025000Z-c0ffee"
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	st.Swarm.Epoch = epoch
	b := plantest.Aged(time.Minute)
	b.Epoch = epoch
	plantest.Keep(st, b)
	for _, name := range []string{"m2", "m3"} {
		st.Host(name).Recoveries = []state.HostRecovery{{ID: epoch, Cluster: "prod", Phase: state.RecoveryFenced}}
	}
	p := plantest.Build(t, cfg, st)
	if !strings.Contains(p.Summary, "nodes come back: start m2, start m3;") || p.Recovery.ID != epoch {
		t.Errorf("%s: %+v %+v", p.Summary, p.Steps, p.Unmet)
	}
}
