package shape

import (
	"cmp"
	"context"
	"fmt"
	"net"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// CreateSwarm makes a swarm without auto-lock: a later step turns that on, and delivers the key.
func (room *Room) CreateSwarm(ctx context.Context, s ports.Shape) error {
	h, err := room.Reach.Host(s.Node)
	if err != nil {
		return err
	}
	r := engine.InitRequest{DataPathPort: room.Reach.NewSwarm.DataPathPort, DefaultAddrPool: room.Reach.NewSwarm.DefaultAddrPool, SubnetSize: room.Reach.NewSwarm.SubnetSize}
	r.ListenAddr, r.DataPathAddr = cmp.Or(room.Reach.ListenAddr, engine.DefaultListenAddr), room.Reach.DataPathAddr
	_, port, err := net.SplitHostPort(r.ListenAddr)
	if err != nil {
		return err
	}
	r.AdvertiseAddr, r.Labels = net.JoinHostPort(room.Reach.Nodes[s.Node].Address, port), map[string]string{state.CreatedLabel: s.Cluster}
	guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.Host.MachineID}
	err = room.Reach.GuardedEngine(ctx, s.Node, guard, func(ctx context.Context, c *engine.Client) error {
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
	if reach.MayAnswerElsewhere(err) {
		return fmt.Errorf("%w: %w", ports.ErrNoManager, err)
	}
	return err
}
