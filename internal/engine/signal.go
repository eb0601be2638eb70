package engine

import (
	"context"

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
