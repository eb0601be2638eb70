package engine

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
)

// volumesFromBinds returns the mounts that a container has only through --volumes-from, formatted as values of
// --volume.
func volumesFromBinds(h *container.HostConfig, mounted []container.MountPoint) (binds []string) {
	if len(h.VolumesFrom) == 0 {
		return nil
	}
	for _, m := range mounted {
		if declaresMountAt(h, m.Destination) {
			continue
		}
		access := "ro"
		if m.RW {
			access = "rw"
		}
		switch {
		case m.Type == mount.TypeVolume:
			binds = append(binds, m.Name+":"+m.Destination+":"+access)
		case m.Type == mount.TypeBind && (m.Propagation == "" || m.Propagation == mount.PropagationRPrivate):
			binds = append(binds, m.Source+":"+m.Destination+":"+access)
		case m.Type == mount.TypeBind:
			binds = append(binds, m.Source+":"+m.Destination+":"+access+","+string(m.Propagation))
		}
	}
	return binds
}

func declaresMountAt(h *container.HostConfig, target string) bool {
	isBind := func(bind string) bool {
		parts := strings.Split(bind, ":")
		return len(parts) > 1 && path.Clean(parts[1]) == target
	}
	isMount := func(m mount.Mount) bool { return path.Clean(m.Target) == target }
	_, isTmpfs := h.Tmpfs[target]
	return isTmpfs || slices.ContainsFunc(h.Binds, isBind) || slices.ContainsFunc(h.Mounts, isMount)
}

// replaceMissingVolumesFrom changes a create request to mount the inherited volumes directly if a container in its
// --volumes-from no longer exists. Docker does not record which of several containers a mount came from, so all
// inherited mounts are added.
func (c *Client) replaceMissingVolumesFrom(ctx context.Context, asked containerCreateRequest) error {
	var existing []string
	for _, from := range asked.hostConfig.VolumesFrom {
		owner, _, _ := strings.Cut(from, ":")
		if _, err := c.api.ContainerInspect(ctx, owner); err == nil {
			existing = append(existing, from)
		} else if !errdefs.IsNotFound(err) {
			return err
		}
	}
	if len(existing) < len(asked.hostConfig.VolumesFrom) {
		asked.hostConfig.VolumesFrom = existing
		asked.hostConfig.Binds = append(asked.hostConfig.Binds, asked.volumesFromBinds...)
	}
	return nil
}
