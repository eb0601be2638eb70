package placement

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/api/genericresource"
	"github.com/moby/swarmkit/v2/manager/scheduler"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Refusal is the filter that keeps a task from a node. It is nil for none.
type Refusal interface {
	// Explain returns Docker's words for a refusal by that many nodes.
	Explain(nodes int) string
}

// Node is a node as the filters read it. It is not safe for concurrent use.
type Node struct {
	info        scheduler.NodeInfo
	description *state.NodeDescription
}

// NodeOf returns the node with a description, which is nil if it was not observed.
func NodeOf(d *state.NodeDescription) *Node {
	n := &Node{description: d, info: scheduler.NodeInfo{Node: &api.Node{}, ActiveTasksCountByService: map[string]int{}, AvailableResources: &api.Resources{}}}
	if d == nil {
		return n
	}
	var engine *api.EngineDescription // without one, the filter asks for no plugin
	for kind, names := range d.Plugins {
		engine = cmp.Or(engine, &api.EngineDescription{})
		engine.Plugins = append(engine.Plugins, lists.Map(names, func(name string) api.PluginDescription { return api.PluginDescription{Type: kind, Name: name} })...)
	}
	n.info.Description = &api.NodeDescription{Platform: &api.Platform{OS: d.OS, Architecture: d.Architecture}, Engine: engine}
	return n
}

// Load is the share of a node that some tasks take.
type Load struct {
	Reserved  state.Resources
	HostPorts []string
	Replicas  int // of the service that is to be placed
}

// Plus returns the sum of two loads.
func (l Load) Plus(o Load) Load {
	return Load{l.Reserved.Plus(o.Reserved, 1), slices.Concat(l.HostPorts, o.HostPorts), l.Replicas + o.Replicas}
}

// Task is the next task of a service, as the filters read it. It is not safe for concurrent use.
type Task struct {
	service *state.Application
	// fixed judge a node's description. resources and replicas are nil where they don't apply.
	fixed               []scheduler.Filter
	resources, replicas scheduler.Filter
}

// hostPorts stands for the scheduler's filter, which can't be called: it reads a field that is not exported.
var hostPorts = &scheduler.HostPortFilter{}

// TaskOf returns the next task of a service.
func TaskOf(a *state.Application) *Task {
	reserved := resourcesOf(a.Demands.Reserved)
	container := &api.ContainerSpec{Mounts: lists.Map(a.Demands.Plugins[state.VolumePlugin], func(name string) api.Mount {
		return api.Mount{Type: api.MountTypeVolume, VolumeOptions: &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Name: name}}}
	})}
	task := &api.Task{Spec: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}, Resources: &api.ResourceRequirements{Reservations: &reserved},
		Placement: &api.Placement{MaxReplicas: a.MaxPerNode, Platforms: lists.Map(a.Demands.Platforms, platformOf)}}}
	for _, name := range a.Demands.Plugins[state.NetworkPlugin] {
		task.Networks = append(task.Networks, &api.NetworkAttachment{Network: &api.Network{DriverState: &api.Driver{Name: name}}})
	}
	for _, name := range a.Demands.Plugins[state.LogPlugin] {
		task.Spec.LogDriver = &api.Driver{Name: name}
	}
	applying := func(f scheduler.Filter) scheduler.Filter {
		if f.SetTask(task) {
			return f
		}
		return nil
	}
	return &Task{service: a, resources: applying(&scheduler.ResourceFilter{}), replicas: applying(&scheduler.MaxReplicasFilter{}),
		fixed: lists.Filter([]scheduler.Filter{&scheduler.PluginFilter{}, &scheduler.PlatformFilter{}}, func(f scheduler.Filter) bool { return f.SetTask(task) })}
}

func platformOf(text string) *api.Platform {
	system, architecture, _ := strings.Cut(text, "/")
	return &api.Platform{OS: system, Architecture: architecture}
}

// resourcesOf returns each generic resource as a number, since a task can only ask for so many of a kind.
func resourcesOf(r state.Resources) api.Resources {
	converted := api.Resources{NanoCPUs: r.NanoCPUs, MemoryBytes: r.MemoryBytes}
	for kind, count := range r.Generic {
		converted.Generic = append(converted.Generic, genericresource.NewDiscrete(kind, count))
	}
	return converted
}

// Competes reports whether other tasks on a node can keep the task from it.
func (t *Task) Competes() bool {
	return t.resources != nil || t.replicas != nil || len(t.service.HostPorts) > 0
}

// Unsuited returns why a node can't run the task at all: it lacks the platform or a plugin.
func (t *Task) Unsuited(n *Node) Refusal {
	for _, f := range t.fixed {
		if n.description != nil && !f.Check(&n.info) {
			return f
		}
	}
	return nil
}

// Crowded returns why a node with some load has no room for the task.
func (t *Task) Crowded(n *Node, load Load) Refusal {
	if t.resources != nil && n.description != nil {
		if *n.info.AvailableResources = resourcesOf(n.description.Resources.Plus(load.Reserved, -1)); !t.resources.Check(&n.info) {
			return t.resources
		}
	}
	if slices.ContainsFunc(t.service.HostPorts, func(port string) bool { return slices.Contains(load.HostPorts, port) }) {
		return hostPorts
	}
	if n.info.ActiveTasksCountByService[""] = load.Replicas; t.replicas != nil && !t.replicas.Check(&n.info) {
		return t.replicas
	}
	return nil
}

// Measures returns a function for each thing that the task competes for, which says how much of that a load takes.
func (t *Task) Measures() (list []func(Load) int64) {
	if t.resources != nil {
		list = append(list, func(l Load) int64 { return l.Reserved.NanoCPUs }, func(l Load) int64 { return l.Reserved.MemoryBytes })
	}
	for _, kind := range slices.Sorted(maps.Keys(t.service.Demands.Reserved.Generic)) {
		list = append(list, func(l Load) int64 { return l.Reserved.Generic[kind] })
	}
	for _, port := range t.service.HostPorts {
		list = append(list, func(l Load) int64 { return int64(lists.Count(l.HostPorts, func(p string) bool { return p == port })) })
	}
	if t.replicas != nil {
		list = append(list, func(l Load) int64 { return int64(l.Replicas) })
	}
	return list
}

// Unjudged returns the rules of the task that can't be judged for a node.
func (t *Task) Unjudged(n *Node) (rules []string) {
	if t.service.Reserves && n.description == nil {
		rules = append(rules, "its reserved memory and processors")
	}
	if len(t.service.Demands.Platforms) > 0 && n.description == nil {
		rules = append(rules, "its image's platforms")
	}
	if len(t.service.Demands.Plugins) > 0 && (n.description == nil || len(n.description.Plugins) == 0) {
		rules = append(rules, "its plugins")
	}
	if t.service.Demands.HasClusterVolumes {
		rules = append(rules, "which nodes its cluster volumes reach")
	}
	return rules
}
