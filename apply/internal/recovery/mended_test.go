package recovery_test

import (
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// mendedSince is a plan that makes m2 anew, whose raft log was of no use. Somebody has brought m2
// back since, so that nothing may stop it.
func mendedSince(t *testing.T, w *applytest.World) *document.Plan {
	t.Helper()
	w.SetEngine("m2", false)
	st := w.State()
	st.FirstLookedAt = st.ObservedAt.Add(-10 * time.Minute)
	s := &st.Host("m2").Service
	s.ActiveState, s.LastWords = "failed", "tocommit(134) is out of range [lastIndex(93)]. Was the raft log corrupted, truncated, or lost?"
	p, err := plan.Build(plan.Input{Config: runtest.RecoveryConfig(w), State: st, Now: w.Clock.Now()})
	if err != nil {
		t.Fatal(err)
	}
	if p.Recovery == nil || p.Recovery.Rung != document.RungGrow || p.Steps[0].Kind != document.Fence {
		t.Fatalf("planned: %s", p.Summary)
	}
	w.SetEngine("m2", true)
	w.Clock.Advance(time.Minute)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Fence" {
			t.Errorf("%s is stopped", c.Node)
		}
		return nil
	}
	return p
}

// TestAMendedManagerIsNotStopped: m3 is gone since the plan was made, and without m2 there would
// be no quorum.
func TestAMendedManagerIsNotStopped(t *testing.T) {
	w := applytest.New(3)
	p := mendedSince(t, w)
	w.Crash("m3")
	_, err, _ := runtest.Start(w.Process(), runtest.Approved(p, t.TempDir()))
	var stale *apply.StaleError
	if !errors.As(err, &stale) || stale.Node != "m2" {
		t.Error(err)
	}
	if w.State().Swarm == nil {
		t.Error("no swarm answers")
	}
}

// TestAManagerThatLeadsIsNotStopped: m2 says that it leads, and the managers who answer for the
// swarm don't reach it. Others may follow it.
func TestAManagerThatLeadsIsNotStopped(t *testing.T) {
	w := applytest.New(3)
	p := mendedSince(t, w)
	ports := w.Process().Ports()
	ports.Observer = runtest.SeenAs{Observer: ports.Observer, Edit: func(st *state.State) {
		for i := range st.Swarm.Nodes {
			if n := &st.Swarm.Nodes[i]; n.ID == "node2" {
				n.Leader, n.Reachability = true, "unreachable"
			}
		}
	}}
	_, err := apply.Start(t.Context(), ports, runtest.Approved(p, t.TempDir()))
	var stale *apply.StaleError
	if !errors.As(err, &stale) || stale.Node != "m2" {
		t.Error(err)
	}
}
