package ssh

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"
)

// TestDialCommandUsesItsContextOnlyToStart: an HTTP client ends the context of a dial and keeps the
// connection, and gives up a dial that waits for a free session.
func TestDialCommandUsesItsContextOnlyToStart(t *testing.T) {
	h := newFakeSSH(t).host(t, Target{Become: "sudo"}, Options{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var conns []net.Conn
	for range cap(h.dials) {
		conn, err := h.DialCommand(ctx, Command{Script: "cat"})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conns = append(conns, conn)
	}
	time.AfterFunc(50*time.Millisecond, cancel)
	if _, err := h.DialCommand(ctx, Command{Script: "cat"}); !errors.Is(err, context.Canceled) {
		t.Errorf("with no session free: %v", err)
	}
	if _, err := io.WriteString(conns[0], "ping\n"); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(conns[0]).ReadString('\n'); line != "ping\n" {
		t.Errorf("after the end of the context: %q, %v", line, err)
	}
	_ = conns[0].Close()
	conn, err := h.DialCommand(t.Context(), Command{Script: "cat"})
	if err != nil {
		t.Fatalf("after a connection was closed: %v", err)
	}
	_ = conn.Close()
}

// TestLastingConnectionsBlockNothing: a backup keeps a connection for each NFS or plugin volume of an application,
// and calls the engine meanwhile. sshd refuses the eleventh session.
func TestLastingConnectionsBlockNothing(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{Become: "sudo"}, Options{})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	echoes := func(ctx context.Context) {
		conn, err := h.DialCommand(ctx, Command{Script: "cat"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		if _, err := io.WriteString(conn, "ping\n"); err != nil {
			t.Fatal(err)
		}
		if line, err := bufio.NewReader(conn).ReadString('\n'); line != "ping\n" {
			t.Errorf("the answer is %q, %v", line, err)
		}
	}
	for range 10 {
		echoes(Lasting(ctx))
	}
	write(t, f.Path("few"), "", 0o644)
	echoes(Lasting(ctx))
	echoes(ctx)
}
