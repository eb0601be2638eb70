package restore

import (
	"context"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// Connect implements ports.Connector.
func (room *Room) Connect(ctx context.Context, s ports.Shape, a state.Attachment) error {
	if a.Node == "" {
		return room.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.ConnectService(ctx, a) })
	}
	return room.Scaling.OnContainers(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.ConnectContainer(ctx, a) })
}

// DetachedTasks implements ports.TaskInspector.
func (room *Room) DetachedTasks(ctx context.Context, node string) (names map[string][]string, err error) {
	return reach.FromEngine(ctx, room.Reach, node, reach.CallTimeout, (*engine.Client).DetachedTasks)
}

// StopTasks implements ports.TaskInspector.
func (room *Room) StopTasks(ctx context.Context, s ports.Shape, names []string) error {
	return room.Scaling.OnContainers(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.KillContainers(ctx, names) })
}

// mountsTimeout is for all containers of a node, which may just be starting.
const mountsTimeout = time.Minute

// LiveMounts implements ports.MountInspector.
func (room *Room) LiveMounts(ctx context.Context, node, machineID string, isWanted func(state.LiveMount) bool) ([]state.LiveMount, error) {
	mounts, err := reach.FromEngine(ctx, room.Reach, node, mountsTimeout, func(c *engine.Client, ctx context.Context) ([]state.LiveMount, error) {
		return c.LiveMounts(ctx, isWanted)
	})
	if err != nil || len(mounts) == 0 {
		return nil, err
	}
	h, err := room.Reach.Host(node)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, mountsTimeout)
	defer cancel()
	return h.Inside(ctx, machineID, mounts)
}

// AdaptService changes a service through a manager.
func (room *Room) AdaptService(ctx context.Context, a ports.Adaptation) (changes []string, err error) {
	err = room.Reach.Change(ctx, a.Shape, func(ctx context.Context, c *engine.Client) (err error) {
		changes, err = c.AdaptService(ctx, a.Service, engine.Adaptation{Successors: a.Successors, FormerImage: a.FormerImage, Image: a.Image, Dropped: a.Dropped, Volumes: a.Volumes, Stop: a.Stop,
			Tie: a.Tie, Restart: a.Restart})
		return err
	})
	return changes, reach.NoService(a.Shape, err)
}
