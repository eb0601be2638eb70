package recovery_test

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestAutoLockThatWasTurnedOffStaysOff: auto-lock was turned off, and the other managers were lost a moment later. The
// survivor's log says so, and its node key is sealed still: a manager seals it anew once the change is committed.
func TestAutoLockThatWasTurnedOffStaysOff(t *testing.T) {
	in := plantest.Given(t, plantest.Of("unlocked", "", func(st *state.State) {
		plantest.Lost(st)
		plantest.Wiped(st, "m2")
		plantest.Wiped(st, "m3")
		plantest.Down(st, "m1")
		h := st.Host("m1")
		h.SwarmDir.Locked, h.SwarmDir.Raft.Autolock, h.SwarmDir.Raft.Unlocks = true, false, true
	}).With(plantest.Ruled(3, plantest.ForceAlone, plantest.AKey)))
	p, err := plan.Build(in)
	if err != nil || p.Recovery == nil || p.Recovery.Rung != document.RungForce {
		t.Fatalf("%v\n%s", err, plantest.InLines(p))
	}
	if p.Recovery.Autolock {
		t.Error("the recovery turns auto-lock on again")
	}
}
