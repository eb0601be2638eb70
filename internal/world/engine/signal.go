package engine

import (
	"context"
	"errors"

	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/filters"
)

// SystemTime returns the time of the engine's host, for AwaitSignal.
func (c *Client) SystemTime(ctx context.Context) (string, error) {
	info, err := call(ctx, c, "read the engine's time", c.api.Info)
	return info.SystemTime, err
}

// AwaitSignal returns once the engine has sent a signal to a container after a SystemTime, or the container has ended.
func (c *Client) AwaitSignal(ctx context.Context, id, since string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return c.do(ctx, "wait for the stop of a container", func(ctx context.Context) error {
		wanted := filters.NewArgs(filters.Arg("container", id), filters.Arg("event", string(events.ActionKill)), filters.Arg("event", string(events.ActionDie)))
		seen, failed := c.api.Events(ctx, events.ListOptions{Since: since, Filters: wanted})
		select {
		case <-seen:
			return nil
		case err := <-failed:
			return err
		}
	})
}

// KillContainers ends containers at once. Their tasks fail, so the swarm replaces them also under "on-failure".
func (c *Client) KillContainers(ctx context.Context, names []string) error {
	return c.do(ctx, "kill container", func(ctx context.Context) (err error) {
		for _, name := range names {
			err = errors.Join(err, c.api.ContainerKill(ctx, name, "KILL"))
		}
		return err
	})
}
