package raftdir

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestLockOfAPreparedSwarm: a swarm is stopped for its copy under a lock, which is in the
// copy. The swarm that is made of it has the lock of who makes it, or none.
func TestLockOfAPreparedSwarm(t *testing.T) {
	dir := t.TempDir()
	b := raftdirtest.Build(t, filepath.Join(dir, "0"), raftdirtest.Options{})
	from := b.Dir
	for i, lock := range []string{"its maker's", ""} {
		p := Preparation{Address: "10.9.0.1:2377", Epoch: "e2", Lock: lock, Now: time.Now()}
		out := filepath.Join(dir, "out"+lock)
		if _, err := Prepare(t.Context(), from, out, p); err != nil {
			t.Fatal(err)
		}
		made, err := openSource(t.Context(), out, p)
		if err != nil {
			t.Fatal(err)
		}
		if have := made.cluster.Spec.Annotations.Labels[state.LockLabel]; have != lock {
			t.Errorf("%d: the lock is %q, want %q", i, have, lock)
		}
		from = out
	}
}
