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

func echoes(t *testing.T, conn net.Conn) {
	t.Helper()
	if _, err := io.WriteString(conn, "ping\n"); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(conn).ReadString('\n'); line != "ping\n" {
		t.Errorf("the answer is %q, %v", line, err)
	}
}

// TestDialCommandUsesItsContextOnlyToStart: an HTTP client ends the context of a dial and keeps the connection.
func TestDialCommandUsesItsContextOnlyToStart(t *testing.T) {
	h := newFakeSSH(t).host(t, Target{Become: "sudo"}, Options{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	conn, err := h.DialCommand(ctx, Command{Script: "cat"})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	cancel()
	echoes(t, conn)
	if _, err := h.DialCommand(ctx, Command{Script: "cat"}); !errors.Is(err, context.Canceled) {
		t.Errorf("a dial after the end of the context: %v", err)
	}
}

// TestOpenConnectionsBlockNothing: a backup holds a connection for each NFS or plugin volume of an application,
// and runs commands meanwhile. sshd refuses the eleventh session.
func TestOpenConnectionsBlockNothing(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{Become: "sudo"}, Options{})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for open := range 12 {
		if open == 10 {
			write(t, f.Path("few"), "", 0o644)
		}
		conn, err := h.DialCommand(ctx, Command{Script: "cat"})
		if err != nil {
			t.Fatalf("with %d open connections: %v", open, err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		echoes(t, conn)
	}
	if out, err := h.Output(ctx, Command{Script: "echo ran"}); out != "ran\n" {
		t.Errorf("a command beside the connections: %q, %v", out, err)
	}
}
