package recovery_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// TestEnginesThatStartInVain: after a power cut the managers have other addresses and find no
// leader, or an engine does not start. Nobody is told to do for ever what brings none: the next
// apply plans anew.
func TestEnginesThatStartInVain(t *testing.T) {
	for name, goes := range map[string]func(*applytest.World){
		"no leader":        func(w *applytest.World) { w.Elect(24 * time.Hour) },
		"an engine breaks": func(w *applytest.World) { w.Crash("m3"); w.Faults.Broken = map[string]bool{"m2": true} },
	} {
		w := runtest.Losses[4].Make()
		goes(w)
		q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
		if q.Plan.Recovery == nil || q.Plan.Recovery.Rung != document.RungStart {
			t.Fatalf("%s: planned: %s", name, q.Plan.Summary)
		}
		_, err, _ := runtest.Start(w.Process(), q)
		if err == nil || strings.Contains(err.Error(), "mv -T") != (w.Faults.Broken != nil) {
			t.Errorf("%s: told: %v", name, err)
		}
		if open, err := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); err != nil || len(open) > 0 {
			t.Errorf("%s: the next apply does the same again: %v, %v", name, open, err)
		}
		if w.Faults.Broken != nil {
			w.Wipe("m2") // as it was told to
		}
		if p := runtest.RecoveryPlan(t, w); p.Recovery == nil || p.Recovery.Rung != document.RungForce {
			t.Errorf("%s: then %s; %+v", name, p.Summary, p.Unmet)
		}
	}
}

// TestTheLastStateStaysInItsPlace: no engine starts, as where an upgrade broke all of them. Whoever
// moved their state aside would get an old backup in its place.
func TestTheLastStateStaysInItsPlace(t *testing.T) {
	for _, managers := range []int{1, 3} {
		w := applytest.New(managers)
		w.Faults.Broken = map[string]bool{}
		for i := range managers {
			name := fmt.Sprintf("m%d", i+1)
			w.SetEngine(name, false)
			w.Faults.Broken[name] = true
		}
		q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
		if q.Plan.Recovery == nil || q.Plan.Recovery.Rung != document.RungStart {
			t.Fatalf("%d managers: planned: %s", managers, q.Plan.Summary)
		}
		if _, err, _ := runtest.Start(w.Process(), q); err == nil || strings.Contains(err.Error(), "mv -T") {
			t.Errorf("%d managers: told: %v", managers, err)
		}
	}
}

// TestNewerStateIsNotMovedAsideUnasked: an upgrade broke the engines of m1 and m2, and m3 runs. Where it
// had been off for long, what the other two hold is newer.
func TestNewerStateIsNotMovedAsideUnasked(t *testing.T) {
	for behind, told := range map[uint64]bool{0: false, 50: true} {
		w := runtest.Losses[4].Make()
		w.Faults.Broken = map[string]bool{"m1": true, "m2": true}
		w.Faults.Behind = map[string]uint64{"m3": behind}
		_, err, _ := runtest.Start(w.Process(), runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir()))
		if err == nil || !strings.Contains(err.Error(), "mv -T") || strings.Contains(err.Error(), "Only if you can afford to lose those writes") != told {
			t.Errorf("%d entries behind, told: %v", behind, err)
		}
	}
}
