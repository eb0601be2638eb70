package engine

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// TestNetworksNeedALeader: an engine answers with its local networks alone while the swarm has
// no leader, which would show every network as gone.
func TestNetworksNeedALeader(t *testing.T) {
	lost := answer{status: 500, file: "error-no-leader.json"}
	for name, configs := range map[string]answer{"before": lost, "meanwhile": {body: "[]", next: &lost}} {
		t.Run(name, func(t *testing.T) {
			c := newReplay(t, "1.51", map[string]answer{"GET /configs": configs, "GET /networks": {body: "[]"}}).client()
			_, err := c.swarmNetworks(t.Context())
			expect(t, err, ErrNoLeader)
		})
	}
}

// TestNetworksOfTheAskedManager: a swarm can have none of their names, which a plan says before anything runs.
func TestNetworksOfTheAskedManager(t *testing.T) {
	answers := healthy()
	answers["GET /networks"] = answer{body: `[{"Name": "shop_net", "Id": "n1", "Scope": "local", "Driver": "bridge"}, {"Name": "back", "Id": "n2", "Scope": "swarm", "Driver": "overlay"}]`}
	_, live, err := newReplay(t, "1.51", answers).client().Compared(t.Context(), &swarmobjects.Objects{}, func(_, _ []state.Spec) map[string]string { return nil })
	if err != nil {
		t.Fatal(err)
	}
	asked := 0
	for _, s := range live {
		if len(s.Networks) > 0 {
			asked++
		}
		if len(s.Networks) > 0 && (s.Kind != "node" || !slices.Equal(s.Networks, []string{"shop_net"})) {
			t.Errorf("%s has %q", s.Part(), s.Networks)
		}
	}
	if asked != 1 {
		t.Errorf("%d nodes have networks", asked)
	}
}

// TestNetworkThatTheSwarmHasNoMore: somebody has removed a stack, and a container of it is still stopping on the asked
// manager, which lists its network as the swarm's. Taken for there, it would not come back with its services.
func TestNetworkThatTheSwarmHasNoMore(t *testing.T) {
	answers := healthy()
	answers["GET /networks"] = answer{body: `[{"Name": "back", "Id": "n1", "Scope": "swarm", "Driver": "overlay"}, {"Name": "shop_net", "Id": "n2", "Scope": "swarm", "Driver": "overlay"}, {"Name": "old", "Id": "n3", "Scope": "swarm", "Driver": "overlay"}]`}
	nobody := answer{status: 404, body: `{"message":"service requeen-asks-for-networks not found"}`}
	second := answer{status: 404, body: `{"message":"network n3 not found"}`, next: &nobody}
	answers["POST /services/"+noService+"/update"] = answer{status: 404, body: `{"message":"network n2 not found"}`, next: &second}
	o, err := newReplay(t, "1.51", answers).client().Objects(t.Context())
	if err != nil || len(o.Networks) != 1 || o.Networks[0].Name != "back" {
		t.Errorf("the swarm has %+v, %v", o.Networks, err)
	}
}
