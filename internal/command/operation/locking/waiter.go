package locking

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/schema"
)

// The pause between two attempts to get a lock starts at firstRetryDelay, and doubles up to maxRetryDelay.
const (
	firstRetryDelay = 5 * time.Second
	maxRetryDelay   = 15 * time.Second
)

// Waiter waits for the locks of other runs. All its waits together last at most as long as -lock-timeout.
type Waiter struct {
	ws         *workspace.Workspace
	interrupts *interrupt.Handler

	firstWaitBeganAt   time.Time // when the first wait began, or zero
	retryDelay         time.Duration
	lastReportedHolder string // the other run that was last named to the user
	hasWaited          bool   // since ShouldReplanAfterWait last returned true
}

// NewWaiter returns a Waiter whose timeout starts with its first wait.
func NewWaiter(ws *workspace.Workspace, interrupts *interrupt.Handler) *Waiter {
	return &Waiter{ws: ws, interrupts: interrupts, retryDelay: firstRetryDelay}
}

// RetryWhileLocked calls try until no other run blocks it. After the timeout it returns the last error, which names the holder.
func (w *Waiter) RetryWhileLocked(ctx context.Context, try func() error) error {
	for {
		err := try()
		if !IsLockedByAnotherRun(err) {
			return err
		}
		hasTimeLeft, interruption := w.WaitForNextAttempt(ctx, describeHolder(err))
		if interruption != nil {
			return interruption
		}
		if !hasTimeLeft {
			return err
		}
	}
}

// WaitForNextAttempt waits until the next attempt is due, and reports false at once if the timeout has passed. holder
// describes the other run to the user. The only error is an interruption.
func (w *Waiter) WaitForNextAttempt(ctx context.Context, holder string) (hasTimeLeft bool, err error) {
	if err := w.interrupts.Err(); err != nil {
		return false, err
	}
	now := w.ws.Now()
	if w.firstWaitBeganAt.IsZero() {
		w.firstWaitBeganAt = now
	}
	left := w.ws.LockTimeout - now.Sub(w.firstWaitBeganAt)
	if left <= 0 {
		return false, nil
	}
	if holder != w.lastReportedHolder {
		w.lastReportedHolder = holder
		limit := schema.FormatDuration(max(left.Round(time.Second), time.Second))
		fmt.Fprintf(w.ws.Err, "Waiting for another run, at most %s: %s\n", limit, holder)
	}
	if err := w.interrupts.SleepUnlessInterrupted(ctx, min(w.retryDelay, left)); err != nil {
		return false, err
	}
	w.retryDelay, w.hasWaited = min(2*w.retryDelay, maxRetryDelay), true
	return true, nil
}

// ShouldReplanAfterWait reports whether a plan was refused as stale, before its first step, after a wait for another run. The
// caller should then plan again, which this method announces. It returns true once for each wait.
func (w *Waiter) ShouldReplanAfterWait(err error) bool {
	refusal, isStale := errors.AsType[*apply.StaleError](err)
	if !w.hasWaited || !isStale || refusal.Begun {
		return false
	}
	w.hasWaited = false
	fmt.Fprintln(w.ws.Err, "The other run has changed the state that this plan is based on. Planning again.")
	return true
}

// IsLockedByAnotherRun reports whether an error means that another run holds a lock.
func IsLockedByAnotherRun(err error) bool {
	switch {
	case errors.As(err, new(*ports.HeldError)),
		errors.As(err, new(*journal.BusyError)),
		errors.As(err, new(*lock.LockedError)):
		return true
	}
	d, isDiagnostic := errors.AsType[diag.Diagnostic](err)
	return isDiagnostic && d.Code == diag.LockHeld
}

// describeHolder returns what an error says about the other run. The text is the same for each attempt.
func describeHolder(err error) string {
	if held, is := errors.AsType[*ports.HeldError](err); is {
		return held.Error()
	}
	if locked, is := errors.AsType[*lock.LockedError](err); is {
		return (&ports.HeldError{Repository: locked.URL, Lock: locked.Lock}).Error()
	}
	if d, is := errors.AsType[diag.Diagnostic](err); is {
		return d.Summary
	}
	return err.Error()
}

// RetryableError wraps a failure that is expected to end by itself, so that a backup run tries again.
type RetryableError struct{ Cause error }

func (e RetryableError) Error() string { return e.Cause.Error() }
func (e RetryableError) Unwrap() error { return e.Cause }

// MarkRetryableIfOtherRunCaused wraps an error in a *RetryableError if another run has caused it before the first step.
// It returns any other error unchanged.
func MarkRetryableIfOtherRunCaused(err error) error {
	isLocked := errors.As(err, new(*ports.HeldError)) || errors.As(err, new(*journal.BusyError))
	refusal, isStale := errors.AsType[*apply.StaleError](err)
	if isLocked || isStale && !refusal.Begun {
		return &RetryableError{err}
	}
	return err
}

// IsRetryable reports whether an error is a *RetryableError, or would be wrapped in one by MarkRetryableIfOtherRunCaused.
func IsRetryable(err error) bool {
	_, isRetryable := MarkRetryableIfOtherRunCaused(err).(*RetryableError)
	return isRetryable
}
