package distance

import (
	"bytes"
	"net"
	"sync"
)

const (
	// handshakeHalfTrips is when a TCP server learns of a connection. The client's first bytes arrive at the same time.
	handshakeHalfTrips = 3
	readSize           = 64 << 10
	// readsInFlight limits a connection's memory, and is high enough not to limit its speed.
	readsInFlight = 1024
)

// end is one side of a relayed connection.
type end struct {
	conn  *net.TCPConn
	clock *clock
}

// relay connects a client to a server, and returns when both have finished sending.
func (n *Network) relay(client end, address string, serverClock *clock) {
	defer client.conn.Close()
	handshake, requests := n.send(client.clock, handshakeHalfTrips), n.read(client)
	n.receive(serverClock, handshake)
	conn, err := net.Dial("tcp", address)
	if err != nil {
		_ = client.conn.Close()
		for range requests { // lets the reader end
		}
		return
	}
	defer conn.Close()
	server := end{conn.(*net.TCPConn), serverClock}
	var directions sync.WaitGroup
	directions.Go(func() { n.deliver(requests, client, server) })
	directions.Go(func() { n.deliver(n.read(server), server, client) })
	directions.Wait()
}

// packet is what one read returned. The last one has no data.
type packet struct {
	data []byte
	stamp
}

// read stamps what a machine sends, until it closes the connection.
func (n *Network) read(from end) <-chan packet {
	packets := make(chan packet, readsInFlight)
	go func() {
		defer close(packets)
		buffer := make([]byte, readSize)
		for {
			count, err := from.conn.Read(buffer)
			if count > 0 {
				packets <- packet{bytes.Clone(buffer[:count]), n.send(from.clock, 1)}
			}
			if err != nil {
				packets <- packet{stamp: stamp{due: n.send(from.clock, 1).due}}
				return
			}
		}
	}()
	return packets
}

// deliver writes each packet when it is due. If the receiver has gone, it closes the sender's connection.
func (n *Network) deliver(packets <-chan packet, from, to end) {
	for p := range packets {
		n.receive(to.clock, p.stamp)
		if len(p.data) == 0 {
			_ = to.conn.CloseWrite()
		} else if _, err := to.conn.Write(p.data); err != nil {
			_ = from.conn.Close()
		}
	}
}
