package recovery_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// together lets no fence begin before all of them have.
type together struct {
	ports.Recoverer
	begun *sync.WaitGroup
}

func (r together) Fence(ctx context.Context, op ports.Operation) (aside string, err error) {
	r.begun.Done()
	all := make(chan struct{})
	go func() { r.begun.Wait(); close(all) }()
	select {
	case <-all:
		return r.Recoverer.Fence(ctx, op)
	case <-time.After(10 * time.Second):
		return "", errors.New("the other fence has not begun")
	}
}

// TestHostsWithoutASwarmAreHeldSideBySide: no fence that stops nothing waits for another.
func TestHostsWithoutASwarmAreHeldSideBySide(t *testing.T) {
	w := lossOf(t, "restore").Make()
	q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
	var begun sync.WaitGroup
	begun.Add(2)
	ports := w.Process().Ports()
	ports.Recoverer = together{ports.Recoverer, &begun}
	if _, err := apply.Start(t.Context(), ports, q); err != nil {
		t.Error(err)
	}
}

// TestNoHostIsFencedBeforeItsStep: until then a recovery has replaced nothing. Who has interrupted it can give it up, and
// it is not gone on with days later, also where a manager is in no swarm.
func TestNoHostIsFencedBeforeItsStep(t *testing.T) {
	for _, c := range []struct{ after, empty string }{{"Hold", "m3"}, {"Save", "m3"}, {"Prepare", "m3"}, {"Hold", "m1 m2 m3"}} {
		w := applytest.New(3)
		w.AddBackup("offsite", "state", "20260301T020000Z-0a1b2c")
		w.Orphan("m2")
		for _, name := range strings.Fields(c.empty) {
			w.Wipe(name)
		}
		q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
		runtest.KillAfter(w, c.after)
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			t.Fatalf("%s was not reached", c.after)
		}
		w.Hook = nil
		w.Clock.Advance(5 * 24 * time.Hour)
		if changes, err := apply.Outdated(t.Context(), w.Process().Ports(), q); err != nil || len(changes) == 0 {
			t.Errorf("%s empty, cut after %s: it is gone on with after 5 days (%v)", c.empty, c.after, err)
		}
		if err := apply.GiveUp(t.Context(), w.Process().Ports(), q); err != nil {
			t.Errorf("%s empty, cut after %s: %v", c.empty, c.after, err)
		}
	}
}

func lossOf(t *testing.T, name string) runtest.Loss {
	t.Helper()
	i := slices.IndexFunc(runtest.Losses, func(l runtest.Loss) bool { return l.Name == name })
	if i < 0 {
		t.Fatalf("no loss is called %s", name)
	}
	return runtest.Losses[i]
}

// TestAFenceThatFailsIsTriedAgain: what was fenced beside it counts. Managers with the applications of the old
// swarm are stopped one by one, and the one behind it runs on.
func TestAFenceThatFailsIsTriedAgain(t *testing.T) {
	for _, c := range []struct {
		loss, fails    string
		before, behind map[string]int // fences of the first run, and of both
	}{
		{"force", "m2", map[string]int{"m2": 1}, map[string]int{"m2": 2, "m3": 1}},
		{"force", "m3", map[string]int{"m2": 1, "m3": 1}, map[string]int{"m2": 1, "m3": 2}},
		{"restore", "m2", map[string]int{"m1": 1, "m2": 1}, map[string]int{"m1": 1, "m2": 2}},
		{"restore", "m1", map[string]int{"m1": 1, "m2": 1}, map[string]int{"m1": 2, "m2": 2}},
	} {
		w := lossOf(t, c.loss).Make()
		q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
		fences, failed := map[string]int{}, false
		w.Hook = func(call applytest.Call) error {
			if call.Port != "Fence" || call.Stage != applytest.Before {
				return nil
			}
			fences[call.Node]++
			if call.Node == c.fails && !failed {
				failed = true
				return errors.New("its disk is full")
			}
			return nil
		}
		if _, err, _ := runtest.Start(w.Process(), q); err == nil {
			t.Fatalf("%s was not fenced, and the run went on", c.fails)
		}
		if !maps.Equal(fences, c.before) {
			t.Errorf("%s, %s fails: fenced %v, want %v", c.loss, c.fails, fences, c.before)
		}
		if _, err, _ := runtest.Start(w.Process(), q); err != nil {
			t.Errorf("%s, after %s failed once: %v", c.loss, c.fails, err)
		}
		if !maps.Equal(fences, c.behind) {
			t.Errorf("%s, %s failed: fenced %v in both runs, want %v", c.loss, c.fails, fences, c.behind)
		}
	}
}

// TestRecoveryReleasesAHostThatSomebodyJoined: a host that was in no swarm runs on while it is held, and somebody joins it
// before the recovery does. Held for ever, its engine would not start after a reboot.
func TestRecoveryReleasesAHostThatSomebodyJoined(t *testing.T) {
	w := lossOf(t, "restore").Make()
	q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
	var joined string
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Joined" && c.Stage == applytest.Before && joined == "" {
			joined = c.Node
			w.JoinByHand(joined)
		}
		return nil
	}
	process := w.Process()
	if _, err, _ := runtest.Start(process, q); err != nil || joined == "" {
		t.Fatalf("%q was joined by hand: %v", joined, err)
	}
	if told := runtest.Texts(process, ports.Note); strings.Contains(told, "and then retrying") {
		t.Errorf("%s could not be let go at once: %s", joined, told)
	}
	for _, r := range w.State().Host(joined).Recoveries {
		if r.Held {
			t.Errorf("%s is in the swarm, and recovery %s holds it", joined, r.ID)
		}
	}
	if wrong := w.Violations(); len(wrong) > 0 {
		t.Error(wrong)
	}
}

// TestARecoveryEndsWhereItsHoldWasRemoved: it was cut on another machine, and somebody has joined a held host by hand and
// let its engine start again. The next plans bring the recovery to its end there, too.
func TestARecoveryEndsWhereItsHoldWasRemoved(t *testing.T) {
	w := lossOf(t, "restore").Make()
	w.Hook = func(c applytest.Call) error {
		if c.Port != "Joined" || c.Stage != applytest.Before {
			return nil
		}
		w.JoinByHand(c.Node)
		w.RemoveHold(c.Node)
		panic(runtest.Kill{})
	}
	if _, err, killed := runtest.Start(w.Process(), runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())); !killed {
		t.Fatalf("it was not cut: %v", err)
	}
	w.Hook = nil
	w.Clock.Advance(time.Hour)
	for range 5 {
		p := runtest.RecoveryPlan(t, w)
		t.Log(p.Summary)
		if len(p.Steps) == 0 {
			break
		}
		if _, err, _ := runtest.Start(w.Process(), runtest.Approved(p, t.TempDir())); err != nil {
			t.Fatal(err)
		}
	}
	for _, h := range w.State().Hosts {
		for _, r := range h.Recoveries {
			if r.Phase != state.RecoveryLifted {
				t.Errorf("on %s the recovery is %s for ever", h.Name, r.Phase)
			}
		}
	}
	if wrong := w.Violations(); len(wrong) > 0 {
		t.Error(wrong)
	}
}
