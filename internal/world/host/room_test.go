//go:build slow

package host

import (
	"context"
	"fmt"
	"testing"
)

// TestFreeRoomIsThatOfTheDataRoot: the engine's data may have a disk of their own. What is restored goes
// there, and a copy of the swarm directory to /var/lib/requeen.
func TestFreeRoomIsThatOfTheDataRoot(t *testing.T) {
	const large, small = 500_000_000_000, 1_000_000
	for name, tt := range map[string]struct{ docker, system int64 }{
		"the engine's disk has room": {large, small},
		"the engine's disk is full":  {small, large},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeHost(t)
			write(t, f.path("bin/df"), fmt.Sprintf(`#!/bin/sh
echo 'Avail 1B-blocks IFree Inodes'
case "$*" in *"$FAKE/docker"*) echo %d 900000000000 9000000 9000000 ;; *) echo %d 900000000000 9000000 9000000 ;; esac
`, tt.docker, tt.system), 0o755)
			facts, err := f.host.Probe(context.Background(), ProbeOptions{DataRoot: f.path("docker"), Cluster: "prod"})
			if err != nil {
				t.Fatal(err)
			}
			if free, known := facts.Host.SwarmDir.RootRoom(); !known || free != tt.docker {
				t.Errorf("%d bytes are free on the engine's disk, and %d are told", tt.docker, free)
			}
			if free := facts.Host.SwarmDir.FreeBytes; free != tt.system {
				t.Errorf("%d bytes are free where a copy is made, and %d are told", tt.system, free)
			}
		})
	}
}
