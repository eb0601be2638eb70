package clusterlock

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// timedLabel is a label that knows when it was last written, as the swarm's spec does.
type timedLabel struct {
	label
	writtenAt time.Time
	writes    int
}

func (l *timedLabel) Change(ctx context.Context, change func(string) (string, bool)) error {
	return l.label.Change(ctx, func(value string) (string, bool) {
		next, write := change(value)
		if write && next != value {
			l.writtenAt = time.Now()
			l.writes++
		}
		return next, write
	})
}

// isSeenAlive reports whether an observation would show a live holder.
func (l *timedLabel) isSeenAlive() (isAlive bool) {
	l.becomes(func() {
		if lock := Holder(l.value); lock != nil {
			lock.AliveAt = l.writtenAt
			isAlive = lock.Alive(time.Now())
		}
	})
	return isAlive
}

func expectHeld(t *testing.T, at Place, nonce string) {
	t.Helper()
	began := time.Now()
	h, err := Take(t.Context(), at, Options{Nonce: nonce})
	if err == nil {
		h.Leave()
	}
	if held, is := errors.AsType[*HeldError](err); !is || held.Lock.Owner != "one" {
		t.Errorf("%s was not refused: %v", nonce, err)
	}
	if took := time.Since(began); took > beatEvery+lookEvery {
		t.Errorf("%s waited %s for an answer", nonce, took)
	}
}

func TestQuietHolderIsSeenAliveBetweenHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &timedLabel{}
		defer take(t, l, "one", 0).Leave()
		for second := range 1200 {
			if time.Sleep(time.Second); !l.isSeenAlive() {
				t.Fatalf("the holder counts as dead after %d seconds", second)
			}
		}
	})
}

func TestQuietHolderAnswersEachRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &timedLabel{}
		one := take(t, l, "one", 0)
		time.Sleep(2*time.Minute + time.Second)
		var waiters [3]chan struct{}
		for i, nonce := range []string{"two", "three", "four"} {
			waiters[i] = make(chan struct{})
			go func() {
				defer close(waiters[i])
				expectHeld(t, l, nonce)
			}()
			time.Sleep(7 * time.Second)
		}
		for _, done := range waiters {
			<-done
		}
		if err := one.Check(t.Context()); err != nil {
			t.Error(err)
		}
		one.Leave()
		if !parse(l.value).IsQuiet || l.writes > 7 {
			t.Errorf("after %d writes the lock is %s", l.writes, l.value)
		}
	})
}

// losesRequests is a label whose writes fail unless they change the holder.
type losesRequests struct{ *label }

func (l losesRequests) Change(ctx context.Context, change func(string) (string, bool)) error {
	var failure error
	err := l.label.Change(ctx, func(value string) (string, bool) {
		next, write := change(value)
		if write && parse(next).Nonce == parse(value).Nonce {
			failure = errDeaf
		}
		return next, write && failure == nil
	})
	return errors.Join(err, failure)
}

func TestQuietLockIsNotTakenWithoutARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &label{}
		defer take(t, l, "one", 0).Leave()
		ctx, cancel := context.WithTimeout(t.Context(), 3*state.LockStale)
		defer cancel()
		if h, err := Take(ctx, losesRequests{l}, Options{Nonce: "two"}); err == nil {
			h.Leave()
			t.Error("the lock was taken from a live holder that was never asked")
		}
	})
}

func TestRequestShowsWhetherTheHolderIsAlive(t *testing.T) {
	for _, isAlive := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			l := &timedLabel{}
			h := take(t, l, "one", 0)
			defer h.Leave()
			if !isAlive {
				dies(h)
			}
			for range 5 { // repeated requests must not look like heartbeats
				if err := RequestHeartbeat(t.Context(), l); err != nil {
					t.Fatal(err)
				}
				time.Sleep(state.LockStale / 5)
			}
			if l.isSeenAlive() != isAlive {
				t.Errorf("a holder that is alive: %v, is seen as the opposite", isAlive)
			}
		})
	}
}

func TestReservedLockBecomesQuietWhenItIsTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &label{value: Reserved(Options{Owner: "one", Nonce: "one"}, 12)}
		if Holder(l.value).IsQuiet {
			t.Errorf("nobody answers requests for %s", l.value)
		}
		defer take(t, l, "one", 0).Leave()
		if lock := Holder(l.value); !lock.IsQuiet || lock.Number != 12 {
			t.Errorf("taken as %s", l.value)
		}
	})
}
