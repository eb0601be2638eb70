package engine

import (
	"context"
	"errors"

	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"
)

// SystemTimeRFC3339 returns the current time of the Docker daemon's host in RFC 3339 format, as
// AwaitContainerSignalOrExit expects it.
func (c *Client) SystemTimeRFC3339(ctx context.Context) (string, error) {
	info, err := call(ctx, c, "read the engine's time", c.api.Info)
	return info.SystemTime, err
}

// AwaitContainerSignalOrExit waits until Docker has sent a signal to a container or the container has exited. It counts
// events from since, which is a result of SystemTimeRFC3339.
func (c *Client) AwaitContainerSignalOrExit(ctx context.Context, id, since string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return c.do(ctx, "wait for the stop of a container", func(ctx context.Context) error {
		wanted := filters.NewArgs(
			filters.Arg("container", id),
			filters.Arg("event", string(events.ActionKill)),
			filters.Arg("event", string(events.ActionDie)),
		)
		seen, failed := c.api.Events(ctx, events.ListOptions{Since: since, Filters: wanted})
		select {
		case <-seen:
			return nil
		case err := <-failed:
			return err
		}
	})
}

// KillContainers kills containers with SIGKILL. Their tasks then count as failed, so Swarm replaces them even under the
// restart condition "on-failure".
func (c *Client) KillContainers(ctx context.Context, names []string) error {
	return c.do(ctx, "kill container", func(ctx context.Context) (err error) {
		for _, name := range names {
			err = errors.Join(err, c.api.ContainerKill(ctx, name, "KILL"))
		}
		return err
	})
}
