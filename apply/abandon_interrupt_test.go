package apply_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
)

// TestAnInterruptEndsGivingUp: an operator has applied a reviewed plan and interrupted it, and a pipeline applies the
// same plan now. He types requeen abandon, is told to wait for the lock, and presses Ctrl-C. That ends the command:
// without the lock nothing is taken from the run that is at work.
func TestAnInterruptEndsGivingUp(t *testing.T) {
	w, q := asked(t)
	runtest.KillAfter(w, "Hold")
	if _, _, killed := runtest.Start(w.Process(), q); !killed {
		t.Fatal("no manager is held")
	}
	w.Hook = nil
	w.SeizeCluster(q.Digest) // the pipeline's, which lives
	held := func() (n int) {
		for _, h := range w.State().Hosts {
			n += len(h.Service.Holds)
		}
		return n
	}
	before, interrupt, told := held(), make(chan struct{}), false
	q.Interrupt = interrupt
	p := w.Process()
	p.OnEvent = func(e ports.Event) {
		if e.Type == ports.Note && !told { // that the lock is waited for
			told = true
			close(interrupt)
		}
	}
	err := apply.GiveUp(t.Context(), p.Ports(), q)
	if !told || before == 0 {
		t.Fatalf("told of the lock: %v, %d engines were held", told, before)
	}
	if !errors.Is(err, apply.ErrInterrupted) || held() != before {
		t.Errorf("interrupted while it waits for a living run's lock: %v, and of %d engines that this run holds %d are held still\n%s", err, before, held(), runtest.Texts(p, ports.Note))
	}
}

// TestWithoutTheLockIsNamedWhereItHelps: the repository is away that holds the backup which is restored. A plan without
// its lock can't read the backup either, and says after another look at all hosts that there is none.
func TestWithoutTheLockIsNamedWhereItHelps(t *testing.T) {
	w, q := asked(t)
	w.Hook = func(c applytest.Call) error {
		if c.Port == "Lock" && c.Stage == applytest.Before {
			w.SetAway("offsite", "503 Service Unavailable")
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), q)
	var d diag.Diagnostic
	if !errors.As(err, &d) || d.Code != diag.RepositoryUnusable {
		t.Fatal(err)
	}
	w.Hook = nil
	p, err := plan.Build(plan.Input{Config: runtest.RecoveryConfig(w), State: w.State(), Now: w.Clock.Now(), Restore: "latest", NoLock: true})
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(d.Remedy, "-lock=false") && len(p.Steps) == 0 {
		t.Errorf("it says: %s\nand that plans nothing: %s", d.Remedy, p.Unmet[0].Reason)
	}
}
