package distance

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

// linkToEcho returns the address of a link to a server that sends back what it gets.
func linkToEcho(t *testing.T, n *Network) string {
	t.Helper()
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = server.Close(), n.Close() })
	go func() {
		for conn, err := server.Accept(); err == nil; conn, err = server.Accept() {
			go func() { _, _ = io.Copy(conn, conn); _ = conn.Close() }()
		}
	}()
	address, err := n.LinkStorage("127.0.0.1:0", server.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	return address
}

func dial(t *testing.T, address string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func call(t *testing.T, conn net.Conn) {
	t.Helper()
	if _, err := conn.Write([]byte{1}); err != nil {
		t.Error(err)
	}
	if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
		t.Error(err)
	}
}

func TestCallsInSequenceCountOneEachBesideTheHandshake(t *testing.T) {
	const calls, roundTrip = 5, 10 * time.Millisecond
	var n Network
	n.SetRoundTrip(roundTrip)
	address, trips, begin := linkToEcho(t, &n), n.StartCounting(), time.Now()
	conn := dial(t, address)
	for range calls {
		call(t, conn)
	}
	if got, took := trips(), time.Since(begin); got != calls+1 || took < (calls+1)*roundTrip {
		t.Errorf("counted %d trips in %v, want %d of %v each", got, took, calls+1, roundTrip)
	}
}

func TestOverlappingCallsCountOnce(t *testing.T) {
	var n Network
	address := linkToEcho(t, &n)
	var conns []net.Conn
	for range 8 {
		conns = append(conns, dial(t, address))
		call(t, conns[len(conns)-1])
	}
	n.SetRoundTrip(time.Second)
	trips := n.StartCounting()
	var calls sync.WaitGroup
	for _, conn := range conns {
		calls.Go(func() { call(t, conn) })
	}
	if calls.Wait(); trips() != 1 {
		t.Errorf("counted %d trips, want 1", trips())
	}
}
