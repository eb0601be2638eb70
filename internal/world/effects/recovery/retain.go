package recovery

import (
	"context"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// Retain creates a container that mounts another's volumes, named after the
// recovery and that container, so that it is created once.
func (room *Room) Retain(ctx context.Context, op ports.Operation, container string, volumes []string) (held string, err error) {
	name := fmt.Sprintf("requeen-%s-%.12s", op.ID, container)
	s := reach.Surgery(op)
	guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.MachineID, CertificateSHA256: s.CertificateSHA256, SwarmDir: s.SwarmDir}
	err = room.Reach.GuardedEngine(ctx, op.Node, guard, func(ctx context.Context, c *engine.Client) error {
		done, err := c.Retain(ctx, name, op.ID, container, volumes)
		if done {
			held = name
		}
		return err
	})
	return held, err
}

// GiveUp undoes on the host what a recovery that has replaced nothing has done there.
func (room *Room) GiveUp(ctx context.Context, op ports.Operation) error {
	s := reach.Surgery(op)
	if err := room.Reach.OnHost(op.Node, func(h *host.Host) error { return h.GiveUp(ctx, s) }); err != nil {
		return err
	}
	// An engine that does not tell its containers keeps them, and their volumes with
	// them: status lists them, and host cleanup removes them.
	_ = room.Reach.GuardedEngine(ctx, op.Node, host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.MachineID},
		func(ctx context.Context, c *engine.Client) error { return c.RemoveHolders(ctx, op.ID) })
	return nil
}

// Holder is a container that a recovery left on a host to hold volumes.
type Holder struct {
	Cluster string // the cluster block's label
	Token   uint64 // the number of the lock that is held
	Node    string // the node's name in the configuration
	// Host is the node's host as it was last seen; its machine is checked again
	// before the engine is told.
	Host state.Host
	state.VolumeHolder
}

// ReleaseVolumes removes the container and leaves its volumes. Where another
// container mounts one of them, with which the volume could go, or somebody started
// the holder, nothing is removed and kept says why; one that is gone is no error.
func (room *Room) ReleaseVolumes(ctx context.Context, l Holder) (kept string, err error) {
	guard := host.Guard{Cluster: l.Cluster, Token: l.Token, MachineID: l.Host.MachineID, Recovery: l.Recovery}
	err = room.Reach.GuardedEngine(ctx, l.Node, guard, func(ctx context.Context, c *engine.Client) (err error) {
		kept, err = c.ReleaseVolumes(ctx, l.ID)
		return err
	})
	return kept, err
}
