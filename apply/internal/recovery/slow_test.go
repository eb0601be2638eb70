//go:build slow

package recovery_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestRecoveryCutAnywhere kills a recovery at every point there is, the journal's
// writes among them. Applied again from the journal, or planned and applied again
// without it, the end is the same.
func TestRecoveryCutAnywhere(t *testing.T) {
	for _, l := range runtest.Losses {
		for _, journal := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s,journal=%v", l.Name, journal), func(t *testing.T) {
				for at := 1; ; at++ {
					w := l.Make()
					cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
					q := cut.Attach(w, runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir()))
					if _, err, killed := runtest.Start(w.Process(), q); !killed {
						if err != nil || at < 10 {
							t.Errorf("%d points, %v", at, err)
						}
						return
					}
					w.Hook = nil
					where := fmt.Sprintf("cut %d (%s)", at, cut.Where)
					if journal {
						goOnFromJournal(t, w, q, where)
					}
					w.Clock.Advance(3 * time.Minute)
					recoverAgain(t, w, where, journal)
				}
			})
		}
	}
}

// TestRecoveryErrorAnywhere gives an error, once, at every call of a recovery. It
// names the node and what to do, and the next apply reaches the end.
func TestRecoveryErrorAnywhere(t *testing.T) {
	for _, l := range runtest.Losses {
		t.Run(l.Name, func(t *testing.T) {
			for at := 1; ; at++ {
				w := l.Make()
				n, where, node := 0, "", ""
				q := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir())
				w.Hook = func(c applytest.Call) error {
					if n++; n != at {
						return nil
					}
					where, node = c.Port+" "+c.Stage, c.Node
					return errors.New("input/output error")
				}
				proc := w.Process()
				_, err, _ := runtest.Start(proc, q)
				if n < at {
					return
				}
				proc.Kill()
				if err != nil {
					d, ok := diag.Diagnostic{}, false
					var run *apply.RunError
					if errors.As(err, &run) {
						d, ok = run.Diag, true
					}
					text := err.Error()
					if !ok && where != "Lock before" && where != "Lock after" && !strings.HasPrefix(where, "Check") || ok && (d.Remedy == "" || node != "" && !strings.Contains(text, node)) {
						t.Errorf("error %d (%s %s): no node or remedy: %v", at, where, node, err)
					}
					if _, _, err := runtest.Resume(t, w, q); err != nil {
						t.Errorf("error %d (%s %s): apply again: %v", at, where, node, err)
						continue
					}
				}
				for _, wrong := range runtest.Recovered(w) {
					t.Errorf("error %d (%s %s): %s", at, where, node, wrong)
				}
			}
		})
	}
}

// TestRecoveryInterrupted asks to stop at every point: the step is finished, what
// is held stays held, and the next apply goes on.
func TestRecoveryInterrupted(t *testing.T) {
	for _, l := range runtest.Losses {
		t.Run(l.Name, func(t *testing.T) {
			for at := 1; ; at++ {
				w := l.Make()
				ask := make(chan struct{})
				when := &runtest.Points{At: at, Do: func() error { close(ask); return nil }}
				q := when.Attach(w, runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir()))
				q.Interrupt = ask
				_, err, _ := runtest.Start(w.Process(), q)
				if when.N < at {
					return
				}
				if w.State().Repositories[0].Lock != nil {
					t.Errorf("interrupt %d (%s): the lock is still held", at, when.Where)
				}
				if err == nil {
					continue
				}
				if !errors.Is(err, apply.ErrInterrupted) {
					t.Errorf("interrupt %d (%s): %v", at, when.Where, err)
				}
				q.Interrupt = nil
				if _, _, err := runtest.Resume(t, w, q); err != nil {
					t.Errorf("interrupt %d (%s): apply again: %v", at, when.Where, err)
				}
				for _, wrong := range runtest.Recovered(w) {
					t.Errorf("interrupt %d (%s): %s", at, when.Where, wrong)
				}
			}
		})
	}
}
