//go:build slow

package apply_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestDataCutAnywhere kills the program at every point there is: what scale a service is
// to have is always in the swarm, and the next apply ends with every service at it.
func TestDataCutAnywhere(t *testing.T) {
	for _, away := range []time.Duration{0, 3 * time.Hour} {
		for at := 1; ; at++ {
			w, p := runtest.WithData(nil)
			cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
			q := cut.Attach(w, runtest.Request(p, t.TempDir()))
			_, err, killed := runtest.Start(w.Process(), q)
			where := fmt.Sprintf("away %s, cut %d (%s)", away, at, cut.Where)
			if !killed {
				if err != nil || at < 60 {
					t.Errorf("%s: %v", where, err)
				}
				break
			}
			if !w.Recorded() {
				t.Errorf("%s: a service is at 0, and its scale is nowhere", where)
			}
			w.Clock.Advance(away)
			if _, found, _ := apply.Resume(q.JournalRoot, p.Cluster); !found && len(w.End(1)) == 0 {
				continue
			}
			if again, _, err := runtest.Resume(t, w, q); err != nil {
				t.Errorf("%s: %v\n%s", where, err, runtest.Texts(again, ports.Note))
				continue
			}
			runtest.TheBackup(t, w, where)
		}
	}
}

// TestDataErrorAnywhere gives an error, once, at every point there is: where the run fails
// over it, every service has its scale again or the failure says so, and the next apply
// reaches the end.
func TestDataErrorAnywhere(t *testing.T) {
	for at := 1; ; at++ {
		w, p := runtest.WithData(nil)
		fault := &runtest.Points{At: at, Do: func() error { return errors.New("input/output error") }}
		q := fault.Attach(w, runtest.Request(p, t.TempDir()))
		process := w.Process()
		_, err, _ := runtest.Start(process, q)
		if fault.N < at {
			break
		}
		process.Kill()
		where := fmt.Sprintf("error %d (%s)", at, fault.Where)
		if wrong := w.AtScale(); len(wrong) > 0 && (err == nil || !strings.Contains(err.Error(), "requeen apply scales them back up")) {
			t.Errorf("%s: %v, and is not told by: %v", where, wrong, err)
		}
		if err != nil {
			if _, _, err := runtest.Resume(t, w, q); err != nil {
				t.Errorf("%s: apply again: %v", where, err)
				continue
			}
		}
		runtest.TheBackup(t, w, where)
	}
}

// TestDataInterruptAnywhere asks to stop at every point there is: every service has its
// scale at the end.
func TestDataInterruptAnywhere(t *testing.T) {
	for at := 1; ; at++ {
		w, p := runtest.WithData(nil)
		ask := make(chan struct{})
		when := &runtest.Points{At: at, Do: func() error { close(ask); return nil }}
		q := when.Attach(w, runtest.Request(p, t.TempDir()))
		q.Interrupt = ask
		_, err, _ := runtest.Start(w.Process(), q)
		if when.N < at {
			break
		}
		where := fmt.Sprintf("interrupt %d (%s)", at, when.Where)
		for _, wrong := range w.AtScale() {
			t.Errorf("%s: %s", where, wrong)
		}
		if err == nil {
			continue
		}
		if !errors.Is(err, apply.ErrInterrupted) {
			t.Errorf("%s: %v", where, err)
		}
		q.Interrupt = nil
		if _, _, err := runtest.Resume(t, w, q); err != nil {
			t.Errorf("%s: apply again: %v", where, err)
		}
		runtest.TheBackup(t, w, where)
	}
}

// TestObjectsCutAnywhere kills the program at every point while objects come back, and applies again:
// each is there, and was made once.
func TestObjectsCutAnywhere(t *testing.T) {
	for at := 1; ; at++ {
		w := applytest.New(3)
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		q := cut.Attach(w, runtest.Request(runtest.BringsBack(w), t.TempDir()))
		_, err, killed := runtest.Start(w.Process(), q)
		if killed {
			_, _, err = runtest.Resume(t, w, q)
		}
		if err != nil {
			t.Errorf("cut %d (%s): %v", at, cut.Where, err)
		}
		if have := fmt.Sprint(w.Objects.Made); have != "map[network.backend:1 secret.a:1 secret.b:1 secret.c:1 service.web:1]" {
			t.Errorf("cut %d (%s): %s", at, cut.Where, have)
		}
		if !killed {
			if at < 20 {
				t.Errorf("only %d points", at)
			}
			return
		}
	}
}
