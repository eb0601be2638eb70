package placement

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestReleasedMethodsAnswerAsBefore(t *testing.T) {
	node := state.SwarmNode{ID: "n2", Hostname: "w2"}
	a := state.Application{Constraints: []string{"node.hostname==w1"}}
	if unmet := a.UnmetConstraints([]state.SwarmNode{node}); !slices.Equal(unmet, a.Constraints) {
		t.Errorf("unmet: %q", unmet)
	}
	for _, applications := range [][]string{nil, {"shop"}} {
		m := state.Move{Applications: applications, Nodes: []state.MovedNode{{ID: "n1", Hostname: "w1", To: "new"}}}
		if placed := m.Placed(a.Constraints, map[string]state.SwarmNode{"new": node}); !slices.Equal(placed, []string{"node.hostname==w2"}) {
			t.Errorf("a move of %q places by %q", applications, placed)
		}
	}
}
