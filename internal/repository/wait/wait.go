// Package wait holds the ways in which a repository waits: a clock that tests replace, and calls that
// end with their context even where a storage hangs.
package wait

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"time"
)

// Clock is replaced in tests.
type Clock struct {
	Now   func() time.Time
	Sleep func(context.Context, time.Duration) error
}

// RealClock is this machine's.
var RealClock = Clock{Now: time.Now, Sleep: Sleep}

// Sleep waits for d, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return nil
	}
}

// Cleanup returns a context in which to take something back, also when ctx has ended.
func Cleanup(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
}

// Jitter returns a short pause that takes a retry out of step with those of others.
func Jitter() time.Duration { return time.Duration(1+rand.IntN(20)) * time.Millisecond }

// HungFor is for how long a call is still waited for whose context has ended. Replaced in
// tests.
var HungFor = 10 * time.Second

// UnlessHung runs f beside its caller, who goes on when the context has ended and f does not
// end. A share whose server is gone keeps whoever reads or writes there, whatever a context
// says, and services may be at rest meanwhile. late, where it is given, gets what f gives
// when nobody waits for it any more.
func UnlessHung[T any](ctx context.Context, f func() (T, error), late func(T)) (T, error) {
	return Result(ctx, HungFor, f, late, func() error {
		return fmt.Errorf("it does not answer, "+
			"and requeen has stopped waiting: %w", context.Cause(ctx))
	})
}

// UntilDone returns what f does, or the context's error as soon as there is one. f runs on then, so it has
// to be harmless, and to end by itself.
func UntilDone[T any](ctx context.Context, f func() (T, error)) (T, error) {
	return Result(ctx, 0, f, nil, ctx.Err)
}

// Result returns the result of f, or a failure if f still runs some time after ctx has ended. A result that is there
// counts, however late it is.
func Result[T any](ctx context.Context, patience time.Duration, f func() (T, error), late func(T), failure func() error) (none T, _ error) {
	var value T
	var err error
	ended, end := context.WithCancel(context.Background())
	go func() {
		value, err = f()
		end()
	}()
	select {
	case <-ended.Done():
	case <-ctx.Done():
		_ = Sleep(ended, patience)
	}
	if ended.Err() != nil {
		return value, err
	}
	context.AfterFunc(ended, func() {
		if late != nil && err == nil {
			late(value)
		}
	})
	return none, failure()
}

// Reader reports how many bytes were read so far, and ends with its context. Ctx and Report may be nil.
type Reader struct {
	Ctx    context.Context
	R      io.Reader
	Report func(int64)
	n      int64
}

func (r *Reader) Read(p []byte) (int, error) {
	if r.Ctx != nil && r.Ctx.Err() != nil {
		return 0, r.Ctx.Err()
	}
	n, err := r.R.Read(p)
	if r.n += int64(n); n > 0 && r.Report != nil {
		r.Report(r.n)
	}
	return n, err
}
