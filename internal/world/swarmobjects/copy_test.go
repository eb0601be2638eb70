package swarmobjects

import (
	"slices"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/schema"
)

func TestCopyLosesWhatLeadsToTheOriginal(t *testing.T) {
	for nodes, want := range map[int][]string{1: nil, 2: {"node.hostname==w1"}} {
		share := &mount.VolumeOptions{DriverConfig: &mount.Driver{Name: "local", Options: map[string]string{"type": "nfs"}}}
		spec := swarm.ServiceSpec{Annotations: swarm.Annotations{Name: "web"}, TaskTemplate: swarm.TaskSpec{
			ContainerSpec: &swarm.ContainerSpec{Env: []string{"SMTP=real", "SMTP_PORT=25"}, Mounts: []mount.Mount{{VolumeOptions: share}}},
			Placement:     &swarm.Placement{Constraints: []string{"node.hostname==w1", "node.role==worker"}, MaxReplicas: 1},
		}}
		o := &Objects{Services: []swarm.Service{{Spec: spec}}}
		o.AdaptToCopy(&schema.CopyOf{Environment: map[string]map[string]schema.Secret{
			"web": {"SMTP": schema.NewSecret("mailpit")}}}, nodes)
		task := o.Services[0].Spec.TaskTemplate
		if !slices.Equal(task.ContainerSpec.Env, []string{"SMTP_PORT=25", "SMTP=mailpit"}) || share.DriverConfig != nil {
			t.Errorf("the variables are %v, and the volume's driver is %v", task.ContainerSpec.Env, share.DriverConfig)
		}
		if !slices.Equal(task.Placement.Constraints, want) || task.Placement.MaxReplicas != 0 {
			t.Errorf("the placement on %d nodes is %+v", nodes, task.Placement)
		}
	}
}
