package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/observe"
)

// inside makes a directory with a configuration of the manager m1 and more, and goes there.
func inside(t *testing.T, more string) {
	t.Helper()
	t.Chdir(t.TempDir())
	const m1 = `cluster "prod" {}

node "m1" {
  address = "127.0.0.1"
  role    = "manager"
  connection {
    ssh     = "root@127.0.0.1:1"
    timeout = "7m"
  }
}
`
	if err := os.WriteFile("main.rq.hcl", []byte(m1+more), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestHowLongHostsAreWaitedFor: -timeout is for every host, whatever the configuration says.
func TestHowLongHostsAreWaitedFor(t *testing.T) {
	inside(t, "\nnode \"w1\" {\n  address = \"10.0.0.21\"\n  role    = \"worker\"\n}\n")
	a := &app{out: io.Discard, err: io.Discard, now: time.Now}
	for flag, want := range map[time.Duration][2]time.Duration{0: {7 * time.Minute, 0}, 10 * time.Minute: {10 * time.Minute, 10 * time.Minute}} {
		cfg, err := a.load(&configFlags{timeout: flag})
		if err != nil {
			t.Fatal(err)
		}
		if have := [2]time.Duration{cfg.Node("m1").Connection.Timeout, cfg.Node("w1").Connection.Timeout}; have != want {
			t.Errorf("-timeout=%v: m1 and w1 have %v, want %v", flag, have, want)
		}
	}
}

// heard is what was said until somebody had enough.
type heard struct {
	strings.Builder
	enough func()
}

func (h *heard) Write(p []byte) (int, error) {
	defer h.enough()
	return h.Builder.Write(p)
}

// TestWhoIsWaitedForIsTold: a host whose login hangs is named once, however often it is looked
// at, with the time that it has.
func TestWhoIsWaitedForIsTold(t *testing.T) {
	bin := t.TempDir()
	const hangs = "#!/bin/sh\necho 'debug1: Remote protocol version 2.0, remote software version OpenSSH_9.2p1' >&2\nexec sleep 600\n"
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte(hangs), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	inside(t, "")
	ctx, enough := context.WithTimeout(t.Context(), time.Minute)
	defer enough()
	said := &heard{enough: enough}
	s, err := (&app{out: io.Discard, err: said, now: time.Now}).open(&configFlags{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	for ctx.Err() == nil { // under load ssh may take longer than this to say anything
		_, _ = s.look(ctx, observe.Options{HostTimeout: time.Second})
	}
	once := said.String()
	s.waitsFor("m1", 7*time.Minute)
	if text := said.String(); text != once || !strings.Contains(text, "m1 answers slowly") || !strings.Contains(text, "waits up to 7m without progress") {
		t.Errorf("it says %q", text)
	}
}
