package effects

import (
	"context"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

var _ ports.Applications = (*World)(nil)

var _ ports.Connector = (*World)(nil)

// Connect implements ports.Connector.
func (w *World) Connect(ctx context.Context, s ports.Shape, a state.Attachment) error {
	if a.Node == "" {
		return w.tells(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.ConnectService(ctx, a) })
	}
	return w.onContainers(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.ConnectContainer(ctx, a) })
}

var _ ports.TaskInspector = (*World)(nil)

// DetachedTasks implements ports.TaskInspector.
func (w *World) DetachedTasks(ctx context.Context, node string) (names map[string][]string, err error) {
	return fromEngine(ctx, w, node, callTimeout, (*engine.Client).DetachedTasks)
}

// StopTasks implements ports.TaskInspector.
func (w *World) StopTasks(ctx context.Context, s ports.Shape, names []string) error {
	return w.onContainers(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.KillContainers(ctx, names) })
}

var _ ports.MountInspector = (*World)(nil)

// mountsTimeout is for all containers of a node, which may just be starting.
const mountsTimeout = time.Minute

// LiveMounts implements ports.MountInspector.
func (w *World) LiveMounts(ctx context.Context, node, machineID string, isWanted func(state.LiveMount) bool) ([]state.LiveMount, error) {
	mounts, err := fromEngine(ctx, w, node, mountsTimeout, func(c *engine.Client, ctx context.Context) ([]state.LiveMount, error) {
		return c.LiveMounts(ctx, isWanted)
	})
	if err != nil || len(mounts) == 0 {
		return nil, err
	}
	h, err := w.host(node)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, mountsTimeout)
	defer cancel()
	return h.Inside(ctx, machineID, mounts)
}

// AdaptService changes a service through a manager.
func (w *World) AdaptService(ctx context.Context, a ports.Adaptation) (changes []string, err error) {
	err = w.tells(ctx, a.Shape, func(ctx context.Context, c *engine.Client) (err error) {
		changes, err = c.AdaptService(ctx, a.Service, engine.Adaptation{Successors: a.Successors, FormerImage: a.FormerImage, Image: a.Image, Dropped: a.Dropped, Volumes: a.Volumes, Stop: a.Stop,
			Tie: a.Tie, Restart: a.Restart})
		return err
	})
	return changes, noService(a.Shape, err)
}
