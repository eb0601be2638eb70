package lock

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/repository/wait"
)

func isLost(h *Held) bool {
	select {
	case <-h.Lost():
		return true
	default:
		return false
	}
}

func TestLockAndRelease(t *testing.T) {
	a, b, f := twoRuns(t)
	if l, err := a.ReadLock(ctx); l != nil || err != nil {
		t.Errorf("before: %v, %v", l, err)
	}
	h := acquire(t, a, Options{Owner: "ops@laptop 77", Run: "sha256:one"})
	l, err := b.ReadLock(ctx)
	if err != nil || l.Number != 1 || l.Owner != "ops@laptop 77" || l.Run != "sha256:one" || !l.CreatedAt.Equal(f.Now) {
		t.Errorf("%+v, %v", l, err)
	}
	f.Now = f.Now.Add(90 * time.Second)
	_, err = b.Acquire(ctx, Options{Run: "sha256:two"})
	var locked *LockedError
	if !errors.As(err, &locked) || !errors.Is(err, repoerr.ErrLocked) || locked.Lock.Number != 1 || locked.Age != 90*time.Second {
		t.Fatalf("a second run: %v", err)
	}
	for _, want := range []string{"ops@laptop 77", "1m30s", "force-unlock", a.url} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in %v", want, err)
		}
	}
	if d := diag.From(err)[0]; d.Code != diag.LockHeld || d.Remedy == "" {
		t.Errorf("%+v", d)
	}
	if err := h.Check(ctx); err != nil {
		t.Error(err)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if err := h.Release(ended); err != nil { // an interrupted run releases too
		t.Fatal(err)
	}
	if got := storetest.Keys(t, a.store, "prod/"); got != "prod/lock/000001.released" {
		t.Errorf("left: %s", got)
	}
	again := acquire(t, b, Options{Run: "sha256:two"})
	if again.Number() != 2 {
		t.Errorf("number %d is given out after 1", again.Number())
	}
	if err := again.Release(ctx); err != nil {
		t.Fatal(err)
	}
	if got := storetest.Keys(t, a.store, "prod/"); got != "prod/lock/000002.released" {
		t.Errorf("left: %s", got)
	}
}

func TestLockExceedsHostsTokens(t *testing.T) {
	a, b, _ := twoRuns(t)
	h := acquire(t, a, Options{MinNumber: 41})
	if h.Number() != 42 {
		t.Error(h.Number())
	}
	if err := h.Release(ctx); err != nil {
		t.Fatal(err)
	}
	if h = acquire(t, b, Options{MinNumber: 7}); h.Number() != 43 {
		t.Error(h.Number())
	}
}

// A holder whose heartbeat stands still for StaleAfter is superseded, not
// sooner, and learns of it.
func TestLockStaleHolderIsSuperseded(t *testing.T) {
	a, b, f := twoRuns(t)
	old := acquire(t, a, Options{Run: "one"})
	if _, err := b.Acquire(ctx, Options{Run: "two", Wait: 50 * time.Second}); !errors.Is(err, repoerr.ErrLocked) {
		t.Fatalf("after 50 s: %v", err)
	}
	start := f.Now
	h := acquire(t, b, Options{Run: "two", Wait: 2 * time.Minute})
	if took := f.Now.Sub(start); took < time.Minute || took > 70*time.Second || h.Number() != 2 {
		t.Errorf("number %d was taken over after %s", h.Number(), took)
	}
	if isLost(old) {
		t.Error("the old holder knows before it looked")
	}
	if err := old.beat(ctx); !errors.Is(err, repoerr.ErrLocked) || !isLost(old) || old.Err() == nil {
		t.Errorf("the old holder's heartbeat: %v", err)
	}
	if err := old.Check(ctx); !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("the old holder's guard: %v", err)
	}
	if err := old.Release(ctx); err != nil {
		t.Error(err)
	}
	if err := h.Check(ctx); err != nil {
		t.Errorf("the old holder's release ended the new holder's lock: %v", err)
	}
	if err := h.Release(ctx); err != nil {
		t.Error(err)
	}
	if got := storetest.Keys(t, a.store, "prod/"); got != "prod/lock/000002.released" {
		t.Errorf("left: %s", got)
	}
}

// A holder that beats is waited for, however long, and its release is seen.
func TestLockLiveHolderIsWaitedFor(t *testing.T) {
	a, b, f := twoRuns(t)
	h := acquire(t, a, Options{Run: "one"})
	naps := 0
	f.OnSleep = func() {
		if naps++; naps%20 == 0 { // each 20 s: the watcher polls each second
			if err := h.beat(ctx); err != nil {
				t.Error(err)
			}
		}
	}
	if _, err := b.Acquire(ctx, Options{Run: "two", Wait: 10 * time.Minute}); !errors.Is(err, repoerr.ErrLocked) {
		t.Fatal(err)
	}
	f.OnSleep = func() {
		f.OnSleep = nil
		if err := h.Release(ctx); err != nil {
			t.Error(err)
		}
	}
	if second := acquire(t, b, Options{Run: "two", Wait: time.Minute}); second.Number() != 2 {
		t.Error(second.Number())
	}
}

