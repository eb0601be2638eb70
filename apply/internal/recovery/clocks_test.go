package recovery_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
)

// restoreBy asks for a restore on a machine whose clock is wrong by so much.
func restoreBy(t *testing.T, w *applytest.World, wrong time.Duration) apply.Request {
	t.Helper()
	p, err := plan.Build(plan.Input{Config: runtest.RecoveryConfig(w), State: w.State(), Now: w.Clock.Now().Add(wrong), Restore: "latest"})
	if err != nil || p.Recovery == nil {
		t.Fatal(err, p)
	}
	q := runtest.Approved(p, t.TempDir())
	q.Digest = "sha256:" + strings.Repeat(p.Recovery.ID[len(p.Recovery.ID)-1:], 64)
	q.Approval.Digest = q.Digest
	return q
}

// TestAnEarlierRecoveryByAnEarlyClock is not taken for one that came later: a restore that
// was cut is finished.
func TestAnEarlierRecoveryByAnEarlyClock(t *testing.T) {
	for _, port := range []string{"Prepare", "Hold", "Fence"} {
		w := applytest.New(3)
		w.AddBackup("offsite", "state", "20260301T020000Z-0a1b2c")
		if _, err, _ := runtest.Start(w.Process(), restoreBy(t, w, 10*time.Minute)); err != nil {
			t.Fatal(err)
		}
		w.Clock.Advance(5 * time.Minute)
		q := restoreBy(t, w, 0)
		runtest.KillAfter(w, port)
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			t.Fatalf("%s: not cut", port)
		}
		w.Hook = nil
		w.Clock.Advance(3 * time.Minute)
		if _, err, _ := runtest.Start(w.Process(), q); err != nil {
			t.Errorf("%s: %v", port, err)
		}
	}
}

// TestALaterRecoveryByALateClock is not taken for one that came before: the run whose
// cluster it has replaced ends.
func TestALaterRecoveryByALateClock(t *testing.T) {
	w, q := cutAndLost(t)
	st := w.State()
	st.FirstLookedAt = st.ObservedAt.Add(-time.Hour)
	p, err := plan.Build(plan.Input{Config: runtest.RecoveryConfig(w), State: st, Now: w.Clock.Now().Add(-20 * time.Minute)})
	if err != nil || p.Recovery == nil || p.Recovery.ID >= q.Plan.Recovery.ID {
		t.Fatal(err, p)
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Approved(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	w.Boot("m3")
	w.Clock.Advance(3 * time.Minute)
	_, err, _ = runtest.Start(w.Process(), q)
	var stale *apply.StaleError
	if !errors.As(err, &stale) || !stale.Closed {
		t.Errorf("gone on with: %v", err)
	}
}
