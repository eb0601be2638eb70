package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"

	"github.com/requeen/requeen/internal/state"
)

// A keeper is a container that never starts and mounts the anonymous volumes of a task's container, so that the
// engine leaves them when the service is scaled to 0. A service's first keepers stay until their owner removes
// them: they have what the service wrote before requeen ever stopped it. Later ones expire, or nightly backups
// would fill the disk.

const (
	keptFor        = 7 * 24 * time.Hour
	keepsVolumesOf = "volumes of " // and the service's name, as the value of state.HolderLabel
	// labelExpiring is on a keeper that expires. Its value is the service's name.
	labelExpiring = "io.requeen.expiring"
)

// AnonymousVolume is a volume without a name of a service's container.
type AnonymousVolume struct {
	Service, Name, Target string
	Keeper                string // "" where it could not be created
	Expires               bool
}

// KeepVolumes creates a keeper for each container of the services that has anonymous volumes without one, and
// returns these volumes, also after an error. Where a service has got a keeper, it deletes the expired ones with their volumes.
func (c *Client) KeepVolumes(ctx context.Context, services []string, now time.Time) ([]AnonymousVolume, error) {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	if err != nil {
		return nil, err
	}
	var volumes []AnonymousVolume
	var failed []error
	for _, service := range services {
		keepers := withLabel(list, state.HolderLabel, keepsVolumesOf+service)
		hasNewKeeper := false
		for _, task := range withLabel(list, labelServiceName, service) {
			found, err := c.keepVolumesOf(ctx, task, keepers)
			volumes, failed = append(volumes, found...), append(failed, err)
			hasNewKeeper = hasNewKeeper || len(found) > 0 && err == nil
		}
		for _, keeper := range withLabel(keepers, labelExpiring, service) {
			isExpired := keeper.State == container.StateCreated && now.Sub(time.Unix(keeper.Created, 0)) > keptFor
			if isExpired && hasNewKeeper {
				failed = append(failed, c.do(ctx, "remove "+nameOf(keeper), func(ctx context.Context) error { return c.removeKeeper(ctx, keeper) }))
			}
		}
	}
	return volumes, errors.Join(failed...)
}

func withLabel(list []container.Summary, label, value string) []container.Summary {
	return slices.DeleteFunc(slices.Clone(list), func(s container.Summary) bool { return s.Labels[label] != value })
}

// keepVolumesOf creates the keeper of a task's container, if it needs one. keepers are those of its service.
func (c *Client) keepVolumesOf(ctx context.Context, task container.Summary, keepers []container.Summary) ([]AnonymousVolume, error) {
	service := task.Labels[labelServiceName]
	name := fmt.Sprintf("requeen-kept-%s-%.12s", service, task.ID)
	if len(containerOf(task).AnonymousVolumes) == 0 || slices.ContainsFunc(keepers, func(k container.Summary) bool { return nameOf(k) == name }) {
		return nil, nil
	}
	expires := len(keepers) > 0
	config := &container.Config{Image: task.ImageID, Entrypoint: []string{"/never-started"},
		Labels: map[string]string{state.HolderLabel: keepsVolumesOf + service, state.BackupLabel: "false"}}
	if expires {
		config.Labels[labelExpiring] = service
	}
	// A volume that the service mounts by its name outlasts the container, whatever that name looks like.
	isGone := false // the swarm removes the old containers of a service that restarts
	found, err := call(ctx, c, "inspect "+nameOf(task), func(ctx context.Context) (container.InspectResponse, error) {
		found, err := c.api.ContainerInspect(ctx, task.ID)
		isGone = errdefs.IsNotFound(err)
		return found, err
	})
	if isGone {
		return nil, nil
	}
	isNamed := func(volume string) bool {
		return err == nil && slices.ContainsFunc(found.HostConfig.Mounts, func(m mount.Mount) bool { return m.Source == volume })
	}
	host := &container.HostConfig{NetworkMode: network.NetworkNone}
	var volumes []AnonymousVolume
	for _, m := range task.Mounts {
		if m.Type == mount.TypeVolume && anonymous.MatchString(m.Name) && !isNamed(m.Name) {
			host.Mounts = append(host.Mounts, mount.Mount{Type: mount.TypeVolume, Source: m.Name, Target: m.Destination, VolumeOptions: &mount.VolumeOptions{NoCopy: true}})
			volumes = append(volumes, AnonymousVolume{Service: service, Name: m.Name, Target: m.Destination, Expires: expires})
		}
	}
	if err != nil || len(volumes) == 0 {
		return volumes, err
	}
	err = c.do(ctx, "create "+name, func(ctx context.Context) error {
		_, err := c.api.ContainerCreate(ctx, config, host, nil, nil, name)
		return err
	})
	if err != nil {
		return volumes, err
	}
	for i := range volumes {
		volumes[i].Keeper = name
	}
	return volumes, nil
}

// removeKeeper removes a keeper and those of its volumes that no other container mounts.
func (c *Client) removeKeeper(ctx context.Context, keeper container.Summary) error {
	if err := c.api.ContainerRemove(ctx, keeper.ID, container.RemoveOptions{}); err != nil {
		return err
	}
	for _, volume := range containerOf(keeper).AnonymousVolumes {
		if err := c.api.VolumeRemove(ctx, volume, false); err != nil && !errdefs.IsConflict(err) && !errdefs.IsNotFound(err) {
			return err
		}
	}
	return nil
}
