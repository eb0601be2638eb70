package apply_test

import (
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// ahead is a clock that is wrong.
type ahead struct {
	ports.Clock
	by time.Duration
}

func (a ahead) Now() time.Time { return a.Clock.Now().Add(a.by) }

// TestARunOfAWrongClockIsNotWaitedFor: a run was cut while the clock here was a week ahead. It fails
// again, and a new plan follows an hour later, and not after that week.
func TestARunOfAWrongClockIsNotWaitedFor(t *testing.T) {
	w := applytest.New(3)
	w.Faults.Full = true
	q := runtest.Request(runtest.PlanOf(t, w, runtest.Config(w)), t.TempDir())
	ports := w.Process().Ports()
	ports.Clock = ahead{ports.Clock, 7 * 24 * time.Hour}
	if _, err := apply.Start(t.Context(), ports, q); err == nil {
		t.Fatal("the repository was to be full")
	}
	w.FreeDeadLocks()
	w.Clock.Advance(2 * time.Hour)
	_, err := apply.Start(t.Context(), w.Process().Ports(), q)
	var stale *apply.StaleError
	if !errors.As(err, &stale) || !stale.Closed {
		t.Errorf("it is still waited for: %v", err)
	}
}