// FindDead waits only until it is known whether the holder lives.
func TestLockFindDead(t *testing.T) {
	a, b, f := twoRuns(t)
	h := acquire(t, a, Options{Run: "one"})
	start := f.Now
	f.OnSleep = func() {
		if f.Now.Sub(start) == 10*time.Second {
			if err := h.beat(ctx); err != nil {
				t.Error(err)
			}
		}
	}
	if _, err := b.Acquire(ctx, Options{Run: "two", FindDead: true}); !errors.Is(err, repoerr.ErrLocked) || f.Now.Sub(start) > 12*time.Second {
		t.Errorf("one that lives is named after %s: %v", f.Now.Sub(start), err)
	}
	start, f.OnSleep = f.Now, nil
	if next := acquire(t, b, Options{Run: "two", FindDead: true}); next.Number() != 2 || f.Now.Sub(start) < time.Minute {
		t.Errorf("number %d after %s", next.Number(), f.Now.Sub(start))
	}
}

// What was seen of a holder before counts, where it has shown no life since.
func TestLockSeenBefore(t *testing.T) {
	a, b, f := twoRuns(t)
	if seen, err := b.Sight(ctx, Sight{}); err != nil || seen != (Sight{}) {
		t.Errorf("nobody holds it: %+v, %v", seen, err)
	}
	h := acquire(t, a, Options{Run: "one"})
	look := func(before Sight) Sight {
		t.Helper()
		seen, err := b.Sight(ctx, before)
		if err != nil {
			t.Fatal(err)
		}
		return seen
	}
	first := look(Sight{})
	f.Now = f.Now.Add(50 * time.Second)
	if err := h.beat(ctx); err != nil {
		t.Fatal(err)
	}
	second := look(first)
	f.Now = f.Now.Add(50 * time.Second)
	if again := look(second); second == first || again != second {
		t.Errorf("it is seen as %+v, after a heartbeat %+v, and later %+v", first, second, again)
	}
	if _, err := b.Acquire(ctx, Options{Run: "two", FindDead: true, Seen: first}); !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("one that showed life since it was first seen: %v", err)
	}
	start := f.Now
	if next := acquire(t, b, Options{Run: "two", FindDead: true, Seen: second}); next.Number() != 2 || f.Now.Sub(start) > 12*time.Second {
		t.Errorf("number %d after %s more", next.Number(), f.Now.Sub(start))
	}
}

// A lock object that can't be read holds all the same, until it is stale.
func TestLockUnreadableObjectHolds(t *testing.T) {
	a, b, _ := twoRuns(t)
	if err := a.store.CreateOnce(ctx, a.lockKey(7, lockSuffix), []byte("{")); err != nil {
		t.Fatal(err)
	}
	if l, err := b.ReadLock(ctx); err != nil || l.Number != 7 {
		t.Errorf("%+v, %v", l, err)
	}
	if _, err := b.Acquire(ctx, Options{}); !errors.Is(err, repoerr.ErrLocked) {
		t.Error(err)
	}
	if h := acquire(t, b, Options{Wait: 2 * time.Minute}); h.Number() != 8 {
		t.Error(h.Number())
	}
}

func TestForceUnlock(t *testing.T) {
	a, b, _ := twoRuns(t)
	if err := b.ForceUnlock(ctx, 1); !errors.Is(err, repoerr.ErrNotFound) {
		t.Errorf("nothing is locked: %v", err)
	}
	h := acquire(t, a, Options{Run: "one"})
	if err := b.ForceUnlock(ctx, 2); !errors.Is(err, repoerr.ErrNotFound) || !strings.Contains(err.Error(), "number 1") {
		t.Errorf("another number: %v", err)
	}
	if err := b.ForceUnlock(ctx, 1); err != nil {
		t.Fatal(err)
	}
	if l, err := b.ReadLock(ctx); l != nil || err != nil {
		t.Errorf("%v, %v", l, err)
	}
	if err := h.Check(ctx); !errors.Is(err, repoerr.ErrLocked) || !isLost(h) {
		t.Errorf("the holder's guard: %v", err)
	}
	if next := acquire(t, b, Options{Run: "two"}); next.Number() != 2 {
		t.Error(next.Number())
	}
}

// overwriting is a store that ignores the condition.
type overwriting struct{ store.Store }

func (o overwriting) CreateOnce(ctx context.Context, key string, data []byte) error {
	return store.WriteAll(ctx, o.Store, key, data)
}

