package forecast_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	gogotypes "github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/api/genericresource"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

const gigabyte = 1 << 30

// draw is a swarm that a seed has drawn.
type draw struct {
	*manager
	random   *rand.Rand
	nodes    []*api.Node // as they were made
	newHost  *api.Node   // is in no swarm
	services []string    // but for the jobs
	events   []string    // for the report of a failure
}

func oneOf[T any](d *draw, choices ...T) T { return choices[d.random.IntN(len(choices))] }

// sometimes reports true for one draw in n.
func (d *draw) sometimes(n int) bool { return d.random.IntN(n) == 0 }

func (d *draw) note(format string, args ...any) {
	d.events = append(d.events, fmt.Sprintf(format, args...))
}

func (d *draw) node(name, address string) *api.Node {
	described := &api.NodeDescription{Hostname: name, Platform: &api.Platform{OS: "linux", Architecture: oneOf(d, "x86_64", "x86_64", "aarch64")},
		Resources: &api.Resources{NanoCPUs: oneOf[int64](d, 2e9, 4e9, 8e9), MemoryBytes: oneOf[int64](d, 4, 8, 16) * gigabyte},
		Engine: &api.EngineDescription{Labels: map[string]string{"disk": oneOf(d, "ssd", "hdd")},
			Plugins: []api.PluginDescription{{Type: "Volume", Name: "local"}, {Type: "Network", Name: "overlay"}, {Type: "Log", Name: "json-file"}}}}
	for _, p := range []api.PluginDescription{{Type: "Volume", Name: "blocks:latest"}, {Type: "Network", Name: "mesh"}, {Type: "Log", Name: "shipper:latest"}} {
		if !d.sometimes(3) {
			described.Engine.Plugins = append(described.Engine.Plugins, p)
		}
	}
	described.Resources.Generic = oneOf(d, nil, genericresource.NewSet("gpu", "a", "b"), []*api.GenericResource{genericresource.NewDiscrete("gpu", 3)})
	described.CSIInfo = []*api.NodeCSIInfo{{PluginName: "csi", AccessibleTopology: &api.Topology{Segments: map[string]string{"rack": oneOf(d, "1", "2")}}}}
	return &api.Node{ID: plantest.IDOf(name), Description: described, Status: api.NodeStatus{State: api.NodeStatus_READY, Addr: address},
		Spec: api.NodeSpec{Annotations: api.Annotations{Labels: d.labels()}}}
}

func (d *draw) labels() map[string]string {
	labels := map[string]string{"zone": oneOf(d, "a", "b")}
	if !d.sometimes(3) {
		labels["app"] = "true"
	}
	return labels
}

func (d *draw) anyNode() *api.Node { return oneOf(d, d.nodes...) }

// anyWorker returns a node but for the first, which stays the leader.
func (d *draw) anyWorker() *api.Node { return oneOf(d, d.nodes[1:]...) }

func (d *draw) service(name string) *api.ServiceSpec {
	container := &api.ContainerSpec{Image: oneOf(d, serverImage, serverImage, serverImage, politeImage, politeImage, onceImage)}
	s := &api.ServiceSpec{Annotations: api.Annotations{Name: name}, Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}, Placement: d.placement(), Restart: d.restartPolicy()},
		Update: &api.UpdateConfig{Parallelism: oneOf[uint64](d, 1, 1, 0), Order: oneOf(d, api.UpdateConfig_STOP_FIRST, api.UpdateConfig_STOP_FIRST, api.UpdateConfig_START_FIRST)}}
	switch d.random.IntN(12) {
	case 0, 1:
		s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	case 2:
		s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: 2, TotalCompletions: oneOf[uint64](d, 1, 2)}}
	case 3:
		s.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}
	default:
		s.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: oneOf[uint64](d, 1, 1, 1, 2, 2, 3, 4)}}
	}
	isJob := s.GetReplicatedJob() != nil || s.GetGlobalJob() != nil
	if !isJob {
		d.services = append(d.services, name)
	}
	if container.Image == onceImage && !isJob { // or else it would run again and again
		s.Task.Restart = &api.RestartPolicy{Condition: oneOf(d, api.RestartOnNone, api.RestartOnFailure)}
	}
	d.addNeeds(s)
	return s
}

