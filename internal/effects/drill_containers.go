package effects

import (
	"context"

	"github.com/requeen/requeen/internal/engine"
)

// RunningContainers returns the IDs of a node's running containers, by the name of their service or their own.
func (w *World) RunningContainers(ctx context.Context, node string) (ids map[string][]string, err error) {
	err = w.onEngineFor(ctx, node, forceTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		ids, err = c.WorkloadContainers(ctx, false)
		return err
	})
	return ids, err
}

// LastLines returns the end of the longest log of a service or container, or nil. Its newest task may have only begun.
func (w *World) LastLines(ctx context.Context, node, name string) (lines []string) {
	_ = w.onEngineFor(ctx, node, forceTimeout, func(ctx context.Context, c *engine.Client) error {
		ids, err := c.WorkloadContainers(ctx, true)
		for _, id := range ids[name] {
			if last, _ := c.LastLines(ctx, id, 15); len(last) > len(lines) {
				lines = last
			}
		}
		return err
	})
	return lines
}
