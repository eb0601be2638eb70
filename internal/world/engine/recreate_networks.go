package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/network"

	"github.com/requeen/requeen/internal/state"
)

// ensureNetworks makes the local networks of a container. Where its subnet is taken, a bridge gets another one, unless
// the container has a fixed address there.
func (c *Client) ensureNetworks(ctx context.Context, r Recreation, endpoints map[string]*network.EndpointSettings) error {
	for _, n := range r.Networks {
		_, err := c.ensureNetwork(ctx, n)
		e := endpoints[n.Name]
		hasFixedAddress := e != nil && e.IPAMConfig != nil && e.IPAMConfig.IPv4Address+e.IPAMConfig.IPv6Address != ""
		if isTaken := err != nil && strings.Contains(err.Error(), "overlap"); isTaken && n.Driver == network.NetworkBridge && !hasFixedAddress {
			err = c.displaceNetwork(ctx, n, r.NodeNetworks)
		}
		if err != nil {
			return fmt.Errorf("its network %s can't be made: %w", n.Name, err)
		}
	}
	return nil
}

// displaceNetwork lets the engine choose a subnet. The engine takes the first free one, so the other networks of the
// backup occupy theirs meanwhile.
func (c *Client) displaceNetwork(ctx context.Context, n network.Summary, others []network.Summary) error {
	for _, other := range others {
		if other.Name == n.Name || other.Driver != network.NetworkBridge {
			continue
		}
		if id, _ := c.ensureNetwork(ctx, other); id != "" {
			defer func() { _ = c.api.NetworkRemove(ctx, id) }() // one that stays is as the backup has it
		}
	}
	n.IPAM = network.IPAM{Driver: n.IPAM.Driver}
	_, err := c.ensureNetwork(ctx, n)
	return err
}

// ensureNetwork makes a network and returns its ID, or "" where the engine has one of that name.
func (c *Client) ensureNetwork(ctx context.Context, n network.Summary) (string, error) {
	if _, err := c.api.NetworkInspect(ctx, n.Name, network.InspectOptions{}); !errdefs.IsNotFound(err) {
		return "", err
	}
	n.IPAM.Config = slices.Clone(n.IPAM.Config)
	for i, pool := range n.IPAM.Config { // before 28.0.1 an engine reports an IPv6 gateway with /64, and refuses that form
		n.IPAM.Config[i].Gateway, _, _ = strings.Cut(pool.Gateway, "/")
	}
	made, err := c.api.NetworkCreate(ctx, n.Name, network.CreateOptions{Driver: n.Driver, EnableIPv6: &n.EnableIPv6, IPAM: &n.IPAM,
		Internal: n.Internal, Attachable: n.Attachable, Options: n.Options, Labels: n.Labels})
	return made.ID, err
}

// NetworksOf returns the local networks of the containers of one node, each once. Definitions are by container ID.
func NetworksOf(definitions map[string]Definition, node string) (list []network.Summary) {
	for id, d := range definitions {
		_, on := state.SplitContainerID(id)
		for _, n := range d.Networks {
			if on == node && !slices.ContainsFunc(list, func(o network.Summary) bool { return o.Name == n.Name }) {
				list = append(list, n)
			}
		}
	}
	return list
}
