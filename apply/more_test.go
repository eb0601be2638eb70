package apply_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// twice is a plan of two backups, into two repositories.
func twice(w *applytest.World) *document.Plan {
	p := runtest.ThePlan(w)
	p.Fingerprint.NewestBackups = append(p.Fingerprint.NewestBackups, document.BackupPrint{Backup: "other", Repository: "second", MaxAgeSeconds: 86400})
	for _, s := range p.Steps {
		s.ID, s.Backup, s.Repository = len(p.Steps)+1, "other", "second"
		p.Steps = append(p.Steps, s)
	}
	return p
}

// TestTwoBackups take both repositories' locks with one number, so that the
// hosts, which keep the highest, refuse neither.
func TestTwoBackups(t *testing.T) {
	for at := 1; ; at++ {
		w := applytest.New(3)
		w.AddRepository("second")
		w.SetLockNumber("second", 7)
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		q := cut.Attach(w, runtest.Request(twice(w), t.TempDir()))
		res, err, killed := runtest.Start(w.Process(), q)
		if !killed {
			if err != nil || len(res.Backups) != 2 || res.Backups[0].Backup != "state" {
				t.Errorf("%v %+v", err, res.Backups)
			}
			runtest.MustEnd(t, w, 2)
			break
		}
		ended := len(w.End(2)) == 0
		_, res, err = runtest.Resume(t, w, q)
		if err != nil || len(w.End(2)) > 0 || len(res.Backups) != 2 && !ended {
			t.Errorf("cut %d (%s): %v, %v, %d backups told", at, cut.Where, err, w.End(2), len(res.Backups))
		}
	}
}

// TestStaleAfterTheFirst finishes the first of two backups and begins no
// second, when the leader moves meanwhile; nothing is left to resume.
func TestStaleAfterTheFirst(t *testing.T) {
	w := applytest.New(3)
	w.AddRepository("second")
	q := runtest.Request(twice(w), t.TempDir())
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Store.manifest" {
			w.MakeLeader("m2")
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), q)
	var stale *apply.StaleError
	if !errors.As(err, &stale) || !stale.Closed || !strings.Contains(err.Error(), "No further step was started") {
		t.Error(err)
	}
	runtest.MustEnd(t, w, 1)
}

// TestOnlyManager is stopped, as the plan says that it will be.
func TestOnlyManager(t *testing.T) {
	for _, autolock := range []bool{false, true} {
		for at := 1; ; at++ {
			w := applytest.New(1)
			w.Autolock = autolock
			cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
			q := cut.Attach(w, runtest.Request(runtest.Build(t, w), t.TempDir()))
			if _, err, killed := runtest.Start(w.Process(), q); !killed {
				if err != nil {
					t.Fatal(err)
				}
				runtest.MustEnd(t, w, 1)
				break
			}
			w.KillUnits()
			finishAfterCut(t, w, q, cut)
		}
	}
}

// TestSuperseded plans again instead of going on: the first run's journal is
// closed by the run that finished what it left.
func TestSuperseded(t *testing.T) {
	w := applytest.New(3)
	q := runtest.Request(runtest.Build(t, w), t.TempDir())
	runtest.KillAfter(w, "Reachable")
	_, _, _ = runtest.Start(w.Process(), q)
	w.Hook = nil
	second := runtest.Request(runtest.Build(t, w), q.JournalRoot)
	second.Digest = "sha256:" + strings.Repeat("cd", 32)
	if _, err, _ := runtest.Start(w.Process(), second); err != nil {
		t.Fatal(err)
	}
	if open, _ := apply.Unfinished(q.JournalRoot, q.Plan.Cluster); len(open) > 0 {
		t.Errorf("unfinished: %v", open)
	}
	runtest.MustEnd(t, w, 1)
}

// TestTerminated ends the context while the engine is down: the program goes,
// the host goes on.
func TestTerminated(t *testing.T) {
	w := applytest.New(3)
	ctx, cancel := context.WithCancel(t.Context())
	w.Hook = func(c applytest.Call) error {
		if c.Port == "BeginBackup" && c.Stage == applytest.After {
			cancel()
		}
		return nil
	}
	q := runtest.Request(runtest.ThePlan(w), t.TempDir())
	p := w.Process()
	if _, err := apply.Start(ctx, p.Ports(), q); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if w.State().Repositories[0].Lock != nil {
		t.Error("the lock is held")
	}
	if _, _, err := runtest.Resume(t, w, q); err != nil {
		t.Fatal(err)
	}
	runtest.MustEnd(t, w, 1)
}

// TestUnrunnable plans are refused before anything is looked at.
func TestUnrunnable(t *testing.T) {
	for _, change := range []func(*apply.Request){
		func(q *apply.Request) { q.Plan.Steps[1].Kind = "readdress" },
		func(q *apply.Request) { q.Plan.Steps = q.Plan.Steps[1:] },
		func(q *apply.Request) { q.Digest = "sha256:../../etc" },
		func(q *apply.Request) { q.Plan.Cluster = "../prod" },
		func(q *apply.Request) { q.JournalRoot = "" },
		func(q *apply.Request) { q.Plan = nil },
		func(q *apply.Request) { q.NewID = nil },
	} {
		w := applytest.New(3)
		q := runtest.Request(runtest.ThePlan(w), t.TempDir())
		change(&q)
		w.ResetCalls()
		if _, err, _ := runtest.Start(w.Process(), q); err == nil || w.Calls() > 0 {
			t.Errorf("%v after %d calls", err, w.Calls())
		}
	}
}
