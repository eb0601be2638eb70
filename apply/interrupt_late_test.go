package apply_test

import (
	"errors"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestAnInterruptAfterARecoveryNamesNoStoppedEngine: the new cluster is made, and every manager has joined it, when
// somebody presses Ctrl-C. He reads that Docker stays stopped, looks for a host that is down, and there is none.
func TestAnInterruptAfterARecoveryNamesNoStoppedEngine(t *testing.T) {
	w, q := askedOf(t, 3)
	interrupt := make(chan struct{})
	q.Interrupt = interrupt
	w.Hook = func(c applytest.Call) error {
		if c.Port == "RotateJoinTokens" && c.Stage == applytest.After {
			w.Hook = nil
			close(interrupt)
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), q)
	for _, h := range w.State().Hosts {
		if h.Service.ActiveState != "active" || len(h.Service.Holds) > 0 {
			t.Fatalf("%s is %s, held by %v: %v", h.Name, h.Service.ActiveState, h.Service.Holds, err)
		}
	}
	var said *apply.InterruptedError
	if !errors.As(err, &said) {
		t.Fatal(err)
	}
	if said.Done != nothingIsStopped {
		t.Errorf("all engines run, none is held, and the run says: %v", said)
	}
}
