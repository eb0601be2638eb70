package engine

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

func TestDependenciesNeedACommonNetwork(t *testing.T) {
	objects := &swarmobjects.Objects{Networks: []network.Inspect{{ID: "n1", Name: "overlay"}}, Services: []swarm.Service{{Spec: swarm.ServiceSpec{
		Annotations: swarm.Annotations{Name: "pg"}, TaskTemplate: swarm.TaskSpec{Networks: []swarm.NetworkAttachmentConfig{{Target: "n1", Aliases: []string{"pg-alias", "db"}}}}}}}}
	on := func(net, project, host string) Definition {
		return Definition{Networks: []network.Summary{{Name: "local"}}, Container: fmt.Appendf(nil,
			`{"Config": {"Env": ["DB_HOST=%s"], "Labels": {"com.docker.compose.project": %q}}, "NetworkSettings": {"Networks": {%q: {}}}}`, host, project, net)}
	}
	got := applications.InferApplicationDependencies(Workloads(objects, map[string]Definition{
		"container.wiki-1@w1": on("overlay", "wiki", "pg-alias"),
		"container.blog-1@m1": on("overlay", "blog", "db"), "container.db@m1": on("overlay", "blog", ""),
		"container.cache@m1": on("local", "", "pg"), "container.near@m1": on("local", "", "cache"), "container.far@w1": on("local", "", "cache"),
		"container.a@m1": on("bridge", "", "b"), "container.b@m1": on("bridge", "", ""),
	}))
	if fmt.Sprint(got) != "map[near:[cache] wiki:[pg]]" {
		t.Error(got)
	}
}
