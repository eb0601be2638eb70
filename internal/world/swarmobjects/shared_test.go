package swarmobjects

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
)

// TestSharedVolumes: a volume on a server is the same one on every node. One on a disk of its node is not, whatever
// options it has.
func TestSharedVolumes(t *testing.T) {
	volume := func(name, driver string, options map[string]string) mount.Mount {
		return mount.Mount{Type: mount.TypeVolume, Source: name, Target: "/" + name, VolumeOptions: &mount.VolumeOptions{DriverConfig: &mount.Driver{Name: driver, Options: options}}}
	}
	s := swarm.Service{Spec: swarm.ServiceSpec{TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Mounts: []mount.Mount{
		volume("dumps", "local", map[string]string{"type": "nfs", "device": ":/exports/dumps"}),
		volume("disk", "local", map[string]string{"type": "none", "o": "bind", "device": "/mnt/data/pg"}),
		volume("cloud", "rexray:latest", nil),
		{Type: mount.TypeVolume, Source: "plain", Target: "/plain"},
	}}}}}
	shared := (&Objects{}).ServiceSpec(&s).Shared
	slices.Sort(shared)
	if !slices.Equal(shared, []string{"cloud", "dumps"}) {
		t.Errorf("shared are %q", shared)
	}
}
