package backup_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestCopyCut kills the program at every point, and applies again: both repositories
// hold the backup, and one manager was stopped once.
func TestCopyCut(t *testing.T) {
	for at := 1; ; at++ {
		w, planned := runtest.TwoPlaces(t)
		q := runtest.Request(planned(), t.TempDir())
		cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		_, err, killed := runtest.Start(w.Process(), cut.Attach(w, q))
		if killed {
			if _, _, err := runtest.Resume(t, w, q); err != nil {
				t.Errorf("cut %d (%s): %v", at, cut.Where, err)
			}
			w.FreeDeadLocks()
		}
		if !killed && err != nil {
			t.Error(err)
		}
		runtest.ExpectBoth(t, w)
		runtest.MustEnd(t, w, 2)
		if p := planned(); len(p.Steps) > 0 {
			t.Errorf("cut %d (%s): left to do is %s", at, cut.Where, runtest.StepWords(p))
		}
		if !killed {
			if at < 20 {
				t.Errorf("only %d points", at)
			}
			return
		}
	}
}

// A repository that is gone when the run begins takes nothing from the others: the
// backup is kept there, the run fails, and the next plan copies it and stops nobody.
func TestCopyOneDown(t *testing.T) {
	w, planned := runtest.TwoPlaces(t)
	p := planned()
	if have := runtest.StepWords(p); !strings.HasSuffix(have, "verify m2, copy nas") {
		t.Fatalf("planned is %s", have)
	}
	w.DropRepository("nas")
	run := w.Process()
	res, err, _ := runtest.Start(run, runtest.Request(p, t.TempDir()))
	var told diag.Diagnostic
	expectDiagnostic(t, err, &told)
	if told.Code != diag.RepositoryUnusable || !strings.Contains(told.Detail, `stays in repository "offsite"`) || len(res.Backups) != 1 {
		t.Errorf("%+v, backups %d", told, len(res.Backups))
	}
	if have := runtest.Texts(run, ports.Note); !strings.Contains(have, `Repository "nas" can't be locked now`) {
		t.Errorf("noted is %s", have)
	}
	w.AddRepository("nas")
	w.Clock.Advance(time.Hour)
	if p = planned(); runtest.StepWords(p) != "copy nas" {
		t.Fatalf("then planned is %s", runtest.StepWords(p))
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	runtest.ExpectBoth(t, w)
	if p = planned(); len(p.Steps) > 0 {
		t.Errorf("left to do is %s", runtest.StepWords(p))
	}
}

// What somebody else has made meanwhile is copied in place of the run's own.
func TestCopyOfAnothers(t *testing.T) {
	w, planned := runtest.TwoPlaces(t)
	p := planned()
	w.Clock.Advance(time.Minute)
	w.AddBackup("offsite", "state", w.Clock.Now().Format("20060102T150405Z")+"-0a1b2c")
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	runtest.ExpectBoth(t, w)
}

func TestCopyWithoutPayload(t *testing.T) {
	w, planned := runtest.TwoPlaces(t)
	p := planned()
	p.Steps[len(p.Steps)-1].Copy = nil
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err == nil || !strings.Contains(err.Error(), "does not say which") {
		t.Errorf("%v", err)
	}
}

func expectDiagnostic(t *testing.T, err error, to *diag.Diagnostic) {
	t.Helper()
	run, ok := err.(*apply.RunError)
	if !ok {
		t.Fatalf("%T: %v", err, err)
	}
	*to = run.Diag
}
