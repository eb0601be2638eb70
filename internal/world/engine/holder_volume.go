package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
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

	"github.com/requeen/requeen/internal/state"
)

const (
	// holderVolumeMountPath is the path at which the container of WithVolumeMounted mounts its volume.
	holderVolumeMountPath = "/volume"
	// volumeMountTimeout is how long Docker may take to mount a volume. A plugin may have to attach a disk first.
	volumeMountTimeout = 3 * time.Minute
	// volumeHolderRemovalTimeout is how long WithVolumeMounted waits for the removal of its container, which also exits
	// by itself once requeen disconnects.
	volumeHolderRemovalTimeout = 20 * time.Second
)

// MountedVolume locates a volume that a helper container keeps mounted.
type MountedVolume struct {
	// HostMountPoint is the volume's mount point on the host.
	HostMountPoint string
	// PathViaContainerRoot is the path, under the host's /proc, of the same directory inside the container. If the two
	// are no longer the same file, the volume was unmounted.
	PathViaContainerRoot string
}

// WithVolumeMounted keeps a volume mounted while use runs, by starting a helper container that mounts it. cat is the host's
// cat executable. The container reads from a connection of this client, so it also exits if requeen dies.
func (c *Client) WithVolumeMounted(ctx context.Context, v state.Volume, cat state.Program, use func(MountedVolume) error) error {
	name := "requeen-holder-volume-" + state.SafeFileName(v.Name)
	tag := "requeen-holder:" + state.SafeFileName(v.Name)
	clean := func(ctx context.Context) error {
		if err := c.removeHolderContainer(ctx, name); err != nil {
			return err
		}
		if _, err := c.api.ImageRemove(ctx, tag, image.RemoveOptions{}); !errdefs.IsNotFound(err) {
			return err
		}
		return nil
	}
	connected, disconnect := context.WithCancel(ctx)
	defer disconnect()
	var connection io.Closer
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), volumeHolderRemovalTimeout)
		defer cancel()
		// The error is ignored, because leftovers hold no data, and the next call for this volume removes them.
		_ = c.do(ctx, "remove the holder of a volume", clean)
		if connection != nil {
			_ = connection.Close()
		}
	}()
	starting, cancel := context.WithTimeout(ctx, volumeMountTimeout)
	defer cancel()
	keepConnection := context.AfterFunc(starting, disconnect)
	held, err := call(starting, c, "mount the volume "+v.Name, func(ctx context.Context) (MountedVolume, error) {
		if err := clean(ctx); err != nil {
			return MountedVolume{}, err
		}
		if err := c.importEmptyImage(ctx, tag); err != nil {
			return MountedVolume{}, err
		}
		config, host := idleHolderContainerConfig("volume", tag, cat)
		config.OpenStdin, config.StdinOnce, config.AttachStdin = true, true, true
		host.Mounts = append(host.Mounts, mount.Mount{
			Type: mount.TypeVolume, Source: v.Name, Target: holderVolumeMountPath,
			VolumeOptions: &mount.VolumeOptions{NoCopy: true},
		})
		made, err := c.api.ContainerCreate(ctx, config, host, nil, nil, name)
		if err != nil {
			return MountedVolume{}, redactVolumeOptions(err, v.Options)
		}
		attachOptions := container.AttachOptions{Stream: true, Stdin: true, Stdout: true}
		attached, err := c.api.ContainerAttach(connected, made.ID, attachOptions)
		if err != nil {
			return MountedVolume{}, err
		}
		connection = attached.Conn
		if err := c.api.ContainerStart(ctx, made.ID, container.StartOptions{}); err != nil {
			return MountedVolume{}, redactVolumeOptions(err, v.Options)
		}
		return c.locateMountedVolume(ctx, made.ID, v.Name)
	})
	keepConnection()
	if err != nil {
		return err
	}
	_ = c.api.Close() // This closes only the idle connection, which on a host with sudo is an SSH session.
	return use(held)
}

// locateMountedVolume returns the host paths of the volume that the helper container id keeps mounted. It fails if the
// container has already exited.
func (c *Client) locateMountedVolume(ctx context.Context, id, volumeName string) (MountedVolume, error) {
	found, err := c.api.ContainerInspect(ctx, id)
	if errdefs.IsNotFound(err) || (err == nil && !found.State.Running) {
		return MountedVolume{}, errors.New("the container that keeps the volume mounted exited immediately")
	}
	if err != nil {
		return MountedVolume{}, err
	}
	directory, err := c.volumeHostMountPoint(ctx, volumeName)
	if err != nil {
		return MountedVolume{}, err
	}
	if !path.IsAbs(directory) {
		return MountedVolume{}, errors.New("its driver does not report where it is mounted")
	}
	return MountedVolume{
		HostMountPoint:       path.Clean(directory),
		PathViaContainerRoot: fmt.Sprintf("/proc/%d/root%s", found.State.Pid, holderVolumeMountPath),
	}, nil
}

// pluginRootPathPattern matches a managed plugin's root directory, which Docker lists as the mount point of a volume
// for which the plugin reports none.
var pluginRootPathPattern = regexp.MustCompile(`/plugins/[0-9a-f]{64}/rootfs/?$`)

// volumeHostMountPoint returns the host path of a mounted volume. It can't use the container's list of mounts, which has no
// source for a plugin's volume. It prefers the volume list, because Docker translates a managed plugin's path to the
// host's path there, but not when it inspects the volume.
func (c *Client) volumeHostMountPoint(ctx context.Context, name string) (string, error) {
	listed, err := c.api.VolumeList(ctx, volume.ListOptions{})
	if err != nil {
		return "", err
	}
	for _, v := range listed.Volumes {
		hasPath := v != nil && v.Mountpoint != "" && !pluginRootPathPattern.MatchString(v.Mountpoint)
		if hasPath && v.Name == name {
			return v.Mountpoint, nil
		}
	}
	v, err := c.api.VolumeInspect(ctx, name)
	return v.Mountpoint, err
}

func (c *Client) importEmptyImage(ctx context.Context, tag string) error {
	return c.importImage(ctx, tag, bytes.NewReader(make([]byte, 1024)))
}

// importImage makes an image from the tar archive of its files.
func (c *Client) importImage(ctx context.Context, tag string, files io.Reader) error {
	source := image.ImportSource{Source: files, SourceName: "-"}
	progress, err := c.api.ImageImport(ctx, source, tag, image.ImportOptions{})
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, progress)
	return errors.Join(err, progress.Close())
}

// redactVolumeOptions returns err with the values of a volume's options redacted. Docker and its plugins repeat the
// options when a mount fails, and one of them may be a password.
func redactVolumeOptions(err error, options map[string]string) error {
	if err == nil {
		return nil
	}
	var values []string
	for key, value := range options {
		if key == "type" {
			continue
		}
		values = append(values, value)
		for _, part := range strings.Split(value, ",") {
			if _, v, has := strings.Cut(part, "="); has {
				values = append(values, part, v)
			}
		}
	}
	slices.SortFunc(values, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	text := err.Error()
	for _, value := range values {
		if len(value) > 2 { // A shorter value would match parts of ordinary words.
			text = strings.ReplaceAll(text, value, "…")
		}
	}
	if text == err.Error() {
		return err
	}
	return errors.New(text)
}
