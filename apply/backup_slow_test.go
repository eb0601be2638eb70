//go:build slow

package apply_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/applytest"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// TestCutAnywhereWithTheJournal kills the program at every point there is, and
// applies again from the journal: the end is always the same.
func TestCutAnywhereWithTheJournal(t *testing.T) {
	for _, c := range cutWorlds {
		t.Run(c.String(), func(t *testing.T) {
			for at := 1; ; at++ {
				w := c.make()
				cut := &points{at: at, do: func() error { panic(kill{}) }}
				q := cut.attach(w, request(thePlan(w), t.TempDir()))
				_, err, killed := start(w.Process(), q)
				if !killed {
					if err != nil {
						t.Fatal(err)
					}
					if at < 50 {
						t.Errorf("only %d points", at)
					}
					return
				}
				if c.down {
					w.KillUnits()
				}
				w.Clock.Advance(c.away)
				finishAfterCut(t, w, q, cut)
			}
		})
	}
}

// TestErrorAnywhere gives an error, once, at every point there is. The run may
// fail, but leaves the manager running, and the next apply reaches the end.
func TestErrorAnywhere(t *testing.T) {
	for _, autolock := range []bool{false, true} {
		for at := 1; ; at++ {
			w := cutWorld{autolock: autolock}.make()
			fault := &points{at: at, do: func() error { return errors.New("input/output error") }}
			q := fault.attach(w, request(thePlan(w), t.TempDir()))
			p := w.Process()
			_, err, _ := start(p, q)
			if fault.n < at {
				break
			}
			p.Kill()
			where := fmt.Sprintf("autolock=%v, error %d (%s)", autolock, at, fault.where)
			if st := w.State(); len(st.Swarm.Nodes) != 3 || !allUp(w) {
				t.Errorf("%s: the manager is not back: %v", where, err)
			}
			if err == nil {
				for _, wrong := range w.End(1) {
					t.Errorf("%s: %s", where, wrong)
				}
				continue
			}
			if _, _, err := resume(t, w, q); err != nil {
				t.Errorf("%s: apply again: %v", where, err)
				continue
			}
			for _, wrong := range w.End(1) {
				t.Errorf("%s, apply again: %s", where, wrong)
			}
		}
	}
}

// TestGiveUpABackupAnywhere kills a backup with data at every point, and gives it up: all
// services and managers run again, whether its repository can be used or not.
func TestGiveUpABackupAnywhere(t *testing.T) {
	for _, away := range []string{"", "it is not mounted"} {
		given := 0
		for at := 1; ; at++ {
			w, p := withData(nil)
			cut := &points{at: at, do: func() error { panic(kill{}) }}
			q := cut.attach(w, request(p, t.TempDir()))
			if _, _, killed := start(w.Process(), q); !killed {
				break
			}
			if w.Hook = nil; at%2 == 0 {
				w.KillUnits()
			}
			w.Clock.Advance(2 * time.Minute)
			w.SetAway("offsite", away)
			q = apply.WithFault(q, nil)
			if _, found, err := apply.Resume(q.JournalRoot, p.Cluster); err != nil || !found {
				continue
			}
			given++
			process := w.Process()
			err := apply.GiveUp(t.Context(), process.Ports(), q)
			if _, still, _ := apply.Resume(q.JournalRoot, p.Cluster); err != nil || still || len(w.AtScale()) > 0 || !allUp(w) || len(w.Violations()) > 0 {
				t.Errorf("cut %d (%s), repository %q: %v, open %v, %v, all up %v, %v\n%s", at, cut.where, away, err, still, w.AtScale(), allUp(w), w.Violations(), texts(process, apply.Note))
			}
		}
		if given < 50 {
			t.Errorf("given up only %d times", given)
		}
	}
}

