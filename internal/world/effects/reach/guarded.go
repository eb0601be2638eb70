package reach

import (
	"context"
	"path"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// GuardedEngine is onEngineFor for what changes something: the host's guard stands
// while the engine is told, so that a run which was overtaken changes nothing (safety
// rule 20).
func (r *Reach) GuardedEngine(ctx context.Context, node string, guard host.Guard, f func(context.Context, *engine.Client) error) error {
	h, err := r.Host(node)
	if err != nil {
		return err
	}
	return h.Guarded(ctx, guard, func(ctx context.Context) error { return r.OnEngineFor(ctx, node, ForceTimeout, f) })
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
