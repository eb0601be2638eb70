package shape

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// CheckPort needs a listener: a firewall that rejects looks like a port at which nothing listens. Where there
// can be none, only silence shows that the port is closed.
func (room *Room) CheckPort(ctx context.Context, s ports.Shape) error {
	if len(s.Through) == 0 {
		return ports.ErrNoManager
	}
	from, err := room.Reach.Host(s.Through[0].Name)
	if err != nil {
		return err
	}
	dir := s.Host.SwarmDir
	if joins := s.Entry == ""; joins || dir.AdvertiseAddr+dir.ListenAddr == "" {
		dir = state.SwarmDir{ListenAddr: room.Reach.ListenAddr}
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
