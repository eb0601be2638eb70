package engine

import (
	"context"
	"slices"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Specs tells what the swarm was asked for, from a manager with a leader, as raftdir.Specs
// tells it of a backup. Of a secret the API gives no data; a secret can't be changed, so
// that the same ID is the same value.
func (c *Client) Specs(ctx context.Context) ([]state.Spec, error) {
	objects, err := c.Objects(ctx)
	if err != nil {
		return nil, err
	}
	if objects.ClusterVolumes, err = c.clusterVolumes(ctx); err != nil {
		return nil, err
	}
	return objects.Specs(), nil
}

// clusterVolumes lists the swarm's volumes. They are no part of Objects: the engine asks each of its volume
// plugins for that listing.
func (c *Client) clusterVolumes(ctx context.Context) (list []swarmobjects.ClusterVolume, err error) {
	all, err := read[volume.ListResponse](ctx, c, "list volumes", "/volumes", nil)
	for _, v := range all.Volumes {
		if of := v.ClusterVolume; of != nil {
			list = append(list, swarmobjects.ClusterVolume{ID: of.ID, Name: v.Name, Driver: v.Driver, Group: of.Spec.Group})
		}
	}
	return list, err
}

// Objects are what Specs tells of. The listings are not one transaction.
func (c *Client) Objects(ctx context.Context) (*swarmobjects.Objects, error) {
	o := &swarmobjects.Objects{Predefined: map[string]string{}, Swap: map[string]swarmobjects.Swap{}}
	var services []whole[swarm.Service]
	var networks []network.Summary
	err := keepalive.Pipeline(ctx,
		func(ctx context.Context) (err error) {
			services, err = read[[]whole[swarm.Service]](ctx, c, "list services", "/services", nil)
			return err
		},
		callInto(&o.Secrets, c, "list secrets", c.api.SecretList, swarm.SecretListOptions{}),
		callInto(&o.Configs, c, "list configs", c.api.ConfigList, swarm.ConfigListOptions{}),
		callInto(&o.Nodes, c, "list nodes", c.api.NodeList, swarm.NodeListOptions{}),
		func(ctx context.Context) (err error) {
			networks, err = c.swarmNetworks(ctx)
			return err
		},
	)
	if err != nil {
		return nil, err
	}
	for _, s := range services {
		o.Services = append(o.Services, s.known)
		if o.Swap[s.known.ID], err = swapOf(s.spec); err != nil {
			return nil, &Error{Call: "list services", Cause: err}
		}
	}
	if err := c.networkObjects(ctx, o, networks); err != nil {
		return nil, err
	}
	return o, nil
}

// networkObjects adds the swarm's listed networks, and names those of the services' that no list
// has: every node has them by itself.
func (c *Client) networkObjects(ctx context.Context, o *swarmobjects.Objects, list []network.Summary) (err error) {
	for _, n := range list {
		twice := slices.ContainsFunc(o.Networks, func(other network.Inspect) bool { return other.ID == n.ID })
		if n.Scope == "swarm" && n.Labels[predefined] != "true" && !twice { // the API may name one as the swarm's and as this engine's
			o.Networks = append(o.Networks, n)
		}
	}
	if o.Networks, err = c.stillThere(ctx, o.Networks); err != nil {
		return err
	}
	for _, s := range o.Services {
		for _, at := range slices.Concat(s.Spec.TaskTemplate.Networks, s.Spec.Networks) { //nolint:staticcheck // older services have them there
			if o.NetworkName(at.Target) != "" {
				continue
			}
			n, err := call(ctx, c, "inspect network", func(ctx context.Context) (network.Inspect, error) {
				return c.api.NetworkInspect(ctx, at.Target, network.InspectOptions{Scope: "swarm"})
			})
			if err == nil && n.Name != "" {
				o.Predefined[at.Target] = n.Name
			}
		}
	}
	return nil
}
