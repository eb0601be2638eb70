package backup_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestApplyUnlocksWithoutItsUnit is a leftover that only the unlock step can
// bring back.
func TestApplyUnlocksWithoutItsUnit(t *testing.T) {
	w := runtest.CutWorld{Autolock: true}.Make()
	runtest.KillAfter(w, "BeginBackup")
	_, _, _ = runtest.Start(w.Process(), runtest.Request(runtest.Build(t, w), t.TempDir()))
	w.Hook = nil
	w.Clock.Advance(2 * time.Second)
	w.KillUnits()
	w.Clock.Advance(10 * time.Minute) // the rescue timer starts the engine, which nobody unlocks
	p := runtest.Build(t, w)
	called := map[string]int{}
	w.Hook = func(c applytest.Call) error { called[c.Port]++; return nil }
	proc := w.Process()
	if _, err, _ := runtest.Start(proc, runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if called["Unlock"] == 0 || called["StartEngine"] > 0 {
		t.Errorf("%v", called)
	}
	runtest.MustEnd(t, w, 1)
	if !strings.Contains(runtest.Texts(proc, ports.Note), "Unlocking the manager") {
		t.Error(runtest.Texts(proc, ports.Note))
	}
}
