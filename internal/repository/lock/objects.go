package lock

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const (
	lockSuffix      = ".json"
	heartbeatSuffix = ".heartbeat"
	releasedSuffix  = ".released"
)

var lockForm = regexp.MustCompile(`^([0-9]{6,20})(\.json|\.heartbeat|\.released)$`)

func (l *Locker) lockKey(n uint64, suffix string) string {
	return fmt.Sprintf("%s%06d%s", l.lockPrefix(), n, suffix)
}

func (l *Locker) parseLockKey(key string) (n uint64, suffix string, ok bool) {
	m := lockForm.FindStringSubmatch(strings.TrimPrefix(key, l.lockPrefix()))
	if m == nil || path.Dir(key)+"/" != l.lockPrefix() {
		return 0, "", false
	}
	n, err := strconv.ParseUint(m[1], 10, 64)
	return n, m[2], err == nil && n > 0 && n < 1<<62
}

// lockView is one listing of the lock objects.
type lockView struct {
	highest  uint64   // number of any object
	released uint64   // highest that was released
	locks    []uint64 // lock objects, ascending
}

// holder is the number that holds, 0 when none does.
func (v lockView) holder() uint64 {
	if len(v.locks) == 0 {
		return 0
	}
	if top := v.locks[len(v.locks)-1]; top > v.released {
		return top
	}
	return 0
}

func (l *Locker) lookLocks(ctx context.Context) (lockView, error) {
	return l.listLocks(ctx, store.Uncached(l.store))
}

// recentLocks is lookLocks for those who neither take nor renew the lock: a cached listing may answer.
func (l *Locker) recentLocks(ctx context.Context) (lockView, error) { return l.listLocks(ctx, l.store) }

func (l *Locker) recentLocksUnlessHeld(ctx context.Context) (lockView, error) {
	if view, err := l.recentLocks(ctx); err != nil || view.holder() == 0 {
		return view, err
	}
	return l.lookLocks(ctx)
}

func (l *Locker) listLocks(ctx context.Context, from store.Store) (lockView, error) {
	var v lockView
	objects, err := from.List(ctx, l.lockPrefix())
	if err != nil {
		return v, err
	}
	for _, o := range objects {
		n, suffix, ok := l.parseLockKey(o.Key)
		switch {
		case !ok:
			continue
		case suffix == lockSuffix:
			v.locks = append(v.locks, n)
		case suffix == releasedSuffix:
			v.released = max(v.released, n)
		case suffix == heartbeatSuffix:
			continue // of a holder that woke up after it was superseded
		}
		v.highest = max(v.highest, n)
	}
	sort.Slice(v.locks, func(i, j int) bool { return v.locks[i] < v.locks[j] })
	return v, nil
}

// readLock reads a lock object. One that can't be decoded holds all the same.
func (l *Locker) readLock(ctx context.Context, n uint64) (record lockRecord, data []byte, err error) {
	if data, err = store.ReadAll(ctx, l.store, l.lockKey(n, lockSuffix), store.MaxMetadataObjectBytes); err != nil && !errors.Is(err, repoerr.ErrTooLong) {
		return lockRecord{}, nil, err
	}
	if json.Unmarshal(data, &record) != nil || record.Number != n {
		record = lockRecord{Lock: state.Lock{Number: n, Owner: "unknown (the lock object can't be read)"}}
	}
	return record, data, nil
}

// readRecord reads a lock object and, for watching, all that its holder writes.
func (l *Locker) readRecord(ctx context.Context, n uint64) (lockRecord, string, error) {
	l = l.uncached()
	record, data, err := l.readLock(ctx, n)
	if err != nil {
		return lockRecord{}, "", err
	}
	beat, err := store.ReadAll(ctx, l.store, l.lockKey(n, heartbeatSuffix), store.MaxMetadataObjectBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, repoerr.ErrTooLong) {
		return lockRecord{}, "", err
	}
	return record, string(data) + "\x00" + string(beat), nil
}

func (l *Locker) uncached() *Locker { return New(store.Uncached(l.store), l.url, l.cluster, l.clock) }

// LockedBy tells whether anybody has the lock, and whether that is this process. It lists the locks again.
func (l *Locker) LockedBy(ctx context.Context) (anybody, us bool, err error) {
	return l.lockedBy(ctx, l.lookLocks)
}

// RecentlyLockedBy is LockedBy, but the last heartbeat's listing may answer.
func (l *Locker) RecentlyLockedBy(ctx context.Context) (anybody, us bool, err error) {
	return l.lockedBy(ctx, l.recentLocks)
}

