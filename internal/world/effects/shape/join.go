package shape

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// JoinNode joins a host that is in no swarm. While nobody else changes anything on
// the host its directory is looked into once more: a join that fails erases what is
// in it (safety rule 2).
func (room *Effects) JoinNode(ctx context.Context, s ports.Shape) error {
	h, err := room.Reach.Host(s.Node)
	if err != nil {
		return err
	}
	if joins, err := room.takesPart(ctx, s); joins || err != nil {
		return err
	}
	m, err := reachedFrom(ctx, h, s)
	if err != nil {
		return err
	}
	var token string
	err = room.Reach.Ask(ctx, s, func(ctx context.Context, c *engine.Client) error {
		worker, manager, err := c.JoinTokens(ctx)
		if token = worker; s.Role == state.RoleManager {
			token = manager
		}
		return err
	})
	if err != nil {
		return err
	}
	listen := cmp.Or(state.ListenAddrForRole(room.Reach.ListenAddr, s.Role), engine.DefaultListenAddr)
	_, port, err := net.SplitHostPort(listen)
	if err != nil {
		return err
	}
	guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.Host.MachineID}
	return room.Recoveries.AsksToJoin(ctx, s.Node, guard, port, engine.JoinRequest{RemoteAddrs: []string{m.Address}, Token: token,
		ListenAddr: listen, DataPathAddr: room.Reach.DataPathAddr, Availability: s.Availability}, func(ctx context.Context) error { return holdsNothing(ctx, h, s) })
}

// takesPart tells whether the host's engine is in this swarm already, or about to
// be: of a join that was cut, or has not ended.
func (room *Effects) takesPart(ctx context.Context, s ports.Shape) (bool, error) {
	info, err := room.account(ctx, s)
	if err != nil {
		return false, err
	}
	other := info.ClusterID != "" && info.ClusterID != s.SwarmID
	switch {
	case info.Swarmless():
		return false, nil
	case info.Pending():
		return true, nil
	case info.Active():
		if info.ClusterID == "" { // a worker is not told
			n, err := room.entry(ctx, s, info.NodeID)
			if err != nil {
				return false, err
			}
			other = n == nil
		}
		if !other {
			return true, nil
		}
	}
	text := fmt.Sprintf("Its engine's swarm state is %s", info.LocalNodeState)
	if other {
		text = "Its engine is in another swarm"
	}
	return false, diag.Diagnostic{Severity: diag.Error, Code: diag.WrongCluster, Node: s.Node, Summary: s.Node + " can't join the swarm",
		Detail: text + ", but only a host that is not in a swarm can join. Nothing was changed.",
		Remedy: "Check the engine (docker info on " + s.Node + "); " +
			"if its swarm state is not needed: docker swarm leave --force there, then plan again."}
}

// reachedFrom gives the first manager that answers at its port from the host.
func reachedFrom(ctx context.Context, h host.Machine, s ports.Shape) (ports.Manager, error) {
	var tried []string
	for _, m := range s.Through {
		if m.Address == "" {
			continue
		}
		answer, err := h.DialTCP(ctx, m.Address)
		switch {
		case ctx.Err() != nil:
			return m, err
		case err != nil:
			tried = append(tried, err.Error())
		case answer == ssh.TCPOpen:
			return m, nil
		default:
			tried = append(tried, fmt.Sprintf("%s at %s: %s", m.Name, m.Address, answer))
		}
	}
	if len(tried) == 0 {
		return ports.Manager{}, fmt.Errorf("%w: no manager's address is known", ports.ErrNoManager)
	}
	return ports.Manager{}, diag.Diagnostic{Severity: diag.Error, Node: s.Node,
		Summary: s.Node + " can't connect to any manager",
		Detail:  strings.Join(tried, "; ") + ". The node was not joined.",
		Remedy: "Allow its traffic to the managers' ports (TCP 2377, " +
			"and TCP and UDP 7946 and UDP 4789 for the networks), then run requeen apply again."}
}

func holdsNothing(ctx context.Context, h host.Machine, s ports.Shape) error {
	names, err := h.SwarmFiles(ctx, reach.SwarmDir(s.Host))
	if err != nil || len(names) == 0 {
		return err
	}
	return diag.Diagnostic{Severity: diag.Error, Node: s.Node, Summary: s.Node + " already has swarm state",
		Detail: fmt.Sprintf("%s contains %s, which a failed join would erase. The node was not joined.",
			reach.SwarmDir(s.Host), strings.Join(names, ", ")),
		Remedy: "If that state is not needed, move the directory aside while the engine is stopped; then run requeen apply again."}
}

// NodeReady goes by the host's own engine for its node ID, and by the swarm's list
// for the rest.
func (room *Effects) NodeReady(ctx context.Context, s ports.Shape) (ready bool, seen string, err error) {
	info, err := room.account(ctx, s)
	switch {
	case err != nil:
		return false, "", err
	case info.Swarmless(), info.Failed() && info.NodeID == "":
		return false, "", &ports.NotJoinedError{Node: s.Node, Text: info.SwarmError}
	case info.NodeID == "":
		return false, s.Node + "'s engine has no node ID yet", nil
	}
	n, err := room.entry(ctx, s, info.NodeID)
	switch {
	case err != nil:
		return false, "", err
	case n == nil:
		return false, fmt.Sprintf("the swarm does not list %s as %s yet", s.Node, info.NodeID), nil
	case s.Role == state.RoleWorker:
		if ready, seen = inRole(n, s, state.RoleWorker); ready {
			ready, seen = n.Ready(), s.Routine.Mark(fmt.Sprintf("the swarm sees %s as %s", s.Node, n.Status))
		}
		return ready, seen, nil
	}
	ready, seen = inRole(n, s, state.RoleManager)
	return ready, seen, nil
}

// CheckPort needs a listener: a firewall that rejects looks like a port at which nothing listens. Where there
// can be none, only silence shows that the port is closed.
func (room *Effects) CheckPort(ctx context.Context, s ports.Shape) error {
	if len(s.Through) == 0 {
		return ports.ErrNoManager
	}
	from, err := room.Reach.Host(s.Through[0].Name)
	if err != nil {
		return err
	}
	dir := s.Host.SwarmDir
	if joins := s.Entry == ""; joins || dir.AdvertiseAddr+dir.ListenAddr == "" {
		dir = state.SwarmDir{ListenAddr: state.ListenAddrForRole(room.Reach.ListenAddr, s.Role)}
	}
	address, port := s.Host.Address, dir.Port()
	var answer ssh.TCPAnswer
	var undialled error
	dial := func() { answer, undialled = from.DialTCP(ctx, net.JoinHostPort(address, port)) }
	node, unheard := room.Reach.Host(s.Node)
	if unheard == nil {
		unheard = node.WhileListening(ctx, state.SwarmDir{ListenAddr: dir.ListenAddr}.Port(), dial) // NAT may forward another port to it
	}
	if unheard != nil {
		dial()
	}
	switch {
	case answer == ssh.TCPOpen:
		return nil
	case answer == ssh.TCPSilent, answer == ssh.TCPRefused && unheard == nil:
		return &ports.PortClosedError{From: s.Through[0].Name, Node: s.Node, Address: address, Port: port}
	}
	return fmt.Errorf("port %s of %s could not be checked: %w", port, s.Node, cmp.Or(undialled, unheard, errors.ErrUnsupported))
}

// CreateSwarm makes a swarm without auto-lock: a later step turns that on, and delivers the key.
func (room *Effects) CreateSwarm(ctx context.Context, s ports.Shape) error {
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
