//go:build slow

package ssh

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/requeen/requeen/internal/world/host/scripts"
)

// hostWithSessionLimit returns a host behind a real sshd, and that server.
func hostWithSessionLimit(t *testing.T, maxSessions string) (*Host, server) {
	t.Helper()
	s := newSite(t, "MaxSessions "+maxSessions+"\n", "")
	options := Options{SSHConfig: filepath.Join(filepath.Dir(s.dir), "config"), Describe: scripts.NameForRunLog}
	p, err := NewPool([]Target{{Name: "m1", Host: "gate"}}, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close() })
	return p.hosts["m1"], s.gate
}

func expectEcho(t *testing.T, h *Host) {
	t.Helper()
	if out, err := h.Output(t.Context(), Command{Script: "cat", Stdin: strings.NewReader("data")}); err != nil || out != "data" {
		t.Errorf("the command printed %q: %v", out, err)
	}
}

// With sudo, idle connections to Docker occupy sessions while commands come and go.
func TestTwoSessionsPerConnectionStayBelowUFWsLimit(t *testing.T) {
	h, sshd := hostWithSessionLimit(t, "2")
	for range 2 {
		conn, err := h.DialCommand(t.Context(), Command{Script: "cat"})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	var commands sync.WaitGroup
	for range 16 {
		commands.Go(func() { expectEcho(t, h) })
	}
	commands.Wait()
	if n := sshd.connections.Load(); n >= 6 {
		t.Errorf("%d connections were opened", n)
	}
}

func TestOneSessionPerConnectionStillRunsCommands(t *testing.T) {
	h, _ := hostWithSessionLimit(t, "1")
	expectEcho(t, h)
	expectEcho(t, h)
}
