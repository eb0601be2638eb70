package move

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// fault hits one call. Each effect has two points: before it, and after it.
type fault struct {
	at    int
	kills bool // the process ends; otherwise the call fails
}

// model is two sides with a client that writes to whichever runs.
type model struct {
	t                *testing.T
	label            string
	oldRuns, newRuns bool
	old, new, backup int // the writes that each holds
	isRetired        bool

	points int
	fault  fault
	isDead bool
}

var errFault = errors.New("fault")

func (w *model) point() error {
	if w.points++; w.points == w.fault.at {
		w.isDead = w.fault.kills
		return errFault
	}
	if w.isDead {
		return errFault
	}
	return nil
}

func (w *model) act(effect func()) error {
	if err := w.point(); err != nil {
		return err
	}
	if effect(); w.oldRuns && w.newRuns {
		w.t.Fatal("both sides run")
	}
	if w.oldRuns {
		w.old++
	}
	if w.newRuns {
		w.new++
	}
	return w.point()
}

func (w *model) Record(_ context.Context, m *state.Move) error {
	return w.act(func() {
		if w.label = ""; m != nil {
			w.label = m.Label()
		}
	})
}

func (w *model) CatchUp(context.Context) (*state.Move, error) {
	return &state.Move{ID: "move"}, w.act(func() {})
}

func (w *model) StopOld(context.Context, *state.Move) (string, error) {
	if !w.oldRuns && !w.isDead {
		w.t.Fatal("the last backup does not see the applications run")
	}
	return "last", w.act(func() { w.oldRuns, w.backup = false, w.old })
}

func (w *model) Restore(_ context.Context, m *state.Move) error {
	return w.act(func() {
		if w.new = w.backup; w.newRuns || m.Backup != "last" {
			w.t.Fatalf("backup %q is restored, and the new side runs: %t", m.Backup, w.newRuns)
		}
	})
}

func (w *model) StartNew(context.Context, *state.Move) error {
	return w.act(func() {
		if w.newRuns = true; w.new < w.old {
			w.t.Fatalf("the new side starts with %d of %d writes", w.new, w.old)
		}
	})
}

func (w *model) RetireOld(context.Context, *state.Move) error {
	return w.act(func() { w.isRetired = true })
}

func (w *model) StopNew(context.Context, *state.Move) error {
	return w.act(func() { w.newRuns = false })
}

func (w *model) StartOld(context.Context, *state.Move) error {
	return w.act(func() {
		if w.oldRuns = true; w.isRetired {
			w.t.Fatal("a retired side starts")
		}
	})
}

// run is one command. It reports whether the fault was reached.
func (w *model) run(givesUp bool, f fault) bool {
	w.points, w.fault, w.isDead = 0, f, false
	open := state.ParseMoveLabel(w.label, "")
	var err error
	switch {
	case open != nil && !open.IsOpen():
	case givesUp && open == nil:
	case givesUp && !open.IsDecided():
		err = ReturnToOldNodes(w.t.Context(), w, open)
	default:
		if _, err = CutOver(w.t.Context(), w, open); err == nil && !w.newRuns {
			w.t.Fatal("a success, and the new side does not run")
		}
	}
	if failure := (*CutOverError)(nil); errors.As(err, &failure) && failure.HasReturnedToOldNodes && !w.oldRuns {
		w.t.Fatal("the old side is said to be back, and does not run")
	}
	if f.at == 0 && err != nil {
		w.t.Fatalf("without a fault: %v", err)
	}
	return w.points >= f.at
}

// TestCutOverInterruptedAnywhere hits a cut-over at each point, and then whatever the user types next at each point.
func TestCutOverInterruptedAnywhere(t *testing.T) {
	for choice := range 16 {
		killsFirst, killsSecond, givesUp, givesUpAtLast := choice&1 != 0, choice&2 != 0, choice&4 != 0, choice&8 != 0
		t.Run(fmt.Sprintf("%04b", choice), func(t *testing.T) {
			for first, isReached := 1, true; isReached; first++ {
				for second, isReachedAgain := 1, true; isReachedAgain; second++ {
					w := &model{t: t, oldRuns: true}
					isReached = w.run(false, fault{first, killsFirst})
					isReachedAgain = w.run(givesUp, fault{second, killsSecond})
					w.run(givesUpAtLast, fault{})
					if w.oldRuns == w.newRuns || w.newRuns != w.isRetired || state.ParseMoveLabel(w.label, "").IsOpen() {
						t.Fatalf("faults at %d and %d end with %+v", first, second, w)
					}
				}
			}
		})
	}
}
