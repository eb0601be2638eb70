package restore_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// A plan without an await-services step, as earlier versions made it, is judged like one that has it.
func TestARestoreNamesTheServicesThatAreNotBack(t *testing.T) {
	for reason, spoil := range map[string]func(*applytest.App){
		"task: non-zero exit (1)":                    func(a *applytest.App) { a.Crashes = true },
		"no active node satisfies node.hostname==w9": func(a *applytest.App) { a.Constraint = "node.hostname==w9" },
	} {
		w := runtest.WithPlaces()
		spoil(w.Apps["db"])
		p, q, began := w.Process(), runtest.Request(runtest.RestorePlan(w, true), t.TempDir()), w.Clock.Now()
		q.ServiceTimeout = time.Minute
		_, err, _ := runtest.Start(p, q)
		var failed *apply.RunError
		if cause, is := errors.AsType[*apply.NotBackError](err); !is || len(cause.Down) != 1 || cause.Down[0].Name != "db" {
			t.Errorf("the cause does not name db: %v", err)
		}
		if !errors.As(err, &failed) || failed.Diag.Code != diag.ServicesDown || failed.Diag.Detail != "Service db does not run: "+reason+"." {
			t.Errorf("%s: the run ends with: %v", reason, err)
		}
		if took, shown := w.Clock.Now().Sub(began), runtest.Texts(p, ports.StepProgress); took > 2*time.Minute || !strings.Contains(shown, "db: "+reason) {
			t.Errorf("%s: the run takes %s, and shows:\n%s", reason, took, shown)
		}
	}
}

// The data are back, the services have their scale, and nothing is being changed any more: an interrupt ends the wait.
func TestAnInterruptEndsTheWaitForRestoredServices(t *testing.T) {
	w := runtest.WithPlaces()
	w.Apps["db"].Crashes = true
	q, ask, at := runtest.Request(runtest.RestorePlan(w, true), t.TempDir()), make(chan struct{}), time.Time{}
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Released" && at.IsZero() {
			at = w.Clock.Now()
			close(ask)
		}
		return nil
	}
	q.Interrupt = ask
	_, err, _ := runtest.Start(w.Process(), q)
	if waited := w.Clock.Now().Sub(at); waited > time.Minute || !errors.Is(err, apply.ErrInterrupted) {
		t.Errorf("the run waits for %s after the interrupt, and ends with: %v", waited, err)
	}
}

func TestOneObservationServesTheStepsOfAStoppedApplication(t *testing.T) {
	w, p := withContainers()
	var calls []string
	w.Hook = func(c applytest.Call) error {
		if c.Stage == applytest.Before {
			calls = append(calls, c.Port)
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	swap := calls[slices.Index(calls, "RestoreData"):slices.Index(calls, "StartContainers")]
	if slices.Contains(swap, "Observe") || !slices.Contains(calls, "Observe") {
		t.Errorf("the calls are %q", calls)
	}
}
