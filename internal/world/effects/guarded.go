package effects

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// guardedEngine is onEngineFor for what changes something: the host's guard stands
// while the engine is told, so that a run which was overtaken changes nothing (safety
// rule 20).
func (w *World) guardedEngine(ctx context.Context, node string, guard host.Guard, f func(context.Context, *engine.Client) error) error {
	h, err := w.host(node)
	if err != nil {
		return err
	}
	return h.Guarded(ctx, guard, func(ctx context.Context) error { return w.onEngineFor(ctx, node, forceTimeout, f) })
}

// tellsNode changes something through the engine of the operation's own node, which
// its recovery has let go.
func (w *World) tellsNode(ctx context.Context, op ports.Operation, f func(context.Context, *engine.Client) error) error {
	return w.guardedEngine(ctx, op.Node, host.Guard{Cluster: op.Cluster, Token: op.Token, MachineID: op.Host.MachineID, Recovery: op.ID}, f)
}

// tellsSource changes the swarm through the manager out of which it was made.
func (w *World) tellsSource(ctx context.Context, op ports.Operation, f func(context.Context, *engine.Client) error) error {
	return w.guardedEngine(ctx, op.Source, host.Guard{Cluster: op.Cluster, Token: op.Token, MachineID: op.SourceMachineID}, f)
}
