package effects

import (
	"cmp"
	"context"
	"fmt"
	"net"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

var _ ports.SwarmCreator = (*World)(nil)

// NewSwarm is what only the init can give a swarm. Zero values leave it to the engine.
type NewSwarm struct {
	DataPathPort, SubnetSize uint32
	DefaultAddrPool          []string
}

// CreateSwarm makes a swarm without auto-lock: a later step turns that on, and delivers the key.
func (w *World) CreateSwarm(ctx context.Context, s ports.Shape) error {
	h, err := w.host(s.Node)
	if err != nil {
		return err
	}
	r := engine.InitRequest{DataPathPort: w.o.NewSwarm.DataPathPort, DefaultAddrPool: w.o.NewSwarm.DefaultAddrPool, SubnetSize: w.o.NewSwarm.SubnetSize}
	r.ListenAddr, r.DataPathAddr = cmp.Or(w.o.ListenAddr, engine.DefaultListenAddr), w.o.DataPathAddr
	_, port, err := net.SplitHostPort(r.ListenAddr)
	if err != nil {
		return err
	}
	r.AdvertiseAddr, r.Labels = net.JoinHostPort(w.o.Nodes[s.Node].Address, port), map[string]string{state.CreatedLabel: s.Cluster}
	guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.Host.MachineID}
	err = w.guardedEngine(ctx, s.Node, guard, func(ctx context.Context, c *engine.Client) error {
		info, err := c.Info(ctx)
		if err != nil {
			return err
		}
		if !info.Swarmless() { // an init that took too long has made the swarm without its spec
			return c.UpdateSwarm(ctx, state.SwarmChange{}, r.Labels)
		}
		if err := holdsNothing(ctx, h, s); err != nil {
			return err
		}
		_, err = c.Init(ctx, r)
		return err
	})
	if elsewhere(err) {
		return fmt.Errorf("%w: %w", ports.ErrNoManager, err)
	}
	return err
}
