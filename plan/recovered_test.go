package plan_test

import (
	"testing"

	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// TestRecovered: a recovery counts as done only where its own swarm answers, not
// one that was recovered again since.
func TestRecovered(t *testing.T) {
	led := []state.SwarmNode{{ID: "n1", Leader: true}}
	for _, c := range []struct {
		name  string
		rung  document.Rung
		swarm *state.Swarm
		want  bool
	}{
		{"forced", document.RungForce, &state.Swarm{ID: "s", Epoch: "e1", Nodes: led}, true},
		{"restored", document.RungRestore, &state.Swarm{ID: "s", Epoch: "e1", Nodes: led}, true},
		{"recovered again", document.RungForce, &state.Swarm{ID: "s", Epoch: "e2", Nodes: led}, false},
		{"another swarm", document.RungStart, &state.Swarm{ID: "other", Nodes: led}, false},
		{"started, of whatever epoch", document.RungStart, &state.Swarm{ID: "s", Epoch: "e0", Nodes: led}, true},
		{"no leader", document.RungForce, &state.Swarm{ID: "s", Epoch: "e1", Nodes: []state.SwarmNode{{ID: "n1"}}}, false},
		{"nobody answers", document.RungForce, nil, false},
	} {
		p := &document.Plan{SwarmID: "s", Recovery: &document.Recovery{ID: "e1", Rung: c.rung}}
		if is := stale.Recovered(p, &state.State{Swarm: c.swarm}); is != c.want {
			t.Errorf("%s: %v", c.name, is)
		}
	}
	if stale.Recovered(&document.Plan{}, &state.State{Swarm: &state.Swarm{Nodes: led}}) {
		t.Error("a plan without a recovery has recovered")
	}
}
