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
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// ListStorage lists the Docker daemon's volumes, containers and images. The caller has to fill in the result's Paths.
func (c *Client) ListStorage(ctx context.Context) (state.Storage, error) {
	var s state.Storage
	var (
		containers []container.Summary
		volumes    volume.ListResponse
		images     []image.Summary
	)
	// Containers are listed first, so that the volumes and the image of a new container are listed too.
	err := keepalive.Pipeline(ctx,
		callInto(&containers, c, "list containers", c.api.ContainerList, container.ListOptions{All: true}),
		callInto(&volumes, c, "list volumes", c.api.VolumeList, volume.ListOptions{}),
		callInto(&images, c, "list images", c.api.ImageList, image.ListOptions{Manifests: true}),
	)
	if err != nil {
		return s, err
	}
	if images, err = c.completeImagesAndRepointContainers(ctx, images, containers); err != nil {
		return s, err
	}
	containers = slices.DeleteFunc(containers, func(o container.Summary) bool {
		return o.Labels[LabelRecovery] != "" || isHolderContainer(o)
	})
	areTemporary, err := keepalive.Map(ctx, containers, c.isOneOffOrLeftoverContainer)
	if err != nil {
		return s, err
	}
	isMounted, devices := map[string]bool{}, map[string]string{}
	for _, v := range volumes.Volumes {
		if v != nil {
			devices[v.Name] = toLocalVolume(v).Device
		}
	}
	for at, o := range containers {
		one := toLocalContainer(o, areTemporary[at])
		for i, m := range one.Mounts {
			isMounted[m.Source] = true
			one.Mounts[i].Device = devices[m.Source]
		}
		s.Containers = append(s.Containers, one)
	}
	if err := c.addSubpathsOfSharedVolumes(ctx, s.Containers); err != nil {
		return s, err
	}
	for _, v := range volumes.Volumes {
		if v == nil || v.ClusterVolume != nil {
			continue
		}
		if isMounted[v.Name] || !anonymous.MatchString(v.Name) {
			s.Volumes = append(s.Volumes, toLocalVolume(v))
		}
	}
	s.Images = append(s.Images, lists.Map(images, toLocalImage)...)
	slices.SortFunc(s.Volumes, func(a, b state.LocalVolume) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Containers, func(a, b state.LocalContainer) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(s.Images, func(a, b state.LocalImage) int { return cmp.Compare(a.ID, b.ID) })
	return s, nil
}

// sortedImageReferences returns a list of image tags or digests, sorted and without the "<none>" placeholders that
// older Docker versions list.
func sortedImageReferences(list []string) []string {
	isPlaceholder := func(r string) bool { return strings.HasPrefix(r, "<none>") }
	return slices.Sorted(slices.Values(slices.DeleteFunc(list, isPlaceholder)))
}

// networkVolumeDriverKeywords are words in the names of volume plugins that store their data on a server, whatever
// scope they report.
var networkVolumeDriverKeywords = []string{
	"rclone", "sshfs", "gluster", "ceph", "nfs", "cifs", "s3fs", "juicefs", "seaweedfs",
}

func toLocalVolume(v *volume.Volume) state.LocalVolume {
	out := state.LocalVolume{
		Name: v.Name, Driver: v.Driver, Mountpoint: v.Mountpoint,
		Excluded: state.OptsOutOfBackup(v.Labels), MayShrink: v.Labels[state.MayShrinkLabel],
	}
	if v.Driver == "local" {
		if created, err := time.Parse(time.RFC3339, v.CreatedAt); err == nil {
			out.CreatedAt = created.UTC()
		}
		out.Type = v.Options["type"]
		out.Device = state.BindDevice(v.Options)
		out.Shared = swarmobjects.DriverOnServer(v.Driver, v.Options)
		return out
	}
	// If it is unclear whether a volume is shared, it is read on every node: a redundant copy costs less than a missing
	// one.
	isInDriverName := func(name string) bool { return strings.Contains(v.Driver, name) }
	out.Shared = v.Scope == "global" || slices.ContainsFunc(networkVolumeDriverKeywords, isInDriverName)
	return out
}

// healthStatusPattern matches the status text of a container that has a health check. Before API 1.52, the container
// list has no field for that.
var healthStatusPattern = regexp.MustCompile(`\((healthy|unhealthy|health: starting)\)$`)

// cleanStopStatusPattern matches the status text of a container that has finished successfully, was stopped by a
// signal, or went down with its host.
var cleanStopStatusPattern = regexp.MustCompile(`^Exited \((0|130|137|143|255)\)`)

// isOneOffOrLeftoverContainer reports whether a standalone container is short-lived: a Compose one-off, a container that is
// removed when it exits, or the stopped leftover of a restore. It may have to inspect the container, because the
// container list does not show AutoRemove.
func (c *Client) isOneOffOrLeftoverContainer(ctx context.Context, s container.Summary) (bool, error) {
	switch {
	case s.Labels[labelServiceName] != "":
		return false, nil
	case s.Labels[composeOneOffLabel] == "True" || s.State == container.StateRemoving:
		return true, nil
	case state.IsRestoreLeftoverName(nameOf(s)): // A leftover is temporary unless somebody has started it again.
		return s.State != container.StateRunning, nil
	case s.Labels[composeServiceLabel] != "" || s.State == container.StateExited:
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

// parseComposePathsLabel returns the paths in the comma-separated value of a Compose label, resolving relative ones
// against dir. It returns nil if dir is not absolute.
func parseComposePathsLabel(dir, label string) (paths []string) {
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

func toLocalContainer(s container.Summary, isTemporary bool) state.LocalContainer {
	c := state.LocalContainer{
		ID:          s.ID,
		Name:        nameOf(s),
		Service:     s.Labels[labelServiceName],
		Excluded:    state.OptsOutOfBackup(s.Labels),
		Image:       s.Image,
		ImageID:     s.ImageID,
		MayShrink:   s.Labels[state.MayShrinkLabel],
		Running:     s.State == container.StateRunning || s.State == container.StatePaused,
		Stack:       s.Labels[state.StackLabel],
		Project:     s.Labels[state.ComposeProjectLabel],
		HealthCheck: healthStatusPattern.MatchString(s.Status),
	}
	if c.Service != "" && s.Created > 0 {
		c.CreatedAt = time.Unix(s.Created, 0).UTC()
	}
	if c.Service == "" {
		c.Origin = originalContainerID(s.ID, s.Created, s.Labels)
		c.Temporary = isTemporary
		c.Restarting = s.State == container.StateRestarting
		c.Unhealthy = c.HealthCheck && !strings.HasSuffix(s.Status, "(healthy)")
		c.GuestOf = container.NetworkMode(s.HostConfig.NetworkMode).ConnectedContainer()
		c.IsStarting = justStartedStatusPattern.MatchString(s.Status)
		c.Crashed = s.State == container.StateExited && !cleanStopStatusPattern.MatchString(s.Status)
		for _, p := range s.Ports {
			if port := state.FormatNonEphemeralPort(p.IP, p.PublicPort, p.Type); port != "" {
				c.Ports = lists.SortedUnique(append(c.Ports, port))
			}
		}
		c.ProjectDirectory = s.Labels[composeWorkingDirLabel]
		c.ComposeFiles = parseComposePathsLabel(c.ProjectDirectory, s.Labels[composeFilesLabel])
		envFiles := parseComposePathsLabel(c.ProjectDirectory, cmp.Or(s.Labels[composeEnvFilesLabel], ".env"))
		c.ProjectFiles = slices.Concat(c.ComposeFiles, envFiles)
	}
	isRunningTask := c.Service != "" && c.Running
	c.MountTargets = mountTargetsBySource(s.Mounts)
	for _, m := range s.Mounts {
		switch {
		case m.Type == mount.TypeVolume && anonymous.MatchString(m.Name):
			if c.IsStandalone() || isRunningTask {
				c.Mounts = append(c.Mounts, state.DataMount{
					Type: state.MountVolume, Source: m.Name, ReadOnly: !m.RW, AnonymousAt: m.Destination,
				})
			}
		case m.Type == mount.TypeVolume && m.Name != "":
			c.Mounts = append(c.Mounts, state.DataMount{Type: state.MountVolume, Source: m.Name, ReadOnly: !m.RW})
		case m.Type == mount.TypeBind:
			c.Mounts = append(c.Mounts, state.DataMount{
				Type: state.MountBind, Source: path.Clean(m.Source), ReadOnly: !m.RW,
			})
		}
	}
	slices.SortFunc(c.Mounts, func(a, b state.DataMount) int { return cmp.Compare(a.Source, b.Source) })
	return c
}

// mountTargetsBySource maps the name of each volume and the host path of each bind mount to its paths in the container.
func mountTargetsBySource(mounts []container.MountPoint) map[string][]string {
	if len(mounts) == 0 {
		return nil
	}
	targets := map[string][]string{}
	for _, m := range mounts {
		source := cmp.Or(m.Name, path.Clean(m.Source))
		targets[source] = append(targets[source], path.Clean(m.Destination))
	}
	return targets
}

// justStartedStatusPattern matches the status text of a container that has been up for less than five seconds.
var justStartedStatusPattern = regexp.MustCompile(`^Up (Less than a second|[1-4] seconds?)\b`)
