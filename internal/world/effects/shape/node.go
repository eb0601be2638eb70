package shape

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// RemoveNode removes an entry with force.
func (room *Room) RemoveNode(ctx context.Context, s ports.Shape) error {
	err := room.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.RemoveNode(ctx, s.Entry, true) })
	switch {
	case errors.Is(err, engine.ErrNoSuchNode):
		return nil
	case errors.Is(err, engine.ErrStillManager):
		return stillManager(s, err.Error())
	}
	return err
}

// IsRemoved looks for the entry.
func (room *Room) IsRemoved(ctx context.Context, s ports.Shape) (removed bool, seen string, err error) {
	n, err := room.entry(ctx, s, s.Entry)
	if err != nil || n != nil {
		return false, "", err
	}
	return true, "the swarm has no entry of " + called(s), nil
}

// ownID is the node ID under which the host is in the swarm now.
func (room *Room) ownID(ctx context.Context, s ports.Shape) (string, error) {
	if s.Entry != "" {
		return s.Entry, nil
	}
	info, err := room.account(ctx, s)
	if err == nil && info.NodeID == "" {
		err = fmt.Errorf("%s: %w", s.Node, engine.ErrNotInSwarm)
	}
	return info.NodeID, err
}

// ChangeNode changes availability and labels of the entry.
func (room *Room) ChangeNode(ctx context.Context, s ports.Shape) error {
	id, err := room.ownID(ctx, s)
	if err != nil {
		return err
	}
	return goneEntry(s, room.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.UpdateNode(ctx, id, nodeChange(s)) }))
}

func nodeChange(s ports.Shape) engine.NodeChange {
	change := engine.NodeChange{Labels: s.Labels}
	if s.Availability != "" {
		change.Availability = &s.Availability
	}
	return change
}

// NodeHas counts tasks only on a drained node that is up: those of another don't end.
func (room *Room) NodeHas(ctx context.Context, s ports.Shape) (has bool, tasks int, err error) {
	id, err := room.ownID(ctx, s)
	if err != nil {
		return false, 0, err
	}
	err = room.Reach.Ask(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		if has, err = c.NodeHas(ctx, id, nodeChange(s)); err != nil || !has || s.Availability != state.AvailabilityDrain {
			return err
		}
		nodes, err := c.Nodes(ctx)
		for _, n := range nodes {
			if n.ID == id && n.Ready() {
				tasks, err = c.NodeTasks(ctx, id)
			}
		}
		return err
	})
	return has, tasks, err
}
