package engine

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// ForCopy returns a container's definition with only local volumes, plain bridge networks and local logs. Other drivers
// may lead to the original's live data, take its addresses, or bypass the seal.
func (d Definition) ForCopy() Definition {
	d.Volumes = lists.Map(d.Volumes, func(v volume.Volume) volume.Volume {
		return volume.Volume{Name: v.Name, Labels: v.Labels}
	})
	d.Networks = lists.Map(d.Networks, func(n network.Summary) network.Summary {
		if n.Driver != network.NetworkBridge {
			return isolatedNetwork(n, network.NetworkBridge)
		}
		n.Options = maps.Clone(n.Options)
		delete(n.Options, bridgeNameOption)
		return n
	})
	c := d.inspected()
	if c.ContainerJSONBase == nil || c.HostConfig == nil {
		return d
	}
	c.HostConfig.VolumeDriver = ""
	for _, m := range c.HostConfig.Mounts {
		if m.VolumeOptions != nil {
			m.VolumeOptions.DriverConfig = nil
		}
	}
	if swarmobjects.SendsLogs(c.HostConfig.LogConfig.Type) {
		c.HostConfig.LogConfig = container.LogConfig{Type: swarmobjects.LocalLogDriver}
	}
	if c.Config != nil {
		swarmobjects.SwitchOffArchiving(c.Config.Entrypoint, c.Config.Cmd, c.Config.Env)
	}
	if !reflect.DeepEqual(c, d.inspected()) { // Encoding drops the fields that this client does not know.
		d.Container, _ = json.Marshal(c) // cannot fail, because the value was decoded before
	}
	return d
}

// CopiedWorkloads examines the objects and the containers of a backup, which were adapted to a copy.
func CopiedWorkloads(objects *swarmobjects.Objects, containers map[string]Definition) (w state.CopiedWorkloads) {
	environments := map[string][]string{}
	add := func(id string, access hostAccess) {
		if means := access.meansOfBypass(); means != "" {
			w.Bypasses = append(w.Bypasses, state.Bypass{ID: id, Means: means})
		}
	}
	for _, s := range objects.Services {
		add("service."+s.Spec.Name, accessOfService(s.Spec, objects))
		if c := s.Spec.TaskTemplate.ContainerSpec; c != nil {
			environments["service."+s.Spec.Name] = c.Env
		}
	}
	for _, id := range slices.Sorted(maps.Keys(containers)) {
		c := containers[id].inspected()
		add(id, accessOfContainer(c, containers[id].Networks))
		if c.Config != nil {
			environments[id] = c.Config.Env
		}
	}
	for _, former := range objects.FormerVariables {
		keptBy := lists.Filter(slices.Sorted(maps.Keys(environments)), func(id string) bool {
			return slices.ContainsFunc(environments[id], former.IsKeptIn)
		})
		w.Variables = append(w.Variables, state.ReplacedVariable{Service: former.Service, Name: former.Name, KeptBy: keptBy})
	}
	return w
}
