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

// ensureNetworks creates a container's node-local networks that do not exist yet. A bridge network whose subnet is in
// use gets another subnet, unless the container has a fixed address on it.
func (c *Client) ensureNetworks(
	ctx context.Context, r ContainerRecreation, endpoints map[string]*network.EndpointSettings,
) error {
	for _, n := range r.Networks {
		_, err := c.createNetworkIfMissing(ctx, n)
		e := endpoints[n.Name]
		hasFixedAddress := e != nil && e.IPAMConfig != nil && e.IPAMConfig.IPv4Address+e.IPAMConfig.IPv6Address != ""
		isSubnetTaken := err != nil && strings.Contains(err.Error(), "overlap")
		if isSubnetTaken && n.Driver == network.NetworkBridge && !hasFixedAddress {
			err = c.createNetworkWithNewSubnet(ctx, n, r.NodeNetworks)
		}
		if err != nil {
			return fmt.Errorf("its network %s can't be created: %w", n.Name, err)
		}
	}
	return nil
}

// createNetworkWithNewSubnet creates a network with a subnet that Docker chooses. Docker takes the first free subnet,
// so the backup's other bridge networks are created temporarily to reserve theirs.
func (c *Client) createNetworkWithNewSubnet(ctx context.Context, n network.Summary, others []network.Summary) error {
	for _, other := range others {
		if other.Name == n.Name || other.Driver != network.NetworkBridge {
			continue
		}
		if id, _ := c.createNetworkIfMissing(ctx, other); id != "" {
			// A network that can't be removed again does no harm, because it matches the backup.
			defer func() { _ = c.api.NetworkRemove(ctx, id) }()
		}
	}
	n.IPAM = network.IPAM{Driver: n.IPAM.Driver}
	_, err := c.createNetworkIfMissing(ctx, n)
	return err
}

// createNetworkIfMissing creates a network and returns its ID. It returns "" if a network with that name exists already.
func (c *Client) createNetworkIfMissing(ctx context.Context, n network.Summary) (string, error) {
	if _, err := c.api.NetworkInspect(ctx, n.Name, network.InspectOptions{}); !errdefs.IsNotFound(err) {
		return "", err
	}
	n.IPAM.Config = slices.Clone(n.IPAM.Config)
	// Before 28.0.1, Docker reports an IPv6 gateway with "/64", but refuses that form when it creates a network.
	for i, pool := range n.IPAM.Config {
		n.IPAM.Config[i].Gateway, _, _ = strings.Cut(pool.Gateway, "/")
	}
	made, err := c.api.NetworkCreate(ctx, n.Name, network.CreateOptions{
		Driver: n.Driver, EnableIPv6: &n.EnableIPv6, IPAM: &n.IPAM,
		Internal: n.Internal, Attachable: n.Attachable, Options: n.Options, Labels: n.Labels,
	})
	return made.ID, err
}

// LocalNetworksOfNode returns the node-local networks of all containers on one node, without duplicates. definitions is keyed by
// state.ContainerID.
func LocalNetworksOfNode(definitions map[string]Definition, node string) (list []network.Summary) {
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
