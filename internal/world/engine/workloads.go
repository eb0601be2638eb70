package engine

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Workloads returns the network names, environment and arguments of the services and standalone containers in a live
// swarm or a backup. containers is keyed by state.ContainerID.
func Workloads(objects *swarmobjects.Objects, containers map[string]Definition) (all []applications.Workload) {
	for _, s := range objects.Services {
		w := applications.Workload{
			Application:    cmp.Or(s.Spec.Labels[state.StackLabel], s.Spec.Name),
			NamesByNetwork: map[string][]string{},
		}
		if c := s.Spec.TaskTemplate.ContainerSpec; c != nil {
			w.Env, w.Args = c.Env, slices.Concat(c.Command, c.Args)
		}
		//nolint:staticcheck // older services have their networks in Spec.Networks
		networks := slices.Concat(s.Spec.TaskTemplate.Networks, s.Spec.Networks)
		for _, at := range networks {
			if objects.Predefined[at.Target] == "" {
				networkName := cmp.Or(objects.NetworkName(at.Target), at.Target)
				w.NamesByNetwork[networkName] = append([]string{s.Spec.Name}, at.Aliases...)
			}
		}
		all = append(all, w)
	}
	for id, d := range containers {
		var c container.InspectResponse
		if json.Unmarshal(d.Container, &c) != nil || c.Config == nil || c.NetworkSettings == nil {
			continue
		}
		name, node := state.SplitContainerID(id)
		w := applications.Workload{
			Application:    cmp.Or(c.Config.Labels[state.ComposeProjectLabel], name),
			NamesByNetwork: map[string][]string{},
			Env:            c.Config.Env,
			Args:           slices.Concat(c.Config.Entrypoint, c.Config.Cmd),
		}
		for key, at := range c.NetworkSettings.Networks {
			if at == nil || !container.NetworkMode(key).IsUserDefined() { // Docker's built-in networks resolve no names.
				continue
			}
			if slices.ContainsFunc(d.Networks, func(n network.Summary) bool { return n.Name == key }) {
				key += "@" + node
			}
			w.NamesByNetwork[key] = slices.Concat([]string{name}, at.Aliases, at.DNSNames)
		}
		all = append(all, w)
	}
	return all
}
