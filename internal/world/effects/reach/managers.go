package reach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/keepalive"
)

func LeaderAddress(nodes []state.SwarmNode) string {
	if n := state.Leader(nodes); n != nil {
		return n.ManagerAddr
	}
	return ""
}

// Ask calls f with a client of the first manager that answers for the swarm.
func (r *Reach) Ask(ctx context.Context, s ports.Shape, f func(context.Context, *engine.Client) error) error {
	return EachManager(ctx, s, func(m ports.Manager) error {
		return r.OnEngine(ctx, m.Name, func(ctx context.Context, c *engine.Client) error { return OfSwarm(ctx, c, s, f) })
	})
}

// Change is Ask for a call that changes the swarm: the guard of the manager's host stands
// meanwhile.
func (r *Reach) Change(ctx context.Context, s ports.Shape, f func(context.Context, *engine.Client) error) error {
	return EachManager(ctx, s, func(m ports.Manager) error {
		guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: m.MachineID}
		return r.GuardedEngine(ctx, m.Name, guard, func(ctx context.Context, c *engine.Client) error {
			c.Hostnames = r.DataHostnameFinderOn(s.Engines...)
			return OfSwarm(ctx, c, s, f)
		})
	})
}

// OfSwarm calls f where the engine is a manager of the swarm that is meant. f is a step of keepalive.Pipeline, so it
// must not act before its first call to an engine.
func OfSwarm(ctx context.Context, c *engine.Client, s ports.Shape, f func(context.Context, *engine.Client) error) error {
	return keepalive.Pipeline(ctx,
		func(ctx context.Context) error { return checkManagesSwarm(ctx, c, s) },
		func(ctx context.Context) error { return f(ctx, c) })
}

func checkManagesSwarm(ctx context.Context, c *engine.Client, s ports.Shape) error {
	info, err := c.Info(ctx)
	switch {
	case err != nil:
		return err
	case info.ClusterID == "":
		return fmt.Errorf("%w: its swarm state is %s %s", engine.ErrNotManager, info.LocalNodeState, info.SwarmError)
	case info.ClusterID != s.SwarmID:
		return diag.Diagnostic{Severity: diag.Error, Code: diag.WrongCluster, Summary: "The engine is in another swarm",
			Detail: fmt.Sprintf("It is a manager of the swarm %s, but swarm %s was expected.", info.ClusterID, s.SwarmID),
			Remedy: "Check the address and the connection of this node, then plan again."}
	}
	return nil
}

// EachManager tries one manager after the other as long as they can't answer: the
// one that leads may have lost its leadership, or its management, by the very change
// that was asked for. Where none can and every host lets nobody in, the first says why:
// no waiting mends that.
func EachManager(ctx context.Context, s ports.Shape, f func(ports.Manager) error) error {
	var refusals []words.NodeMessage
	var closed error
	waits := false
	for _, m := range s.Through {
		err := f(m)
		later := MayAnswerElsewhere(err)
		if err == nil || ctx.Err() != nil || !later && !MatchesAnyError(err, closedHost) {
			return err
		}
		waits = waits || later
		closed = cmp.Or(closed, err)
		refusals = append(refusals, words.NodeMessage{Node: m.Name, Text: err.Error()})
	}
	if closed != nil && !waits {
		return closed
	}
	return NoManager(refusals)
}

// MayAnswerElsewhere tells whether another manager, or this one later, may answer what this
// one did not. Nothing of what is asked for here does harm when it is asked twice.
func MayAnswerElsewhere(err error) bool {
	return MatchesAnyError(err, []error{engine.ErrNoLeader, engine.ErrNotManager, engine.ErrNotInSwarm, engine.ErrLocked, engine.ErrUnreachable,
		engine.ErrUndecided, engine.ErrVersionConflict, engine.ErrNameInUse, ssh.ErrUnreachable, ssh.ErrSlow})
}

// closedHost are the reasons for which nothing can be begun on a manager's host, though its
// swarm may answer elsewhere.
var closedHost = []error{ssh.ErrAuth, ssh.ErrSudo, ssh.ErrHostKeyUnknown, ssh.ErrHostKeyChanged, host.ErrNoRoom, host.ErrIncomplete, ssh.ErrNothingRan}

func NoService(s ports.Shape, err error) error {
	switch {
	case errors.Is(err, engine.ErrNoSuchService):
		return &ports.NoServiceError{Service: s.Service}
	case errors.Is(err, engine.ErrUpdating):
		return &ports.UpdatingError{Service: s.Service}
	}
	return err
}

// Managers are the declared managers' names, the given one last: what another
// manager says of it counts for more than what it says itself.
func (r *Reach) Managers(last string) []string {
	var names []string
	for name, n := range r.Nodes {
		if n.Manager && name != last {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if n, ok := r.Nodes[last]; ok && n.Manager {
		names = append(names, last)
	}
	return names
}

// GuardedEngine is OnEngineFor for what changes something: the host's guard stands
// while the engine is told, so that a run which was overtaken changes nothing (safety
// rule 20).
func (r *Reach) GuardedEngine(ctx context.Context, node string, guard host.Guard, f func(context.Context, *engine.Client) error) error {
	return r.OnHost(node, func(h host.Machine) error {
		return h.Guarded(ctx, guard, func(ctx context.Context) error { return r.OnEngineFor(ctx, node, SlowEngineCallTimeout, f) })
	})
}

// ChangeOnNode changes something through the engine of the operation's own node, which
// its recovery has let go.
func (r *Reach) ChangeOnNode(ctx context.Context, op ports.Operation, f func(context.Context, *engine.Client) error) error {
	return r.GuardedEngine(ctx, op.Node, host.Guard{Cluster: op.Cluster, Token: op.Token, MachineID: op.Host.MachineID, Recovery: op.ID}, f)
}

// ChangeOnSource changes the swarm through the manager out of which it was made.
func (r *Reach) ChangeOnSource(ctx context.Context, op ports.Operation, f func(context.Context, *engine.Client) error) error {
	return r.GuardedEngine(ctx, op.Source, host.Guard{Cluster: op.Cluster, Token: op.Token, MachineID: op.SourceMachineID}, f)
}

// Surgery is what a host is told of an operation.
func Surgery(op ports.Operation) host.Surgery {
	return host.Surgery{ID: op.ID, Cluster: op.Cluster, Token: op.Token, MachineID: op.Host.MachineID,
		CertificateSHA256: op.Host.SwarmDir.CertificateSHA256, Service: op.Host.Service.Unit, Socket: op.Host.Service.Socket, SwarmDir: SwarmDir(op.Host), Confirm: op.Confirm}
}

// SwarmDir is where a host's swarm directory is, or would be; "" where that is not known,
// which every operation refuses.
func SwarmDir(h state.Host) string {
	if h.SwarmDir.Path != "" {
		return h.SwarmDir.Path
	}
	if h.Engine.DataRoot == "" {
		return ""
	}
	return path.Join(h.Engine.DataRoot, "swarm")
}

// NoManager returns the error of a call that no manager has taken.
func NoManager(refusals []words.NodeMessage) error {
	return fmt.Errorf("%w: %s", ports.ErrNoManager,
		cmp.Or(strings.Join(words.MergeMessagesDifferingByNode(refusals), "; "), "no manager was found"))
}
