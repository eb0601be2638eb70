//go:build slow

package restore_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/testing/runtest"
)

func TestContainersInterruptedAnywhere(t *testing.T) {
	for at := 1; ; at++ {
		w, p := withContainers()
		q := runtest.Request(p, t.TempDir())
		point := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		_, err, killed := runtest.Start(w.Process(), point.Attach(w, q))
		if killed {
			// A new plan knows of a stopped container only by the swarm's record.
			isRecorded := len(w.State().Swarm.Restores) == 1 && slices.Contains(w.State().Swarm.Restores[0].Stopped, adminer)
			if !w.Containers[adminer].Running && !isRecorded {
				t.Errorf("interrupted at %s: adminer is stopped, and the swarm does not know", point.Where)
			}
			_, _, err = runtest.Resume(t, w, q)
		}
		if wrong := runtest.RestoreEnds(w); err != nil || len(wrong) > 0 || containersNow(w) != containersRestored {
			t.Fatalf("interrupted at %q: %v; %q; the containers are: %s", point.Where, err, wrong, containersNow(w))
		}
		if !killed {
			if at < 30 {
				t.Errorf("the run has only %d points", at)
			}
			return
		}
	}
}
