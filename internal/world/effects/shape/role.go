package shape

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// SetRole changes the role that the swarm desires of the node.
func (room *Room) SetRole(ctx context.Context, s ports.Shape) error {
	err := room.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error {
		return c.UpdateNode(ctx, s.Entry, engine.NodeChange{Role: &s.Role})
	})
	if errors.Is(err, engine.ErrQuorumAtRisk) {
		return diag.Diagnostic{Severity: diag.Error, Code: diag.QuorumWouldBeLost, Node: s.Node, Summary: "The swarm does not demote " + called(s),
			Detail: err.Error() + ".", Remedy: "Bring the other managers back, then plan again."}
	}
	return goneEntry(s, err)
}

// goneEntry says that an entry which was to be changed is not there.
func goneEntry(s ports.Shape, err error) error {
	if !errors.Is(err, engine.ErrNoSuchNode) {
		return err
	}
	return diag.Diagnostic{Severity: diag.Error, Node: s.Node, Summary: "The swarm has no entry of " + called(s),
		Detail: err.Error() + ".", Remedy: "Plan again."}
}

// HasRole goes by the swarm's list, and for a worker whose engine was seen to answer
// by that too: a manager that was demoted has to hear of it before anything else is
// asked of it.
func (room *Room) HasRole(ctx context.Context, s ports.Shape) (has bool, seen string, err error) {
	return hasRole(s,
		func() (state.Engine, error) { return room.account(ctx, s) },
		func() (nodes []state.SwarmNode, err error) {
			err = room.Reach.Ask(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
				nodes, err = c.Nodes(ctx)
				return err
			})
			return nodes, err
		})
}

// hasRole asks a worker's engine before the swarm: a manager that led and was demoted
// may still answer for the swarm when the others have no leader yet. So the list has to
// name another leader, too.
func hasRole(s ports.Shape, account func() (state.Engine, error), list func() ([]state.SwarmNode, error)) (has bool, seen string, err error) {
	var unheard error
	if s.Role == state.RoleWorker && s.Host.Looked == state.Present && s.Host.Engine.Answered == state.Present {
		var info state.Engine
		info, unheard = account()
		if unheard == nil && info.NodeID == s.Entry && info.ControlAvailable {
			return false, s.Node + "'s engine still says that it is a manager", nil
		}
	}
	nodes, err := list()
	if err != nil {
		return false, "", err
	}
	at := slices.IndexFunc(nodes, func(n state.SwarmNode) bool { return n.ID == s.Entry })
	if at < 0 {
		return false, "the swarm has no node " + s.Entry, nil
	}
	has, seen = inRole(&nodes[at], s, s.Role)
	switch {
	case has && unheard != nil:
		return false, seen, unheard
	case has && s.Role == state.RoleWorker && state.Leader(nodes) == nil:
		return false, "none of the other managers leads yet", nil
	}
	return has, seen, nil
}

// inRole tells whether the swarm has a node in the role: of a manager, that it is
// reachable, and of a worker that it has no vote.
func inRole(n *state.SwarmNode, s ports.Shape, role string) (bool, string) {
	switch {
	case role == state.RoleManager && n.Role == role && n.Manages():
		return true, s.Routine.Mark("the swarm sees " + called(s) + " as a reachable manager")
	case role == state.RoleManager && n.Votes():
		return false, fmt.Sprintf("the swarm sees %s as %s, its manager as %s", called(s), n.Status, n.Reachability)
	case role == state.RoleWorker && n.Role == role && !n.Votes():
		return true, called(s) + " is a worker"
	}
	return false, fmt.Sprintf("%s is to be a %s, and is not yet", called(s), role)
}
