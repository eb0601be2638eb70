package clusterlock

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Held is the lock in this run's hands.
type Held struct {
	at   Place
	lost chan struct{}
	stop context.CancelFunc
	done chan struct{} // the beats have ended

	turn   sync.Mutex // held while the place is asked
	mu     sync.Mutex
	record record
	cause  error // why the lock was lost
}

// hold begins to show that the holder of a record lives.
func hold(at Place, r record) *Held {
	ctx, stop := context.WithCancel(context.Background())
	h := &Held{at: at, record: r, lost: make(chan struct{}), stop: stop, done: make(chan struct{})}
	go h.beat(ctx)
	return h
}

// Number is the lock's number, which is the run's token on the hosts.
func (h *Held) Number() uint64 { return h.own().Number }

func (h *Held) own() record {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.record
}

// Lost is closed when another run has the lock, or it was ended by force.
func (h *Held) Lost() <-chan struct{} { return h.lost }

// Check looks whether the lock still is this run's. A place that does not answer is an
// error too, and no loss: then Lost stays open.
func (h *Held) Check(ctx context.Context) error { return h.change(ctx, func(*record) {}) }

// BeginCheck runs Check in the background, and returns the function that waits for its result.
func (h *Held) BeginCheck(ctx context.Context) (await func() error) {
	await = sync.OnceValue(func() error { return h.Check(ctx) })
	go func() { _ = await() }()
	return await
}

// Raise gives the lock a higher number; a lower one changes nothing.
func (h *Held) Raise(ctx context.Context, number uint64) error {
	return h.change(ctx, func(r *record) { r.Number = max(r.Number, number) })
}

func (h *Held) beat(ctx context.Context) {
	defer close(h.done)
	writtenAt := time.Now().Round(0) // by the wall clock, which also runs while the machine sleeps
	for pause := beatEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-h.lost:
			return
		case <-time.After(pause):
		}
		call, end := context.WithTimeout(ctx, callTime)
		pause = beatEvery
		var err error
		if time.Since(writtenAt).Abs() < state.QuietLockInterval {
			err = h.Check(call)
		} else if err = h.change(call, func(r *record) { r.Beat++ }); err == nil {
			writtenAt = time.Now().Round(0)
		}
		if err != nil {
			pause = beatAgain
		}
		end()
	}
}

// change changes this run's record where it lies. One with a lower number there is of a
// state that the swarm went back to, and none at all was taken away by somebody who
// knows nothing of it: this run's goes back in.
func (h *Held) change(ctx context.Context, change func(*record)) error {
	h.turn.Lock()
	defer h.turn.Unlock()
	own := h.own()
	next, taken := own, ""
	change(&next)
	err := h.at.Change(ctx, func(value string) (string, bool) {
		taken = ""
		switch old := parse(value); {
		case old.Nonce == own.Nonce && !old.IsQuiet: // another run has requested a heartbeat
			next.Beat = old.Beat + 1
			return next.String(), true
		case old.Nonce == own.Nonce, old.Number < own.Number:
			return next.String(), next.String() != value
		case old.held():
			taken = fmt.Sprintf("%s has taken it over as number %d", old.Owner, old.Number)
		default:
			taken = "it was released by force, or another run has taken it since"
		}
		return "", false
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.cause != nil:
		return h.cause
	case err != nil:
		return err
	case taken != "":
		h.cause = fmt.Errorf("this run has lost the cluster's lock (number %d): %s", own.Number, taken)
		close(h.lost)
		return h.cause
	}
	h.record = next
	return nil
}

// Leave ends the beats and leaves the record where it is: its swarm is about to be
// replaced, and the lock is to be taken in the one that comes.
func (h *Held) Leave() {
	h.stop()
	<-h.done
}

// Release gives the lock back and keeps its number there, for the next run to exceed. A
// lock that was lost is left to its new holder.
func (h *Held) Release(ctx context.Context) error {
	h.Leave()
	own := h.own()
	return h.at.Change(ctx, func(value string) (string, bool) {
		old := parse(value)
		return free(max(own.Number, old.Number)), old.Nonce == own.Nonce
	})
}
