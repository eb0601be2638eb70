package engine

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
)

// A host with sudo relays four connections. Four clients that each hold one and wait for a second one block each other.
func TestCallsInTurnShareOneConnection(t *testing.T) {
	r := newReplay(t, "1.51", healthy())
	var dials atomic.Int32
	c, err := New(func(ctx context.Context) (net.Conn, error) {
		dials.Add(1)
		return r.dial(ctx)
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if _, err := c.Objects(t.Context()); err != nil { // by the vendor's requests, and by our own
		t.Fatal(err)
	}
	if n := dials.Load(); n != 1 {
		t.Errorf("%d connections were opened", n)
	}
}
