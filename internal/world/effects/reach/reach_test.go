package reach

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// TestAHangingLoginHasTheTimeOfACall: managers are asked one after the other whether another one is back,
// all of them in half a minute. One whose login hangs takes no more of that than an engine that says
// nothing.
func TestAHangingLoginHasTheTimeOfACall(t *testing.T) {
	bin := t.TempDir()
	const hangs = "#!/bin/sh\necho 'debug1: Connection established.' >&2\nexec sleep 1000\n"
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte(hangs), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	pool, err := host.NewPool([]ssh.Target{{Name: "m1", Host: "m1.example.com", Patience: 30 * time.Second}}, host.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	began := time.Now()
	_, err = QueryEngine(t.Context(), New(Options{Pool: pool}), "m1", 100*time.Millisecond, (*engine.Client).Info)
	if took := time.Since(began); err == nil || took > 15*time.Second {
		t.Errorf("after %s: %v", took, err)
	}
}
