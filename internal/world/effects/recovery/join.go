package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/backup"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// JoinSwarm lets a fenced host's engine start, in no swarm, and joins it. What a
// failed join erases is copied aside by the fence; what makes a join fail is
// looked at before: a sealed key, and a manager that does not answer from there
// (safety rule 2).
func (room *Effects) JoinSwarm(ctx context.Context, op ports.Operation) error {
	h, err := room.Reach.Host(op.Node)
	if err != nil {
		return err
	}
	switch e := room.joinState(ctx, op); {
	case e.ClusterID != "" && op.SwarmID != "" && e.ClusterID != op.SwarmID:
		return fmt.Errorf("%[1]s is in another swarm. If that swarm is no longer needed, "+
			"run on %[1]s: docker swarm leave --force", op.Node)
	case e.InSwarm():
		return h.Lift(ctx, reach.Surgery(op)) // where it was joined by hand it is still held
	case e.Failed():
		if err := room.leavesFailedJoin(ctx, h, op); err != nil {
			return err
		}
	}
	answer, err := h.DialTCP(ctx, op.Address)
	if err != nil || answer != ssh.TCPOpen {
		return errors.Join(fmt.Errorf("%s can't connect to the manager at %s (%s), "+
			"and a failed join would erase the host's swarm state", op.Node, op.Address, answer), err)
	}
	if err := room.readmit(ctx, op); err != nil {
		return err
	}
	keep, err := room.listed(ctx, op)
	switch had := op.Host.SwarmDir; {
	case err != nil:
	case keep:
		err = room.unsealOnHost(ctx, h, op)
		if d := (diag.Diagnostic{}); op.Backup != "" && errors.As(err, &d) && d.Code == diag.NoUnlockKey {
			// The swarm went back to before its key was rotated, and the key of the
			// swarm that is gone is not at hand: it joins as a new manager.
			err = h.SetCertificatesAside(ctx, reach.Surgery(op))
		}
	case had.CertificateSHA256 != "" || had.HasKey || had.HasRootCA: // else there is nothing, or a cut run moved it
		err = h.SetCertificatesAside(ctx, reach.Surgery(op))
	}
	if err != nil {
		return err
	}
	lifted := make(chan error, 1)
	go func() { lifted <- h.Lift(ctx, reach.Surgery(op)) }()
	token, err := room.joinToken(ctx, op.Source, op.Role)
	if err := cmp.Or(<-lifted, err); err != nil {
		return err
	}
	_, port, err := net.SplitHostPort(op.Address)
	if err != nil {
		return err
	}
	guard := host.Guard{Cluster: op.Cluster, Token: op.Token, MachineID: op.Host.MachineID, Recovery: op.ID}
	join := joinsAt(room.Reach.Options, op.Host.SwarmDir)
	join.RemoteAddrs, join.Token = []string{op.Address}, token
	return room.AsksToJoin(ctx, op.Node, guard, port, join, nil)
}

// joinsAt tells where a host listens that joins, and where its overlay traffic goes: as the
// configuration says, else as the host had it. A new disk has nothing of it.
func joinsAt(o reach.Options, had state.SwarmDir) engine.JoinRequest {
	return engine.JoinRequest{ListenAddr: cmp.Or(o.ListenAddr, had.ListenAddr), DataPathAddr: cmp.Or(o.DataPathAddr, had.DataPathAddr)}
}

// AsksToJoin lets a node's engine join at its declared address with the port, once the
// guard stands and ready, where it is given, finds nothing wrong. A join that goes on in
// the background is never asked for twice, only waited for.
func (room *Effects) AsksToJoin(ctx context.Context, node string, guard host.Guard, port string, r engine.JoinRequest, ready func(context.Context) error) error {
	r.AdvertiseAddr = net.JoinHostPort(room.Reach.Nodes[node].Address, port)
	err := room.Reach.GuardedEngine(ctx, node, guard, func(ctx context.Context, c *engine.Client) error {
		if ready != nil {
			if err := ready(ctx); err != nil {
				return err
			}
		}
		return c.Join(ctx, r)
	})
	if errors.Is(err, engine.ErrUndecided) || errors.Is(err, engine.ErrUnreachable) || errors.Is(err, engine.ErrAlreadyInSwarm) {
		return nil
	}
	return err
}

// readmit takes a manager that is to join out of the raft membership: its raft state is set
// aside, and a swarm refuses a member that comes without. Beside a new one it would count for
// the quorum, and never come back. One that joins with its certificates gets back its role.
func (room *Effects) readmit(ctx context.Context, op ports.Operation) error {
	if op.Role != state.RoleManager || op.NodeID == "" {
		return nil
	}
	return room.Reach.ChangeOnSource(ctx, op, func(ctx context.Context, c *engine.Client) error { return readmitted(ctx, c, op) })
}