// muddling is a store that answers well and keeps something else.
type muddling struct{ store.Store }

func (m muddling) CreateOnce(ctx context.Context, key string, data []byte) error {
	return m.Store.CreateOnce(ctx, key, append([]byte("x"), data...))
}

func TestLockIsTestedBeforeItIsTrusted(t *testing.T) {
	a, _, _ := twoRuns(t)
	honest := a.store
	a.store = overwriting{honest}
	if _, err := a.Acquire(ctx, Options{}); !errors.Is(err, repoerr.ErrNoConditionalWrites) {
		t.Errorf("a store that lets two create: %v", err)
	}
	if got := storetest.Keys(t, honest, "prod/"); got != "" {
		t.Errorf("left: %s", got)
	}
	a.store = muddling{honest}
	if _, err := a.Acquire(ctx, Options{Run: "one"}); !errors.Is(err, repoerr.ErrLockUntrusted) && !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("a store that keeps something else: %v", err)
	}
}

// between lets something happen right after the lock object was created.
type between struct {
	store.Store
	then func()
}

func (b *between) CreateOnce(ctx context.Context, key string, data []byte) error {
	err := b.Store.CreateOnce(ctx, key, data)
	if then := b.then; then != nil && strings.HasSuffix(key, lockSuffix) {
		b.then = nil
		then()
	}
	return err
}

// Whatever appears while a lock is being taken: the run withdraws, and never
// holds beside another.
func TestLockWithdraws(t *testing.T) {
	for name, c := range map[string]struct {
		key    func(*Locker) string
		number uint64 // then held, 0 when it is locked
	}{
		"a higher lock":             {func(r *Locker) string { return r.lockKey(9, lockSuffix) }, 0},
		"a lower lock":              {func(r *Locker) string { return r.lockKey(2, lockSuffix) }, 0},
		"its own number's release":  {func(r *Locker) string { return r.lockKey(6, releasedSuffix) }, 7},
		"a higher number's release": {func(r *Locker) string { return r.lockKey(8, releasedSuffix) }, 9},
	} {
		a, _, _ := twoRuns(t)
		honest := a.store
		a.store = &between{Store: honest, then: func() {
			if err := honest.CreateOnce(ctx, c.key(a), []byte("{}")); err != nil {
				t.Error(err)
			}
		}}
		h, err := a.Acquire(ctx, Options{MinNumber: 5})
		if c.number == 0 && !errors.Is(err, repoerr.ErrLocked) || c.number > 0 && (err != nil || h.Number() != c.number) {
			t.Errorf("%s: %v, %v", name, h, err)
		}
		if _, err := honest.Open(ctx, a.lockKey(6, lockSuffix)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the lock object stays: %v", name, err)
		}
	}
}

func TestElapsedTakesTheLongerClock(t *testing.T) {
	from := time.Now()
	slept := from.Round(0).Add(time.Hour) // the wall clock alone
	if got := elapsed(from, slept); got < time.Hour {
		t.Error(got)
	}
}

func TestParseLockKey(t *testing.T) {
	r := New(directory(t), "file:///srv", "prod", wait.RealClock)
	for key, want := range map[string]uint64{
		"prod/lock/000012.json": 12, "prod/lock/1234567.released": 1234567, "prod/lock/000003.heartbeat": 3,
		"prod/lock/12.json": 0, "prod/lock/000000.json": 0, "prod/lock/000012.json.17f3.tmp": 0, "prod/lock/a/000012.json": 0,
		"prod/lock/18446744073709551615.json": 0, "prod/lock/99999999999999999999.json": 0,
	} {
		n, _, ok := r.parseLockKey(key)
		if ok != (want > 0) || (ok && n != want) {
			t.Errorf("%s: %d, %v", key, n, ok)
		}
	}
	if got := r.lockKey(12, lockSuffix); got != "prod/lock/000012.json" {
		t.Error(got)
	}
}

