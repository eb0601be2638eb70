//go:build slow

package shape_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestPlannedShapes kills the run of what is planned for each wish at every point
// there is, and applies again from the journal, or plans and applies again without it:
// the end is the same, and nothing is left to plan.
func TestPlannedShapes(t *testing.T) {
	for _, x := range wishes {
		for _, journal := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s,journal=%v", x.name, journal), func(t *testing.T) {
				for at := 1; ; at++ {
					if killed := x.cutAt(t, at, journal); !killed {
						return
					}
				}
			})
		}
	}
}

// TestShapeLockLostAnywhere takes the lock away at every point there is: nothing is
// changed any more, and the next apply goes on.
func TestShapeLockLostAnywhere(t *testing.T) {
	for _, r := range reshapings[:3] {
		lost := 0
		for at := 1; ; at++ {
			w := r.make()
			p := w.Process()
			gone := false
			when := &runtest.Points{At: at, Do: func() error { p.LoseLocks(); gone = p.Locks() > 0; return nil }}
			q := when.Attach(w, runtest.Request(shapePlan(w, r.steps), t.TempDir()))
			inner := w.Hook
			var after []string
			w.Hook = func(c applytest.Call) error {
				if gone && c.Stage == applytest.Before && slices.Contains(shapeEffects, c.Port) {
					after = append(after, c.Port)
				}
				return inner(c)
			}
			_, err, _ := runtest.Start(p, q)
			if when.N < at {
				break
			}
			where := fmt.Sprintf("%s, lost at %d (%s)", r.name, at, when.Where)
			if err == nil {
				continue
			}
			var told *apply.LockLostError
			if lost++; !errors.As(err, &told) || len(after) > 0 {
				t.Errorf("%s: %v, afterwards %v", where, err, after)
			}
			p.Kill()
			if _, _, err := runtest.Resume(t, w, q); err != nil {
				t.Errorf("%s: apply again: %v", where, err)
			}
			for _, wrong := range r.reshaped(w) {
				t.Errorf("%s: apply again: %s", where, wrong)
			}
		}
		if lost < 10 {
			t.Errorf("%s: lost only %d times", r.name, lost)
		}
	}
}

// TestReshapingCutAnywhere kills the program at every point there is: each journal
// write, and each call of a port. Applied again, the end is the same.
func TestReshapingCutAnywhere(t *testing.T) {
	for _, r := range reshapings {
		t.Run(r.name, func(t *testing.T) {
			for at := 1; ; at++ {
				w := r.make()
				cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
				q := cut.Attach(w, runtest.Request(shapePlan(w, r.steps), t.TempDir()))
				_, err, killed := runtest.Start(w.Process(), q)
				if !killed {
					if err != nil || at < 20 {
						t.Fatalf("%d points, %v", at, err)
					}
					return
				}
				w.Clock.Advance(time.Duration(at%4) * 2 * time.Second)
				if p, _, err := runtest.Resume(t, w, q); err != nil {
					t.Errorf("cut %d (%s): %v\n%s", at, cut.Where, err, runtest.Texts(p, ports.Note))
					continue
				}
				for _, wrong := range r.reshaped(w) {
					t.Errorf("cut %d (%s): %s", at, cut.Where, wrong)
				}
				if open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); len(open) > 0 {
					t.Errorf("cut %d (%s): unfinished: %v", at, cut.Where, open)
				}
			}
		})
	}
}

// TestReshapingErrorAnywhere gives an error, once, at every point there is: the run
// goes on, or fails and is finished by the next.
func TestReshapingErrorAnywhere(t *testing.T) {
	for _, r := range reshapings {
		t.Run(r.name, func(t *testing.T) {
			for at := 1; ; at++ {
				w := r.make()
				fault := &runtest.Points{At: at, Do: func() error { return errors.New("input/output error") }}
				q := fault.Attach(w, runtest.Request(shapePlan(w, r.steps), t.TempDir()))
				p := w.Process()
				_, err, _ := runtest.Start(p, q)
				if fault.N < at {
					return
				}
				p.Kill()
				if err != nil {
					_, _, err = runtest.Resume(t, w, q)
				}
				for _, wrong := range r.reshaped(w) {
					t.Errorf("error %d (%s): %s (%v)", at, fault.Where, wrong, err)
				}
			}
		})
	}
}

// TestReshapingInterrupted asks to stop at every point there is: the current step is
// finished, no other is begun, and the next apply goes on.
func TestReshapingInterrupted(t *testing.T) {
	for _, r := range reshapings {
		for at := 1; ; at++ {
			w := r.make()
			ask := make(chan struct{})
			when := &runtest.Points{At: at, Do: func() error { close(ask); return nil }}
			q := when.Attach(w, runtest.Request(shapePlan(w, r.steps), t.TempDir()))
			q.Interrupt = ask
			p := w.Process()
			begun := -1
			p.OnEvent = func(e ports.Event) {
				if e.Type == ports.StepStarted && when.N < at {
					begun = e.Step
				} else if e.Type == ports.StepStarted && e.Step > begun+1 {
					t.Errorf("%s, interrupt %d: step %d is begun", r.name, at, e.Step)
				}
			}
			_, err, _ := runtest.Start(p, q)
			if when.N < at {
				break
			}
			where := fmt.Sprintf("%s, interrupt %d (%s)", r.name, at, when.Where)
			if err == nil {
				continue
			}
			var told *apply.InterruptedError
			if !errors.As(err, &told) {
				t.Errorf("%s: %v", where, err)
			}
			if w.State().Repositories[0].Lock != nil {
				t.Errorf("%s: the lock is still held", where)
			}
			q.Interrupt = nil
			if _, _, err := runtest.Resume(t, w, q); err != nil {
				t.Errorf("%s: apply again: %v", where, err)
			}
			for _, wrong := range r.reshaped(w) {
				t.Errorf("%s: apply again: %s", where, wrong)
			}
		}
	}
}
