package health

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestARestartStopsAServiceWithDataFirst(t *testing.T) {
	volume := []state.DataMount{{Type: state.MountVolume, Source: "rows"}}
	swarm := &state.Swarm{Applications: []state.Application{
		{Name: "db", StartsFirst: true, Mounts: volume}, {Name: "queue", Mounts: volume}, {Name: "web", StartsFirst: true}}}
	for service, want := range map[string]bool{"db": true, "queue": false, "web": false} {
		if command := SafeRestartCommand(swarm, service); strings.Contains(command, "stop-first") != want {
			t.Errorf("%s: want stop-first %t", command, want)
		}
	}
}
