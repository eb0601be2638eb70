package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/wait"
)

const (
	// MaxOutage is how long a run waits for an unreachable storage. It is long enough for a NAS or a router to restart.
	MaxOutage = 5 * time.Minute
	// outageSilence is how long a call may hang, while no other call succeeds, before the storage counts as
	// unreachable. A lock's heartbeat makes calls more often than that.
	outageSilence = 15 * time.Second
	outagePause   = 2 * time.Second
)

// Outage tracks whether a storage is reachable, and makes the calls of one run wait while it is not. Only a storage
// that has responded before is waited for, so a wrong URL still fails at once.
type Outage struct {
	// Report is called when an outage begins and when it ends. Its argument continues a sentence whose subject is the
	// storage, such as "is back after 5s".
	Report func(news string)
	// Interrupt stops the waiting when it is closed.
	Interrupt <-chan struct{}

	mu       sync.Mutex
	answered time.Time // when the storage last responded; zero before its first response
	since    time.Time // when the current outage began
	cause    error     // the reason for the current outage; nil while there is none
}

// Around wraps s in a store that retries its calls during an outage. It returns s itself if o is nil.
func (o *Outage) Around(s Store) Store {
	if o == nil {
		return s
	}
	return waiting{s, o}
}

// OutageOf returns the Outage that wraps s, or nil if there is none.
func OutageOf(s Store) *Outage {
	w, _ := uncached(s).(waiting)
	return w.outage
}

// Status reports whether calls are still waiting for an outage to end, and returns the outage's cause. The cause is nil
// if there is no outage.
func (o *Outage) Status() (isAwaited bool, cause error) {
	if o == nil {
		return false, nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	select {
	case <-o.Interrupt:
		return false, o.cause
	default:
		return o.cause != nil && time.Since(o.since) < MaxOutage, o.cause
	}
}

// noteAway records and reports the start of an outage, for a call that started at began and has failed or hangs. It
// does nothing if an outage is already recorded, if the storage has never responded, or if another call has succeeded
// since began.
func (o *Outage) noteAway(began time.Time, cause error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.cause != nil || o.answered.IsZero() || o.answered.After(began) {
		return
	}
	if known := new(repoerr.Error); errors.As(cause, &known) {
		cause = errors.New(known.What)
	}
	o.since, o.cause = began, cause
	o.Report(fmt.Sprintf("is away: %v. requeen waits up to %.0f minutes for it", cause, MaxOutage.Minutes()))
}

func (o *Outage) noteAnswer() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.cause != nil {
		o.Report("is back after " + time.Since(o.since).Round(time.Second).String())
	}
	o.answered, o.cause = time.Now(), nil
}

// mayReturn reports whether a call that could not reach the storage should be retried.
func (o *Outage) mayReturn() bool {
	isAwaited, cause := o.Status()
	o.mu.Lock()
	defer o.mu.Unlock()
	return isAwaited || cause == nil && !o.answered.IsZero()
}

// isAway reports whether err means that the storage could not be reached, as opposed to a response about an object.
func isAway(err error) bool {
	kinds := []error{
		repoerr.ErrAway, repoerr.ErrNotMounted,
		syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ENOTCONN, syscall.ETIMEDOUT,
	}
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// repeat calls f until the storage responds or the wait is over. A call that hangs is only reported, and ends when the
// run loses its lock. A success counts as a response only if contactsStorage is set, because some calls make no
// request.
func (o *Outage) repeat(ctx context.Context, isProof bool, f func() error) error {
	for first := time.Now(); ; {
		began := time.Now()
		silent := time.AfterFunc(outageSilence, func() { o.noteAway(began, errors.New("it does not answer")) })
		err := f()
		silent.Stop()
		if err == nil && isProof {
			o.noteAnswer()
		}
		if !isAway(err) {
			return err
		}
		o.noteAway(began, err)
		if !o.mayReturn() || time.Since(first) >= MaxOutage || wait.Sleep(ctx, outagePause) != nil {
			return err
		}
	}
}

// waiting is a Store that retries repeatable calls during an outage. It does not resume reads and writes that are in
// progress, because remote backends do that themselves.
type waiting struct {
	Store
	outage *Outage
}

func (w waiting) Create(ctx context.Context, key string) (out Writer, err error) {
	err = w.outage.repeat(ctx, false, func() error { out, err = w.Store.Create(ctx, key); return err })
	return out, err
}

func (w waiting) Open(ctx context.Context, key string) (in io.ReadCloser, err error) {
	err = w.outage.repeat(ctx, true, func() error { in, err = w.Store.Open(ctx, key); return err })
	return in, err
}

func (w waiting) OpenRange(
	ctx context.Context, key string, offset, length int64,
) (in io.ReadCloser, size int64, err error) {
	err = w.outage.repeat(ctx, true, func() error {
		in, size, err = w.Store.OpenRange(ctx, key, offset, length)
		return err
	})
	return in, size, err
}

func (w waiting) List(ctx context.Context, prefix string) (list []Object, err error) {
	err = w.outage.repeat(ctx, true, func() error { list, err = w.Store.List(ctx, prefix); return err })
	return list, err
}

func (w waiting) Names(ctx context.Context, prefix string) (names []string, err error) {
	err = w.outage.repeat(ctx, true, func() error { names, err = w.Store.Names(ctx, prefix); return err })
	return names, err
}

func (w waiting) Remove(ctx context.Context, key string) error {
	return w.outage.repeat(ctx, true, func() error { return w.Store.Remove(ctx, key) })
}

func (w waiting) Settle(ctx context.Context, prefix string) error {
	return w.outage.repeat(ctx, false, func() error { return w.Store.Settle(ctx, prefix) })
}

func (w waiting) CreateOnce(ctx context.Context, key string, data []byte) error {
	return w.outage.repeat(ctx, true, func() error { return w.Store.CreateOnce(ctx, key, data) })
}
