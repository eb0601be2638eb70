package lock

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
)

// A holder that can't write its heartbeat gives up before others may take it
// for dead; one failure is no loss.
func TestLockIsLostWithoutHeartbeat(t *testing.T) {
	a, _, f := twoRuns(t)
	h := acquire(t, a, Options{})
	gone := &hanging{Store: a.store, until: make(chan struct{}), gone: syscall.EIO}
	close(gone.until)
	a.store = gone
	f.Now = f.Now.Add(40 * time.Second)
	if h.judge(h.beat(ctx)); isLost(h) {
		t.Error("lost after 40 s")
	}
	if err := h.Check(ctx); err == nil || errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("a guard that could not look: %v", err)
	}
	f.Now = f.Now.Add(10 * time.Second)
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
		r, _, f := twoRuns(t)
		r.store = remote{r.store}
		h := acquire(t, r, Options{Run: "one", Alone: c.alone})
		f.Now = f.Now.Add(c.away)
		if h.judge(errors.New("the line is away")); isLost(h) != c.lost {
			t.Errorf("alone: %v, away for %s: lost is %v", c.alone, c.away, !c.lost)
		}
		if err := h.Release(ctx); err != nil {
			t.Error(err)
		}
	}
}

// A recovery has only this lock until its swarm answers.
func TestTheClustersLockLetsARecoveryWait(t *testing.T) {
	for _, hasClusterLock := range []bool{false, true} {
		r, _, f := twoRuns(t)
		r.store = new(store.OutageTracker).WrapWithRetries(r.store)
		h := acquire(t, r, Options{Alone: true, HasClusterLock: func() bool { return hasClusterLock }})
		f.Now = f.Now.Add(store.MaxOutageWait)
		if h.judge(errors.New("the share hangs")); isLost(h) == hasClusterLock {
			t.Errorf("with the cluster's lock %v: lost is %v", hasClusterLock, isLost(h))
		}
		if err := h.Release(ctx); err != nil {
			t.Error(err)
		}
	}
}

// hanging is a store in which nothing ends before it is let go.
type hanging struct {
	store.Store
	until chan struct{}
	gone  error // what it says once it is let go; nil: it works again
}

func (s *hanging) List(ctx context.Context, prefix string) ([]store.Object, error) {
	<-s.until
	if s.gone != nil {
		return nil, s.gone
	}
	return s.Store.List(ctx, prefix)
}

func TestLockIsLostWhenHeartbeatHangs(t *testing.T) {
	r := New(directory(t), "file:///srv", "prod", wait.RealClock)
	s := &hanging{Store: r.store, until: make(chan struct{})}
	close(s.until)
	r.store = s
	h := acquire(t, r, Options{HeartbeatEvery: 5 * time.Millisecond, StaleAfter: time.Minute})
	eventually(t, "a heartbeat", func() bool { h.mu.Lock(); defer h.mu.Unlock(); return h.beats > 2 })
	if err := h.Release(ctx); err != nil {
		t.Fatal(err)
	}
	h = acquire(t, r, Options{HeartbeatEvery: time.Minute, StaleAfter: time.Minute})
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
	r := New(directory(t), "file:///srv", "prod", wait.RealClock)
	h := acquire(t, r, Options{HeartbeatEvery: 5 * time.Millisecond, StaleAfter: time.Hour})
	if err := r.store.CreateOnce(ctx, r.lockKey(2, lockSuffix), []byte("{}")); err != nil {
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
	was := wait.HungFor
	wait.HungFor = time.Millisecond
	defer func() { wait.HungFor = was }()
	r := New(directory(t), "file:///srv", "prod", wait.RealClock)
	s := &hanging{Store: r.store, until: make(chan struct{})}
	close(s.until)
	r.store = s
	h := acquire(t, r, Options{HeartbeatEvery: time.Minute, StaleAfter: time.Minute})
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
	if held, err := r.Acquire(call, Options{}); held != nil || !errors.Is(err, context.Canceled) {
		t.Errorf("taken: %v", err)
	}
	s.gone = errors.New("the share is gone") // nobody writes once the test has ended
	close(s.until)
	h.stop()
	<-h.done
}

// remote is a store whose link may be away for two minutes.
type remote struct{ store.Store }

func (remote) MaxOutage() time.Duration { return 2 * time.Minute }

// lateAnswers is a storage whose answer about a heartbeat is on its way for a while, as on a line that is gone for a
// minute: what it says is of when it was asked.
type lateAnswers struct {
	store.Store
	late func()
}

func (s *lateAnswers) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	r, err := s.Store.Open(ctx, key)
	if err != nil || !strings.HasSuffix(key, heartbeatSuffix) {
		return r, err
	}
	data, err := io.ReadAll(r)
	_ = r.Close()
	s.late()
	return io.NopCloser(bytes.NewReader(data)), err
}

// TestALateAnswerMakesNobodyDead: a run copies into a repository, and shows every ten seconds that it lives. A
// colleague looks at its lock, and his second look takes 61 seconds. That counts as a minute in which the holder
// stood still: its lock is taken over, and hours of its upload are lost.
func TestALateAnswerMakesNobodyDead(t *testing.T) {
	a, b, f := twoRuns(t)
	h := acquire(t, a, Options{Owner: "copies@desk 1"})
	looks := 0
	b.store = &lateAnswers{Store: b.store, late: func() {
		if looks++; looks != 2 {
			return
		}
		for range 6 {
			f.Now = f.Now.Add(10 * time.Second)
			if err := h.beat(ctx); err != nil {
				t.Fatal(err)
			}
		}
		f.Now = f.Now.Add(time.Second)
	}}
	other, err := b.Acquire(ctx, Options{Owner: "colleague@laptop 2", FindDead: true})
	if other != nil {
		t.Errorf("a run that lives has lost its lock to %s: %v", other.record.Owner, h.beat(ctx))
		_ = other.Release(ctx)
	} else if !errors.Is(err, repoerr.ErrLocked) {
		t.Error(err)
	}
	_ = h.Release(ctx)
}
