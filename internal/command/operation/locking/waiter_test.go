package locking

import (
	"context"
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/plan/document"
)

// TestLockTimeout: every error by which a lock refuses is waited out, and no other.
func TestLockTimeout(t *testing.T) {
	held := &ports.HeldError{Repository: "nas", Lock: state.Lock{Number: 12, Owner: "bob@ci pid 7"}}
	other := errors.New("no space left")
	for name, tt := range map[string]struct {
		limit time.Duration
		errs  []error // of one try after the other
		want  error
		tries int
		told  string
	}{
		"nobody is in the way": {limit: time.Hour, errs: []error{nil}, tries: 1},
		"it ends":              {limit: time.Hour, errs: []error{held, held, nil}, tries: 3, told: "Waiting for another run, at most 1h: repository \"nas\" is locked by another run: bob@ci pid 7"},
		"a copy's lock":        {limit: time.Hour, errs: []error{&lock.LockedError{Lock: held.Lock}, &lock.LockedError{Lock: held.Lock, Age: time.Minute}, nil}, tries: 3, told: "bob@ci pid 7"},
		"this machine's":       {limit: time.Hour, errs: []error{&journal.BusyError{Journal: "/x"}, nil}, tries: 2, told: "Another process on this machine"},
		"in words of its own":  {limit: time.Hour, errs: []error{ExplainLockHeldError(held, "Nothing was changed", "wait until it ends"), nil}, tries: 2, told: "Another run holds the lock of repository \"nas\""},
		"without the flag":     {errs: []error{held}, want: held, tries: 1},
		"it does not end":      {limit: 10 * time.Millisecond, errs: []error{held}, want: held, told: "at most 1s"},
		"another error":        {limit: time.Hour, errs: []error{held, other}, want: other, tries: 2, told: "bob@ci"},
	} {
		t.Run(name, func(t *testing.T) {
			said, tries := &strings.Builder{}, 0
			s := workspacetest.New(t, io.Discard, said)
			s.LockTimeout = tt.limit
			waiter := NewWaiter(s, interrupt.NewHandler(nil))
			waiter.retryDelay = time.Millisecond
			err := waiter.RetryWhileLocked(t.Context(), func() error {
				tries++
				return tt.errs[min(tries, len(tt.errs))-1]
			})
			if !errors.Is(err, tt.want) || tt.tries > 0 && tries != tt.tries {
				t.Errorf("%v after %d tries", err, tries)
			}
			if !strings.Contains(said.String(), tt.told) || strings.Count(said.String(), "\n") > 1 || (tt.told == "") != (said.Len() == 0) {
				t.Errorf("it said %q", said)
			}
		})
	}
}

// TestInterruptEndsTheWait: nobody has to sit out the time.
func TestInterruptEndsTheWait(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	s := workspacetest.New(t, io.Discard, cancellingWriter{stop})
	s.LockTimeout = time.Hour
	waiter := NewWaiter(s, interrupt.NewHandler(nil))
	if err := waiter.RetryWhileLocked(ctx, func() error { return &ports.HeldError{} }); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// TestPlanAfterAWait: what the other run has done may have changed the plan. It is then made anew, but
// never where steps of it were done, or where nobody was waited for.
func TestPlanAfterAWait(t *testing.T) {
	stale := &apply.StaleError{}
	for name, tt := range map[string]struct {
		waited bool
		err    error
		anew   bool
	}{
		"changed": {true, stale, true}, "nobody was waited for": {false, stale, false},
		"begun": {true, &apply.StaleError{Begun: true}, false}, "another error": {true, diag.Diagnostic{}, false}, "done": {true, nil, false},
	} {
		waiter := &Waiter{ws: workspacetest.New(t, io.Discard, io.Discard), hasWaited: tt.waited}
		if waiter.ShouldReplanAfterWait(tt.err) != tt.anew || waiter.ShouldReplanAfterWait(tt.err) {
			t.Errorf("%s: planned anew: %v", name, !tt.anew)
		}
	}
}

// TestAnInterruptWhileTheLockIsAskedFor: an apply with -lock-timeout asks for a lock, which takes ten seconds and more
// of each try, and somebody presses Ctrl-C meanwhile. A run that finds another one's lock ends with a HeldError then
// (apply/internal/locks/locks.go: lockOnce), and the next try must not run the plan. backup run sees to that in rest.
func TestAnInterruptWhileTheLockIsAskedFor(t *testing.T) {
	s := workspacetest.New(t, io.Discard, io.Discard)
	s.LockTimeout = time.Hour
	waiter := NewWaiter(s, interrupt.NewHandler(nil))
	waiter.retryDelay = time.Millisecond
	tries := 0
	err := waiter.RetryWhileLocked(t.Context(), func() error { // as a run does it
		interrupted, stop := waiter.interrupts.WatchSignalsDuringRun(&document.Plan{})
		defer stop()
		if tries++; tries > 1 {
			return nil // the lock is free, and the plan is run
		}
		if err := syscall.Kill(syscall.Getpid(), syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		<-interrupted
		return &ports.HeldError{Repository: "nas"}
	})
	if tries > 1 || !errors.Is(err, apply.ErrInterrupted) && !errors.Is(err, context.Canceled) {
		t.Errorf("after Ctrl-C it went on, and ran the plan at try %d: %v", tries, err)
	}
}

// cancellingWriter cancels a context as soon as something is written.
type cancellingWriter struct{ cancel func() }

func (w cancellingWriter) Write(p []byte) (int, error) {
	w.cancel()
	return len(p), nil
}
