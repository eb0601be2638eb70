package shape

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// RemoveNode removes an entry with force.
func (room *Effects) RemoveNode(ctx context.Context, s ports.Shape) error {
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
func (room *Effects) IsRemoved(ctx context.Context, s ports.Shape) (removed bool, seen string, err error) {
	n, err := room.entry(ctx, s, s.Entry)
	if err != nil || n != nil {
		return false, "", err
	}
	return true, "the swarm's entry for " + called(s) + " is removed", nil
}

// ownID is the node ID under which the host is in the swarm now.
func (room *Effects) ownID(ctx context.Context, s ports.Shape) (string, error) {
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
func (room *Effects) ChangeNode(ctx context.Context, s ports.Shape) error {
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
func (room *Effects) NodeHas(ctx context.Context, s ports.Shape) (has bool, tasks int, err error) {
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

// SetRole changes the role that the swarm desires of the node.
func (room *Effects) SetRole(ctx context.Context, s ports.Shape) error {
	err := room.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error {
		return c.UpdateNode(ctx, s.Entry, engine.NodeChange{Role: &s.Role})
	})
	if errors.Is(err, engine.ErrQuorumAtRisk) {
		return diag.Diagnostic{Severity: diag.Error, Code: diag.QuorumWouldBeLost, Node: s.Node,
			Summary: "The swarm refuses to demote " + called(s),
			Detail:  err.Error() + ".", Remedy: "Bring the other managers back, then plan again."}
	}
	return goneEntry(s, err)
}

// goneEntry says that an entry which was to be changed is not there.
func goneEntry(s ports.Shape, err error) error {
	if !errors.Is(err, engine.ErrNoSuchNode) {
		return err
	}
	return diag.Diagnostic{Severity: diag.Error, Node: s.Node, Summary: "The swarm has no entry for " + called(s),
		Detail: err.Error() + ".", Remedy: "Plan again."}
}

// HasRole goes by the swarm's list, and for a worker whose engine was seen to answer
// by that too: a manager that was demoted has to hear of it before anything else is
// asked of it.
func (room *Effects) HasRole(ctx context.Context, s ports.Shape) (has bool, seen string, err error) {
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
		return false, "none of the other managers is the leader yet", nil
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
		return false, fmt.Sprintf("the swarm sees %s as %s, with manager status %s", called(s), n.Status, n.Reachability)
	case role == state.RoleWorker && n.Role == role && !n.Votes():
		return true, called(s) + " is a worker"
	}
	return false, fmt.Sprintf("%s is not a %s yet", called(s), role)
}

// LeaveSwarm takes a worker out of the swarm.
func (room *Effects) LeaveSwarm(ctx context.Context, s ports.Shape) error {
	info, err := room.account(ctx, s)
	switch {
	case err != nil:
		return err
	case info.Swarmless():
		return nil
	case info.ControlAvailable:
		return stillManager(s, "Its own engine reports that role.")
	}
	// Its certificate is no evidence: a node that was demoted has just got another.
	guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.Host.MachineID}
	err = room.Reach.GuardedEngine(ctx, s.Node, guard, func(ctx context.Context, c *engine.Client) error {
		now, err := c.Info(ctx)
		if now.Failed() && now.NodeID == "" {
			now.NodeID = s.Host.SwarmDir.NodeID // an engine that has failed does not say who it is
		}
		if err == nil && now.NodeID != s.Entry && !now.Swarmless() {
			err = otherNode(s, now.NodeID)
		}
		if err != nil {
			return err
		}
		return c.Leave(ctx, false)
	})
	switch {
	case errors.Is(err, engine.ErrNeedsForce):
		return stillManager(s, err.Error())
	case errors.Is(err, engine.ErrNotInSwarm), errors.Is(err, engine.ErrUndecided), errors.Is(err, engine.ErrUnreachable):
		return nil // it goes on in the background: it is waited for
	}
	return err
}

func otherNode(s ports.Shape, id string) error {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.WrongCluster, Node: s.Node,
		Summary: s.Node + " has a different node ID now",
		Detail: fmt.Sprintf("Its engine has node ID %q, but the plan removes node %s. Nothing was changed.", id,
			s.Entry), Remedy: "Plan again."}
}

func stillManager(s ports.Shape, detail string) error {
	return diag.Diagnostic{Severity: diag.Error, Node: s.Node, Summary: called(s) + " is a manager",
		Detail: strings.TrimSuffix(detail, ".") + ". A manager must be demoted before it is removed, " +
			"or it would still count toward the quorum. Nothing was changed.", Remedy: "Plan again."}
}

// HasLeft also looks at the disk: an engine that leaves is in no swarm a while before
// it has cleared its directory, and a join until then would meet what is in it.
func (room *Effects) HasLeft(ctx context.Context, s ports.Shape) (left bool, seen string, err error) {
	info, err := room.account(ctx, s)
	if err != nil {
		return false, "", err
	}
	if !info.Swarmless() {
		return false, fmt.Sprintf("the swarm state of %s's engine is %s", s.Node, info.LocalNodeState), nil
	}
	h, err := room.Reach.Host(s.Node)
	if err != nil {
		return false, "", err
	}
	names, err := h.SwarmFiles(ctx, reach.SwarmDir(s.Host))
	if err != nil || len(names) > 0 {
		return false, fmt.Sprintf("%s's swarm directory still has %s", s.Node, strings.Join(names, ", ")), err
	}
	n, err := room.entry(ctx, s, s.Entry)
	if err != nil || n == nil {
		return err == nil, s.Node + " is not in a swarm", err
	}
	return n.Down(), fmt.Sprintf("%s is not in a swarm, and its entry is %s", s.Node, n.Status), nil
}
