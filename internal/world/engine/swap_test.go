package engine

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// TestSwapComesBack: the vendor's types have no swap settings, and engines since 29 do.
func TestSwapComesBack(t *testing.T) {
	held := &swarmobjects.Objects{Swap: map[string]swarmobjects.Swap{"old": {SwapBytes: ptr(int64(33554432)), MemorySwappiness: ptr(int64(0))}}}
	held.Services = []swarm.Service{{ID: "old", Spec: swarm.ServiceSpec{Annotations: swarm.Annotations{Name: "db"},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: "db:1@sha256:00"}, Resources: &swarm.ResourceRequirements{Limits: &swarm.Limit{MemoryBytes: 67108864}}}}}}
	held.RegistryAuth = map[string]string{"old": "login"}
	for version, has := range map[string]bool{"1.52": true, "1.51": false} {
		answers := healthy()
		answers["GET /services"] = answer{body: "[]"}
		answers["POST /services/create"] = answer{status: 201, body: `{"ID": "new"}`}
		r := newReplay(t, version, answers)
		c := r.client()
		was, _, err := c.Compared(t.Context(), held, func(_, _ []state.Spec) map[string]string { return nil })
		if err != nil {
			t.Fatal(err)
		}
		if told := was[0].Fields["limit.swap"].Value == "33554432" && was[0].Fields["swappiness"].Value == "0"; told != has || (len(was[0].Lost) == 0) != has {
			t.Errorf("%s: the backup's service is told as %+v", version, was[0])
		}
		if err := c.BringBack(t.Context(), held, "service", []Wanted{{ID: "old"}}); err != nil {
			t.Fatal(err)
		}
		sent := r.sent("POST /services/create")
		if len(sent) != 1 || strings.Contains(sent[0], `"SwapBytes":33554432,"MemorySwappiness":0`) != has || !strings.Contains(sent[0], `"MemoryBytes":67108864`) {
			t.Errorf("%s: sent %q", version, sent)
		}
		if r.login() != "login" {
			t.Errorf("%s: the registry's login was not sent", version)
		}
	}
}

// TestSwapIsAField: a service that differs in nothing else is no longer what it was, and becomes it again.
func TestSwapIsAField(t *testing.T) {
	there := `{"ID": "s1", "Version": {"Index": 7}, "Spec": {"Name": "db", "TaskTemplate": {"ContainerSpec": {"Image": "db:1@sha256:00"}, "Resources": {"SwapBytes": 1}}}}`
	answers := healthy()
	answers["GET /services"], answers["POST /services/s1/update"] = answer{body: "[" + there + "]"}, answer{body: "{}"}
	r := newReplay(t, "1.52", answers)
	held := &swarmobjects.Objects{Swap: map[string]swarmobjects.Swap{"s1": {SwapBytes: ptr(int64(2))}}, Services: []swarm.Service{{ID: "s1",
		Spec: swarm.ServiceSpec{Annotations: swarm.Annotations{Name: "db"}, TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: "db:1@sha256:00"}}}}}}
	if err := r.client().BringBack(t.Context(), held, "service", []Wanted{{ID: "s1", Version: 7}}); err != nil {
		t.Fatal(err)
	}
	if sent := r.sent("POST /services/s1/update"); len(sent) != 1 || !strings.Contains(sent[0], `"SwapBytes":2`) {
		t.Errorf("sent %q", sent)
	}
}