// A run of an hour keeps its lock where nothing can be written over or removed, under the
// number that it began with, and another run sees that it lives.
func TestLockWithoutRewrites(t *testing.T) {
	a, b, f := retainedRuns(t)
	h := acquire(t, a, Options{Owner: "ops@laptop 77", Run: "one"})
	h.stop() // its own heartbeats go by the machine's clock, and would come between these
	<-h.done
	for range 6 * 60 {
		f.Now = f.Now.Add(10 * time.Second)
		if err := h.beat(ctx); err != nil {
			t.Fatalf("after %s: %v", f.Now, err)
		}
	}
	if err := h.Check(ctx); err != nil || h.Number() != 1 {
		t.Errorf("number %d: %v", h.Number(), err)
	}
	if l, err := b.ReadLock(ctx); err != nil || l.Number != 1 || l.Owner != "ops@laptop 77" || f.Now.Sub(l.CreatedAt) != time.Hour {
		t.Errorf("%+v, %v", l, err)
	}
	if objects := strings.Fields(storetest.Keys(t, a.store, "prod/lock/")); len(objects) > 3*60+2 {
		t.Errorf("%d objects are kept for a run of an hour", len(objects))
	}
	start := f.Now
	f.OnSleep = func() {
		if f.Now.Sub(start)%(10*time.Second) == 0 {
			if err := h.beat(ctx); err != nil {
				t.Error(err)
			}
		}
	}
	if _, err := b.Acquire(ctx, Options{Run: "two", FindDead: true}); !errors.Is(err, repoerr.ErrLocked) || f.Now.Sub(start) > 30*time.Second {
		t.Errorf("one that lives is named after %s: %v", f.Now.Sub(start), err)
	}
	f.OnSleep = nil
	if err := h.Release(ctx); err != nil {
		t.Fatal(err)
	}
	if l, err := b.ReadLock(ctx); l != nil || err != nil {
		t.Errorf("after the release: %+v, %v", l, err)
	}
	next := acquire(t, b, Options{Run: "two"})
	if next.Number() <= 1 {
		t.Error(next.Number())
	}
	f.Now = f.Now.Add(25 * time.Hour) // what the policy has let go of goes with a later lock
	if err := next.Release(ctx); err != nil {
		t.Fatal(err)
	}
	if left := strings.Fields(storetest.Keys(t, a.store, "prod/lock/")); len(left) != 1 {
		t.Errorf("%d objects are left, such as %s", len(left), left[0])
	}
}

// Of a run that lives by a row of lock objects and one that takes it for dead only one has
// the lock, also where the other is of an earlier requeen, which knows no such row: it
// watches a number and its objects, and takes the next number.
func TestLockWithoutRewritesIsSuperseded(t *testing.T) {
	a, b, f := retainedRuns(t)
	h := acquire(t, a, Options{Run: "one"})
	var seen watch
	for range 60 {
		f.Now = f.Now.Add(10 * time.Second)
		if err := h.beat(ctx); err != nil {
			t.Fatal(err)
		}
		view, err := b.lookLocks(ctx)
		if err != nil {
			t.Fatal(err)
		}
		record, content, err := b.readRecord(ctx, view.holder())
		if err != nil || record.Number != view.holder() || record.Owner == "" {
			t.Fatalf("%+v, %v", record, err)
		}
		if still := seen.still(view.holder(), content, f.Now, f.Now); still > 30*time.Second {
			t.Fatalf("it looks dead for %s", still)
		}
	}
	top, _ := h.newest()
	if err := b.store.CreateOnce(ctx, b.lockKey(top+1, lockSuffix), []byte("{}")); err != nil {
		t.Fatal(err)
	}
	f.Now = f.Now.Add(20 * time.Second)
	if err := h.beatInRow(ctx, true); !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("it goes on beside the new holder: %v", err)
	}
	if err := h.Check(ctx); !errors.Is(err, repoerr.ErrLocked) || !isLost(h) {
		t.Error(err)
	}
}

// The number that people see ends the lock, whatever its newest object is.
func TestForceUnlockWithoutRewrites(t *testing.T) {
	a, b, f := retainedRuns(t)
	h := acquire(t, a, Options{Run: "one"})
	for range 9 {
		f.Now = f.Now.Add(10 * time.Second)
		if err := h.beat(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.ForceUnlock(ctx, 1); err != nil {
		t.Fatal(err)
	}
	if l, err := b.ReadLock(ctx); l != nil || err != nil {
		t.Errorf("%+v, %v", l, err)
	}
	if err := h.Check(ctx); !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("the holder's guard: %v", err)
	}
}

func directory(t *testing.T) store.Store { return file.Open(storetest.At(t, "file://"+t.TempDir())) }

// twoRuns returns two views of one lock, on one clock.
func twoRuns(t *testing.T) (a, b *Locker, f *storetest.FakeTime) {
	s, f := directory(t), &storetest.FakeTime{Now: time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)}
	return New(s, "file:///srv", "prod", f.Clock()), New(s, "file:///srv", "prod", f.Clock()), f
}

// retainedRuns is twoRuns in a storage that keeps what it has.
func retainedRuns(t *testing.T) (a, b *Locker, f *storetest.FakeTime) {
	a, b, f = twoRuns(t)
	k := &storetest.RetentionStore{Store: a.store, Clock: f.Clock(), RetainedUntil: map[string]time.Time{}}
	a.store, b.store = k, k
	return a, b, f
}

func acquire(t *testing.T, l *Locker, o Options) *Held {
	t.Helper()
	h, err := l.Acquire(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	return h
}
