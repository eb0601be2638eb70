package recovery_test

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// TestAnEntryOfTwoHosts: a dead manager's entry has the address of m1 and the mark of a move of m2. It is
// demoted once.
func TestAnEntryOfTwoHosts(t *testing.T) {
	cfg, st := plantest.Literal(2), plantest.Observed(3)
	for i := range st.Swarm.Nodes {
		n := &st.Swarm.Nodes[i]
		switch n.Hostname {
		case "m1", "m2":
			n.Addr, n.ManagerAddr = "172.16.0.1", "172.16.0.1:2377"
		case "m3":
			n.Addr, n.ManagerAddr, n.Status, n.Reachability = "10.0.0.11", "10.0.0.11:2377", "down", "unreachable"
			n.Labels = map[string]string{state.MovesLabel: "m2"}
		}
	}
	demoted := 0
	for _, s := range plantest.Build(t, cfg, st).Steps {
		if s.Kind == "demote" && s.Entry == plantest.IDOf("m3") {
			demoted++
		}
	}
	if demoted != 1 {
		t.Errorf("it is demoted %d times", demoted)
	}
}
