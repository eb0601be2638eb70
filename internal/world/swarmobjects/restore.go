package swarmobjects

import (
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// Awake gives every service the scale that it is to have where it was at rest for its data, and
// takes the labels away that say so. It also undoes OverrideHostname and WithStopFirst.
func (o *Objects) Awake() *Objects {
	for i := range o.Services {
		spec := &o.Services[i].Spec
		*spec = WithOriginalUpdateConfig(*spec)
		if spec.TaskTemplate.ContainerSpec != nil {
			OverrideHostname(spec, DeployedHostname(spec))
		}
		value, rests := spec.Labels[state.ScaleLabel]
		p := spec.TaskTemplate.Placement
		if !rests && (p == nil || state.HomeIn(p.Constraints) == "") {
			continue
		}
		replicas, _, ok := state.ParseScale(value)
		isPlacingSlots := p != nil && slices.ContainsFunc(p.Constraints, state.IsSlotConstraint)
		if m := spec.Mode.Replicated; ok && m != nil && (m.Replicas == nil || *m.Replicas == 0 || isPlacingSlots) {
			m.Replicas = &replicas
		}
		if p != nil {
			p.Constraints = state.OwnConstraints(p.Constraints)
			if spec.Labels[state.NoPlacementLabel] != "" && len(p.Constraints) == 0 {
				spec.TaskTemplate.Placement = nil
			}
		}
		delete(spec.Labels, state.NoPlacementLabel)
		delete(spec.Labels, state.ScaleLabel)
		delete(spec.Labels, state.ScaleWaitsLabel)
	}
	return o
}

// For gives the spec of a service with which a swarm makes it that has the same objects under other
// IDs: now is what that swarm holds.
func (o *Objects) For(now *Objects, s *swarm.Service) (*swarm.ServiceSpec, error) {
	spec, err := cloned(&s.Spec)
	if err != nil {
		return nil, err
	}
	for i, n := range spec.TaskTemplate.Networks {
		if name := o.NetworkName(n.Target); name != "" {
			spec.TaskTemplate.Networks[i].Target = name // which the engine finds
		}
	}
	c := spec.TaskTemplate.ContainerSpec
	if c == nil {
		return spec, nil
	}
	for _, r := range c.Secrets {
		at := slices.IndexFunc(now.Secrets, func(s swarm.Secret) bool { return s.Spec.Name == r.SecretName })
		if at < 0 {
			return nil, fmt.Errorf("the swarm has no secret %s", r.SecretName)
		}
		r.SecretID = now.Secrets[at].ID
	}
	for _, r := range c.Configs {
		id, err := now.configID(r.ConfigName)
		if err != nil {
			return nil, err
		}
		if p := c.Privileges; p != nil && p.CredentialSpec != nil && p.CredentialSpec.Config == r.ConfigID {
			p.CredentialSpec.Config = id
		}
		r.ConfigID = id
	}
	return spec, nil
}

func (o *Objects) configID(name string) (string, error) {
	at := slices.IndexFunc(o.Configs, func(c swarm.Config) bool { return c.Spec.Name == name })
	if at < 0 {
		return "", fmt.Errorf("the swarm has no config %s", name)
	}
	return o.Configs[at].ID, nil
}

// NetworkRequest asks for a network of a backup with subnets. Without any the swarm chooses one.
func NetworkRequest(n network.Inspect, subnets []string) network.CreateOptions {
	r := network.CreateOptions{Driver: n.Driver, Scope: "swarm", Internal: n.Internal, Attachable: n.Attachable, Ingress: n.Ingress,
		Options: n.Options, Labels: n.Labels}
	if r.Driver == "" {
		r.Driver = "overlay"
	}
	if n.EnableIPv6 {
		r.EnableIPv6 = &n.EnableIPv6
	}
	if n.ConfigFrom.Network != "" {
		r.ConfigFrom = &n.ConfigFrom
	}
	if len(subnets) > 0 {
		r.IPAM = &network.IPAM{Driver: n.IPAM.Driver, Options: n.IPAM.Options}
		for _, subnet := range subnets {
			config := network.IPAMConfig{Subnet: subnet}
			if i := slices.IndexFunc(n.IPAM.Config, func(c network.IPAMConfig) bool { return masked(c.Subnet) == subnet }); i >= 0 {
				config = n.IPAM.Config[i]
				config.Subnet = subnet
			}
			r.IPAM.Config = append(r.IPAM.Config, config)
		}
	}
	return r
}
