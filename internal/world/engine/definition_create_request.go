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

// containerCreateRequest holds the arguments with which Docker creates the container of a Definition again. It leaves out the
// values that Docker generated for the original, because they would conflict or become stale. The exception is the
// hostname, which programs such as MongoDB and RabbitMQ record in their data.
type containerCreateRequest struct {
	config     *container.Config
	hostConfig *container.HostConfig
	// endpointsByNetworkName holds the container's settings for each network, keyed by the network's name.
	endpointsByNetworkName map[string]*network.EndpointSettings
	// originalContainerID is the ID of the original container, which stays the same however often it is restored.
	originalContainerID string
	imageID             string
	// primaryNetworkName names the network that the container is created with. The other networks are connected afterwards.
	primaryNetworkName string
	// volumesFromBinds are the mounts that the container has only through --volumes-from, as values of --volume.
	volumesFromBinds []string
}

// toCreateRequest returns the request that creates the container again. volumes maps the old names of anonymous volumes
// to their new names, and may be nil.
func (d Definition) toCreateRequest(volumes map[string]string) (containerCreateRequest, error) {
	var inspected container.InspectResponse
	if err := json.Unmarshal(d.Container, &inspected); err != nil || !hasSectionsNeededToRecreate(inspected) {
		return containerCreateRequest{}, errors.New("its definition in the backup can't be read")
	}
	c := containerCreateRequest{
		config:                 inspected.Config,
		hostConfig:             inspected.HostConfig,
		endpointsByNetworkName: map[string]*network.EndpointSettings{},
	}
	if c.config.Labels == nil {
		c.config.Labels = map[string]string{}
	}
	c.originalContainerID = originalIDOfInspected(inspected)
	c.imageID = inspected.Image
	sharesNetwork := c.hostConfig.NetworkMode.IsContainer()
	if sharesNetwork || c.hostConfig.UTSMode.IsHost() {
		c.config.Hostname = ""
	}
	if sharesNetwork {
		c.config.Domainname, c.config.ExposedPorts = "", nil
	}
	c.replaceContainerIDsWithNames(d.Owners)
	c.mountAnonymousVolumesByName(inspected.Mounts, volumes)
	c.volumesFromBinds = volumesFromBinds(c.hostConfig, inspected.Mounts)
	c.copyUserNetworkSettings(inspected, d.Networks)
	return c, nil
}

// resolveFormerNodeHostname lets a container on the host's network resolve the hostname that it has inherited from a
// host of another name. That name would otherwise be unknown, or lead to the former host.
func (c containerCreateRequest) resolveFormerNodeHostname(former, current string) {
	isInherited := c.hostConfig.NetworkMode.IsHost() && former != "" && c.config.Hostname == former
	entry := former + ":127.0.0.1"
	if isInherited && former != current && !slices.Contains(c.hostConfig.ExtraHosts, entry) {
		c.hostConfig.ExtraHosts = append(c.hostConfig.ExtraHosts, entry)
	}
}

// hasSectionsNeededToRecreate reports whether an inspected container has every section that is needed to create it again.
func hasSectionsNeededToRecreate(c container.InspectResponse) bool {
	return c.ContainerJSONBase != nil && c.Config != nil && c.HostConfig != nil && c.NetworkSettings != nil
}

// originLabelToleranceSeconds is the largest difference, in seconds, between a container's creation time and the time
// in its state.ContainerOriginLabel at which the label is still trusted.
const originLabelToleranceSeconds = 60

// originalContainerID returns the ID of the original container from which a restore recreated this container, or id if
// no restore did. It ignores a state.ContainerOriginLabel whose time does not match created, which is a Unix time in seconds.
func originalContainerID(id string, created int64, labels map[string]string) string {
	origin, text, _ := strings.Cut(labels[state.ContainerOriginLabel], "@")
	made, err := strconv.ParseInt(text, 10, 64)
	if err == nil && max(created-made, made-created) <= originLabelToleranceSeconds {
		return origin
	}
	return id
}

func originalIDOfInspected(c container.InspectResponse) string {
	created, _ := time.Parse(time.RFC3339Nano, c.Created)
	return originalContainerID(c.ID, created.Unix(), c.Config.Labels)
}

// replaceContainerIDsWithNames rewrites the request's references to other containers so that they use names instead of
// IDs.
func (c containerCreateRequest) replaceContainerIDsWithNames(names map[string]string) {
	named := func(mode string) string {
		if owner, is := strings.CutPrefix(mode, containerModePrefix); is {
			return containerModePrefix + cmp.Or(names[owner], owner)
		}
		return mode
	}
	h := c.hostConfig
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

// mountAnonymousVolumesByName makes the request mount the container's anonymous volumes by name, because Docker would
// otherwise create empty ones. names maps the volumes' old names to their new names.
func (c containerCreateRequest) mountAnonymousVolumesByName(mounted []container.MountPoint, names map[string]string) {
	for _, m := range mounted {
		if m.Type != mount.TypeVolume || !anonymous.MatchString(m.Name) {
			continue
		}
		name := cmp.Or(names[m.Name], m.Name)
		c.hostConfig.Binds = slices.DeleteFunc(c.hostConfig.Binds, func(bind string) bool {
			return strings.HasPrefix(bind, m.Name+":") || path.Clean(bind) == m.Destination
		})
		asked := lists.FindPointer(c.hostConfig.Mounts, func(o *mount.Mount) bool {
			return path.Clean(o.Target) == m.Destination
		})
		if asked != nil {
			asked.Source = name
		} else {
			c.hostConfig.Mounts = append(c.hostConfig.Mounts, mount.Mount{
				Type: mount.TypeVolume, Source: name, Target: m.Destination, ReadOnly: !m.RW,
			})
		}
	}
}

// copyUserNetworkSettings copies into the request the network settings that the user chose for the container. It drops the
// addresses on Swarm networks, where a requested address looks the same as an assigned one, and may belong to another
// task by now.
func (c *containerCreateRequest) copyUserNetworkSettings(was container.InspectResponse, local []network.Summary) {
	mode := string(c.hostConfig.NetworkMode)
	if c.hostConfig.NetworkMode.IsDefault() || mode == "" {
		mode = network.NetworkBridge
	}
	//nolint:staticcheck // engines before API 1.52 report a configured address only here
	configuredMAC := c.config.MacAddress
	for key, e := range was.NetworkSettings.Networks {
		n := lists.FindPointer(local, func(n *network.Summary) bool { return n.Name == key || n.ID == key })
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
				return isIDOrHostname && generatedHostnamePattern.MatchString(alias)
			})
		}
		isModeItsID := len(mode) >= shortIDLength && strings.HasPrefix(e.NetworkID, mode)
		if mode == key || mode == name || isModeItsID {
			c.primaryNetworkName = name
			asked.MacAddress = cmp.Or(configuredMAC, asked.MacAddress)
		}
		c.endpointsByNetworkName[name] = asked
	}
	if names := slices.Sorted(maps.Keys(c.endpointsByNetworkName)); c.primaryNetworkName == "" && len(names) > 0 {
		// The container was disconnected from the network that it was created with.
		c.primaryNetworkName = names[0]
	}
	if c.primaryNetworkName != "" {
		c.hostConfig.NetworkMode = container.NetworkMode(c.primaryNetworkName)
	}
}
