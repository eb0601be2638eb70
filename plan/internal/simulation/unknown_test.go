package simulation

import (
	"testing"

	"github.com/requeen/requeen/plan/document"
)

// TestAKindThatIsNotSimulatedIsRefused: a plan counts as proved only if the simulation knows what
// each of its steps changes.
func TestAKindThatIsNotSimulatedIsRefused(t *testing.T) {
	step := document.Step{ID: 1, Kind: "scratch", Node: "m1"}
	for name, does := range map[string]func(*Simulation, document.Step) error{
		"backup": (*Simulation).Step, "shape": (*Simulation).shape, "recovery": (*Simulation).recovery,
	} {
		if does(&Simulation{order: []string{"a"}, up: map[string]bool{"a": true}}, step) == nil {
			t.Errorf("%s: a step of an unknown kind passes", name)
		}
	}
}
