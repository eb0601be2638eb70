//go:build slow

package host

import (
	"slices"
	"testing"
)

// TestProbeReportsTheAttemptBeforeARestart, with the stack of the goroutine that panicked.
func TestProbeReportsTheAttemptBeforeARestart(t *testing.T) {
	const log = `panic: invalid freelist page
goroutine 7 [running]:
go.etcd.io/bbolt.Open({0xc0, 0x25}, 0x1b6)
	/go/bbolt/db.go:302 +0xa05
github.com/moby/swarmkit/v2/node.(*Node).run(0xc0, {0x55, 0xc0})
created by github.com/moby/swarmkit/v2/node.(*Node).Start.func1
github.com/docker/docker/libnetwork.other(0x1)
docker.service: Main process exited, code=exited, status=2/INVALIDARGUMENT
Starting docker.service - Docker Application Container Engine...
Started docker.service - Docker Application Container Engine.
`
	for restarts, want := range map[string][]string{"0": nil, "1": {"go.etcd.io/bbolt.Open", "github.com/moby/swarmkit/v2/node.(*Node).run"}} {
		t.Run(restarts, func(t *testing.T) {
			f := newFakeHost(t)
			write(t, f.path("units/docker.service.LoadState"), "loaded\n", 0o644)
			write(t, f.path("units/docker.service.show"), "NRestarts="+restarts+"\n", 0o644)
			write(t, f.path("units/docker.service"), "active\n", 0o644)
			write(t, f.path("log"), log, 0o644)
			write(t, f.path("bin/journalctl"), "#!/bin/sh\ncat '"+f.path("log")+"'\n", 0o755)
			if s := f.look(f.path("docker")).Host.Service; !slices.Equal(s.Stack, want) || (s.LastWords == "") != (want == nil) {
				t.Errorf("%s restarts: %q in %q", restarts, s.LastWords, s.Stack)
			}
		})
	}
}
