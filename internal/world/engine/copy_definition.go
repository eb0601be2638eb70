package engine

import (
	"encoding/json"
	"slices"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/base/lists"
)

// ForCopy returns a container's definition with only local volumes and bridge networks. Other drivers may lead to the
// original's live data, or take its addresses.
func (d Definition) ForCopy() Definition {
	d.Volumes = lists.Map(d.Volumes, func(v volume.Volume) volume.Volume {
		return volume.Volume{Name: v.Name, Labels: v.Labels}
	})
	d.Networks = lists.Map(d.Networks, func(n network.Summary) network.Summary {
		if n.Driver == network.NetworkBridge {
			return n
		}
		return isolatedNetwork(n, network.NetworkBridge)
	})
	var c container.InspectResponse
	if json.Unmarshal(d.Container, &c) != nil || c.ContainerJSONBase == nil || c.HostConfig == nil {
		return d
	}
	hasDriver := func(m mount.Mount) bool { return m.VolumeOptions != nil && m.VolumeOptions.DriverConfig != nil }
	if c.HostConfig.VolumeDriver == "" && !slices.ContainsFunc(c.HostConfig.Mounts, hasDriver) {
		return d
	}
	c.HostConfig.VolumeDriver = ""
	for _, m := range lists.Filter(c.HostConfig.Mounts, hasDriver) {
		m.VolumeOptions.DriverConfig = nil
	}
	d.Container, _ = json.Marshal(c) // cannot fail, because the value was decoded before
	return d
}