func (d *draw) placement() *api.Placement {
	p := &api.Placement{}
	for d.sometimes(3) {
		p.Constraints = append(p.Constraints, oneOf(d, "node.labels.app==true", "node.labels.app==true", "Node.Labels.zone != A", "node.role==manager", "node.role == worker",
			"node.hostname!="+d.anyNode().Description.Hostname, "node.id=="+d.anyNode().ID, "node.ip==10.0.1.0/24", "node.ip!="+d.anyNode().Status.Addr,
			"node.platform.arch==x86_64", "node.platform.os==linux", "engine.labels.disk==ssd", "node.name==misspelt"))
	}
	if d.sometimes(6) {
		p.Preferences = []*api.PlacementPreference{{Preference: &api.PlacementPreference_Spread{Spread: &api.SpreadOver{SpreadDescriptor: "node.labels.zone"}}}}
	}
	amd, arm := &api.Platform{OS: "linux", Architecture: "amd64"}, &api.Platform{OS: "linux", Architecture: "arm64"}
	p.Platforms = oneOf(d, nil, nil, []*api.Platform{amd, arm}, []*api.Platform{amd}, []*api.Platform{{OS: "linux"}})
	p.MaxReplicas = oneOf[uint64](d, 0, 0, 0, 0, 1, 1, 2)
	return p
}

func (d *draw) restartPolicy() *api.RestartPolicy {
	if d.sometimes(2) {
		return nil
	}
	return &api.RestartPolicy{Condition: oneOf(d, api.RestartOnAny, api.RestartOnFailure, api.RestartOnFailure, api.RestartOnNone), MaxAttempts: oneOf[uint64](d, 0, 1, 2, 3),
		Delay: gogotypes.DurationProto(oneOf(d, time.Second, 5*time.Second)), Window: oneOf(d, nil, nil, gogotypes.DurationProto(2*time.Minute))}
}

func (d *draw) addNeeds(s *api.ServiceSpec) {
	if d.sometimes(3) {
		reserved := &api.Resources{MemoryBytes: oneOf[int64](d, 0, 1, 1, 2, 3) * gigabyte, NanoCPUs: oneOf[int64](d, 0, 0, 5e8, 1e9, 2e9)}
		if d.sometimes(5) {
			reserved.Generic = []*api.GenericResource{genericresource.NewDiscrete("gpu", oneOf[int64](d, 1, 2))}
		}
		s.Task.Resources = &api.ResourceRequirements{Reservations: reserved}
	}
	if d.sometimes(4) {
		s.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80, PublishedPort: oneOf[uint32](d, 80, 443, 0), Protocol: oneOf(d, api.ProtocolTCP, api.ProtocolTCP, api.ProtocolUDP),
			PublishMode: oneOf(d, api.PublishModeHost, api.PublishModeHost, api.PublishModeIngress)}}}
	}
	switch container := s.Task.GetContainer(); d.random.IntN(40) {
	case 0, 1, 2:
		container.Mounts = []api.Mount{{Type: api.MountTypeVolume, Target: "/cache", VolumeOptions: &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Name: "blocks"}}}}
	case 3, 4, 5:
		s.Task.LogDriver = &api.Driver{Name: oneOf(d, "shipper", "shipper", "json-file", "none")}
	case 6, 7, 8:
		s.Task.Networks = []*api.NetworkAttachmentConfig{{Target: oneOf(d, "mesh", "mesh", "overlay")}}
	case 9:
		container.Mounts = []api.Mount{{Type: api.MountTypeCluster, Source: "shared", Target: "/shared"}}
	}
}

// build makes the nodes and services, and lets them live for a while.
func (d *draw) build() {
	for i := range 3 + d.random.IntN(4) {
		d.nodes = append(d.nodes, d.node(fmt.Sprint("w", i), fmt.Sprintf("10.0.%d.%d", i%2, 20+i)))
	}
	d.nodes[0], d.newHost = d.node("m1", "10.0.0.11"), d.node("new", "10.0.1.99")
	d.nodes[0].Role, d.nodes[0].Spec.DesiredRole, d.newHost.Spec.Annotations.Labels = api.NodeRoleManager, api.NodeRoleManager, nil
	d.update(func(tx store.Tx) error {
		for _, n := range d.nodes {
			d.must(store.CreateNode(tx, n.Copy()))
		}
		return store.CreateVolume(tx, &api.Volume{ID: "shared", Spec: api.VolumeSpec{Annotations: api.Annotations{Name: "shared"}, Driver: &api.Driver{Name: "csi"},
			AccessMode: &api.VolumeAccessMode{Scope: api.VolumeScopeMultiNode, Sharing: api.VolumeSharingAll}},
			VolumeInfo: &api.VolumeInfo{VolumeID: "shared", AccessibleTopology: []*api.Topology{{Segments: map[string]string{"rack": "1"}}}}})
	})
	d.update(func(tx store.Tx) error { return store.UpdateVolume(tx, store.GetVolume(tx, "shared")) }) // the scheduler takes note of no new one
	for i := 0; i < 4+d.random.IntN(6) || len(d.services) == 0; i++ {
		d.createService(d.service(fmt.Sprint("s", i)))
	}
	d.settle()
	for range d.random.IntN(4) {
		d.pastEvent()
		d.settle()
	}
	time.Sleep(time.Hour) // of the bubble
}

