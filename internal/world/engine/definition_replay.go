package engine

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// creation is a Definition as an engine takes it. An engine reports more than was asked for: what it has generated
// would collide or go stale.
type creation struct {
	config          *container.Config
	host            *container.HostConfig
	endpoints       map[string]*network.EndpointSettings // by the names of their networks
	origin, imageID string
	first           string   // the network that it is made with
	inherited       []string // see inheritedBinds
}

// creation returns the request that makes the container again. volumes has the new names of anonymous volumes.
func (d Definition) creation(volumes map[string]string) (creation, error) {
	var was container.InspectResponse
	if err := json.Unmarshal(d.Container, &was); err != nil || was.ContainerJSONBase == nil || was.Config == nil || was.HostConfig == nil || was.NetworkSettings == nil {
		return creation{}, errors.New("its definition in the backup can't be read")
	}
	c := creation{config: was.Config, host: was.HostConfig, endpoints: map[string]*network.EndpointSettings{}}
	if c.config.Labels == nil {
		c.config.Labels = map[string]string{}
	}
	c.origin, c.imageID = inspectedOrigin(was), was.Image
	isGuest := c.host.NetworkMode.IsContainer()
	if isGuest || c.host.UTSMode.IsHost() || strings.HasPrefix(was.ID, c.config.Hostname) {
		c.config.Hostname = ""
	}
	if isGuest {
		c.config.Domainname, c.config.ExposedPorts = "", nil
	}
	c.nameOwners(d.Owners)
	c.mountAnonymous(was.Mounts, volumes)
	c.inherited = inheritedBinds(c.host, was.Mounts)
	c.setEndpoints(was, d.Networks)
	return c, nil
}

// originSlack is how many seconds may lie between the time in a container's OriginLabel and its creation.
const originSlack = 60

// originOf returns LocalContainer.Origin of a container that was created at a time in seconds.
func originOf(id string, created int64, labels map[string]string) string {
	origin, text, _ := strings.Cut(labels[state.OriginLabel], "@")
	if made, err := strconv.ParseInt(text, 10, 64); err == nil && max(created-made, made-created) <= originSlack {
		return origin
	}
	return id
}

func inspectedOrigin(c container.InspectResponse) string {
	created, _ := time.Parse(time.RFC3339Nano, c.Created)
	return originOf(c.ID, created.Unix(), c.Config.Labels)
}

// nameOwners replaces the IDs of other containers by their names.
func (c creation) nameOwners(names map[string]string) {
	named := func(mode string) string {
		if owner, is := strings.CutPrefix(mode, sharedMode); is {
			return sharedMode + cmp.Or(names[owner], owner)
		}
		return mode
	}
	h := c.host
	h.NetworkMode = container.NetworkMode(named(string(h.NetworkMode)))
	h.PidMode, h.IpcMode = container.PidMode(named(string(h.PidMode))), container.IpcMode(named(string(h.IpcMode)))
	for i, from := range h.VolumesFrom {
		owner, _, _ := strings.Cut(from, ":")
		h.VolumesFrom[i] = cmp.Or(names[owner], owner) + from[len(owner):]
	}
	for i, link := range h.Links { // reported as /db:/web/alias
		owner, alias, _ := strings.Cut(link, ":")
		h.Links[i] = strings.TrimPrefix(owner, "/") + ":" + path.Base(alias)
	}
}

// mountAnonymous names the anonymous volumes, for which the engine would make empty ones.
func (c creation) mountAnonymous(mounted []container.MountPoint, names map[string]string) {
	for _, m := range mounted {
		if m.Type != mount.TypeVolume || !anonymous.MatchString(m.Name) {
			continue
		}
		name := cmp.Or(names[m.Name], m.Name)
		c.host.Binds = slices.DeleteFunc(c.host.Binds, func(bind string) bool {
			return strings.HasPrefix(bind, m.Name+":") || path.Clean(bind) == m.Destination
		})
		if asked := lists.Pointer(c.host.Mounts, func(o *mount.Mount) bool { return path.Clean(o.Target) == m.Destination }); asked != nil {
			asked.Source = name
		} else {
			c.host.Mounts = append(c.host.Mounts, mount.Mount{Type: mount.TypeVolume, Source: name, Target: m.Destination, ReadOnly: !m.RW})
		}
	}
}

// setEndpoints keeps what was asked for of each network. On a swarm's network an address that was asked for can't be
// told from one that was assigned, and may be another task's by now.
func (c *creation) setEndpoints(was container.InspectResponse, local []network.Summary) {
	mode := string(c.host.NetworkMode)
	if c.host.NetworkMode.IsDefault() || mode == "" {
		mode = network.NetworkBridge
	}
	configuredMAC := c.config.MacAddress //nolint:staticcheck // engines before API 1.52 report a configured address only here
	for key, e := range was.NetworkSettings.Networks {
		n := lists.Pointer(local, func(n *network.Summary) bool { return n.Name == key || n.ID == key })
		name, asked := key, &network.EndpointSettings{DriverOpts: e.DriverOpts, GwPriority: e.GwPriority}
		if n != nil {
			name, asked.IPAMConfig = n.Name, e.IPAMConfig
			if n.Driver == "macvlan" {
				asked.MacAddress = e.MacAddress
			}
		}
		if name != network.NetworkBridge {
			asked.Links = e.Links
			asked.Aliases = slices.DeleteFunc(e.Aliases, func(alias string) bool { // older engines add these themselves
				return generatedHostname.MatchString(alias) && (strings.HasPrefix(was.ID, alias) || alias == c.config.Hostname)
			})
		}
		if isFirst := mode == key || mode == name || len(mode) >= shortID && strings.HasPrefix(e.NetworkID, mode); isFirst {
			c.first, asked.MacAddress = name, cmp.Or(configuredMAC, asked.MacAddress)
		}
		c.endpoints[name] = asked
	}
	if names := slices.Sorted(maps.Keys(c.endpoints)); c.first == "" && len(names) > 0 { // it was disconnected from its first network
		c.first = names[0]
	}
	if c.first != "" {
		c.host.NetworkMode = container.NetworkMode(c.first)
	}
}
