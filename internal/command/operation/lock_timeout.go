package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// turn is a command's wait for other runs, over all of its tries.
type turn struct {
	s      *Session
	began  time.Time // of the wait; zero where nobody had to be waited for
	pause  time.Duration
	told   string
	waited bool // since the last look
}

// The pause between two tries to get a lock doubles from the first to the longest.
const firstLockPause, longestLockPause = 5 * time.Second, 15 * time.Second

func (s *Session) turn() *turn { return &turn{s: s, pause: firstLockPause} }

// wait calls try until no other run is in its way, or the time is over. The error is then that of
// the last try, which names who holds the lock.
func (t *turn) wait(ctx context.Context, try func() error) error {
	for {
		err := try()
		if !inTheWay(err) {
			return err
		}
		again, stopped := t.again(ctx, who(err))
		switch {
		case stopped != nil:
			return stopped
		case !again:
			return err
		}
	}
}

// again waits for a while, and tells whether there is time for another try. why names the other run.
func (t *turn) again(ctx context.Context, why string) (bool, error) {
	if err := t.s.MayBegin(); err != nil {
		return false, err
	}
	now := t.s.Now()
	if t.began.IsZero() {
		t.began = now
	}
	left := t.s.LockTimeout - now.Sub(t.began)
	if left <= 0 {
		return false, nil
	}
	if why != t.told {
		t.told = why
		fmt.Fprintf(t.s.Err, "Waiting for another run, at most %s: %s\n", schema.FormatDuration(max(left.Round(time.Second), time.Second)), why)
	}
	if err := t.s.Pause(ctx, min(t.pause, left)); err != nil {
		return false, err
	}
	t.pause, t.waited = min(2*t.pause, longestLockPause), true
	return true, nil
}

// inTheWay tells whether a command failed since another run holds a lock.
func inTheWay(err error) bool {
	var held *apply.HeldError
	var busy *apply.BusyError
	var locked *lock.LockedError
	var told diag.Diagnostic
	return errors.As(err, &held) || errors.As(err, &busy) || errors.As(err, &locked) || errors.As(err, &told) && told.Code == diag.LockHeld
}

// who is what such an error says of the other run: the same at each try, and without what to do about it.
func who(err error) string {
	var held *apply.HeldError
	var locked *lock.LockedError
	var told diag.Diagnostic
	switch {
	case errors.As(err, &held):
		return held.Error()
	case errors.As(err, &locked):
		return (&apply.HeldError{Repository: locked.URL, Lock: locked.Lock}).Error()
	case errors.As(err, &told):
		return told.Summary
	}
	return err.Error()
}

// atWork is what a plan says of another run which is at work on a host; "" where it names none.
func atWork(p *plan.Plan) string {
	if at := slices.IndexFunc(p.Unmet, func(u plan.Unmet) bool { return u.Code == diag.RunInProgress }); at >= 0 {
		return p.Unmet[at].Reason
	}
	return ""
}

// outdated tells whether a plan is to be made anew, since the run that was waited for has changed what
// the old one rested on.
func (t *turn) outdated(err error) bool {
	var stale *apply.StaleError
	if !t.waited || !errors.As(err, &stale) || stale.Begun {
		return false
	}
	t.waited = false
	fmt.Fprintln(t.s.Err, "The other run has changed what this plan rests on. Planning again.")
	return true
}

// InTurn calls try until no other run is in its way, or the option LockTimeout is over.
func (s *Session) InTurn(ctx context.Context, try func() error) error { return s.turn().wait(ctx, try) }
