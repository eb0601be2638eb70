package clusterlock

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/base/process"
)

// label is a place that can be cut off.
type label struct {
	mu    sync.Mutex
	value string
	deaf  bool // it does not answer
	mute  bool // it takes what is written, and the answer is lost
}

func (l *label) becomes(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

var errDeaf = errors.New("no manager answers")

func (l *label) Change(_ context.Context, change func(string) (string, bool)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.deaf {
		return errDeaf
	}
	if next, write := change(l.value); write {
		l.value = next
	}
	if l.mute {
		return errDeaf
	}
	return nil
}

func take(t *testing.T, l Place, who string, above uint64) *Held {
	t.Helper()
	h, err := Take(t.Context(), l, Options{Owner: who, Run: "sha256:" + who, Nonce: who, Above: above})
	if err != nil {
		t.Fatalf("%s: %v", who, err)
	}
	return h
}

// dies ends a holder as a crash does: its record stays.
func dies(h *Held) { h.Leave() }

func isLost(h *Held) bool {
	select {
	case <-h.Lost():
		return true
	default:
		return false
	}
}

func TestOneHolderAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &label{}
		one := take(t, l, "one", 7)
		began := time.Now()
		var held *HeldError
		if _, err := Take(t.Context(), l, Options{Owner: "two", Nonce: "two"}); !errors.As(err, &held) || held.Lock.Owner != "one" || held.Lock.Number != 8 {
			t.Fatalf("a lock that is held: %v", err)
		}
		if took := time.Since(began); took > beatEvery+lookEvery {
			t.Errorf("it took %s to see that the holder lives", took)
		}
		if err := one.Release(t.Context()); err != nil || Holder(l.value) != nil {
			t.Fatalf("given back: %v, %s", err, l.value)
		}
		two := take(t, l, "two", 0)
		if two.Number() != 9 || Holder(l.value).Owner != "two" {
			t.Errorf("the next lock has number %d: %s", two.Number(), l.value)
		}
		if err := two.Raise(t.Context(), 40); err != nil || two.Number() != 40 || two.Check(t.Context()) != nil {
			t.Errorf("raised: %d, %v", two.Number(), err)
		}
		if err := two.Release(t.Context()); err != nil || l.value != `{"number":40}` {
			t.Errorf("%v: %s is left", err, l.value)
		}
	})
}

// A holder that is dead is found out in a minute, and one that wakes up then has lost.
func TestTheDeadAreSuperseded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &label{}
		one := take(t, l, "one", 0)
		dies(one)
		began := time.Now()
		two := take(t, l, "two", 0)
		if took := time.Since(began); took < time.Minute || took > time.Minute+2*lookEvery || two.Number() != 2 {
			t.Errorf("taken over after %s, number %d", took, two.Number())
		}
		if err := one.Check(t.Context()); err == nil || !isLost(one) || !strings.Contains(err.Error(), "two has taken it over as number 2") {
			t.Errorf("the sleeper is told: %v", err)
		}
		if err := one.Release(t.Context()); err != nil || two.Check(t.Context()) != nil {
			t.Errorf("the sleeper gives back what is another's: %v, %v", err, two.Check(t.Context()))
		}
		dies(two)
	})
}

// While nobody answers, time counts neither against the holder nor for who waits.
func TestASwarmWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &label{}
		one := take(t, l, "one", 0)
		if _, err := Take(t.Context(), &label{deaf: true}, Options{Nonce: "two"}); !errors.Is(err, errDeaf) {
			t.Errorf("a place that does not answer: %v", err)
		}
		waits := make(chan error, 1)
		go func() {
			_, err := Take(t.Context(), l, Options{Owner: "two", Nonce: "two"})
			waits <- err
		}()
		time.Sleep(3 * time.Second)
		l.becomes(func() { l.deaf = true })
		if err := one.Check(t.Context()); !errors.Is(err, errDeaf) {
			t.Errorf("asked without an answer: %v", err)
		}
		time.Sleep(5 * time.Minute)
		l.becomes(func() { l.deaf = false })
		var held *HeldError
		if err := <-waits; !errors.As(err, &held) {
			t.Errorf("who waited gets: %v", err)
		}
		if isLost(one) || one.Check(t.Context()) != nil {
			t.Error("the lock was lost while nobody could be asked")
		}
		dies(one)
	})
}

// A swarm that went back to an earlier state, or whose labels somebody replaced, has the
// holder's record again; one that was unlocked by force has not.
func TestWhatComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &label{}
		before := take(t, l, "before", 0)
		old := l.value
		dies(before)
		l.value = free(before.Number())
		h := take(t, l, "one", 0)
		for name, value := range map[string]string{"an earlier run's": old, "none": "", "another's words": "by hand"} {
			l.becomes(func() { l.value = value })
			if err := h.Check(t.Context()); err != nil || Holder(l.value).Owner != "one" {
				t.Errorf("with the label of %s: %v, %s", name, err, l.value)
			}
		}
		if ended, err := ForceUnlock(t.Context(), l, 1); ended != nil || err != nil {
			t.Errorf("another number was ended: %v, %v", ended, err)
		}
		if ended, err := ForceUnlock(t.Context(), l, 2); err != nil || ended == nil || ended.Owner != "one" {
			t.Fatalf("ended by force: %v, %v", ended, err)
		}
		time.Sleep(beatEvery + time.Second)
		if !isLost(h) || Holder(l.value) != nil {
			t.Errorf("the holder goes on: %s", l.value)
		}
	})
}

// The answer to a write can be lost: the next try finds its own record.
func TestALostAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &label{mute: true}
		go func() { time.Sleep(time.Second); l.becomes(func() { l.mute = false }) }()
		h := take(t, l, "one", 0)
		if h.Number() != 1 || h.Check(t.Context()) != nil {
			t.Errorf("number %d: %s", h.Number(), l.value)
		}
		dies(h)
	})
}

// Whoever makes a swarm has its lock from its first moment on.
func TestReserved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Owner: "one", Nonce: "one", Above: 12}
		l := &label{value: Reserved(o, 12)}
		if h := Holder(l.value); h == nil || h.Owner != "one" || h.Number != 12 {
			t.Fatalf("%s", l.value)
		}
		began := time.Now()
		h := take(t, l, "one", 12)
		if h.Number() != 13 || time.Since(began) > 0 {
			t.Errorf("number %d after %s", h.Number(), time.Since(began))
		}
		dies(h)
	})
}

func TestADeadProcessHoldsNothing(t *testing.T) {
	r := Options{Owner: "one", Nonce: "one"}.record(3)
	if Holder(r.String()) == nil {
		t.Error("this process counts as gone")
	}
	if r.Process == (process.ID{}) {
		return // not to be told on this system
	}
	r.Process.PID = math.MaxInt32
	if Holder(r.String()) != nil {
		t.Error("a process that is gone holds the lock")
	}
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if h := take(t, &label{value: r.String()}, "two", 0); h.Number() != 4 || time.Since(began) > 0 {
			t.Errorf("number %d after %s", h.Number(), time.Since(began))
		} else {
			dies(h)
		}
	})
}

func TestUnreadableLockIsTakenOnlyOnceStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		defer take(t, &label{value: `{"number":"7"}`}, "one", 0).Leave()
		if took := time.Since(began); took < time.Minute {
			t.Errorf("the lock was taken after %s", took)
		}
	})
}
