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
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestCutAnywhereWithTheJournal kills the program at every point there is, and
// applies again from the journal: the end is always the same.
func TestCutAnywhereWithTheJournal(t *testing.T) {
	for _, c := range cutWorlds {
		t.Run(c.String(), func(t *testing.T) {
			for at := 1; ; at++ {
				w := c.Make()
				cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
				q := cut.Attach(w, runtest.Request(runtest.ThePlan(w), t.TempDir()))
				_, err, killed := runtest.Start(w.Process(), q)
				if !killed {
					if err != nil {
						t.Fatal(err)
					}
					if at < 50 {
						t.Errorf("only %d points", at)
					}
					return
				}
				if c.Down {
					w.KillUnits()
				}
				w.Clock.Advance(c.Away)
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
			w := runtest.CutWorld{Autolock: autolock}.Make()
			fault := &runtest.Points{At: at, Do: func() error { return errors.New("input/output error") }}
			q := fault.Attach(w, runtest.Request(runtest.ThePlan(w), t.TempDir()))
			p := w.Process()
			_, err, _ := runtest.Start(p, q)
			if fault.N < at {
				break
			}
			p.Kill()
			where := fmt.Sprintf("autolock=%v, error %d (%s)", autolock, at, fault.Where)
			if st := w.State(); len(st.Swarm.Nodes) != 3 || !runtest.AllUp(w) {
				t.Errorf("%s: the manager is not back: %v", where, err)
			}
			if err == nil {
				for _, wrong := range w.End(1) {
					t.Errorf("%s: %s", where, wrong)
				}
				continue
			}
			if _, _, err := runtest.Resume(t, w, q); err != nil {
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
			w, p := runtest.WithData(nil)
			cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
			q := cut.Attach(w, runtest.Request(p, t.TempDir()))
			if _, _, killed := runtest.Start(w.Process(), q); !killed {
				break
			}
			if w.Hook = nil; at%2 == 0 {
				w.KillUnits()
			}
			w.Clock.Advance(2 * time.Minute)
			w.SetAway("offsite", away)
			q = runtest.WithFault(q, nil)
			if _, found, err := apply.Resume(q.JournalRoot, p.Cluster); err != nil || !found {
				continue
			}
			given++
			process := w.Process()
			err := apply.GiveUp(t.Context(), process.Ports(), q)
			if _, still, _ := apply.Resume(q.JournalRoot, p.Cluster); err != nil || still || len(w.AtScale()) > 0 || !runtest.AllUp(w) || len(w.Violations()) > 0 {
				t.Errorf("cut %d (%s), repository %q: %v, open %v, %v, all up %v, %v\n%s", at, cut.Where, away, err, still, w.AtScale(), runtest.AllUp(w), w.Violations(), runtest.Texts(process, ports.Note))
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
	planned := func(w *applytest.World) *document.Plan {
		cfg := runtest.Config(w)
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
				cut := &runtest.Points{At: at, Do: func() error {
					w.Crash(victim)
					if victim == "m1" {
						w.MakeLeader("m5")
					}
					panic(runtest.Kill{})
				}}
				q := cut.Attach(w, runtest.Request(planned(w), t.TempDir()))
				if _, _, killed := runtest.Start(w.Process(), q); !killed {
					return
				}
				w.Hook = nil
				w.Clock.Advance(10 * time.Minute)
				err := goesOn(t, w, q)
				if open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); err != nil || len(open) > 0 {
					t.Errorf("cut %d (%s): %v, open %d", at, cut.Where, err, len(open))
				}
				for _, wrong := range w.Violations() {
					t.Errorf("cut %d (%s): %s", at, cut.Where, wrong)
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
			w := runtest.CutWorld{Autolock: autolock}.Make()
			ask := make(chan struct{})
			when := &runtest.Points{At: at, Do: func() error { close(ask); return nil }}
			q := when.Attach(w, runtest.Request(runtest.ThePlan(w), t.TempDir()))
			q.Interrupt = ask
			p := w.Process()
			_, err, _ := runtest.Start(p, q)
			if when.N < at {
				break
			}
			where := fmt.Sprintf("autolock=%v, interrupt %d (%s)", autolock, at, when.Where)
			if !runtest.AllUp(w) {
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
			saysWhatToType := errors.As(err, &told) &&
				(strings.Contains(told.Next, "requeen apply") || strings.Contains(told.Next, "repeat the whole command"))
			if !errors.Is(err, apply.ErrInterrupted) || !saysWhatToType {
				t.Errorf("%s: %v", where, err)
			}
			q.Interrupt = nil
			if _, _, err := runtest.Resume(t, w, q); err != nil {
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
		w := runtest.CutWorld{Autolock: true}.Make()
		p := w.Process()
		gone := false
		when := &runtest.Points{At: at, Do: func() error { p.LoseLocks(); gone = p.Locks() > 0; return nil }}
		q := when.Attach(w, runtest.Request(runtest.ThePlan(w), t.TempDir()))
		inner := w.Hook
		var after []string
		w.Hook = func(c applytest.Call) error {
			if gone && c.Stage == applytest.Before && slices.Contains(effects, c.Port) {
				after = append(after, c.Port)
			}
			return inner(c)
		}
		_, err, _ := runtest.Start(p, q)
		if when.N < at {
			break
		}
		where := fmt.Sprintf("lost at %d (%s)", at, when.Where)
		if !runtest.AllUp(w) {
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
		if _, _, err := runtest.Resume(t, w, q); err != nil {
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
				w := c.Make()
				cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
				q := cut.Attach(w, runtest.Request(runtest.LivePlan(w), t.TempDir()))
				_, err, killed := runtest.Start(w.Process(), q)
				if !killed {
					if err != nil || at < 30 {
						t.Errorf("%d points, %v", at, err)
					}
					runtest.RanOn(t, w)
					return
				}
				if c.Down {
					w.KillUnits()
				}
				w.Clock.Advance(c.Away)
				finishAfterCut(t, w, q, cut)
				runtest.RanOn(t, w)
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
			w := runtest.CutWorld{Autolock: true}.Make()
			set(&w.Faults)
			q := runtest.Request(runtest.ThePlan(w), t.TempDir())
			if _, err, _ := runtest.Start(w.Process(), q); err == nil {
				t.Fatal("no error")
			}
			w.Faults = applytest.Faults{}
			cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
			_, err, killed := runtest.Start(w.Process(), cut.Attach(w, q))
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
				w := c.Make()
				cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
				q := cut.Attach(w, runtest.Request(runtest.Build(t, w), t.TempDir()))
				if _, err, killed := runtest.Start(w.Process(), q); !killed {
					if err != nil {
						t.Fatal(err)
					}
					return
				}
				if c.Down {
					w.KillUnits()
				}
				w.Clock.Advance(c.Away)
				w.Hook = nil
				where := fmt.Sprintf("cut %d (%s)", at, cut.Where)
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
	for _, c := range []runtest.CutWorld{{}, {Autolock: true, LockLife: time.Minute}} {
		for _, port := range []string{"BeginBackup", "Store.fetch", "Store.manifest"} {
			for at := 1; ; at++ {
				w := c.Make()
				runtest.KillAfter(w, port)
				_, _, _ = runtest.Start(w.Process(), runtest.Request(runtest.Build(t, w), t.TempDir()))
				w.Hook = nil
				w.Clock.Advance(2 * time.Second)
				w.KillUnits() // the engine is down, the copy not whole, or all is done but the store
				w.Clock.Advance(c.LockLife)
				p := runtest.Build(t, w)
				if len(p.Steps) == 0 || p.Steps[0].Run == "" {
					t.Fatalf("after %s the plan finishes nothing: %+v", port, p.Steps)
				}
				cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
				q := cut.Attach(w, runtest.Request(p, t.TempDir()))
				_, err, killed := runtest.Start(w.Process(), q)
				if !killed && err != nil {
					t.Fatalf("%s %s: %v", c, port, err)
				}
				if killed {
					cut.Where = port + ", then " + cut.Where
					finishAfterCut(t, w, q, cut)
					continue
				}
				runtest.MustEnd(t, w, 1)
				break
			}
		}
	}
}