// roles are what a readmission asks a manager for.
type roles interface {
	Nodes(ctx context.Context) ([]state.SwarmNode, error)
	UpdateNode(ctx context.Context, id string, c engine.NodeChange) error
}

func readmitted(ctx context.Context, c roles, op ports.Operation) error {
	begun, promoted := time.Now(), false
	for {
		nodes, err := c.Nodes(ctx)
		i := slices.IndexFunc(nodes, func(n state.SwarmNode) bool { return n.ID == op.NodeID })
		if err != nil || i < 0 {
			return err
		}
		n, want := nodes[i], ""
		switch member := n.Votes(); {
		case promoted && n.Role == state.RoleManager:
			return nil
		case n.Role == state.RoleManager && n.Reachable():
			if time.Since(begun) > stoppedSeen {
				return nil // it works, though its engine gave no answer
			}
		case member && n.Role == state.RoleManager:
			want = state.RoleWorker
		case !member && n.Role == state.RoleWorker && op.Keep:
			want, promoted = state.RoleManager, true
		case !member:
			return nil
		}
		if want != "" {
			if err := c.UpdateNode(ctx, op.NodeID, engine.NodeChange{Role: &want}); err != nil {
				return err
			}
		}
		if wait.Sleep(ctx, membershipPause) != nil {
			return fmt.Errorf("%s is still a member of the Raft group that it left: %w", op.Node, ctx.Err())
		}
	}
}

// stoppedSeen is how long the others may take a manager for reachable that was stopped.
// Replaced in tests.
var stoppedSeen = 15 * time.Second

// membershipPause is how long a swarm is given to change a node's role, before it is asked
// again.
const membershipPause = 250 * time.Millisecond

// listed tells whether the host may join with its certificates: the swarm lists
// its node ID in that role (safety rule 12). A node that it does not list would be
// a worker refused for ever, or a voter that no entry belongs to.
func (room *Effects) listed(ctx context.Context, op ports.Operation) (bool, error) {
	if !op.Keep || op.NodeID == "" {
		return false, nil
	}
	nodes, err := reach.QueryEngine(ctx, room.Reach, op.Source, reach.EngineCallTimeout, (*engine.Client).Nodes)
	return slices.ContainsFunc(nodes, func(n state.SwarmNode) bool { return n.ID == op.NodeID && n.Role == op.Role }), err
}

// joinState is what the host's engine says of the swarm: it is in it by a join that was cut
// or goes on, or has failed by one that it gave up and does not try again.
// It is empty while the engine is held, so that nothing answers.
func (room *Effects) joinState(ctx context.Context, op ports.Operation) state.Engine {
	e, _ := reach.QueryEngine(ctx, room.Reach, op.Node, reach.EngineCallTimeout, (*engine.Client).Info)
	return e
}

// joinToken asks a manager for the token of a role.
func (room *Effects) joinToken(ctx context.Context, source, role string) (string, error) {
	var worker, manager string
	err := room.Reach.OnEngine(ctx, source, func(ctx context.Context, c *engine.Client) (err error) {
		worker, manager, err = c.JoinTokens(ctx)
		return err
	})
	if role == state.RoleManager {
		return manager, err
	}
	return worker, err
}

// unsealOnHost opens the node key of a manager of an auto-locked swarm: sealed, the
// join fails and the engine erases the swarm directory. The swarm seals it again.
func (room *Effects) unsealOnHost(ctx context.Context, h host.Machine, op ports.Operation) error {
	nodeKey, err := h.NodeKey(ctx, reach.Surgery(op).SwarmDir, false)
	if err != nil {
		return err
	}
	if !raftdir.KeySealed([]byte(nodeKey)) {
		return nil
	}
	key, err := room.Keys.KeyFromManagers(ctx, []byte(nodeKey), op)
	if err != nil {
		return err
	}
	open, err := raftdir.UnsealKey([]byte(nodeKey), key)
	if err != nil {
		return diag.Diagnostic{Severity: diag.Error, Code: diag.NoUnlockKey, Node: op.Node,
			Summary: "The node key of " + op.Node + " can't be decrypted",
			Detail: err.Error() + ". The node was not joined, because a join with an encrypted key fails and erases " +
				"the host's swarm state.", Remedy: "Set cluster.unlock_key to the key that was valid " +
				"when this manager last ran."}
	}
	return h.ReplaceNodeKey(ctx, reach.Surgery(op), open)
}

