package apply_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

var cutWorlds = []runtest.CutWorld{
	{}, {Autolock: true}, {Away: 30 * time.Second}, {Autolock: true, LockLife: time.Minute},
	{Away: 10 * time.Minute, Autolock: true}, {Down: true}, {Down: true, Autolock: true}, {Down: true, Autolock: true, Away: 10 * time.Minute},
}

func finishAfterCut(t *testing.T, w *applytest.World, q apply.Request, cut *runtest.Points) {
	t.Helper()
	if _, found, _ := apply.Resume(q.JournalRoot, q.Plan.Cluster); !found && len(w.End(1)) == 0 {
		return // the cut came after the end
	}
	again, _, err := runtest.Resume(t, w, q)
	if err != nil {
		t.Errorf("cut %d (%s): %v\n%s", cut.At, cut.Where, err, runtest.Texts(again, ports.Note))
		return
	}
	for _, wrong := range w.End(1) {
		t.Errorf("cut %d (%s): %s", cut.At, cut.Where, wrong)
	}
	if open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); len(open) > 0 {
		t.Errorf("cut %d (%s): unfinished: %v", cut.At, cut.Where, open)
	}
}

// TestCutTwice kills a run and its resumption, at a sample of pairs of points.
func TestCutTwice(t *testing.T) {
	for first := 1; ; first += 3 {
		w := runtest.CutWorld{Autolock: true}.Make()
		one := &runtest.Points{At: first, Do: func() error { panic(runtest.Kill{}) }}
		q := one.Attach(w, runtest.Request(runtest.ThePlan(w), t.TempDir()))
		if _, _, killed := runtest.Start(w.Process(), q); !killed {
			return
		}
		if first%2 == 0 {
			w.KillUnits()
		}
		two := &runtest.Points{At: 1 + first*7%61, Do: func() error { panic(runtest.Kill{}) }}
		_, err, killed := runtest.Start(w.Process(), two.Attach(w, q))
		if !killed {
			if err != nil {
				t.Errorf("cut %d (%s): %v", first, one.Where, err)
			}
			continue
		}
		two.Where = one.Where + ", then " + two.Where
		finishAfterCut(t, w, q, two)
	}
}

// TestErrorInResume kills a run and its host's unit, then gives an error, once,
// at every point of the resumption.
func TestErrorInResume(t *testing.T) {
	for _, port := range []string{"BeginBackup", "Store.store", "Store.manifest"} {
		for at := 1; ; at++ {
			w := runtest.CutWorld{Autolock: true}.Make()
			runtest.KillAfter(w, port)
			q := runtest.Request(runtest.ThePlan(w), t.TempDir())
			_, _, _ = runtest.Start(w.Process(), q)
			w.Hook = nil
			w.Clock.Advance(2 * time.Second)
			w.KillUnits()
			fault := &runtest.Points{At: at, Do: func() error { return errors.New("input/output error") }}
			p := w.Process()
			_, err, _ := runtest.Start(p, fault.Attach(w, q))
			if fault.N < at {
				break
			}
			p.Kill()
			where := fmt.Sprintf("%s, error %d (%s)", port, at, fault.Where)
			if !runtest.AllUp(w) {
				t.Errorf("%s: the manager is not back: %v", where, err)
			}
			if err != nil {
				_, _, err = runtest.Resume(t, w, q)
			}
			for _, wrong := range w.End(1) {
				t.Errorf("%s: %s (%v)", where, wrong, err)
			}
		}
	}
}
