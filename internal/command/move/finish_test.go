package move

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestMovesNoFixedPort(t *testing.T) {
	services := []state.Application{{Name: "db"}, {Name: "web", HostPorts: []string{"80/tcp"}}}
	now := &state.State{Swarm: &state.Swarm{Applications: services}}
	for name, want := range map[string]bool{"db": true, "web": false, "unknown": false} {
		m := &state.Move{Services: []state.MovedService{{Name: name}}}
		if movesOnlyServicesWithoutPorts(m, now) {
			t.Errorf("%s: a replaced node gets no DNS advice", name)
		}
		m.Applications = []string{name}
		if got := movesOnlyServicesWithoutPorts(m, now); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}
