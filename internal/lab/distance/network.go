package distance

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// Network holds delayed links and the clocks of their machines. The zero value has no delay.
type Network struct {
	mu        sync.Mutex
	roundTrip time.Duration
	operator  clock
	hosts     map[string]*clock // by IP address
	latest    int               // the highest value of any clock
	earliest  int               // no clock counts as lower than this
	listeners []net.Listener
}

// clock counts half trips. The network's mutex guards it.
type clock struct{ halfTrips int }

// SetRoundTrip sets the time of a round trip on every link, also on open connections.
func (n *Network) SetRoundTrip(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.roundTrip = d
}

// StartCounting returns a function that tells how many round trips have happened in sequence since this call.
func (n *Network) StartCounting() (trips func() int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	start := n.latest
	n.earliest = start
	return func() int {
		n.mu.Lock()
		defer n.mu.Unlock()
		return (n.latest - start) / 2
	}
}

// LinkHosts returns an SSH configuration in which the hosts at these addresses are reached through links. It includes
// the file baseConfig for all other settings.
func (n *Network) LinkHosts(baseConfig string, addresses ...string) (config string, err error) {
	for _, address := range addresses {
		host := n.addHost(address)
		link, err := n.link("127.0.0.1:0", net.JoinHostPort(address, "22"), func() *clock { return host })
		if err != nil {
			return "", err
		}
		config += fmt.Sprintf("Host %[1]s\n  HostName 127.0.0.1\n  Port %d\n  HostKeyAlias %[1]s\n\n", address, link.Port)
	}
	return config + fmt.Sprintf("Host *\n  Include %q\n", baseConfig), nil
}

// LinkStorage listens at an address, and returns that of a link to a storage's server. The server's answers depend
// only on their own connection.
func (n *Network) LinkStorage(listenAt, server string) (string, error) {
	link, err := n.link(listenAt, server, func() *clock { return new(clock) })
	if err != nil {
		return "", err
	}
	return link.String(), nil
}

// Close stops accepting connections.
func (n *Network) Close() (err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, listener := range n.listeners {
		err = errors.Join(err, listener.Close())
	}
	return err
}

func (n *Network) addHost(address string) *clock {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts == nil {
		n.hosts = map[string]*clock{}
	}
	n.hosts[address] = new(clock)
	return n.hosts[address]
}

// clockOf returns the clock of the host at an address. Any other address is the operator's.
func (n *Network) clockOf(address *net.TCPAddr) *clock {
	n.mu.Lock()
	defer n.mu.Unlock()
	if host, ok := n.hosts[address.IP.String()]; ok {
		return host
	}
	return &n.operator
}

func (n *Network) link(listenAt, server string, serverClock func() *clock) (*net.TCPAddr, error) {
	listener, err := net.Listen("tcp", listenAt)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	n.listeners = append(n.listeners, listener)
	n.mu.Unlock()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go n.relay(end{conn.(*net.TCPConn), n.clockOf(conn.RemoteAddr().(*net.TCPAddr))}, server, serverClock())
		}
	}()
	return listener.Addr().(*net.TCPAddr), nil
}

// stamp says when something arrives, by the time and by the receiver's clock.
type stamp struct {
	due       time.Time
	halfTrips int
}

// send returns the stamp of what a machine sends now, and takes this many half trips.
func (n *Network) send(from *clock, halfTrips int) stamp {
	n.mu.Lock()
	defer n.mu.Unlock()
	return stamp{time.Now().Add(n.roundTrip * time.Duration(halfTrips) / 2), max(from.halfTrips, n.earliest) + halfTrips}
}

// receive waits until a stamp is due, and advances the receiver's clock.
func (n *Network) receive(to *clock, s stamp) {
	time.Sleep(time.Until(s.due))
	n.mu.Lock()
	defer n.mu.Unlock()
	to.halfTrips = max(to.halfTrips, s.halfTrips)
	n.latest = max(n.latest, s.halfTrips)
}
