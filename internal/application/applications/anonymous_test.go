package applications

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestAnAnonymousVolumeThatASpecNamesFollowsItsService(t *testing.T) {
	name := strings.Repeat("e2", 32)
	task := state.LocalContainer{Name: "web.1.a", Service: "web", Running: true, Mounts: []state.DataMount{{Type: state.MountVolume, Source: name, AnonymousAt: "/files"}}}
	web := state.Application{Name: "web", Mode: state.ModeReplicated, Replicas: 1, Mounts: []state.DataMount{{Type: state.MountVolume, Source: name}}}
	found := DiscoverSources(DiscoveryInput{Config: &schema.Config{}, Swarm: &state.Swarm{Applications: []state.Application{web}},
		Nodes: []Node{
			{Name: "old", HasConfiguredConnection: true, Host: &state.Host{Storage: &state.Storage{}}},
			{Name: "new", HasConfiguredConnection: true, Host: &state.Host{Storage: &state.Storage{Volumes: []state.LocalVolume{{Name: name}}, Containers: []state.LocalContainer{task}}}},
		},
		PreviouslyDiscoveredSources: []state.BackupData{{Kind: state.DataVolume, Name: name, Node: "old", Found: true}},
	}).Sources
	if len(found) != 1 || found[0].ReadFromNodeName != "new" || found[0].UnreadableReason != "" {
		t.Errorf("want the volume on the new node alone, got %+v", found)
	}
}
