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
	// MaxOutageWait is how long a run waits for an unreachable storage. It is long enough for a NAS or a router to restart.
	MaxOutageWait = 5 * time.Minute
	// hangDurationBeforeOutage is how long a call may hang, while no other call succeeds, before the storage counts as
	// unreachable. A lock's heartbeat makes calls more often than that.
	hangDurationBeforeOutage = 15 * time.Second
	outageRetryInterval      = 2 * time.Second
)

// OutageTracker tracks whether a storage is reachable, and makes the calls of one run wait while it is not. Only a storage
// that has responded before is waited for, so a wrong URL still fails at once.
type OutageTracker struct {
	// OnBeginOrEnd is called when an outage begins and when it ends. Its argument continues a sentence whose subject is the
	// storage, such as "is back after 5s".
	OnBeginOrEnd func(news string)
	// Interrupt stops the waiting when it is closed.
	Interrupt <-chan struct{}

	mu             sync.Mutex
	lastResponseAt time.Time // when the storage last responded; zero before its first response
	startedAt      time.Time // when the current outage began
	cause          error     // the reason for the current outage; nil while there is none
}

// WrapWithRetries wraps s in a store that retries its calls during an outage. It returns s itself if o is nil.
func (o *OutageTracker) WrapWithRetries(s Store) Store {
	if o == nil {
		return s
	}
	return retryingStore{s, o}
}

// OutageTrackerOf returns the OutageTracker that wraps s, or nil if there is none.
func OutageTrackerOf(s Store) *OutageTracker {
	w, _ := withoutView(s).(retryingStore)
	return w.outage
}

// Status reports whether calls are still waiting for an outage to end, and returns the outage's cause. The cause is nil
// if there is no outage.
func (o *OutageTracker) Status() (isAwaited bool, cause error) {
	if o == nil {
		return false, nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	select {
	case <-o.Interrupt:
		return false, o.cause
	default:
		return o.cause != nil && time.Since(o.startedAt) < MaxOutageWait, o.cause
	}
}

// recordOutage records and reports the start of an outage, for a call that started at began and has failed or hangs. It
// does nothing if an outage is already recorded, if the storage has never responded, or if another call has succeeded
// since began.
func (o *OutageTracker) recordOutage(began time.Time, cause error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.cause != nil || o.lastResponseAt.IsZero() || o.lastResponseAt.After(began) {
		return
	}
	if known := new(repoerr.Error); errors.As(cause, &known) {
		cause = errors.New(known.What)
	}
	o.startedAt, o.cause = began, cause
	o.OnBeginOrEnd(fmt.Sprintf("is unreachable: %v. requeen waits up to %.0f minutes for it", cause, MaxOutageWait.Minutes()))
}

func (o *OutageTracker) recordResponse() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.cause != nil {
		o.OnBeginOrEnd("is back after " + time.Since(o.startedAt).Round(time.Second).String())
	}
	o.lastResponseAt, o.cause = time.Now(), nil
}

// shouldRetry reports whether a call that could not reach the storage should be retried.
func (o *OutageTracker) shouldRetry() bool {
	isAwaited, cause := o.Status()
	o.mu.Lock()
	defer o.mu.Unlock()
	return isAwaited || cause == nil && !o.lastResponseAt.IsZero()
}

// isUnreachable reports whether err means that the storage could not be reached, as opposed to a response about an
// object.
func isUnreachable(err error) bool {
	kinds := []error{
		repoerr.ErrAway, repoerr.ErrNotMounted,
		syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ENOTCONN, syscall.ETIMEDOUT,
	}
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// retryDuringOutage calls f until the storage responds or the wait is over. A call that hangs is only reported, and
// ends when the run loses its lock. A success counts as a response only if contactsStorage is set, because some calls
// make no request.
func (o *OutageTracker) retryDuringOutage(ctx context.Context, contactsStorage bool, f func() error) error {
	for first := time.Now(); ; {
		began := time.Now()
		hangTimer := time.AfterFunc(hangDurationBeforeOutage, func() { o.recordOutage(began, errors.New("it does not answer")) })
		err := f()
		hangTimer.Stop()
		if err == nil && contactsStorage {
			o.recordResponse()
		}
		if !isUnreachable(err) {
			return err
		}
		o.recordOutage(began, err)
		if !o.shouldRetry() || time.Since(first) >= MaxOutageWait || wait.Sleep(ctx, outageRetryInterval) != nil {
			return err
		}
	}
}

// retryingStore is a Store that retries repeatable calls during an outage. It does not resume reads and writes that are
// in progress, because remote backends do that themselves.
type retryingStore struct {
	Store
	outage *OutageTracker
}

func (w retryingStore) Create(ctx context.Context, key string) (out Writer, err error) {
	err = w.outage.retryDuringOutage(ctx, false, func() error { out, err = w.Store.Create(ctx, key); return err })
	return out, err
}

func (w retryingStore) Open(ctx context.Context, key string) (in io.ReadCloser, err error) {
	err = w.outage.retryDuringOutage(ctx, true, func() error { in, err = w.Store.Open(ctx, key); return err })
	return in, err
}

func (w retryingStore) OpenRange(
	ctx context.Context, key string, offset, length int64,
) (in io.ReadCloser, size int64, err error) {
	err = w.outage.retryDuringOutage(ctx, true, func() error {
		in, size, err = w.Store.OpenRange(ctx, key, offset, length)
		return err
	})
	return in, size, err
}

func (w retryingStore) List(ctx context.Context, prefix string) (list []Object, err error) {
	err = w.outage.retryDuringOutage(ctx, true, func() error { list, err = w.Store.List(ctx, prefix); return err })
	return list, err
}

func (w retryingStore) ListNames(ctx context.Context, prefix string) (names []string, err error) {
	err = w.outage.retryDuringOutage(ctx, true, func() error { names, err = w.Store.ListNames(ctx, prefix); return err })
	return names, err
}

func (w retryingStore) Remove(ctx context.Context, key string) error {
	return w.outage.retryDuringOutage(ctx, true, func() error { return w.Store.Remove(ctx, key) })
}

func (w retryingStore) SyncDirectory(ctx context.Context, prefix string) error {
	return w.outage.retryDuringOutage(ctx, false, func() error { return w.Store.SyncDirectory(ctx, prefix) })
}

func (w retryingStore) CreateOnce(ctx context.Context, key string, data []byte) error {
	return w.outage.retryDuringOutage(ctx, true, func() error { return w.Store.CreateOnce(ctx, key, data) })
}
