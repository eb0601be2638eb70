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

// creation holds the arguments with which Docker creates the container of a Definition again. It leaves out the values
// that Docker generated for the original, because they would conflict or become stale.
type creation struct {
	config *container.Config
	host   *container.HostConfig
	// endpoints holds the container's settings for each network, keyed by the network's name.
	endpoints map[string]*network.EndpointSettings
	// origin is the ID of the original container, which stays the same however often it is restored.
	origin  string
	imageID string
	// first names the network that the container is created with. The other networks are connected afterwards.
	first string
	// inherited are the mounts that the container has only through --volumes-from, as values of --volume.
	inherited []string
}

// creation returns the request that creates the container again. volumes maps the old names of anonymous volumes to
// their new names, and may be nil.
func (d Definition) creation(volumes map[string]string) (creation, error) {
	var was container.InspectResponse
	if err := json.Unmarshal(d.Container, &was); err != nil || !hasAllSections(was) {
		return creation{}, errors.New("its definition in the backup can't be read")
	}
	c := creation{config: was.Config, host: was.HostConfig, endpoints: map[string]*network.EndpointSettings{}}
	if c.config.Labels == nil {
		c.config.Labels = map[string]string{}
	}
	c.origin = inspectedOrigin(was)
	c.imageID = was.Image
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

// hasAllSections reports whether an inspected container has every section that is needed to create it again.
func hasAllSections(c container.InspectResponse) bool {
	return c.ContainerJSONBase != nil && c.Config != nil && c.HostConfig != nil && c.NetworkSettings != nil
}

// originSlack is the largest difference, in seconds, between a container's creation time and the time in its
// state.OriginLabel at which the label is still trusted.
const originSlack = 60

// originOf returns the ID of the original container from which a restore recreated this container, or id if no restore
// did. It ignores a state.OriginLabel whose time does not match created, which is a Unix time in seconds.
func originOf(id string, created int64, labels map[string]string) string {
	origin, text, _ := strings.Cut(labels[state.OriginLabel], "@")
	made, err := strconv.ParseInt(text, 10, 64)
	if err == nil && max(created-made, made-created) <= originSlack {
		return origin
	}
	return id
}

func inspectedOrigin(c container.InspectResponse) string {
	created, _ := time.Parse(time.RFC3339Nano, c.Created)
	return originOf(c.ID, created.Unix(), c.Config.Labels)
}

// nameOwners rewrites the request's references to other containers so that they use names instead of IDs.
func (c creation) nameOwners(names map[string]string) {
	named := func(mode string) string {
		if owner, is := strings.CutPrefix(mode, sharedMode); is {
			return sharedMode + cmp.Or(names[owner], owner)
		}
		return mode
	}
	h := c.host
	h.NetworkMode = container.NetworkMode(named(string(h.NetworkMode)))
	h.PidMode = container.PidMode(named(string(h.PidMode)))
	h.IpcMode = container.IpcMode(named(string(h.IpcMode)))
	for i, from := range h.VolumesFrom {
		owner, _, _ := strings.Cut(from, ":")
		h.VolumesFrom[i] = cmp.Or(names[owner], owner) + from[len(owner):]
	}
	for i, link := range h.Links { // Docker reports a link as /db:/web/alias.
		owner, alias, _ := strings.Cut(link, ":")
		h.Links[i] = strings.TrimPrefix(owner, "/") + ":" + path.Base(alias)
	}
}

// mountAnonymous makes the request mount the container's anonymous volumes by name, because Docker would otherwise
// create empty ones. names maps the volumes' old names to their new names.
func (c creation) mountAnonymous(mounted []container.MountPoint, names map[string]string) {
	for _, m := range mounted {
		if m.Type != mount.TypeVolume || !anonymous.MatchString(m.Name) {
			continue
		}
		name := cmp.Or(names[m.Name], m.Name)
		c.host.Binds = slices.DeleteFunc(c.host.Binds, func(bind string) bool {
			return strings.HasPrefix(bind, m.Name+":") || path.Clean(bind) == m.Destination
		})
		asked := lists.Pointer(c.host.Mounts, func(o *mount.Mount) bool { return path.Clean(o.Target) == m.Destination })
		if asked != nil {
			asked.Source = name
		} else {
			c.host.Mounts = append(c.host.Mounts, mount.Mount{
				Type: mount.TypeVolume, Source: name, Target: m.Destination, ReadOnly: !m.RW,
			})
		}
	}
}

// setEndpoints copies into the request the network settings that the user chose for the container. It drops the
// addresses on Swarm networks, where a requested address looks the same as an assigned one, and may belong to another
// task by now.
func (c *creation) setEndpoints(was container.InspectResponse, local []network.Summary) {
	mode := string(c.host.NetworkMode)
	if c.host.NetworkMode.IsDefault() || mode == "" {
		mode = network.NetworkBridge
	}
	//nolint:staticcheck // engines before API 1.52 report a configured address only here
	configuredMAC := c.config.MacAddress
	for key, e := range was.NetworkSettings.Networks {
		n := lists.Pointer(local, func(n *network.Summary) bool { return n.Name == key || n.ID == key })
		name := key
		asked := &network.EndpointSettings{DriverOpts: e.DriverOpts, GwPriority: e.GwPriority}
		if n != nil {
			name = n.Name
			asked.IPAMConfig = e.IPAMConfig
			if n.Driver == "macvlan" {
				asked.MacAddress = e.MacAddress
			}
		}
		if name != network.NetworkBridge {
			asked.Links = e.Links
			// Older Docker versions add the short ID and the generated hostname as aliases by themselves.
			asked.Aliases = slices.DeleteFunc(e.Aliases, func(alias string) bool {
				isIDOrHostname := strings.HasPrefix(was.ID, alias) || alias == c.config.Hostname
				return isIDOrHostname && generatedHostname.MatchString(alias)
			})
		}
		isModeItsID := len(mode) >= shortID && strings.HasPrefix(e.NetworkID, mode)
		if mode == key || mode == name || isModeItsID {
			c.first = name
			asked.MacAddress = cmp.Or(configuredMAC, asked.MacAddress)
		}
		c.endpoints[name] = asked
	}
	if names := slices.Sorted(maps.Keys(c.endpoints)); c.first == "" && len(names) > 0 {
		// The container was disconnected from the network that it was created with.
		c.first = names[0]
	}
	if c.first != "" {
		c.host.NetworkMode = container.NetworkMode(c.first)
	}
}
