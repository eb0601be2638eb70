package ssh

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

func TestEndedSandboxNeverFallsBackToTheMachine(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	for name, pid := range map[string]int{"no process": 0, "reused PID": os.Getpid()} {
		box := &Sandbox{PID: pid, ID: "0123"}
		pool, err := NewPool([]Target{{Name: "m1", Local: true, Sandbox: box}}, Options{Describe: func(string, []string) string { return "" }})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = pool.Close() })
		h, _ := pool.Host("m1")
		if out, err := h.Output(t.Context(), Command{Script: "echo ran"}); err == nil || out != "" {
			t.Errorf("%s: the command gave %q, %v", name, out, err)
		}
		for _, path := range []string{socket, box.EngineSocketPath()} {
			if _, err := h.DialUnix(t.Context(), path); err == nil {
				t.Errorf("%s: %s was reached", name, path)
			}
		}
	}
}
