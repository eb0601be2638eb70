//go:build !hostprogram

package placement

import (
	"maps"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/api/genericresource"
	"github.com/moby/swarmkit/v2/manager/scheduler"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// RejectingFilter is the scheduler filter that rejected a node for a task. A nil RejectingFilter means that the node
// was accepted.
type RejectingFilter interface {
	// Explain returns Docker's message for a task that this filter rejected on the given number of nodes.
	Explain(nodes int) string
}

// Node is a swarm node in the form that swarmkit's scheduler filters need. A Node is not safe for concurrent use.
type Node struct {
	info        scheduler.NodeInfo
	description *state.NodeDescription
}

// NewNode returns a Node for the given description. d is nil if the node's description was not observed.
func NewNode(d *state.NodeDescription) *Node {
	n := &Node{description: d, info: scheduler.NodeInfo{
		Node: &api.Node{}, ActiveTasksCountByService: map[string]int{}, AvailableResources: &api.Resources{},
	}}
	if d == nil {
		return n
	}
	var engine *api.EngineDescription // if this stays nil, the plugin filter accepts the node
	for kind, names := range d.Plugins {
		if engine == nil {
			engine = &api.EngineDescription{}
		}
		for _, name := range names {
			engine.Plugins = append(engine.Plugins, api.PluginDescription{Type: kind, Name: name})
		}
	}
	n.info.Description = &api.NodeDescription{Platform: &api.Platform{OS: d.OS, Architecture: d.Architecture}, Engine: engine}
	return n
}

// Load is the resources, host ports and replicas that tasks occupy on a node.
type Load struct {
	Reserved  state.Resources
	HostPorts []string
	Replicas  int // counts only the replicas of the service that is being placed
}

// Plus returns the sum of two loads.
func (l Load) Plus(o Load) Load {
	return Load{l.Reserved.Plus(o.Reserved, 1), slices.Concat(l.HostPorts, o.HostPorts), l.Replicas + o.Replicas}
}

// Task is a service's next task in the form that swarmkit's scheduler filters need. A Task is not safe for concurrent
// use.
type Task struct {
	service *state.Application
	// loadIndependentFilters are the filters that depend only on a node's description, not on its load.
	loadIndependentFilters []scheduler.Filter
	// resourceFilter and maxReplicasFilter are nil if the service has no reservations or no limit of replicas per node.
	resourceFilter, maxReplicasFilter scheduler.Filter
}

// hostPortConflictFilter is the Refusal for a conflict of host ports. The filter itself can't be run, because it reads an
// unexported field.
var hostPortConflictFilter = &scheduler.HostPortFilter{}

// NewTask returns the Task that the scheduler would have to place next for a service.
func NewTask(a *state.Application) *Task {
	reserved := toSwarmkitResources(a.Demands.Reserved)
	container := &api.ContainerSpec{Mounts: lists.Map(a.Demands.Plugins[state.VolumePlugin], func(name string) api.Mount {
		options := &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Name: name}}
		return api.Mount{Type: api.MountTypeVolume, VolumeOptions: options}
	})}
	task := &api.Task{Spec: api.TaskSpec{
		Runtime:   &api.TaskSpec_Container{Container: container},
		Resources: &api.ResourceRequirements{Reservations: &reserved},
		Placement: &api.Placement{MaxReplicas: a.MaxPerNode, Platforms: lists.Map(a.Demands.Platforms, parsePlatform)},
	}}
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
	fixed := []scheduler.Filter{&scheduler.PluginFilter{}, &scheduler.PlatformFilter{}}
	return &Task{
		service:                a,
		resourceFilter:         applying(&scheduler.ResourceFilter{}),
		maxReplicasFilter:      applying(&scheduler.MaxReplicasFilter{}),
		loadIndependentFilters: lists.Filter(fixed, func(f scheduler.Filter) bool { return f.SetTask(task) }),
	}
}

func parsePlatform(text string) *api.Platform {
	system, architecture, _ := strings.Cut(text, "/")
	return &api.Platform{OS: system, Architecture: architecture}
}

// toSwarmkitResources converts resources to swarmkit's type. Each generic resource becomes a count, because a task can
// only request a number of each kind.
func toSwarmkitResources(r state.Resources) api.Resources {
	converted := api.Resources{NanoCPUs: r.NanoCPUs, MemoryBytes: r.MemoryBytes}
	for kind, count := range r.Generic {
		converted.Generic = append(converted.Generic, genericresource.NewDiscrete(kind, count))
	}
	return converted
}

// CompetesForCapacity reports whether the task competes with other tasks for a node's resources, host ports or replica limit.
func (t *Task) CompetesForCapacity() bool {
	return t.resourceFilter != nil || t.maxReplicasFilter != nil || len(t.service.HostPorts) > 0
}

// CheckPlatformAndPlugins returns the filter that rejects a node because of its platform or a missing plugin, or nil if
// the node is suitable.
func (t *Task) CheckPlatformAndPlugins(n *Node) RejectingFilter {
	for _, f := range t.loadIndependentFilters {
		if n.description != nil && !f.Check(&n.info) {
			return f
		}
	}
	return nil
}

// CheckCapacity returns the filter that rejects a node because its load leaves no capacity for the task, or nil if the task
// fits.
func (t *Task) CheckCapacity(n *Node, load Load) RejectingFilter {
	if t.resourceFilter != nil && n.description != nil {
		*n.info.AvailableResources = toSwarmkitResources(n.description.Resources.Plus(load.Reserved, -1))
		if !t.resourceFilter.Check(&n.info) {
			return t.resourceFilter
		}
	}
	if slices.ContainsFunc(t.service.HostPorts, func(port string) bool { return slices.Contains(load.HostPorts, port) }) {
		return hostPortConflictFilter
	}
	if n.info.ActiveTasksCountByService[""] = load.Replicas; t.maxReplicasFilter != nil && !t.maxReplicasFilter.Check(&n.info) {
		return t.maxReplicasFilter
	}
	return nil
}

// ResourceUsageFuncs returns one function for each resource that the task competes for. Each function returns how much of its
// resource a Load occupies.
func (t *Task) ResourceUsageFuncs() (list []func(Load) int64) {
	if t.resourceFilter != nil {
		list = append(list,
			func(l Load) int64 { return l.Reserved.NanoCPUs },
			func(l Load) int64 { return l.Reserved.MemoryBytes })
	}
	for _, kind := range slices.Sorted(maps.Keys(t.service.Demands.Reserved.Generic)) {
		list = append(list, func(l Load) int64 { return l.Reserved.Generic[kind] })
	}
	for _, port := range t.service.HostPorts {
		list = append(list, func(l Load) int64 {
			return int64(lists.Count(l.HostPorts, func(p string) bool { return p == port }))
		})
	}
	if t.maxReplicasFilter != nil {
		list = append(list, func(l Load) int64 { return int64(l.Replicas) })
	}
	return list
}

// UndecidableRequirements returns a phrase for each of the task's placement requirements that can't be evaluated for a node.
func (t *Task) UndecidableRequirements(n *Node) (rules []string) {
	if t.service.Reserves && n.description == nil {
		rules = append(rules, "its memory and CPU reservations")
	}
	if len(t.service.Demands.Platforms) > 0 && n.description == nil {
		rules = append(rules, "its image's platforms")
	}
	if needed := NeededPlugins(t.service); len(needed) > 0 && !ArePluginsKnown(n.description) {
		rules = append(rules, "whether its node has "+words.List(lists.Map(needed, Plugin.String)))
	}
	if t.service.Demands.HasClusterVolumes {
		rules = append(rules, "which nodes can access its cluster volumes")
	}
	return rules
}
