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
	// MaxOutage is how long a run waits for a storage: a NAS or a router has restarted by then.
	MaxOutage = 5 * time.Minute
	// outageSilence is how long no call may end until the storage counts as away. A lock's heartbeat asks more often.
	outageSilence = 15 * time.Second
	outagePause   = 2 * time.Second
)

// Outage lets the calls of one run wait for a storage that has answered before. So a wrong URL still fails at once.
type Outage struct {
	// Report gets the rest of a sentence about the storage, when that goes away and when it is back.
	Report func(news string)
	// Interrupt ends the waiting once it is closed.
	Interrupt <-chan struct{}

	mu       sync.Mutex
	answered time.Time // last; zero before the first answer
	since    time.Time
	cause    error // nil unless the storage is away
}

// Around returns a store whose calls wait. For a nil Outage that is s itself.
func (o *Outage) Around(s Store) Store {
	if o == nil {
		return s
	}
	return waiting{s, o}
}

// OutageOf returns the Outage around a store, or nil.
func OutageOf(s Store) *Outage {
	w, _ := uncached(s).(waiting)
	return w.outage
}

// Status returns why the storage is away, nil if it is not, and whether it is still waited for.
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

// noteAway begins an outage, unless the storage has answered another call since this one began.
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

// mayReturn reports whether a call that has failed is to be repeated.
func (o *Outage) mayReturn() bool {
	isAwaited, cause := o.Status()
	o.mu.Lock()
	defer o.mu.Unlock()
	return isAwaited || cause == nil && !o.answered.IsZero()
}

// isAway reports whether an error is of the way to the storage, and no answer about an object.
func isAway(err error) bool {
	kinds := []error{repoerr.ErrAway, repoerr.ErrNotMounted, syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ENOTCONN, syscall.ETIMEDOUT}
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// repeat calls f until the storage answers, or is no longer waited for. A call that hangs is only reported: the loss
// of the run's lock ends it. Success counts as an answer only with isProof, since some calls contact nobody.
func (o *Outage) repeat(ctx context.Context, isProof bool, f func() error) error {
	for first := time.Now(); ; {
		began := time.Now()
		silent := time.AfterFunc(outageSilence, func() { o.noteAway(began, errors.New("it does not answer")) })
		err := f()
		if silent.Stop(); err == nil && isProof {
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

// waiting repeats the calls that can be repeated. A remote storage continues its transfers by itself.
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

func (w waiting) OpenRange(ctx context.Context, key string, offset, length int64) (in io.ReadCloser, size int64, err error) {
	err = w.outage.repeat(ctx, true, func() error { in, size, err = w.Store.OpenRange(ctx, key, offset, length); return err })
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
