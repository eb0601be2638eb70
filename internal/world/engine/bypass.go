package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// bridgeNameOption gives a bridge another name than those which a seal looks for.
const bridgeNameOption = "com.docker.network.bridge.name"

// hostAccess is what a service or a container has of its host.
type hostAccess struct {
	isPrivileged, hasHostProcesses bool
	capabilities                   []string
	// paths are the sources of its bind mounts. A socket also works through a read-only one.
	paths    []string
	networks []network.Summary
}

// meansOfBypass returns a phrase on what lets the workload connect past the host's packet filter, or "".
func (a hostAccess) meansOfBypass() string {
	for _, n := range a.networks {
		name := n.Options[bridgeNameOption]
		isFiltered := n.Driver == network.NetworkBridge && (name == "" || strings.HasPrefix(name, "docker"))
		switch {
		case n.Name == network.NetworkHost:
			return "the host's network"
		case !isFiltered && n.Driver != "overlay" && n.Name != network.NetworkNone:
			return "the network " + n.Name + ", which the seal does not cover"
		}
	}
	for _, source := range a.paths {
		if leadsToEngine(path.Clean(source)) {
			return "Docker's socket"
		}
	}
	for _, name := range a.capabilities {
		name = strings.TrimPrefix(strings.ToUpper(name), "CAP_")
		if slices.Contains([]string{"ALL", "SYS_ADMIN", "SYS_MODULE", "SYS_RAWIO"}, name) {
			return "the capability " + name
		}
	}
	switch {
	case a.isPrivileged:
		return "privileged mode"
	case a.hasHostProcesses:
		return "the host's processes"
	}
	return ""
}

// leadsToEngine reports whether a path of the host is, or contains, the socket of Docker or of containerd.
func leadsToEngine(source string) bool {
	directories := []string{"/", "/var", "/run", "/var/run", "/run/containerd", "/var/run/containerd", "/run/docker", "/var/run/docker"}
	return slices.Contains(directories, source) || slices.Contains([]string{"docker.sock", "containerd.sock"}, path.Base(source))
}

func accessOfService(spec swarm.ServiceSpec, objects *swarmobjects.Objects) (a hostAccess) {
	c := spec.TaskTemplate.ContainerSpec
	if c == nil { // a plugin
		return hostAccess{isPrivileged: true}
	}
	a.capabilities = c.CapabilityAdd
	for _, m := range lists.Filter(c.Mounts, func(m mount.Mount) bool { return m.Type == mount.TypeBind }) {
		a.paths = append(a.paths, m.Source)
	}
	//nolint:staticcheck // older services have their networks in ServiceSpec.Networks
	for _, at := range slices.Concat(spec.TaskTemplate.Networks, spec.Networks) {
		n := lists.Find(objects.Networks, func(n network.Inspect) bool { return n.ID == at.Target || n.Name == at.Target })
		if n.Name == "" {
			name := cmp.Or(objects.Predefined[at.Target], at.Target)
			n = network.Inspect{Name: name, Driver: network.NetworkBridge}
		}
		a.networks = append(a.networks, n)
	}
	return a
}

// accessOfContainer needs the networks that are local to the container's node. Any other is an overlay network.
func accessOfContainer(c container.InspectResponse, local []network.Summary) (a hostAccess) {
	if c.ContainerJSONBase == nil || c.HostConfig == nil {
		return a
	}
	h := c.HostConfig
	a = hostAccess{isPrivileged: h.Privileged, hasHostProcesses: h.PidMode.IsHost(), capabilities: h.CapAdd}
	for _, m := range lists.Filter(c.Mounts, func(m container.MountPoint) bool { return m.Type == mount.TypeBind }) {
		a.paths = append(a.paths, m.Source)
	}
	if h.NetworkMode.IsHost() {
		a.networks = []network.Summary{{Name: network.NetworkHost}}
	} else if c.NetworkSettings != nil {
		a.networks = lists.Filter(local, func(n network.Summary) bool { return c.NetworkSettings.Networks[n.Name] != nil })
	}
	return a
}

// inspected returns the container of a definition, or its zero value if that is unreadable.
func (d Definition) inspected() (c container.InspectResponse) {
	_ = json.Unmarshal(d.Container, &c) // No restore can create such a container.
	return c
}

// RunningBypasses returns the services and containers that run on the engine, and that a seal can't hold.
func (c *Client) RunningBypasses(ctx context.Context) ([]state.Bypass, error) {
	return call(ctx, c, "inspect containers", func(ctx context.Context) (found []state.Bypass, _ error) {
		networks, err := c.api.NetworkList(ctx, network.ListOptions{})
		if err != nil {
			return nil, err
		}
		running, err := c.api.ContainerList(ctx, container.ListOptions{})
		if err != nil {
			return nil, err
		}
		for _, s := range lists.Filter(running, func(s container.Summary) bool { return s.Labels[state.HolderLabel] == "" }) {
			inspected, err := c.api.ContainerInspect(ctx, s.ID)
			if err != nil && !errdefs.IsNotFound(err) {
				return nil, err
			}
			id := state.ContainerIDPrefix + "." + nameOf(s)
			if service := s.Labels["com.docker.swarm.service.name"]; service != "" {
				id = "service." + service
			}
			if means := accessOfContainer(inspected, networks).meansOfBypass(); means != "" {
				found = lists.AppendIfAbsent(found, state.Bypass{ID: id, Means: means})
			}
		}
		return found, nil
	})
}
