package engine

import (
	"context"
	"maps"
	"path"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"

	"github.com/requeen/requeen/internal/state"
)

// A holder is an idle running container. Docker keeps a holder's volumes mounted, and does not prune its image. A
// holder runs a program that is bind-mounted from the host, so that any image works, even an empty one.

// holderProgramMountPath is the directory in a holder container in which the host's program and its libraries are
// mounted.
const holderProgramMountPath = "/.requeen"

// isHolderContainer reports whether a container is one of requeen's helper containers, which carry state.HolderLabel.
func isHolderContainer(s container.Summary) bool { return s.Labels[state.HolderLabel] != "" }

// idleHolderContainerConfig returns the configuration of a holder, an idle container that runs a program from the host. The
// holder has no network and no privileges, and Docker removes it when it exits. labelValue is the value of its
// state.HolderLabel.
func idleHolderContainerConfig(
	labelValue, image string, program state.Program, args ...string,
) (*container.Config, *container.HostConfig) {
	command := []string{path.Join(holderProgramMountPath, program.Name)}
	files := map[string]string{}
	maps.Copy(files, program.Files)
	if program.Loader != "" {
		// The loader runs under the program's name, because uutils chooses or checks its utility by the name of the
		// file that the kernel has executed.
		loader := path.Join("loader", program.Name)
		files[loader] = program.Files[program.Loader]
		command = []string{path.Join(holderProgramMountPath, loader), "--library-path", holderProgramMountPath, command[0]}
	}
	config := &container.Config{
		Image: image, Entrypoint: append(command, args...), User: "65534:65534", WorkingDir: "/",
		Env:         []string{"LD_PRELOAD=", "LC_ALL=C"},
		Labels:      map[string]string{state.HolderLabel: labelValue, state.BackupOptOutLabel: "false"},
		Healthcheck: &container.HealthConfig{Test: []string{"NONE"}},
		// A container's first process ignores SIGTERM, so stopping the holder would have to wait for the timeout.
		StopSignal: "SIGKILL",
	}
	host := &container.HostConfig{
		AutoRemove: true, NetworkMode: "none", ReadonlyRootfs: true, CapDrop: []string{"ALL"},
		// Without label=disable, SELinux would not let the container run a file of the host. Docker's snap can't
		// start a container with no-new-privileges.
		SecurityOpt: []string{"label=disable"},
		LogConfig:   container.LogConfig{Type: "none"},
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		host.Mounts = append(host.Mounts, mount.Mount{
			Type: mount.TypeBind, Source: files[name],
			Target: path.Join(holderProgramMountPath, name), ReadOnly: true,
		})
	}
	return config, host
}

// removeHolderContainer removes one of requeen's holder containers with its anonymous volumes, and waits until it is
// gone. It leaves a container of that name alone if the container lacks state.HolderLabel.
func (c *Client) removeHolderContainer(ctx context.Context, name string) error {
	found, err := c.api.ContainerInspect(ctx, name)
	if errdefs.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	if found.Config.Labels[state.HolderLabel] == "" {
		return nil
	}
	err = c.api.ContainerRemove(ctx, found.ID, container.RemoveOptions{Force: true, RemoveVolumes: true})
	if errdefs.IsConflict(err) { // Docker is already removing the container.
		gone, failed := c.api.ContainerWait(ctx, found.ID, container.WaitConditionRemoved)
		select {
		case <-gone:
			return nil
		case err = <-failed:
		}
	}
	if errdefs.IsNotFound(err) {
		return nil
	}
	return err
}
