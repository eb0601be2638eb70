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

// A holder is a running container that does nothing: an engine keeps its volumes mounted, and no prune takes
// its image. It runs a program of the host, so that any image will do, also an empty one.

// holderPrograms is the directory of a holder in which the host's program lies.
const holderPrograms = "/.requeen"

func isHolder(s container.Summary) bool { return s.Labels[state.HolderLabel] != "" }

// holderSpec returns a holder without network and privileges, which the engine removes when it ends.
// holds is the value of its label.
func holderSpec(holds, image string, program state.Program, args ...string) (*container.Config, *container.HostConfig) {
	command := []string{path.Join(holderPrograms, program.Name)}
	if program.Loader != "" {
		command = []string{path.Join(holderPrograms, program.Loader), "--library-path", holderPrograms, command[0]}
	}
	config := &container.Config{
		Image: image, Entrypoint: append(command, args...), User: "65534:65534", WorkingDir: "/",
		Env:         []string{"LD_PRELOAD=", "LC_ALL=C"},
		Labels:      map[string]string{state.HolderLabel: holds, state.BackupLabel: "false"},
		Healthcheck: &container.HealthConfig{Test: []string{"NONE"}},
		StopSignal:  "SIGKILL", // the first process of a container ignores SIGTERM, and the engine's stop would wait
	}
	host := &container.HostConfig{
		AutoRemove: true, NetworkMode: "none", ReadonlyRootfs: true, CapDrop: []string{"ALL"},
		SecurityOpt: []string{"no-new-privileges", "label=disable"}, // SELinux lets no container run a file of the host
		LogConfig:   container.LogConfig{Type: "none"},
	}
	for _, name := range slices.Sorted(maps.Keys(program.Files)) {
		host.Mounts = append(host.Mounts, mount.Mount{Type: mount.TypeBind, Source: program.Files[name], Target: path.Join(holderPrograms, name), ReadOnly: true})
	}
	return config, host
}

// removeHolder removes a holder with its anonymous volumes, and waits until it is gone. A container of
// that name which is no holder stays.
func (c *Client) removeHolder(ctx context.Context, name string) error {
	found, err := c.api.ContainerInspect(ctx, name)
	if errdefs.IsNotFound(err) || err == nil && found.Config.Labels[state.HolderLabel] == "" {
		return nil
	}
	if err != nil {
		return err
	}
	err = c.api.ContainerRemove(ctx, found.ID, container.RemoveOptions{Force: true, RemoveVolumes: true})
	if errdefs.IsConflict(err) { // the engine is removing it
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