// pastEvent is something that has happened before the observation.
func (d *draw) pastEvent() {
	name, worker := oneOf(d, d.services...), d.anyWorker()
	switch d.random.IntN(8) {
	case 0, 1, 2:
		d.note("before: tasks of %s end", name)
		for range 1 + d.random.IntN(3) {
			d.endTasks(store.ByServiceID(name), oneOf(d, 1, 9))
			d.settle()
		}
	case 3:
		d.note("before: %s gets a label", name)
		d.updateService(name, func(s *api.ServiceSpec) { s.Annotations.Labels = map[string]string{"at": time.Now().String()} })
	case 4:
		d.note("before: %s gets a broken release", name)
		d.updateService(name, func(s *api.ServiceSpec) {
			s.Task.GetContainer().Image = brokenImage
			s.Task.Resources, s.Endpoint = nil, nil // its tasks would hold room and free it again, without end
		})
	case 5, 6:
		availability := oneOf(d, api.NodeAvailabilityDrain, api.NodeAvailabilityDrain, api.NodeAvailabilityPause)
		d.note("before: %s gets %s", worker.Description.Hostname, availability)
		d.changeNode(worker.ID, func(n *api.Node) { n.Spec.Availability = availability })
	default:
		d.note("before: %s dies", worker.Description.Hostname)
		d.kill(worker.ID)
	}
}

func (d *draw) kill(id string) {
	d.changeNode(id, func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
}

// change is a step of a plan, and the same in the swarm.
type change struct {
	step document.Step
	make func()
}

// change draws a step on a worker.
func (d *draw) change(n *api.Node) change {
	step := document.Step{Kind: document.UpdateNode, Entry: n.ID, Node: n.Description.Hostname}
	makes := func(change func(*api.Node)) func() { return func() { d.changeNode(n.ID, change) } }
	avails := func(word string, availability api.NodeSpec_Availability) change {
		step.Change = &document.NodeChange{Availability: word}
		return change{step, makes(func(n *api.Node) { n.Spec.Availability = availability })}
	}
	switch d.random.IntN(12) {
	case 0, 1, 2:
		return avails("drain", api.NodeAvailabilityDrain)
	case 3, 4:
		return avails("active", api.NodeAvailabilityActive)
	case 5:
		return avails("pause", api.NodeAvailabilityPause)
	case 6, 7:
		step.Change = &document.NodeChange{Labels: d.labels()}
		return change{step, makes(func(n *api.Node) { n.Spec.Annotations.Labels = maps.Clone(step.Change.Labels) })}
	case 8:
		step.Kind = document.Promote
		return change{step, makes(func(n *api.Node) { n.Role, n.Spec.DesiredRole = api.NodeRoleManager, api.NodeRoleManager })}
	case 9:
		step.Kind = document.RemoveNode
		return change{step, func() { d.removeNode(n.ID) }}
	}
	return change{document.Step{Kind: document.Stop, Node: "m1"}, func() { d.endTasks(store.ByNodeID(d.nodes[0].ID), -1) }}
}

// changes draws a plan's steps.
func (d *draw) changes() (list []change) {
	if d.sometimes(5) {
		list = append(list, change{document.Step{Kind: document.Join, Node: "new"}, func() {
			d.update(func(tx store.Tx) error { return store.CreateNode(tx, d.newHost.Copy()) })
		}})
	}
	first := d.anyWorker()
	if len(list) == 0 || d.sometimes(2) {
		list = append(list, d.change(first))
	}
	if second := d.anyWorker(); second != first && d.sometimes(3) {
		list = append(list, d.change(second))
	}
	isPause := func(c change) bool { return c.step.Change != nil && c.step.Change.Availability == "pause" }
	list = append(lists.Filter(list, isPause), slices.DeleteFunc(slices.Clone(list), isPause)...) // the planner pauses nodes first
	for i := range list {
		list[i].step.ID = i + 1
		d.note("step: %s %s %v", list[i].step.Kind, list[i].step.Node, list[i].step.Change)
	}
	return list
}
