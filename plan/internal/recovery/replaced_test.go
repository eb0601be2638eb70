package recovery_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/schema"
)

// TestAnothersEntryIsNotReplaced: after a recovery a worker restarts that has another one's
// hostname, as clones of an image do. Its entry is no entry of the other's from before.
func TestAnothersEntryIsNotReplaced(t *testing.T) {
	for name, declared := range map[string]bool{"declared": true, "not declared": false} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		st.Swarm.Epoch = plantest.CutID
		fresh := plantest.Aged(time.Minute)
		fresh.Epoch = st.Swarm.Epoch
		plantest.Keep(st, fresh)
		st.Swarm.Nodes = append(st.Swarm.Nodes, state.SwarmNode{ID: plantest.IDOf("w2"), Hostname: "localhost", Role: schema.RoleWorker, Availability: "active", Status: "down", Addr: "10.0.0.22"})
		plantest.Member(st, "w1").Hostname, st.Host("w1").Hostname = "localhost", "localhost"
		if declared {
			cfg.Nodes = append(cfg.Nodes, schema.Node{Name: "w2", Address: "10.0.0.22", Role: schema.RoleWorker})
			st.Hosts = append(st.Hosts, state.Host{Name: "w2", Address: "10.0.0.22", Looked: state.Absent})
		}
		if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 {
			t.Errorf("%s: %s", name, p.Summary)
		}
	}
}
