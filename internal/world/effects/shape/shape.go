// Package shape does the steps that change nodes and the swarm's settings, and those of a cut-over.
package shape

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/locks"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/recovery"
	"github.com/requeen/requeen/internal/world/effects/scaling"
	"github.com/requeen/requeen/internal/world/engine"
)

// Room does the steps of the cluster's shape.
type Room struct {
	Reach      *reach.Reach
	Keys       *keyring.Ring
	Locks      *locks.Locker
	Scaling    *scaling.Scaler
	Recoveries *recovery.Room
}

// account is what the engine of the change's own host says of itself.
func (room *Room) account(ctx context.Context, s ports.Shape) (info state.Engine, err error) {
	return reach.FromEngine(ctx, room.Reach, s.Node, reach.CallTimeout, (*engine.Client).Info)
}

// entry finds a node in the swarm's list, nil where it has none of this ID.
func (room *Room) entry(ctx context.Context, s ports.Shape, id string) (found *state.SwarmNode, err error) {
	err = room.Reach.Ask(ctx, s, func(ctx context.Context, c *engine.Client) error {
		nodes, err := c.Nodes(ctx)
		for i := range nodes {
			if nodes[i].ID == id {
				found = &nodes[i]
			}
		}
		return err
	})
	return found, err
}

// called is the node for people.
func called(s ports.Shape) string {
	if s.Node != "" {
		return s.Node
	}
	return "node " + s.Entry
}