// Joined asks the source for the node.
func (room *Effects) Joined(ctx context.Context, op ports.Operation) (joined bool, seen string, err error) {
	info := room.joinState(ctx, op)
	id := info.NodeID
	switch {
	case id == "" && info.Failed():
		return false, "", &ports.NotJoinedError{Node: op.Node, Text: info.SwarmError}
	case id == "" || op.Source == "":
		return false, op.Node + " is not in a swarm yet", nil
	}
	err = room.Reach.OnEngine(ctx, op.Source, func(ctx context.Context, c *engine.Client) error {
		nodes, err := c.Nodes(ctx)
		if err != nil {
			return err
		}
		if op.Role == state.RoleManager {
			joined, seen, err = backup.ReachableIn(nodes, op.Source, op.Node, id)
			return err
		}
		for _, n := range nodes {
			if n.ID == id {
				joined, seen = n.Ready(), fmt.Sprintf("%s sees %s as %s", op.Source, op.Node, n.Status)
			}
		}
		return nil
	})
	return joined, op.Routine.Mark(seen), err
}

// NotReady goes by the source's list of nodes: no worker is asked, of which there
// may be hundreds.
func (room *Effects) NotReady(ctx context.Context, ops []ports.Operation) (names []string, err error) {
	nodes, err := reach.QueryEngine(ctx, room.Reach, ops[0].Source, reach.EngineCallTimeout, (*engine.Client).Nodes)
	if err != nil {
		return nil, err
	}
	ready := map[string]bool{}
	for _, n := range nodes {
		ready[n.ID] = n.Ready()
	}
	for _, op := range ops {
		if !ready[op.NodeID] {
			names = append(names, op.Node)
		}
	}
	return names, nil
}

// unanswered makes an error of which another try may get an answer ports.ErrNoManager.
func unanswered(err error) error {
	if err != nil && reach.MayAnswerElsewhere(err) {
		return fmt.Errorf("%w: %w", ports.ErrNoManager, err)
	}
	return err
}

// guardedSourceKey is the context key of the manager whose guard GuardSource holds.
type guardedSourceKey struct{}

// GuardSource holds the guard of the operation's source while changes runs.
func (room *Effects) GuardSource(ctx context.Context, op ports.Operation, changes func(context.Context)) error {
	return room.Reach.ChangeOnSource(ctx, op, func(ctx context.Context, _ *engine.Client) error {
		changes(context.WithValue(ctx, guardedSourceKey{}, op.Source))
		return nil
	})
}

// changeOnSource is Reach.ChangeOnSource, and takes no second guard within GuardSource.
func (room *Effects) changeOnSource(
	ctx context.Context, op ports.Operation, change func(context.Context, *engine.Client) error,
) error {
	if ctx.Value(guardedSourceKey{}) == op.Source {
		return room.Reach.OnEngineFor(ctx, op.Source, reach.SlowEngineCallTimeout, change)
	}
	return room.Reach.ChangeOnSource(ctx, op, change)
}

// TakeOver reads the old entry and the node's new ID, and changes the new entry.
func (room *Effects) TakeOver(ctx context.Context, op ports.Operation) error {
	return unanswered(room.takeOver(ctx, op))
}

func (room *Effects) takeOver(ctx context.Context, op ports.Operation) error {
	return room.changeOnSource(ctx, op, func(ctx context.Context, c *engine.Client) error {
		info, nodes, err := room.infoAndNodes(ctx, op.Node, c)
		switch {
		case err != nil:
			return err
		case info.NodeID == "":
			return fmt.Errorf("%s is not in a swarm", op.Node)
		}
		labels, availability := op.Labels, op.Availability
		for _, n := range nodes {
			if n.ID != op.Entry {
				continue
			}
			if labels == nil {
				labels = n.Labels
			}
			if availability == "" {
				availability = n.Availability
			}
		}
		change := engine.NodeChange{Labels: labels}
		if availability != "" {
			change.Availability = &availability
		}
		return c.UpdateNode(ctx, info.NodeID, change)
	})
}

// RemoveEntry removes the old entry with force: its host is in the swarm under
// another ID, so that nothing runs under this one. An engine that has it as a
// manager demotes it first.
func (room *Effects) RemoveEntry(ctx context.Context, op ports.Operation) error {
	return unanswered(room.changeOnSource(ctx, op, func(ctx context.Context, c *engine.Client) error {
		return removeEntry(ctx, c, op.Entry)
	}))
}

func removeEntry(ctx context.Context, c *engine.Client, id string) error {
	err := c.RemoveNode(ctx, id, true)
	if errors.Is(err, engine.ErrNoSuchNode) {
		return nil
	}
	if errors.Is(err, engine.ErrStillManager) {
		role := state.RoleWorker
		if err := c.UpdateNode(ctx, id, engine.NodeChange{Role: &role}); err != nil {
			return err
		}
		return c.RemoveNode(ctx, id, true)
	}
	return err
}

// RotateJoinTokens makes both join tokens anew.
func (room *Effects) RotateJoinTokens(ctx context.Context, op ports.Operation) error {
	return unanswered(room.Reach.ChangeOnSource(ctx, op, func(ctx context.Context, c *engine.Client) error { return c.RotateJoinTokens(ctx) }))
}
