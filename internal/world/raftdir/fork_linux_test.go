package raftdir_test

import (
	"context"
	"os/exec"
	"sync"
	"testing"
)

// A recovery starts ssh while it prepares the swarm's state. Until a child has called exec it shares the open files of
// its parent, and with them the lock on a log that is being written.
func TestPrepareWhileProcessesStart(t *testing.T) {
	const starters, preparations = 8, 40
	b := build(t, sealedSurvivor())
	ctx, stop := context.WithCancel(t.Context())
	var starting sync.WaitGroup
	defer starting.Wait()
	defer stop()
	for range starters {
		starting.Go(func() {
			for ctx.Err() == nil {
				_ = exec.CommandContext(ctx, "true").Run() // The end of the test kills the last one.
			}
		})
	}
	for range preparations {
		prepare(t, b, preparation())
	}
}
