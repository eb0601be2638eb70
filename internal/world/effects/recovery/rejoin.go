package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// leavesFailedJoin takes a host out of a join that its engine gave up, so that it can
// be joined again: an engine whose request for a certificate met no leader stays in the
// state "error" and never tries again (measured on 28.5.2). A host that holds a node's
// certificate or raft state is not touched, for leaving erases them.
func (room *Effects) leavesFailedJoin(ctx context.Context, h host.Machine, op ports.Operation) error {
	if err := holdsNoNode(ctx, h, op); err != nil {
		return err
	}
	// First, since a host that has left is not seen to have given up any more.
	if err := unanswered(room.forgetUnfinished(ctx, op)); err != nil {
		return err
	}
	guard := host.Guard{Cluster: op.Cluster, Token: op.Token, MachineID: op.Host.MachineID}
	err := room.Reach.GuardedEngine(ctx, op.Node, guard, func(ctx context.Context, c *engine.Client) error {
		if err := holdsNoNode(ctx, h, op); err != nil {
			return err
		}
		return c.Leave(ctx, true)
	})
	if errors.Is(err, engine.ErrNotInSwarm) {
		return nil
	}
	return err
}

// holdsNoNode refuses where leaving would erase what makes the host a node.
func holdsNoNode(ctx context.Context, h host.Machine, op ports.Operation) error {
	names, err := h.SwarmFiles(ctx, reach.SwarmDir(op.Host))
	if err != nil {
		return err
	}
	for _, name := range []string{"certificates/swarm-node.crt", "certificates/swarm-node.key", "raft"} {
		if slices.Contains(names, name) {
			return diag.Diagnostic{Severity: diag.Error, Node: op.Node,
				Summary: "The engine of " + op.Node + " has stopped trying to join",
				Detail: fmt.Sprintf("It does not try again by itself, and leaving the swarm would erase its %s. "+
					"It was left as it is.", name),
				Remedy: "Run systemctl restart " + op.Host.Service.Typed() + " on " + op.Node + ", then requeen apply again."}
		}
	}
	return nil
}

// forgetUnfinished removes the entry that a join which was given up has left: one that
// never told its hostname. The host never comes back under that ID.
func (room *Effects) forgetUnfinished(ctx context.Context, op ports.Operation) error {
	return room.Reach.ChangeOnSource(ctx, op, func(ctx context.Context, c *engine.Client) error {
		nodes, err := c.Nodes(ctx)
		if err != nil {
			return err
		}
		for _, n := range nodes {
			if n.Hostname == "" && !n.Ready() && n.Role == op.Role && !n.Votes() {
				if err := removeEntry(ctx, c, n.ID); err != nil {
					return err
				}
			}
		}
		return nil
	})
}
