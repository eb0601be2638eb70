package health

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestAMissingPluginIsNamed(t *testing.T) {
	replicated := state.Application{Replicas: 1, Tasks: []state.PlannedTask{{Slot: 1}},
		Failure: "no suitable node (missing plugin on 1 node)"}
	global := state.Application{Mode: state.ModeGlobal, Tasks: []state.PlannedTask{{NodeID: "m1", IsPending: true}},
		Failure: "missing plugin on 1 node"}
	for _, kind := range []string{state.LogPlugin, state.NetworkPlugin, state.VolumePlugin} {
		for _, service := range []state.Application{replicated, global} {
			service.Demands.Plugins = map[string][]string{state.VolumePlugin: {"installed"}}
			service.Demands.Plugins[kind] = append(service.Demands.Plugins[kind], "acme")
			st := observed(service)
			st.Swarm.Nodes[0].Description = &state.NodeDescription{Plugins: map[string][]string{
				state.LogPlugin: {"json-file"}, state.VolumePlugin: {"installed:latest"},
			}}
			f, plugin := Judge(st, Expected{})[0], "the "+strings.ToLower(kind)+` plugin "acme"`
			if f.Cause != plugin+" is missing on m1" || !strings.HasPrefix(f.Remedy, "Install and enable "+plugin+" on m1") {
				t.Errorf("%s, %q: %s. %s", kind, service.Mode, f.Cause, f.Remedy)
			}
		}
	}
}