// Any manager dies for good while two others are backed up one after the other, and a schedule
// is put on a third. What is begun is finished, and nothing new waits.
func TestNoRunWaitsForAnyManagerThatIsGone(t *testing.T) {
	planned := func(w *applytest.World) *plan.Plan {
		cfg := config(w)
		second := cfg.Backups[0]
		cfg.Backups[0].From, second.Name, second.From = "m2", "weekly", "m3"
		cfg.Backups[0].Schedule = &schema.Schedule{At: "03:10", On: "m4"}
		cfg.Backups = append(cfg.Backups, second)
		p, err := plan.Build(plan.Input{Config: cfg, State: w.State(), Now: w.Clock.Now(), ToolVersion: "test"})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	for _, victim := range []string{"m1", "m2", "m3", "m4", "m5"} {
		t.Run(victim, func(t *testing.T) {
			for at := 1; ; at++ {
				w := applytest.New(5)
				cut := &points{at: at, do: func() error {
					w.Crash(victim)
					if victim == "m1" {
						w.MakeLeader("m5")
					}
					panic(kill{})
				}}
				q := cut.attach(w, request(planned(w), t.TempDir()))
				if _, _, killed := start(w.Process(), q); !killed {
					return
				}
				w.Hook = nil
				w.Clock.Advance(10 * time.Minute)
				err := goesOn(t, w, q)
				if open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); err != nil || len(open) > 0 {
					t.Errorf("cut %d (%s): %v, open %d", at, cut.where, err, len(open))
				}
				for _, wrong := range w.Violations() {
					t.Errorf("cut %d (%s): %s", at, cut.where, wrong)
				}
			}
		})
	}
}

// TestInterruptAnywhere asks to stop at every point there is: the manager runs
// at the end, no lock is held, and the next apply goes on.
func TestInterruptAnywhere(t *testing.T) {
	for _, autolock := range []bool{false, true} {
		stopped, whole := 0, 0
		for at := 1; ; at++ {
			w := cutWorld{autolock: autolock}.make()
			ask := make(chan struct{})
			when := &points{at: at, do: func() error { close(ask); return nil }}
			q := when.attach(w, request(thePlan(w), t.TempDir()))
			q.Interrupt = ask
			p := w.Process()
			_, err, _ := start(p, q)
			if when.n < at {
				break
			}
			where := fmt.Sprintf("autolock=%v, interrupt %d (%s)", autolock, at, when.where)
			if !allUp(w) {
				t.Errorf("%s: the manager is not back", where)
			}
			if st := w.State(); st.Repositories[0].Lock != nil {
				t.Errorf("%s: the lock is still held", where)
			}
			if err == nil {
				whole++
				continue
			}
			stopped++
			var told *apply.InterruptedError
			if !errors.Is(err, apply.ErrInterrupted) || !errors.As(err, &told) || !strings.Contains(told.Next, "requeen apply") {
				t.Errorf("%s: %v", where, err)
			}
			q.Interrupt = nil
			if _, _, err := resume(t, w, q); err != nil {
				t.Errorf("%s: apply again: %v", where, err)
			}
			for _, wrong := range w.End(1) {
				t.Errorf("%s: apply again: %s", where, wrong)
			}
			if w.Stops() != 1 {
				t.Errorf("%s: %d stops", where, w.Stops())
			}
		}
		if stopped == 0 || whole == 0 {
			t.Errorf("%d stopped, %d whole", stopped, whole)
		}
	}
}

// TestLockLostAnywhere takes the lock away at every point there is: the run
// has no further effect, and tells whether the manager is back.
func TestLockLostAnywhere(t *testing.T) {
	effects := []string{"BeginBackup", "StartEngine", "Unlock", "RemoveRun", "Store.fetch", "Store.prove", "Store.store", "Store.manifest"}
	lost := 0
	for at := 1; ; at++ {
		w := cutWorld{autolock: true}.make()
		p := w.Process()
		gone := false
		when := &points{at: at, do: func() error { p.LoseLocks(); gone = p.Locks() > 0; return nil }}
		q := when.attach(w, request(thePlan(w), t.TempDir()))
		inner := w.Hook
		var after []string
		w.Hook = func(c applytest.Call) error {
			if gone && c.Stage == applytest.Before && slices.Contains(effects, c.Port) {
				after = append(after, c.Port)
			}
			return inner(c)
		}
		_, err, _ := start(p, q)
		if when.n < at {
			break
		}
		where := fmt.Sprintf("lost at %d (%s)", at, when.where)
		if !allUp(w) {
			t.Errorf("%s: the manager is not back", where)
		}
		if err == nil {
			continue
		}
		var told *apply.LockLostError
		if !errors.As(err, &told) {
			t.Errorf("%s: %v", where, err)
			continue
		}
		lost++
		if len(after) > 0 {
			t.Errorf("%s: afterwards %v", where, after)
		}
		p.Kill()
		if _, _, err := resume(t, w, q); err != nil {
			t.Errorf("%s: apply again: %v", where, err)
		}
		for _, wrong := range w.End(1) {
			t.Errorf("%s: apply again: %s", where, wrong)
		}
	}
	if lost < 20 {
		t.Errorf("lost only %d times", lost)
	}
}

