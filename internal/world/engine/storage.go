package engine

import (
	"cmp"
	"context"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Storage lists the engine's volumes, containers and images. Its Paths are left to the caller.
func (c *Client) Storage(ctx context.Context) (state.Storage, error) {
	var s state.Storage
	// Containers come first, so that the volumes and the image of a new one are listed too.
	containers, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	if err != nil {
		return s, err
	}
	volumes, err := callWith(ctx, c, "list volumes", c.api.VolumeList, volume.ListOptions{})
	if err != nil {
		return s, err
	}
	images, err := callWith(ctx, c, "list images", c.listImages, containers)
	if err != nil {
		return s, err
	}
	isMounted, devices := map[string]bool{}, map[string]string{}
	for _, v := range volumes.Volumes {
		if v != nil {
			devices[v.Name] = localVolume(v).Device
		}
	}
	for _, o := range containers {
		if o.Labels[LabelRecovery] != "" || isHolder(o) {
			continue
		}
		isTemporary, err := c.isTemporary(ctx, o)
		if err != nil {
			return s, err
		}
		one := localContainer(o, isTemporary)
		for i, m := range one.Mounts {
			isMounted[m.Source], one.Mounts[i].Device = true, devices[m.Source]
		}
		s.Containers = append(s.Containers, one)
	}
	if err := c.addSubpaths(ctx, s.Containers); err != nil {
		return s, err
	}
	for _, v := range volumes.Volumes {
		if v != nil && v.ClusterVolume == nil && (isMounted[v.Name] || !anonymous.MatchString(v.Name)) {
			s.Volumes = append(s.Volumes, localVolume(v))
		}
	}
	s.Images = append(s.Images, lists.Map(images, listedImage)...)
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
	out := state.LocalVolume{Name: v.Name, Driver: v.Driver, Mountpoint: v.Mountpoint, Excluded: state.OptsOut(v.Labels), MayShrink: v.Labels[state.MayShrinkLabel]}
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

// stoppedStatus matches a container that has ended well, by a signal to stop, or with its host.
var stoppedStatus = regexp.MustCompile(`^Exited \((0|130|137|143|255)\)`)

// isTemporary returns LocalContainer.Temporary. A listing does not show which containers are removed when they end.
func (c *Client) isTemporary(ctx context.Context, s container.Summary) (bool, error) {
	switch {
	case s.Labels[labelServiceName] != "":
		return false, nil
	case s.Labels[composeOneOff] == "True" || s.State == container.StateRemoving:
		return true, nil
	case state.IsLeftByRestore(nameOf(s)): // unless somebody has put it to use
		return s.State != container.StateRunning, nil
	case s.Labels[composeService] != "" || s.State == container.StateExited:
		return false, nil
	}
	return call(ctx, c, "inspect container", func(ctx context.Context) (bool, error) {
		found, err := c.api.ContainerInspect(ctx, s.ID)
		if errdefs.IsNotFound(err) {
			return true, nil
		}
		return err == nil && found.HostConfig != nil && found.HostConfig.AutoRemove, err
	})
}

// projectPaths returns the paths in a label of Compose. Relative ones begin at dir.
func projectPaths(dir, label string) (paths []string) {
	if !path.IsAbs(dir) {
		return nil
	}
	for file := range strings.SplitSeq(label, ",") {
		if path.IsAbs(file) {
			paths = append(paths, path.Clean(file))
		} else if file != "" && file != "-" {
			paths = append(paths, path.Join(dir, file))
		}
	}
	return paths
}

func localContainer(s container.Summary, isTemporary bool) state.LocalContainer {
	c := state.LocalContainer{ID: s.ID, Name: nameOf(s), Service: s.Labels[labelServiceName], Excluded: state.OptsOut(s.Labels), Image: s.Image, ImageID: s.ImageID,
		MayShrink: s.Labels[state.MayShrinkLabel],
		Running:   s.State == container.StateRunning || s.State == container.StatePaused,
		Stack:     s.Labels[state.StackLabel], Project: s.Labels[state.ProjectLabel], HealthCheck: healthStatus.MatchString(s.Status)}
	if c.Service != "" && s.Created > 0 {
		c.CreatedAt = time.Unix(s.Created, 0).UTC()
	}
	if c.Service == "" {
		c.Origin, c.Temporary, c.Restarting = originOf(s.ID, s.Created, s.Labels), isTemporary, s.State == container.StateRestarting
		c.Unhealthy, c.GuestOf = c.HealthCheck && !strings.HasSuffix(s.Status, "(healthy)"), container.NetworkMode(s.HostConfig.NetworkMode).ConnectedContainer()
		c.IsStarting = youngStatus.MatchString(s.Status)
		c.Crashed = s.State == container.StateExited && !stoppedStatus.MatchString(s.Status)
		for _, p := range s.Ports {
			if port := state.FixedPort(p.IP, p.PublicPort, p.Type); port != "" {
				c.Ports = lists.Set(append(c.Ports, port))
			}
		}
		c.ProjectDirectory = s.Labels[composeDirectory]
		c.ComposeFiles = projectPaths(c.ProjectDirectory, s.Labels[composeFiles])
		c.ProjectFiles = slices.Concat(c.ComposeFiles, projectPaths(c.ProjectDirectory, cmp.Or(s.Labels[composeEnvFiles], ".env")))
	}
	for _, m := range s.Mounts {
		switch {
		case m.Type == mount.TypeVolume && anonymous.MatchString(m.Name) && (c.IsStandalone() || c.Service != "" && c.Running):
			c.Mounts = append(c.Mounts, state.DataMount{Type: state.MountVolume, Source: m.Name, ReadOnly: !m.RW, AnonymousAt: m.Destination})
		case m.Type == mount.TypeVolume && m.Name != "" && !anonymous.MatchString(m.Name):
			c.Mounts = append(c.Mounts, state.DataMount{Type: state.MountVolume, Source: m.Name, ReadOnly: !m.RW})
		case m.Type == mount.TypeBind:
			c.Mounts = append(c.Mounts, state.DataMount{Type: state.MountBind, Source: path.Clean(m.Source), ReadOnly: !m.RW})
		}
	}
	slices.SortFunc(c.Mounts, func(a, b state.DataMount) int { return cmp.Compare(a.Source, b.Source) })
	return c
}

// youngStatus matches the status of a container that has been up for less than five seconds.
var youngStatus = regexp.MustCompile(`^Up (Less than a second|[1-4] seconds?)\b`)
