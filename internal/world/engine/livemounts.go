package engine

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// RunningContainerMounts returns the mounts of the running containers that are backed by a host directory and that isWanted
// accepts.
func (c *Client) RunningContainerMounts(
	ctx context.Context, isWanted func(state.LiveMount) bool,
) (mounts []state.LiveMount, _ error) {
	var containers []container.Summary
	var volumes volume.ListResponse
	err := keepalive.Pipeline(ctx,
		callInto(&containers, c, "list containers", c.api.ContainerList, container.ListOptions{}),
		callInto(&volumes, c, "list volumes", c.api.VolumeList, volume.ListOptions{}),
	)
	if err != nil {
		return nil, err
	}
	wantedOf := func(o container.Summary) []state.LiveMount {
		return lists.Filter(hostBackedMounts(o, volumes.Volumes), isWanted)
	}
	containers = slices.DeleteFunc(containers, func(o container.Summary) bool { return isHolderContainer(o) || len(wantedOf(o)) == 0 })
	inspected, err := keepalive.Map(ctx, containers, func(ctx context.Context, o container.Summary) (*container.InspectResponse, error) {
		one, err := callWith(ctx, c, "inspect container", c.api.ContainerInspect, o.ID)
		if errdefs.IsNotFound(err) {
			return nil, nil
		}
		return &one, err
	})
	if err != nil {
		return nil, err
	}
	for i, one := range inspected {
		if one == nil {
			continue
		}
		for _, m := range wantedOf(containers[i]) {
			asked := lists.Find(one.HostConfig.Mounts, func(asked mount.Mount) bool {
				return path.Clean(asked.Target) == m.Target
			})
			if asked.VolumeOptions != nil {
				m.Subpath = asked.VolumeOptions.Subpath
				m.Path = path.Join(m.Path, m.Subpath)
			}
			// If the start time can't be parsed, every change to the files is attributed to the container.
			m.StartedAt, _ = time.Parse(time.RFC3339Nano, one.State.StartedAt)
			m.Container = strings.TrimPrefix(one.Name, "/")
			m.Process = one.State.Pid
			mounts = append(mounts, m)
		}
	}
	return mounts, nil
}

// hostBackedMounts returns those mounts of a container that are backed by a directory on its host.
func hostBackedMounts(o container.Summary, volumes []*volume.Volume) (mounts []state.LiveMount) {
	for _, m := range o.Mounts {
		live := state.LiveMount{
			Service: o.Labels[labelServiceName], Volume: m.Name, Path: m.Source, Target: m.Destination, IsWritable: m.RW,
		}
		if m.Type == mount.TypeVolume {
			v := lists.Find(volumes, func(v *volume.Volume) bool {
				return v != nil && v.Name == m.Name && v.Driver == "local"
			})
			live.Path = ""
			if v != nil && len(v.Options) == 0 {
				live.Path = v.Mountpoint
				live.IsPlainVolume = true
			} else if v != nil {
				live.Path = state.BindDevice(v.Options)
			}
		}
		if path.IsAbs(live.Path) {
			mounts = append(mounts, live)
		}
	}
	return mounts
}
