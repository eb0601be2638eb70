package engine

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
)

// On a host with sudo, each connection costs an ssh session and a helper.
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
