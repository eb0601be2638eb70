package swarmobjects

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/system"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// NodeDescription converts a node's description from Docker's API. It returns nil if the node has not reported a
// description yet.
func NodeDescription(d swarm.NodeDescription) *state.NodeDescription {
	if d.Platform.OS == "" {
		return nil
	}
	described := &state.NodeDescription{
		OS: d.Platform.OS, Architecture: d.Platform.Architecture, Resources: convertResources(&d.Resources),
	}
	if len(d.Engine.Labels) > 0 {
		described.EngineLabels = d.Engine.Labels
	}
	for _, p := range d.Engine.Plugins {
		if slices.Contains([]string{state.VolumePlugin, state.NetworkPlugin, state.LogPlugin}, p.Type) {
			addPlugin(&described.Plugins, p.Type, p.Name)
		}
	}
	return described
}

// NodeDescriptionFromEngineInfo returns the node description that an engine will report when it joins a swarm. The
// result lists no plugins, because docker info shows only some of them.
func NodeDescriptionFromEngineInfo(info *system.Info) *state.NodeDescription {
	d := swarm.NodeDescription{
		Platform: swarm.Platform{OS: info.OSType, Architecture: info.Architecture},
		Engine:   swarm.EngineDescription{Labels: map[string]string{}},
		Resources: swarm.Resources{
			NanoCPUs: int64(info.NCPU) * 1e9, MemoryBytes: info.MemTotal, GenericResources: info.GenericResources,
		},
	}
	for _, label := range info.Labels {
		if key, value, hasValue := strings.Cut(label, "="); hasValue {
			d.Engine.Labels[key] = value
		}
	}
	return NodeDescription(d)
}

func addPlugin(plugins *map[string][]string, kind, name string) {
	if *plugins == nil {
		*plugins = map[string][]string{}
	}
	(*plugins)[kind] = lists.SortedUnique(append((*plugins)[kind], name))
}

// convertResources converts Docker's resources to state.Resources, and sums the generic resources by kind. It returns
// the zero value for nil.
func convertResources(r *swarm.Resources) (counted state.Resources) {
	if r == nil {
		return counted
	}
	counted = state.Resources{NanoCPUs: r.NanoCPUs, MemoryBytes: r.MemoryBytes}
	for _, g := range r.GenericResources {
		if d := g.DiscreteResourceSpec; d != nil {
			counted = counted.Plus(state.Resources{Generic: map[string]int64{d.Kind: d.Value}}, 1)
		} else if g.NamedResourceSpec != nil {
			counted = counted.Plus(state.Resources{Generic: map[string]int64{g.NamedResourceSpec.Kind: 1}}, 1)
		}
	}
	return counted
}

func reservedResources(spec *swarm.TaskSpec) state.Resources {
	if spec.Resources == nil {
		return state.Resources{}
	}
	return convertResources(spec.Resources.Reservations)
}

// builtInDrivers lists the volume, log and network drivers that every Docker engine on Linux has without a plugin.
var builtInDrivers = []string{"", "none", "local", "json-file", "overlay", "bridge", "host", "null", "macvlan", "ipvlan"}

// nodeRequirements returns the resources, platforms and plugins that a node needs to run a task with the given spec. It
// takes the network drivers from the service's existing tasks, because the spec does not name them.
func nodeRequirements(spec *swarm.TaskSpec, tasks []swarm.Task) state.Demands {
	demands := state.Demands{Reserved: reservedResources(spec)}
	add := func(kind, name string) {
		if !slices.Contains(builtInDrivers, name) {
			addPlugin(&demands.Plugins, kind, name)
		}
	}
	if spec.Placement != nil && len(spec.Placement.Platforms) > 0 {
		demands.Platforms = lists.SortedUnique(lists.Map(spec.Placement.Platforms, func(p swarm.Platform) string {
			return p.OS + "/" + p.Architecture
		}))
	}
	if spec.LogDriver != nil {
		add(state.LogPlugin, spec.LogDriver.Name)
	}
	if spec.ContainerSpec != nil {
		for _, m := range spec.ContainerSpec.Mounts {
			demands.HasClusterVolumes = demands.HasClusterVolumes || m.Type == mount.TypeCluster
			namesDriver := m.VolumeOptions != nil && m.VolumeOptions.DriverConfig != nil
			if m.Type == mount.TypeVolume && namesDriver {
				add(state.VolumePlugin, m.VolumeOptions.DriverConfig.Name)
			}
		}
	}
	for i := range tasks {
		for _, a := range tasks[i].NetworksAttachments {
			isSameNetwork := func(n swarm.NetworkAttachmentConfig) bool { return n.Target == a.Network.ID }
			if slices.ContainsFunc(spec.Networks, isSameNetwork) {
				add(state.NetworkPlugin, a.Network.DriverState.Name)
			}
		}
	}
	return demands
}
