package repository

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// A holder that can't write its heartbeat gives up before others may take it
// for dead; one failure is no loss.
func TestLockIsLostWithoutHeartbeat(t *testing.T) {
	a, _, f := twoRuns(t)
	h := acquire(t, a, LockOptions{})
	a.store = &faulty{store: a.store, fail: 1, faultKind: faultKind{err: syscall.EIO, sticky: true}}
	f.at = f.at.Add(40 * time.Second)
	if h.judge(h.beat(ctx)); isLost(h) {
		t.Error("lost after 40 s")
	}
	if err := h.Check(ctx); err == nil || errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("a guard that could not look: %v", err)
	}
	f.at = f.at.Add(10 * time.Second)
	if h.judge(h.beat(ctx)); !isLost(h) || !errors.Is(h.Err(), repoerr.ErrLocked) {
		t.Error("still held after 50 s")
	}
}

// A line to a storage that is gone for a minute costs no lock, and so no upload. Where no other
// lock keeps runs away, it is lost before one of them may take it over.
func TestALockOutlivesItsLine(t *testing.T) {
	for _, c := range []struct {
		alone bool
		away  time.Duration
		lost  bool
	}{{false, 110 * time.Second, false}, {false, 4 * time.Minute, true}, {true, 40 * time.Second, false}, {true, 50 * time.Second, true}} {
		server := &s3Objects{objects: map[string][]byte{}}
		r := s3Server(t, server.ServeHTTP)
		f := &fakeTime{at: time.Now()}
		r.clock = f.clock()
		h := acquire(t, r, LockOptions{Run: "one", Alone: c.alone})
		f.at = f.at.Add(c.away)
		if h.judge(errors.New("the line is away")); isLost(h) != c.lost {
			t.Errorf("alone: %v, away for %s: lost is %v", c.alone, c.away, !c.lost)
		}
		if err := h.Release(ctx); err != nil {
			t.Error(err)
		}
	}
}

// hanging is a store in which nothing ends before it is let go.
type hanging struct {
	store
	until chan struct{}
	gone  error // what it says once it is let go; nil: it works again
}

func (s *hanging) list(ctx context.Context, prefix string) ([]object, error) {
	<-s.until
	if s.gone != nil {
		return nil, s.gone
	}
	return s.store.list(ctx, prefix)
}

func TestLockIsLostWhenHeartbeatHangs(t *testing.T) {
	r, _ := newRepository(t)
	s := &hanging{store: r.store, until: make(chan struct{})}
	close(s.until)
	r.store = s
	h := acquire(t, r, LockOptions{HeartbeatEvery: 5 * time.Millisecond, StaleAfter: time.Minute})
	eventually(t, "a heartbeat", func() bool { h.mu.Lock(); defer h.mu.Unlock(); return h.beats > 2 })
	if err := h.Release(ctx); err != nil {
		t.Fatal(err)
	}
	h = acquire(t, r, LockOptions{HeartbeatEvery: time.Minute, StaleAfter: time.Minute})
	h.stop()
	<-h.done
	s.until = make(chan struct{})
	h.opts.HeartbeatEvery, h.opts.StaleAfter = 5*time.Millisecond, 100*time.Millisecond
	h.start()
	<-h.Lost()
	close(s.until)
	if err := h.Release(ctx); err != nil {
		t.Error(err)
	}
}

// The heartbeat that runs by itself finds out that it was superseded.
func TestLockHeartbeatFindsHigherNumber(t *testing.T) {
	r, _ := newRepository(t)
	h := acquire(t, r, LockOptions{HeartbeatEvery: 5 * time.Millisecond, StaleAfter: time.Hour})
	if err := r.store.createOnce(ctx, r.lockKey(2, lockSuffix), []byte("{}")); err != nil {
		t.Fatal(err)
	}
	<-h.Lost()
	if !strings.Contains(h.Err().Error(), "number 2") {
		t.Error(h.Err())
	}
	if err := h.Release(ctx); err != nil {
		t.Error(err)
	}
	if l, err := r.ReadLock(ctx); err != nil || l.Number != 2 {
		t.Errorf("%v, %v", l, err)
	}
}

// A share whose server is gone keeps whoever looks. A guard and a release end all the same.
func TestALockOnAShareThatHangs(t *testing.T) {
	was := hungFor
	hungFor = time.Millisecond
	defer func() { hungFor = was }()
	r, _ := newRepository(t)
	s := &hanging{store: r.store, until: make(chan struct{})}
	close(s.until)
	r.store = s
	h := acquire(t, r, LockOptions{HeartbeatEvery: time.Minute, StaleAfter: time.Minute})
	h.stop()
	<-h.done
	s.until = make(chan struct{})
	h.opts.HeartbeatEvery, h.opts.StaleAfter = 5*time.Millisecond, 100*time.Millisecond
	h.start()
	if err := h.Check(ctx); !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("checked: %v", err)
	}
	call, cancel := context.WithCancel(ctx)
	cancel()
	if held, err := r.Acquire(call, LockOptions{}); held != nil || !errors.Is(err, context.Canceled) {
		t.Errorf("taken: %v", err)
	}
	s.gone = errors.New("the share is gone") // nobody writes once the test has ended
	close(s.until)
	h.stop()
	<-h.done
}
