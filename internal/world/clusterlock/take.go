package clusterlock

import (
	"context"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// Place keeps the record. Change reads it, "" where there is none, and writes what
// change makes of it, or nothing where write is false. Where somebody else wrote in
// between, it reads and asks anew. An error may come after the write was done.
type Place interface {
	Change(ctx context.Context, change func(value string) (next string, write bool)) error
}

// Options say who wants the lock.
type Options struct {
	Owner string // user@machine pid; filled in when empty
	Run   string // the plan's digest
	Nonce string // of this process: NewNonce. A record that has it is taken for its own
	Above uint64 // the lock's number will exceed it
}

const (
	// beatEvery is how often a holder reads its record, and answers a request for a heartbeat.
	beatEvery = 15 * time.Second
	// beatAgain is how soon it tries again where the place does not answer: once it does,
	// it must hear of this run before others take it for dead.
	beatAgain = 3 * time.Second
	// lookEvery is how often a record is looked at that is in the way.
	lookEvery = 2 * time.Second
	// callTime bounds one beat.
	callTime = 30 * time.Second
)

// HeldError says that a run which lives holds the lock.
type HeldError struct{ Lock state.Lock }

func (e *HeldError) Error() string {
	return fmt.Sprintf("lock number %d is held by %s", e.Lock.Number, e.Lock.Owner)
}

// Take takes the lock. Where another run has it, that run is watched until it is known
// whether it lives: its record changes, which is a *HeldError, or stands still for
// state.LockStale while the place answers, and then the lock is taken over.
func Take(ctx context.Context, at Place, o Options) (*Held, error) {
	if o.Owner == "" {
		o.Owner = process.Owner()
	}
	var seen watch
	for {
		mine, other, err := claim(ctx, at, o, &seen)
		switch {
		case err != nil && (ctx.Err() != nil || seen.at.IsZero()):
			return nil, err
		case err != nil: // a leader is being elected, perhaps; the record is watched on
		case other == nil:
			return hold(at, mine), nil
		case seen.alive:
			return nil, &HeldError{other.Lock}
		}
		if wait.Sleep(ctx, lookEvery) != nil {
			return nil, ctx.Err()
		}
	}
}

// claim writes this run's record, unless another one's is in the way.
func claim(ctx context.Context, at Place, o Options, seen *watch) (mine record, other *record, err error) {
	err = at.Change(ctx, func(value string) (string, bool) {
		old := parse(value)
		if old.IsQuiet { // neither the request nor the silence before it says anything about the holder
			value = old.encodeWithHeartbeatRequest()
			seen.restart(time.Now())
		}
		still := seen.look(value, time.Now())
		if other = nil; old.held() && old.Nonce != o.Nonce && still < state.LockStale && !old.Process.Gone() {
			other = &old
			return value, old.IsQuiet && !seen.alive
		}
		mine = o.record(max(old.Number, o.Above) + 1)
		mine.IsQuiet = true
		if old.Nonce == o.Nonce && old.Number > o.Above {
			mine.Number = old.Number
		}
		return mine.String(), true
	})
	return mine, other, err
}

func (o Options) record(number uint64) record {
	return record{Lock: state.Lock{Number: number, Owner: o.Owner, Run: o.Run, CreatedAt: time.Now().UTC().Truncate(time.Second)},
		Nonce: o.Nonce, Process: process.This()}
}

// Reserved is a record for a swarm that is yet to be made: the process with this nonce
// has its lock from the first moment on, under this number at least.
func Reserved(o Options, number uint64) string { return o.record(number).String() }

// ForceUnlock ends the lock of that number, whoever holds it, and tells whose it was; nil
// where no run holds the lock under it.
func ForceUnlock(ctx context.Context, at Place, number uint64) (ended *state.Lock, err error) {
	var nonce string // of the holder that an earlier attempt has met, whose reply may have been lost
	err = at.Change(ctx, func(value string) (string, bool) {
		old := parse(value)
		if old.Nonce == nonce {
			ended = nil
		}
		if !old.held() || old.Number != number {
			return "", false
		}
		ended, nonce = &old.Lock, old.Nonce
		return free(number), true
	})
	return ended, err
}

// watch remembers a value, and for how long it has not changed while it could be looked
// at.
type watch struct {
	value string
	at    time.Time // of the last look
	still time.Duration
	alive bool // it was seen to change
}

// restart discards the time for which the value has not changed.
func (w *watch) restart(now time.Time) {
	if !w.at.IsZero() {
		w.at, w.still = now, 0
	}
}

// look counts no more than the usual time between two looks: in a longer one the place
// did not answer, or this machine slept, and the holder could not write either.
func (w *watch) look(value string, now time.Time) time.Duration {
	switch {
	case w.at.IsZero():
		w.value = value
	case w.value != value:
		w.value, w.still, w.alive = value, 0, true
	default:
		w.still += min(now.Sub(w.at), 2*lookEvery)
	}
	w.at = now
	return w.still
}