// TestLiveBackupCutAnywhere kills the program at every point there is: the engines run on, and the
// next apply makes the backup.
func TestLiveBackupCutAnywhere(t *testing.T) {
	for _, c := range cutWorlds {
		t.Run(c.String(), func(t *testing.T) {
			for at := 1; ; at++ {
				w := c.make()
				cut := &points{at: at, do: func() error { panic(kill{}) }}
				q := cut.attach(w, request(livePlan(w), t.TempDir()))
				_, err, killed := start(w.Process(), q)
				if !killed {
					if err != nil || at < 30 {
						t.Errorf("%d points, %v", at, err)
					}
					ranOn(t, w)
					return
				}
				if c.down {
					w.KillUnits()
				}
				w.Clock.Advance(c.away)
				finishAfterCut(t, w, q, cut)
				ranOn(t, w)
			}
		})
	}
}

// TestStartOverCut kills, at every point, the apply that starts a failed run
// over.
func TestStartOverCut(t *testing.T) {
	for _, set := range []func(*applytest.Faults){
		func(f *applytest.Faults) { f.DieAfter = state.PhaseStopped },
		func(f *applytest.Faults) { f.Unreadable = true },
	} {
		for at := 1; ; at++ {
			w := cutWorld{autolock: true}.make()
			set(&w.Faults)
			q := request(thePlan(w), t.TempDir())
			if _, err, _ := start(w.Process(), q); err == nil {
				t.Fatal("no error")
			}
			w.Faults = applytest.Faults{}
			cut := &points{at: at, do: func() error { panic(kill{}) }}
			_, err, killed := start(w.Process(), cut.attach(w, q))
			if !killed {
				if err != nil {
					t.Fatal(err)
				}
				break
			}
			finishAfterCut(t, w, q, cut)
		}
	}
}

// TestCutAnywhereWithoutTheJournal kills the program at every point there is
// and loses its journal: a new plan from what the hosts show reaches the end.
func TestCutAnywhereWithoutTheJournal(t *testing.T) {
	for i, c := range cutWorlds {
		stride := 1
		if i > 1 {
			stride = 3 // the first two worlds take every point
		}
		t.Run(c.String(), func(t *testing.T) {
			for at := 1; ; at += stride {
				w := c.make()
				cut := &points{at: at, do: func() error { panic(kill{}) }}
				q := cut.attach(w, request(build(t, w), t.TempDir()))
				if _, err, killed := start(w.Process(), q); !killed {
					if err != nil {
						t.Fatal(err)
					}
					return
				}
				if c.down {
					w.KillUnits()
				}
				w.Clock.Advance(c.away)
				w.Hook = nil
				where := fmt.Sprintf("cut %d (%s)", at, cut.where)
				planAndApply(t, w, where)
				if w.Stops() > 2 {
					t.Errorf("%s: %d stops", where, w.Stops())
				}
				w.FreeDeadLocks()
				for _, wrong := range w.End(1) {
					t.Errorf("%s: %s", where, wrong)
				}
			}
		})
	}
}

// TestLeftoverPlanCut kills the run of a plan that finishes an earlier run, at
// every point, and applies again from its journal.
func TestLeftoverPlanCut(t *testing.T) {
	for _, c := range []cutWorld{{}, {autolock: true, lockLife: time.Minute}} {
		for _, port := range []string{"BeginBackup", "Store.fetch", "Store.manifest"} {
			for at := 1; ; at++ {
				w := c.make()
				killAfter(w, port)
				_, _, _ = start(w.Process(), request(build(t, w), t.TempDir()))
				w.Hook = nil
				w.Clock.Advance(2 * time.Second)
				w.KillUnits() // the engine is down, the copy not whole, or all is done but the store
				w.Clock.Advance(c.lockLife)
				p := build(t, w)
				if len(p.Steps) == 0 || p.Steps[0].Run == "" {
					t.Fatalf("after %s the plan finishes nothing: %+v", port, p.Steps)
				}
				cut := &points{at: at, do: func() error { panic(kill{}) }}
				q := cut.attach(w, request(p, t.TempDir()))
				_, err, killed := start(w.Process(), q)
				if !killed && err != nil {
					t.Fatalf("%s %s: %v", c, port, err)
				}
				if killed {
					cut.where = port + ", then " + cut.where
					finishAfterCut(t, w, q, cut)
					continue
				}
				mustEnd(t, w, 1)
				break
			}
		}
	}
}
