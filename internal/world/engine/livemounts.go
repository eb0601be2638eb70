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
)

// RunningContainerMounts returns the mounts of the running containers that are backed by a host directory and that isWanted
// accepts.
func (c *Client) RunningContainerMounts(
	ctx context.Context, isWanted func(state.LiveMount) bool,
) (mounts []state.LiveMount, _ error) {
	containers, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{})
	if err != nil {
		return nil, err
	}
	volumes, err := callWith(ctx, c, "list volumes", c.api.VolumeList, volume.ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, o := range slices.DeleteFunc(containers, isHolderContainer) {
		wanted := lists.Filter(hostBackedMounts(o, volumes.Volumes), isWanted)
		if len(wanted) == 0 {
			continue
		}
		one, err := callWith(ctx, c, "inspect container", c.api.ContainerInspect, o.ID)
		if errdefs.IsNotFound(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		for _, m := range wanted {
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
