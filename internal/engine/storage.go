package engine

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/swarmobjects"
)

// Storage lists the engine's named volumes, containers and images. Its Paths are left to the caller.
func (c *Client) Storage(ctx context.Context) (state.Storage, error) {
	var s state.Storage
	volumes, err := call(ctx, c, "list volumes", func(ctx context.Context) (volume.ListResponse, error) {
		return c.api.VolumeList(ctx, volume.ListOptions{})
	})
	if err != nil {
		return s, err
	}
	containers, err := call(ctx, c, "list containers", func(ctx context.Context) ([]container.Summary, error) {
		return c.api.ContainerList(ctx, container.ListOptions{All: true})
	})
	if err != nil {
		return s, err
	}
	images, err := call(ctx, c, "list images", func(ctx context.Context) ([]image.Summary, error) {
		return c.api.ImageList(ctx, image.ListOptions{})
	})
	if err != nil {
		return s, err
	}
	for _, v := range volumes.Volumes {
		if v != nil && v.ClusterVolume == nil && !anonymous.MatchString(v.Name) {
			s.Volumes = append(s.Volumes, localVolume(v))
		}
	}
	for _, o := range containers {
		if o.Labels[LabelRecovery] == "" && !isHolder(o) {
			s.Containers = append(s.Containers, localContainer(o))
		}
	}
	for _, i := range images {
		s.Images = append(s.Images, state.LocalImage{ID: i.ID, Tags: references(i.RepoTags), Digests: references(i.RepoDigests), Bytes: i.Size})
	}
	slices.SortFunc(s.Volumes, func(a, b state.LocalVolume) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Containers, func(a, b state.LocalContainer) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Images, func(a, b state.LocalImage) int { return cmp.Compare(a.ID, b.ID) })
	return s, nil
}

// references leaves out the "<none>" that older engines list.
func references(list []string) []string {
	return slices.Sorted(slices.Values(slices.DeleteFunc(list, func(r string) bool { return strings.HasPrefix(r, "<none>") })))
}

// networkDrivers are in the names of plugins that keep a volume on a server, whatever scope they report.
var networkDrivers = []string{"rclone", "sshfs", "gluster", "ceph", "nfs", "cifs", "s3fs", "juicefs", "seaweedfs"}

func localVolume(v *volume.Volume) state.LocalVolume {
	out := state.LocalVolume{Name: v.Name, Driver: v.Driver, Mountpoint: v.Mountpoint, Excluded: state.OptsOut(v.Labels)}
	if v.Driver == "local" {
		out.Type, out.Device, out.Shared = v.Options["type"], state.BindDevice(v.Options), swarmobjects.DriverOnServer(v.Driver, v.Options)
		return out
	}
	// Where that is in doubt each node's is read: a copy too many costs less than one too few.
	out.Shared = v.Scope == "global" || slices.ContainsFunc(networkDrivers, func(name string) bool { return strings.Contains(v.Driver, name) })
	return out
}

// healthStatus matches the status of a container with a health check. Before API 1.52 a listing has no field for that.
var healthStatus = regexp.MustCompile(`\((healthy|unhealthy|health: starting)\)$`)

func localContainer(s container.Summary) state.LocalContainer {
	c := state.LocalContainer{ID: s.ID, Name: nameOf(s), Service: s.Labels[labelServiceName], Excluded: state.OptsOut(s.Labels), Image: s.Image, ImageID: s.ImageID,
		Running: s.State == container.StateRunning || s.State == container.StatePaused,
		Stack:   s.Labels[state.StackLabel], Project: s.Labels[state.ProjectLabel], HealthCheck: healthStatus.MatchString(s.Status)}
	for _, m := range s.Mounts {
		switch {
		case m.Type == mount.TypeVolume && m.Name != "" && !anonymous.MatchString(m.Name):
			c.Mounts = append(c.Mounts, state.DataMount{Type: state.MountVolume, Source: m.Name, ReadOnly: !m.RW})
		case m.Type == mount.TypeBind:
			c.Mounts = append(c.Mounts, state.DataMount{Type: state.MountBind, Source: path.Clean(m.Source), ReadOnly: !m.RW})
		}
	}
	slices.SortFunc(c.Mounts, func(a, b state.DataMount) int { return cmp.Compare(a.Source, b.Source) })
	return c
}
