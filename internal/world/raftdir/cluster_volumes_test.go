package raftdir

import (
	"slices"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/requeen/requeen/internal/state"
)

func TestClusterVolumesOfABackup(t *testing.T) {
	container := &api.ContainerSpec{Mounts: []api.Mount{{Type: api.MountTypeCluster, Source: "pg", Target: "/data"}}}
	specs := objects(&api.StoreSnapshot{
		Volumes:  []*api.Volume{{ID: "c1", Spec: api.VolumeSpec{Annotations: api.Annotations{Name: "pg"}, Group: "stores", Driver: &api.Driver{Name: "csi"}}}},
		Services: []*api.Service{{ID: "v1", Spec: api.ServiceSpec{Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}}}}},
	}).Specs()
	if len(specs) != 2 {
		t.Fatalf("%+v", specs)
	}
	if volume := specs[0]; volume.Part() != state.KindClusterVolume+".pg" || volume.Fields["group"].Value != "stores" {
		t.Errorf("%+v", volume)
	}
	if service := specs[1]; !slices.Equal(service.ClusterVolumes, []string{"pg"}) {
		t.Errorf("%+v", service)
	}
}
