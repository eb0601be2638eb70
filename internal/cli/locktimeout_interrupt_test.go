package cli

import (
	"context"
	"errors"
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/plan"
)

// TestAnInterruptWhileTheLockIsAskedFor: an apply with -lock-timeout asks for a lock, which takes ten seconds and more
// of each try, and somebody presses Ctrl-C meanwhile. A run that finds another one's lock ends with a HeldError then
// (apply/locks.go: lockOnce), and the next try must not run the plan. backup run sees to that in rest.
func TestAnInterruptWhileTheLockIsAskedFor(t *testing.T) {
	s := &session{app: &app{out: io.Discard, err: io.Discard, now: time.Now}}
	turn := s.app.turn(&configFlags{lockTimeout: time.Hour}).of(s)
	turn.pause = time.Millisecond
	tries := 0
	err := turn.wait(t.Context(), func() error { // as runPlan does it
		interrupt, stop := s.interrupts(&plan.Plan{})
		defer stop()
		if tries++; tries > 1 {
			return nil // the lock is free, and the plan is run
		}
		if err := syscall.Kill(syscall.Getpid(), syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		<-interrupt
		return &apply.HeldError{Repository: "nas"}
	})
	if tries > 1 || !errors.Is(err, apply.ErrInterrupted) && !errors.Is(err, context.Canceled) {
		t.Errorf("after Ctrl-C it went on, and ran the plan at try %d: %v", tries, err)
	}
}
