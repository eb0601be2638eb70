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

// A keeper is a container that is never started and that mounts the anonymous volumes of a task's container, so that
// Docker does not delete them when the service is scaled to 0. A service's first keepers stay until the user removes
// them, because they have what the service wrote before requeen ever stopped it. Later keepers expire, because nightly
// backups would otherwise fill the disk.

const (
	// anonymousVolumeRetention is the age at which an expiring keeper container and its anonymous volumes may be
	// removed.
	anonymousVolumeRetention = 7 * 24 * time.Hour
	// volumeKeeperLabelPrefix, followed by a service's name, is the value of state.HolderLabel on a container that
	// keeps that service's anonymous volumes.
	volumeKeeperLabelPrefix = "volumes of "
	// expiringVolumeKeeperLabel marks a keeper container that is removed once it has expired. Its value is the service's
	// name.
	expiringVolumeKeeperLabel = "io.requeen.expiring"
)

// AnonymousVolume is an anonymous volume of a service's container, which PreserveAnonymousVolumes preserves when the service is
// stopped.
type AnonymousVolume struct {
	Service, Name, Target string
	// Keeper names the container that preserves the volume, or is "" if that container could not be created.
	Keeper  string
	Expires bool // Expires reports that the keeper and the volume may be removed after a week.
}

// PreserveAnonymousVolumes preserves the anonymous volumes of the services' containers by creating a keeper, a never-started
// container that mounts them, for each container that has none yet. It returns these volumes even if there is an error.
// If a service gets a new keeper, its expired keepers are removed together with their volumes.
func (c *Client) PreserveAnonymousVolumes(ctx context.Context, services []string, now time.Time) ([]AnonymousVolume, error) {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	if err != nil {
		return nil, err
	}
	var volumes []AnonymousVolume
	var failed []error
	for _, service := range services {
		keepers := containersWithLabel(list, state.HolderLabel, volumeKeeperLabelPrefix+service)
		hasNewKeeper := false
		for _, task := range containersWithLabel(list, labelServiceName, service) {
			found, err := c.preserveTaskAnonymousVolumes(ctx, task, keepers)
			volumes = append(volumes, found...)
			failed = append(failed, err)
			if len(found) > 0 && err == nil {
				hasNewKeeper = true
			}
		}
		for _, keeper := range containersWithLabel(keepers, expiringVolumeKeeperLabel, service) {
			age := now.Sub(time.Unix(keeper.Created, 0))
			isExpired := keeper.State == container.StateCreated && age > anonymousVolumeRetention
			if isExpired && hasNewKeeper {
				failed = append(failed, c.do(ctx, "remove "+nameOf(keeper), func(ctx context.Context) error {
					return c.removeKeeperAndUnusedVolumes(ctx, keeper)
				}))
			}
		}
	}
	return volumes, errors.Join(failed...)
}

func containersWithLabel(list []container.Summary, label, value string) []container.Summary {
	return slices.DeleteFunc(slices.Clone(list), func(s container.Summary) bool { return s.Labels[label] != value })
}

// preserveTaskAnonymousVolumes creates a keeper container for the anonymous volumes of one task's container, and
// returns those volumes. It returns none if there are none or they already have a keeper. keepers lists the existing
// keepers of the task's service.
func (c *Client) preserveTaskAnonymousVolumes(
	ctx context.Context, task container.Summary, keepers []container.Summary,
) ([]AnonymousVolume, error) {
	service := task.Labels[labelServiceName]
	name := fmt.Sprintf("requeen-kept-%s-%.12s", service, task.ID)
	isItsKeeper := func(k container.Summary) bool { return nameOf(k) == name }
	if len(containerOf(task).AnonymousVolumes) == 0 || slices.ContainsFunc(keepers, isItsKeeper) {
		return nil, nil
	}
	expires := len(keepers) > 0
	config := &container.Config{Image: task.ImageID, Entrypoint: []string{"/never-started"},
		Labels: map[string]string{state.HolderLabel: volumeKeeperLabelPrefix + service, state.BackupOptOutLabel: "false"}}
	if expires {
		config.Labels[expiringVolumeKeeperLabel] = service
	}
	isGone := false // Swarm removes the old containers of a service that restarts.
	found, err := call(ctx, c, "inspect "+nameOf(task), func(ctx context.Context) (container.InspectResponse, error) {
		found, err := c.api.ContainerInspect(ctx, task.ID)
		isGone = errdefs.IsNotFound(err)
		return found, err
	})
	if isGone {
		return nil, nil
	}
	// A volume that the service mounts by name outlasts the container, even if the name looks anonymous.
	isNamed := func(volume string) bool {
		hasSource := func(m mount.Mount) bool { return m.Source == volume }
		return err == nil && slices.ContainsFunc(found.HostConfig.Mounts, hasSource)
	}
	host := &container.HostConfig{NetworkMode: network.NetworkNone}
	var volumes []AnonymousVolume
	for _, m := range task.Mounts {
		if m.Type == mount.TypeVolume && anonymous.MatchString(m.Name) && !isNamed(m.Name) {
			host.Mounts = append(host.Mounts, mount.Mount{
				Type: mount.TypeVolume, Source: m.Name, Target: m.Destination,
				VolumeOptions: &mount.VolumeOptions{NoCopy: true},
			})
			volumes = append(volumes, AnonymousVolume{
				Service: service, Name: m.Name, Target: m.Destination, Expires: expires,
			})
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

// removeKeeperAndUnusedVolumes removes a container that preserved anonymous volumes, and also those of the volumes that no
// other container mounts.
func (c *Client) removeKeeperAndUnusedVolumes(ctx context.Context, keeper container.Summary) error {
	if err := c.api.ContainerRemove(ctx, keeper.ID, container.RemoveOptions{}); err != nil {
		return err
	}
	for _, volume := range containerOf(keeper).AnonymousVolumes {
		err := c.api.VolumeRemove(ctx, volume, false)
		isInUseOrGone := errdefs.IsConflict(err) || errdefs.IsNotFound(err)
		if err != nil && !isInUseOrGone {
			return err
		}
	}
	return nil
}
