package engine

import (
	"cmp"
	"context"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// addSubpathsOfSharedVolumes fills in the Subpath of the volume mounts of those standalone containers that share a volume with
// another application. It inspects them, because Docker's container list does not show subpaths.
func (c *Client) addSubpathsOfSharedVolumes(ctx context.Context, list []state.LocalContainer) error {
	users := map[string][]string{}
	for _, o := range list {
		for _, m := range o.Mounts {
			users[m.Source] = lists.AppendIfAbsent(users[m.Source], cmp.Or(o.Service, o.Project, o.Name))
		}
	}
	isShared := func(m state.DataMount) bool { return m.Type == state.MountVolume && len(users[m.Source]) > 1 }
	sharing := lists.Filter(list, func(o state.LocalContainer) bool {
		return o.Service == "" && slices.ContainsFunc(o.Mounts, isShared)
	})
	inspectHostConfig := func(ctx context.Context, id string) (*container.HostConfig, error) {
		inspected, err := c.api.ContainerInspect(ctx, id)
		if errdefs.IsNotFound(err) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		return inspected.HostConfig, nil
	}
	configs, err := keepalive.Map(ctx, sharing, func(ctx context.Context, o state.LocalContainer) (*container.HostConfig, error) {
		return callWith(ctx, c, "inspect container", inspectHostConfig, o.ID)
	})
	if err != nil {
		return err
	}
	for i, o := range sharing {
		found := configs[i]
		if found == nil { // The container was removed after it was listed.
			continue
		}
		for _, m := range found.Mounts {
			isOpen := func(own state.DataMount) bool {
				return own.Source == m.Source && own.ReadOnly == m.ReadOnly && own.Subpath == ""
			}
			if at := slices.IndexFunc(o.Mounts, isOpen); at >= 0 {
				o.Mounts[at].Subpath = swarmobjects.VolumeSubpath(m)
			}
		}
	}
	return nil
}
