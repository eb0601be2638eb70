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

// Attachments returns who is on which user-defined network, in a live swarm or in a backup. The containers' keys are state.ContainerID.
func Attachments(objects *swarmobjects.Objects, containers map[string]Definition) (all []state.Attachment) {
	for _, s := range objects.Services {
		for _, at := range networksOf(&s.Spec) {
			if objects.Predefined[at.Target] == "" {
				all = append(all, state.Attachment{Name: s.Spec.Name, Application: cmp.Or(s.Spec.Labels[state.StackLabel], s.Spec.Name),
					Network: cmp.Or(objects.NetworkName(at.Target), at.Target), Aliases: at.Aliases})
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(containers)) {
		name, node := state.SplitContainerID(id)
		asked, _ := containers[id].creation(nil) // a definition that can't be read has no endpoints
		for _, key := range slices.Sorted(maps.Keys(asked.endpoints)) {
			if e := asked.endpoints[key]; container.NetworkMode(key).IsUserDefined() {
				fixed := cmp.Or(e.IPAMConfig, &network.EndpointIPAMConfig{})
				all = append(all, state.Attachment{Name: name, Node: node, Application: cmp.Or(asked.config.Labels[state.ProjectLabel], name),
					Network: cmp.Or(objects.NetworkName(key), key), Aliases: e.Aliases, IPv4: fixed.IPv4Address, IPv6: fixed.IPv6Address,
					Local: slices.ContainsFunc(containers[id].Networks, func(n network.Summary) bool { return n.Name == key })})
			}
		}
	}
	return all
}

func networksOf(spec *swarm.ServiceSpec) []swarm.NetworkAttachmentConfig {
	if len(spec.TaskTemplate.Networks) > 0 {
		return spec.TaskTemplate.Networks
	}
	return spec.Networks //nolint:staticcheck // older services have them there
}

// ConnectService adds a network to a service that lacks it. The swarm replaces the service's tasks.
func (c *Client) ConnectService(ctx context.Context, a state.Attachment) error {
	found, err := call(ctx, c, "inspect network", func(ctx context.Context) (network.Inspect, error) {
		return c.api.NetworkInspect(ctx, a.Network, network.InspectOptions{Scope: "swarm"})
	})
	if err != nil {
		return err
	}
	return c.rescale(ctx, "connect a service", a.Name, func(spec *swarm.ServiceSpec) error {
		if slices.ContainsFunc(networksOf(spec), func(at swarm.NetworkAttachmentConfig) bool { return at.Target == found.ID }) {
			return errUnchanged
		}
		spec.TaskTemplate.Networks = append(slices.Clone(networksOf(spec)), swarm.NetworkAttachmentConfig{Target: found.ID, Aliases: a.Aliases})
		return nil
	})
}

// ConnectContainer adds a network to a container that lacks it, without a restart.
func (c *Client) ConnectContainer(ctx context.Context, a state.Attachment) error {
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
		return c.attachChecked(ctx, a.Name, a.Network, connect, func() error { return c.api.NetworkDisconnect(ctx, a.Network, a.Name, false) })
	})
}

// startContainer starts a container unless it runs, and checks its addresses either way.
func (c *Client) startContainer(ctx context.Context, one container.InspectResponse) error {
	isRunning := one.State.Running
	return c.do(ctx, "start container", func(ctx context.Context) error {
		start := func() error {
			if isRunning {
				return nil
			}
			return c.startInAnyOrder(ctx, one)
		}
		return c.attachChecked(ctx, one.ID, "", start, func() error {
			isRunning = false
			return c.api.ContainerStop(ctx, one.ID, container.StopOptions{})
		})
	})
}

// triesPerNetwork leaves a chance of less than one in a million that no try begins with a given network.
const triesPerNetwork = 40

// startInAnyOrder repeats a start that fails by the order of the networks. The engine connects them in a random order,
// and an overlay that is the network mode has to come first unless the node has it already. A failed try does not run
// the container's command, but its process ends like any other, so the next try waits for attachPause.
func (c *Client) startInAnyOrder(ctx context.Context, one container.InspectResponse) error {
	for try := 1; ; try++ {
		err := c.api.ContainerStart(ctx, one.ID, container.StartOptions{})
		if err == nil || !modeComesLate.MatchString(err.Error()) || try >= triesPerNetwork*len(one.NetworkSettings.Networks) {
			return err
		}
		if wait.Sleep(ctx, attachPause) != nil {
			return err
		}
	}
}

var modeComesLate = regexp.MustCompile(`could not find a network matching network mode`)

// attachTries is even, so that the try after each time-out clears the engine's record of it.
const attachTries = 4

// attachPause lets the engine handle the end of a failed start's process. Docker 28 takes a late end for that of the
// next process, restarts the container, and so causes the next late end. Tests replace the value.
var attachPause = 2 * time.Second

// passingAttachFailure matches a time-out, and an overlay that the engine has dropped during the attachment because
// its last other user has left. The next try makes that overlay again.
var passingAttachFailure = regexp.MustCompile(`attaching to network failed|network \S+ not found|after successful attachment`)

// attachChecked repeats attach until the swarm has assigned the container's address on a network, or for "" on all.
// After an attachment has timed out, an engine skips the managers at the next try, and takes an address that may be a
// service's. Only detach makes it ask them again.
func (c *Client) attachChecked(ctx context.Context, id, only string, attach, detach func() error) (failure error) {
	mayPass := false
	for try := range attachTries {
		if try > 0 {
			if wait.Sleep(ctx, attachPause) != nil {
				return cmp.Or(failure, ctx.Err())
			}
		}
		if err := attach(); err != nil {
			if mayPass = mayPass || passingAttachFailure.MatchString(err.Error()); !mayPass {
				return err
			}
			failure = cmp.Or(failure, err)
			continue
		}
		name, err := c.unassignedNetwork(ctx, id, only)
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

// unassignedNetwork returns an overlay network on which a container has an address that the swarm does not know, or "".
func (c *Client) unassignedNetwork(ctx context.Context, id, only string) (string, error) {
	one, err := c.api.ContainerInspect(ctx, id)
	if err != nil || one.NetworkSettings == nil {
		return "", err
	}
	for name, e := range one.NetworkSettings.Networks {
		isAssigned := e.IPAMConfig != nil && e.IPAMConfig.IPv4Address+e.IPAMConfig.IPv6Address != ""
		if e.EndpointID == "" || isAssigned || cmp.Or(only, name) != name {
			continue
		}
		if n, err := c.api.NetworkInspect(ctx, e.NetworkID, network.InspectOptions{}); err != nil || n.Driver == "overlay" && n.Scope == "swarm" {
			return name, err
		}
	}
	return "", nil
}

// DetachedTasks returns the names of the running containers of tasks that have networks and no endpoint, by their services.
func (c *Client) DetachedTasks(ctx context.Context) (map[string][]string, error) {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{})
	names := map[string][]string{}
	for _, one := range list {
		service := one.Labels["com.docker.swarm.service.name"]
		if service == "" || len(one.Names) == 0 || one.NetworkSettings == nil {
			continue
		}
		isDetached := len(one.NetworkSettings.Networks) > 0
		for name, e := range one.NetworkSettings.Networks {
			isDetached = isDetached && e.EndpointID == "" && container.NetworkMode(name).IsUserDefined()
		}
		if isDetached {
			names[service] = append(names[service], strings.TrimPrefix(one.Names[0], "/"))
		}
	}
	return names, err
}
