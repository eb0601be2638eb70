package lock

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

var errNoReply = errors.New("the reply was lost")

// unreliable is one run's link to a store. It records each creation and removal, so that a test can deliver them again.
type unreliable struct {
	store.Store
	lostReply int            // the number of the call whose reply is lost
	before    func(call int) // runs before each call
	calls     int
	mu        sync.Mutex // makes concurrent calls arrive one after the other
	changes   []func() error
}

func (u *unreliable) call(f func() error) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.calls++
	u.before(u.calls)
	if err := f(); u.calls != u.lostReply {
		return err
	}
	return errNoReply
}

func (u *unreliable) change(f func() error) error {
	u.mu.Lock()
	u.changes = append(u.changes, f)
	u.mu.Unlock()
	return u.call(f)
}

func (u *unreliable) CreateOnce(_ context.Context, key string, data []byte) error {
	return u.change(func() error { return u.Store.CreateOnce(ctx, key, data) })
}

func (u *unreliable) Remove(_ context.Context, key string) error {
	return u.change(func() error { return u.Store.Remove(ctx, key) })
}

func (u *unreliable) List(ctx context.Context, prefix string) (objects []store.Object, err error) {
	err = u.call(func() error {
		objects, err = u.Store.List(ctx, prefix)
		return err
	})
	return objects, err
}

// rival is another run, which has listed the locks earlier and now claims one. It returns nil if it does not hold it.
type rival func(t *testing.T, l *Locker, before lockView) *Held

func currentRival(t *testing.T, l *Locker, before lockView) *Held {
	h, err := l.claim(ctx, Options{HeartbeatEvery: time.Hour}.filled(), before)
	if err != nil && !errors.Is(err, ErrBeaten) {
		t.Fatal(err)
	}
	return h
}

// releasedRival claims as the first releases do: it skips numbers, and removes the object of a failed claim.
func releasedRival(minNumber uint64) rival {
	return func(t *testing.T, l *Locker, before lockView) *Held {
		n := max(before.highest, minNumber) + 1
		h := &Held{locker: l, opts: Options{HeartbeatEvery: time.Hour}.filled(), lost: make(chan struct{}), top: n, data: []byte(nonce())}
		h.record.Number = n
		if err := l.store.CreateOnce(ctx, l.lockKey(n, lockSuffix), h.data); errors.Is(err, fs.ErrExist) {
			return nil
		}
		now, err := l.lookLocks(ctx)
		if err != nil {
			t.Fatal(err)
		}
		isUnknown := func(other uint64) bool { return other != n && !slices.Contains(before.locks, other) }
		if now.highest > n || now.released >= n || slices.ContainsFunc(now.locks, isUnknown) {
			if err := l.store.Remove(ctx, l.lockKey(n, lockSuffix)); err != nil {
				t.Fatal(err)
			}
			return nil
		}
		h.start()
		return h
	}
}

// A run loses any one reply, a rival claims the lock at any moment, and all of the run's requests arrive once more
// while the next run holds the lock.
func TestNoRequestEndsAnotherRunsLock(t *testing.T) {
	for name, c := range map[string]struct {
		minNumber uint64
		rival     rival
	}{
		"the same release":                 {5, currentRival},
		"an earlier release":               {0, releasedRival(0)},
		"an earlier one, between":          {5, releasedRival(2)},
		"an earlier one, at a high number": {0, releasedRival(8)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for lostReply, mostCalls := 0, 0; lostReply <= mostCalls; lostReply++ {
				for moment, calls := 0, 0; moment <= calls && !t.Failed(); moment++ {
					calls = contend(t, c.minNumber, lostReply, moment, c.rival)
					mostCalls = max(mostCalls, calls)
				}
			}
		})
	}
}

// contend plays one such case, and returns how many calls the run has made to acquire the lock.
func contend(t *testing.T, minNumber uint64, lostReply, moment int, rival rival) (calls int) {
	a, b, _ := twoRuns(t)
	link := &unreliable{Store: b.store, lostReply: lostReply}
	fail := func(what string, err error) {
		t.Errorf("reply %d is lost, the rival claims before call %d: %s: %v; objects: %s",
			lostReply, moment, what, err, storetest.Keys(t, b.store, "prod/"))
	}
	var other *Held
	a.store, link.before = link, func(call int) {
		if call == moment {
			other = rival(t, b, lockView{})
		}
	}
	own, _ := a.Acquire(ctx, Options{MinNumber: minNumber, HeartbeatEvery: time.Hour})
	calls, link.lostReply, link.before = link.calls, 0, func(int) {}
	if own != nil && (other != nil || own.Number() <= minNumber) {
		fail(fmt.Sprint("the run holds number ", own.Number()), nil)
	}
	for _, h := range []*Held{own, other} {
		if h == nil {
			continue
		}
		if err := errors.Join(h.Check(ctx), h.Release(ctx)); err != nil {
			fail("the holder has lost its lock", err)
		}
	}
	next, err := b.Acquire(ctx, Options{HeartbeatEvery: time.Hour})
	if err != nil {
		fail("a lock is left behind", err)
		return calls
	}
	defer next.stop()
	for _, again := range link.changes {
		_ = again()
		if err := next.Check(ctx); err != nil {
			fail("a late request has ended the next lock", err)
			break
		}
	}
	if _, err := a.Acquire(ctx, Options{}); !errors.Is(err, repoerr.ErrLocked) {
		fail("the next lock does not exclude", err)
	}
	return calls
}

// A claim of a number that is long released can be removed by any release, also just before the store is tested.
func TestARemovedClaimDoesNotDiscreditTheStore(t *testing.T) {
	for moment := 1; moment <= 3; moment++ {
		a, b, _ := twoRuns(t)
		a.store = &unreliable{Store: b.store, before: func(call int) {
			if call == moment {
				if err := b.endLock(ctx, 4); err != nil {
					t.Fatal(err)
				}
			}
		}}
		if _, err := a.claim(ctx, Options{}.filled(), lockView{}); !errors.Is(err, ErrBeaten) {
			t.Errorf("before call %d: %v", moment, err)
		}
	}
}

// The first heartbeat that takes a new number loses its reply, and the run ends.
func TestReleaseEndsANumberWhoseReplyWasLost(t *testing.T) {
	a, b, _ := retainedRuns(t)
	h := acquire(t, a, Options{HeartbeatEvery: time.Hour})
	a.store = &unreliable{Store: a.store, lostReply: 2, before: func(int) {}}
	if err := h.beat(ctx); !errors.Is(err, errNoReply) {
		t.Fatal(err)
	}
	if err := h.Release(ctx); err != nil {
		t.Fatal(err)
	}
	if held, err := b.ReadLock(ctx); held != nil || err != nil {
		t.Errorf("left: %+v, %v", held, err)
	}
}

// oneBlockLeft is a disk that takes one more file with content.
type oneBlockLeft struct {
	store.Store
	isFull bool
}

func (s *oneBlockLeft) CreateOnce(ctx context.Context, key string, data []byte) error {
	if s.isFull && len(data) > 0 {
		return syscall.ENOSPC
	}
	s.isFull = true
	return s.Store.CreateOnce(ctx, key, data)
}

func TestAFullDiskKeepsNoClaim(t *testing.T) {
	a, b, _ := twoRuns(t)
	a.store = &oneBlockLeft{Store: a.store}
	if _, err := a.Acquire(ctx, Options{}); !repoerr.IsFull(err) {
		t.Errorf("acquiring: %v", err)
	}
	if left := storetest.Keys(t, b.store, "prod/"); strings.Contains(left, lockSuffix) {
		t.Errorf("left: %s", left)
	}
}
