package recovery_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// cutAndLost is a recovery that was cut once m1 had joined its new cluster, of which m3, the
// only other manager, has died since. It still holds m2.
func cutAndLost(t *testing.T) (*applytest.World, apply.Request) {
	t.Helper()
	w := runtest.Losses[2].Make()
	p := runtest.RecoveryPlan(t, w)
	if p.Recovery.Node != "m3" {
		t.Fatalf("restored onto %s", p.Recovery.Node)
	}
	q := runtest.Approved(p, t.TempDir())
	runtest.KillAfter(w, "JoinSwarm")
	_, _, _ = runtest.Start(w.Process(), q)
	w.Hook = nil
	w.Clock.Advance(3 * time.Minute)
	w.Crash("m3")
	w.Clock.Advance(3 * time.Minute)
	return w, q
}

// TestALossInTheMiddleOfARecovery is recovered from: what the first recovery holds is left
// to a later plan, and does not keep the second one from its end.
func TestALossInTheMiddleOfARecovery(t *testing.T) {
	w, _ := cutAndLost(t)
	recoverAgain(t, w, "m3 died", false)
	if st := w.State(); st.Swarm == nil || st.Host("m2").Engine.LocalNodeState != "active" {
		t.Errorf("m2 is not back: %+v", st.Host("m2").Engine)
	}
}

// TestARecoveryEndsWithTheNext: a run that is gone on with after another recovery has made
// a cluster lets nobody join it with the state of its own.
func TestARecoveryEndsWithTheNext(t *testing.T) {
	w, q := cutAndLost(t)
	recoverAgain(t, w, "m3 died", false)
	w.Boot("m3")
	w.Clock.Advance(3 * time.Minute)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "JoinSwarm" {
			t.Errorf("%s joins", c.Node)
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), q)
	var stale *apply.StaleError
	if !errors.As(err, &stale) || !stale.Closed || !strings.Contains(err.Error(), "recovered again after") {
		t.Errorf("gone on with: %v", err)
	}
}

// TestARecoveryThatSomebodyElseHasFinished: a run is cut while it fences the managers, and its recovery
// is finished from another machine. Whoever types requeen apply on the first one later stops none
// of the managers again, and is rid of that run.
func TestARecoveryThatSomebodyElseHasFinished(t *testing.T) {
	for at := 1; at <= 2; at++ {
		w := runtest.Losses[0].Make()
		q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
		fenced := 0
		w.Hook = func(c applytest.Call) error {
			if c.Port == "Fence" && c.Stage == applytest.After {
				if fenced++; fenced == at {
					panic(runtest.Kill{})
				}
			}
			return nil
		}
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			t.Fatalf("%d managers were fenced", fenced)
		}
		w.Hook = nil
		w.Clock.Advance(3 * time.Minute)
		recoverAgain(t, w, "from another machine", false)
		w.Clock.Advance(20 * time.Hour)
		w.Hook = func(c applytest.Call) error {
			if c.Port == "Hold" || c.Port == "Fence" {
				t.Errorf("cut at fence %d: %s of %s", at, c.Port, c.Node)
			}
			return nil
		}
		_, err, _ := runtest.Start(w.Process(), q)
		var stale *apply.StaleError
		if !errors.As(err, &stale) || !stale.Closed || !strings.Contains(err.Error(), "from another machine") {
			t.Errorf("cut at fence %d, and gone on with: %v", at, err)
		}
		if left, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); len(left) > 0 {
			t.Errorf("cut at fence %d: its journal is open", at)
		}
	}
}

// TestALostManagerReturns: with one that was taken for lost the quorum may be back, or its log
// may be the furthest. A plan that does not know of it is not begun, and a run of it goes on
// only while nobody answers; then the next apply leaves it to a new plan.
func TestALostManagerReturns(t *testing.T) {
	for name, returns := range map[string]struct {
		at     string
		engine bool
	}{
		"before the run":                         {"", true},
		"before the run, with its engine down":   {"", false},
		"in its middle":                          {"Swap", true},
		"in its middle, and the run is cut then": {"Lift", true},
	} {
		w := runtest.Losses[1].Make()
		q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
		back := func() {
			w.Boot("m2")
			w.SetEngine("m2", returns.engine)
		}
		if returns.at == "" {
			back()
		}
		forced := false
		w.Hook = func(c applytest.Call) error {
			forced = forced || c.Port == "Force"
			if c.Port == returns.at && c.Stage == applytest.After {
				back()
				if strings.Contains(name, "cut") {
					panic(runtest.Kill{})
				}
			}
			return nil
		}
		_, err, _ := runtest.Start(w.Process(), q)
		var run *apply.RunError
		if errors.As(err, &run) && run.Diag.Code == diag.ManagerAnswers || err == nil {
			w.Clock.Advance(3 * time.Minute)
			_, err, _ = runtest.Start(w.Process(), q)
		}
		var stale *apply.StaleError
		if !errors.As(err, &stale) || !strings.Contains(err.Error(), "m2 can be reached again") || forced {
			t.Errorf("%s: forced %v: %v", name, forced, err)
			continue
		}
		w.Hook = nil
		w.Clock.Advance(3 * time.Minute)
		recoverAgain(t, w, name, false)
	}
}