func (l *Locker) lockedBy(ctx context.Context, list func(context.Context) (lockView, error)) (anybody, us bool, err error) {
	view, err := list(ctx)
	if err != nil || view.holder() == 0 {
		return false, false, err
	}
	record, _, err := l.readLock(ctx, view.holder())
	if errors.Is(err, fs.ErrNotExist) {
		return false, false, nil // released meanwhile
	}
	return err == nil, err == nil && record.Process == process.This(), err
}

// LockedError is ErrLocked with the lock that is in the way.
type LockedError struct {
	URL  string // of the repository, without credentials
	Lock state.Lock
	Age  time.Duration // since it was taken, by this machine's clock
}

func (l *Locker) locked(held state.Lock) error {
	return &LockedError{URL: l.url, Lock: held, Age: max(0, l.clock.Now().Sub(held.CreatedAt)).Round(time.Second)}
}

func (e *LockedError) what() string {
	return fmt.Sprintf("lock number %d is held by %s for %s", e.Lock.Number, e.Lock.Owner, e.Age)
}

const lockedWhy = "Only one run at a time can change a cluster"

func (e *LockedError) remedy() string {
	return fmt.Sprintf("wait for that run to finish: the lock of a dead run expires after a minute without a "+
		"heartbeat; if its machine is gone for good, requeen force-unlock %d", e.Lock.Number)
}

// Error says who holds the lock, for how long, and what to do.
func (e *LockedError) Error() string {
	return fmt.Sprintf("repository %s: %s: %s (%s)", e.URL, e.what(), lockedWhy, e.remedy())
}

// Unwrap gives ErrLocked.
func (e *LockedError) Unwrap() error { return repoerr.ErrLocked }

// As makes it a diagnostic.
func (e *LockedError) As(target any) bool {
	d, ok := target.(*diag.Diagnostic)
	if ok {
		*d = diag.Diagnostic{
			Severity: diag.Error, Code: diag.LockHeld, Remedy: e.remedy(), Detail: lockedWhy,
			Summary: "Repository " + e.URL + ": " + e.what(),
		}
	}
	return ok
}

// probeLeft is how old a probe is that a killed process left.
const probeLeft = 10 * time.Minute

// NoConditionalWrites tells of a storage that it can't hold the lock: it ignores or refuses
// what lets one of two runs alone create it. A lock that was ever had there answers that,
// and so does what an earlier run has noted; only where there is neither it is tried, which
// leaves nothing behind. Where nothing may be written it can't be found out, and is false.
func (l *Locker) NoConditionalWrites(ctx context.Context) (bool, error) {
	if _, files := store.As[store.FileSystemStore](l.store); files {
		return false, nil
	}
	locks, err := l.recentLocks(ctx)
	if err != nil {
		return false, repoerr.Failed(l.url, "its locks can't be listed",
			"It is unknown whether the repository supports locking", "check read access to the repository", err)
	}
	if locks.highest > 0 {
		return false, nil
	}
	if data, err := store.ReadAll(ctx, l.store, layout.RootMarkerFileName, store.MaxMetadataObjectBytes); err == nil {
		var m layout.Marker
		if json.Unmarshal(data, &m) == nil && m.NoConditionalWrites {
			return true, nil
		}
	}
	return l.tryCondition(ctx), ctx.Err()
}

// tryCondition creates an object twice. One that another process is trying with answers as
// well: the storage refuses it.
func (l *Locker) tryCondition(ctx context.Context) (lacking bool) {
	err := l.store.CreateOnce(ctx, store.ProbeObjectKey(l.cluster), []byte(nonce()))
	switch {
	case err == nil:
		defer store.RemoveProbeObject(ctx, l.store, l.cluster)
		return l.store.CreateOnce(ctx, store.ProbeObjectKey(l.cluster), []byte(nonce())) == nil
	case errors.Is(err, fs.ErrExist):
		if left, err := l.store.List(ctx, store.ProbeObjectKey(l.cluster)); err == nil && len(left) == 1 && l.clock.Now().Sub(left[0].Modified) > probeLeft {
			store.RemoveProbeObject(ctx, l.store, l.cluster)
		}
	}
	return errors.Is(err, repoerr.ErrNoConditionalWrites)
}

// noteUnconditional leaves word for later looks that the storage can't hold the lock.
func (l *Locker) noteUnconditional(ctx context.Context) {
	if _, err := store.ReadAll(ctx, l.store, layout.RootMarkerFileName, store.MaxMetadataObjectBytes); errors.Is(err, fs.ErrNotExist) {
		_ = store.WriteAll(ctx, l.store, layout.RootMarkerFileName, layout.Marker{CreatedAt: l.clock.Now().UTC().Truncate(time.Second), NoConditionalWrites: true}.Bytes())
	}
}
