package engine

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// NetworkAttachments returns the connections of services and standalone containers to user-defined networks, in a live swarm
// or in a backup. containers is keyed by state.ContainerID.
func NetworkAttachments(objects *swarmobjects.Objects, containers map[string]Definition) (all []state.Attachment) {
	for _, s := range objects.Services {
		for _, at := range serviceNetworks(&s.Spec) {
			if objects.Predefined[at.Target] == "" {
				all = append(all, state.Attachment{
					Name:        s.Spec.Name,
					Application: cmp.Or(s.Spec.Labels[state.StackLabel], s.Spec.Name),
					Network:     cmp.Or(objects.NetworkName(at.Target), at.Target),
					Aliases:     at.Aliases,
				})
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(containers)) {
		name, node := state.SplitContainerID(id)
		asked, _ := containers[id].toCreateRequest(nil) // An unreadable definition yields no endpoints.
		for _, key := range slices.Sorted(maps.Keys(asked.endpointsByNetworkName)) {
			if e := asked.endpointsByNetworkName[key]; container.NetworkMode(key).IsUserDefined() {
				var ipv4, ipv6 string // the fixed addresses, if any
				if e.IPAMConfig != nil {
					ipv4, ipv6 = e.IPAMConfig.IPv4Address, e.IPAMConfig.IPv6Address
				}
				hasName := func(n network.Summary) bool { return n.Name == key }
				all = append(all, state.Attachment{
					Name:        name,
					Node:        node,
					Application: cmp.Or(asked.config.Labels[state.ComposeProjectLabel], name),
					Network:     cmp.Or(objects.NetworkName(key), key),
					Aliases:     e.Aliases,
					IPv4:        ipv4,
					IPv6:        ipv6,
					Local:       slices.ContainsFunc(containers[id].Networks, hasName),
				})
			}
		}
	}
	return all
}

func serviceNetworks(spec *swarm.ServiceSpec) []swarm.NetworkAttachmentConfig {
	if len(spec.TaskTemplate.Networks) > 0 {
		return spec.TaskTemplate.Networks
	}
	return spec.Networks //nolint:staticcheck // older services have them there
}

// ConnectServiceToNetwork attaches a service to a network, unless it is attached already. Swarm then replaces the service's
// tasks.
func (c *Client) ConnectServiceToNetwork(ctx context.Context, a state.Attachment) error {
	found, err := call(ctx, c, "inspect network", func(ctx context.Context) (network.Inspect, error) {
		return c.api.NetworkInspect(ctx, a.Network, network.InspectOptions{Scope: "swarm"})
	})
	if err != nil {
		return err
	}
	return c.rescale(ctx, "connect a service", a.Name, func(spec *swarm.ServiceSpec) error {
		isAttached := slices.ContainsFunc(serviceNetworks(spec), func(at swarm.NetworkAttachmentConfig) bool {
			return at.Target == found.ID
		})
		if isAttached {
			return errUnchanged
		}
		attachment := swarm.NetworkAttachmentConfig{Target: found.ID, Aliases: a.Aliases}
		spec.TaskTemplate.Networks = append(slices.Clone(serviceNetworks(spec)), attachment)
		return nil
	})
}

// ConnectContainerToNetwork connects a container to a network without restarting it, unless it is connected already.
func (c *Client) ConnectContainerToNetwork(ctx context.Context, a state.Attachment) error {
	asked := &network.EndpointSettings{Aliases: a.Aliases}
	if a.IPv4+a.IPv6 != "" {
		asked.IPAMConfig = &network.EndpointIPAMConfig{IPv4Address: a.IPv4, IPv6Address: a.IPv6}
	}
	return c.do(ctx, "connect container", func(ctx context.Context) error {
		connect := func() error {
			one, err := c.api.ContainerInspect(ctx, a.Name)
			if err != nil || one.NetworkSettings.Networks[a.Network] != nil {
				return err
			}
			return c.api.NetworkConnect(ctx, a.Network, one.ID, asked)
		}
		disconnect := func() error { return c.api.NetworkDisconnect(ctx, a.Network, a.Name, false) }
		return c.attachUntilSwarmAssignsAddress(ctx, a.Name, a.Network, connect, disconnect)
	})
}

// startContainer starts a container unless it is running. In both cases it checks that Swarm has assigned the
// container's overlay addresses, and restarts the container if not.
func (c *Client) startContainer(ctx context.Context, one container.InspectResponse) error {
	isRunning := one.State.Running
	return c.do(ctx, "start container", func(ctx context.Context) error {
		start := func() error {
			if isRunning {
				return nil
			}
			return c.startRetryingNetworkOrder(ctx, one)
		}
		return c.attachUntilSwarmAssignsAddress(ctx, one.ID, "", start, func() error {
			isRunning = false
			return c.api.ContainerStop(ctx, one.ID, container.StopOptions{})
		})
	})
}

// startAttemptsPerNetwork is how many times a container's start is tried for each of its networks. With this many
// tries, the chance that Docker never connects a given network first is below one in a million.
const startAttemptsPerNetwork = 40

// startRetryingNetworkOrder starts a container, and retries if the start fails because of the order of its networks.
// Docker connects the networks in a random order, but an overlay network that is the network mode must come first,
// unless the node already has that network. A failed try does not run the container's command, but its process still
// has to exit, so each retry waits for attachRetryDelay.
func (c *Client) startRetryingNetworkOrder(ctx context.Context, one container.InspectResponse) error {
	for try := 1; ; try++ {
		err := c.api.ContainerStart(ctx, one.ID, container.StartOptions{})
		if err == nil || !networkOrderErrorPattern.MatchString(err.Error()) {
			return err
		}
		if try >= startAttemptsPerNetwork*len(one.NetworkSettings.Networks) {
			return err
		}
		if wait.Sleep(ctx, attachRetryDelay) != nil {
			return err
		}
	}
}

var networkOrderErrorPattern = regexp.MustCompile(`could not find a network matching network mode`)

// maxAttachAttempts is how many times attaching a container to a network is tried. The number is even, so that every
// timeout is followed by a try that clears Docker's record of the timeout.
const maxAttachAttempts = 4

// attachRetryDelay is the delay before a retry, which lets Docker handle the exit of the failed start's process. Docker
// 28 mistakes a late exit for that of the next process and restarts the container, which causes another late exit.
// Tests replace the value.
var attachRetryDelay = 2 * time.Second

// transientAttachErrorPattern matches the attachment errors that are worth a retry: a timeout, and an overlay network
// that Docker removed from the node during the attachment because its last other user left. The next try creates that
// network again.
var transientAttachErrorPattern = regexp.MustCompile(
	`attaching to network failed|network \S+ not found|after successful attachment`)

// attachUntilSwarmAssignsAddress calls attach until Swarm has assigned the container's address on onlyNetwork, or on all
// networks if onlyNetwork is "". After an attachment has timed out, Docker bypasses the managers on the next try, and
// picks an address that may belong to a service. Only calling detach makes Docker ask the managers again.
func (c *Client) attachUntilSwarmAssignsAddress(
	ctx context.Context, id, onlyNetwork string, attach, detach func() error,
) (failure error) {
	isTransient := false
	for try := range maxAttachAttempts {
		if try > 0 {
			if wait.Sleep(ctx, attachRetryDelay) != nil {
				return cmp.Or(failure, ctx.Err())
			}
		}
		if err := attach(); err != nil {
			isTransient = isTransient || transientAttachErrorPattern.MatchString(err.Error())
			if !isTransient {
				return err
			}
			failure = cmp.Or(failure, err)
			continue
		}
		name, err := c.findNetworkWithUnassignedAddress(ctx, id, onlyNetwork)
		if err != nil || name == "" {
			return err
		}
		if err := detach(); err != nil {
			return err
		}
		failure = cmp.Or(failure, fmt.Errorf("the swarm has assigned it no address on the network %s", name))
	}
	return failure
}

// findNetworkWithUnassignedAddress returns the name of an overlay network on which a container has an address that
// Swarm did not assign, or "" if there is none. If onlyNetwork is not "", it checks just that network.
func (c *Client) findNetworkWithUnassignedAddress(ctx context.Context, id, onlyNetwork string) (string, error) {
	one, err := c.api.ContainerInspect(ctx, id)
	if err != nil || one.NetworkSettings == nil {
		return "", err
	}
	for name, e := range one.NetworkSettings.Networks {
		isAssigned := e.IPAMConfig != nil && e.IPAMConfig.IPv4Address+e.IPAMConfig.IPv6Address != ""
		isIgnored := onlyNetwork != "" && onlyNetwork != name
		if e.EndpointID == "" || isAssigned || isIgnored {
			continue
		}
		n, err := c.api.NetworkInspect(ctx, e.NetworkID, network.InspectOptions{})
		if err != nil {
			return name, err
		}
		if n.Driver == "overlay" && n.Scope == "swarm" {
			return name, nil
		}
	}
	return "", nil
}

// TasksWithoutNetworkEndpoints returns the names of the running task containers that have user-defined networks but no
// endpoint on any of them, keyed by service name.
func (c *Client) TasksWithoutNetworkEndpoints(ctx context.Context) (map[string][]string, error) {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{})
	names := map[string][]string{}
	for _, one := range list {
		service := one.Labels["com.docker.swarm.service.name"]
		if service == "" || len(one.Names) == 0 || one.NetworkSettings == nil {
			continue
		}
		isDetached := len(one.NetworkSettings.Networks) > 0
		for name, e := range one.NetworkSettings.Networks {
			if e.EndpointID != "" || !container.NetworkMode(name).IsUserDefined() {
				isDetached = false
				break
			}
		}
		if isDetached {
			names[service] = append(names[service], strings.TrimPrefix(one.Names[0], "/"))
		}
	}
	return names, err
}
