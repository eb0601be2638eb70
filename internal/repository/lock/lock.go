// Package lock lets one run at a time change a cluster, by numbered objects in any store. Older
// programs take the same lock, so its objects never change their form.
package lock

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// Locker is the lock of one cluster in one store.
//
// The lock is a numbered object: the highest number holds, and a take-over
// creates the next. Creation is the one effect that two runs can't both have
// (store.CreateOnce); everything else only looks. A number is never used twice:
// its release leaves a marker, so that hosts can order runs by it (safety rule
// 20).
//
// Any request may reach the storage twice, or late. So an object is removed only
// once a marker has released its number, and then nobody can hold that number.
type Locker struct {
	store   store.Store
	url     string // for messages
	cluster string
	clock   wait.Clock
}

// New returns a cluster's lock. It contacts nothing.
func New(s store.Store, url, cluster string, c wait.Clock) *Locker {
	return &Locker{store: s, url: url, cluster: cluster, clock: c}
}

func (l *Locker) lockPrefix() string { return l.cluster + "/" + layout.LockDir + "/" }

func (l *Locker) refuse(kind error, what, why, remedy string, cause error) error {
	return &repoerr.Error{Kind: kind, Code: diag.RepositoryUnusable, URL: l.url, What: what, Why: why, Remedy: remedy, Cause: cause}
}

// Options say who wants the lock.
type Options struct {
	Owner string // user@machine pid; filled in when empty
	Run   string // the plan's digest
	// MinNumber is the highest run token that the hosts have seen: the lock's
	// number will exceed it.
	MinNumber uint64
	// HeartbeatEvery and StaleAfter default to 10 s and 60 s. All runs of one
	// repository must use the same.
	HeartbeatEvery time.Duration
	StaleAfter     time.Duration
	// Wait is how long to wait for a holder to release, or to be found dead: a
	// holder whose heartbeat stands still for StaleAfter is superseded, which
	// takes a Wait of that length to see. 0 tries once.
	Wait time.Duration
	// FindDead waits, beyond Wait, until it is known whether the holder lives:
	// its heartbeat changes, which refuses at once, or stands still for
	// StaleAfter, which supersedes it.
	FindDead bool
	// Alone tells that the run could not take the cluster's lock, since no manager answered:
	// only this one keeps others away from the cluster.
	Alone bool
	// HasClusterLock reports whether such a run has taken the cluster's lock since, as a recovery does. It may be nil.
	HasClusterLock func() bool
	// Seen is an earlier look at the holder: for how long it has stood still counts from
	// then on.
	Seen Sight
	// OnClaimed is called once the run's lock object exists, while the claim is still being confirmed. It may be nil.
	OnClaimed func()
}

func (o Options) filled() Options {
	if o.HeartbeatEvery <= 0 {
		o.HeartbeatEvery = 10 * time.Second
	}
	if o.StaleAfter <= 0 {
		o.StaleAfter = 60 * time.Second
	}
	if o.Owner == "" {
		o.Owner = process.Owner()
	}
	return o
}

// lockRecord is the content of a lock object.
type lockRecord struct {
	state.Lock
	// First is the number by which the run holds the lock, where this object only shows
	// that it lives: see heartbeat.go.
	First   uint64     `json:"first,omitempty"`
	Nonce   string     `json:"nonce"` // tells the creator its own
	Process process.ID `json:"process,omitzero"`
}

// ErrBeaten says that another run was quicker, or in the way, when this one created its
// lock object.
var ErrBeaten = errors.New("another run took the lock first")

// Acquire takes the lock, or gives a *LockedError (ErrLocked) when another run
// holds it after Wait.
func (l *Locker) Acquire(ctx context.Context, o Options) (*Held, error) {
	return wait.UnlessHung(ctx, func() (*Held, error) { return l.acquire(ctx, o) }, func(h *Held) { _ = h.Release(ctx) })
}

func (l *Locker) acquire(ctx context.Context, o Options) (*Held, error) {
	o = o.filled()
	deadline := l.clock.Now().Add(o.Wait)
	seen := watch{number: o.Seen.number, content: o.Seen.content, since: o.Seen.at}
	// An earlier listing without a holder is good for a claim, which is beaten if that listing is outdated.
	look := l.lookLocks
	if store.IsCached(l.store) {
		look = l.recentLocksUnlessHeld
	}
	for beaten := 0; ; look = l.lookLocks {
		held, current, err := l.tryAcquire(ctx, o, &seen, look)
		if held != nil {
			return held, nil
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if errors.Is(err, repoerr.ErrNoConditionalWrites) {
			l.noteUnconditional(ctx)
		}
		if err != nil {
			return nil, repoerr.Failed(l.url, "its lock can't be taken",
				"Without the lock, two runs could change the cluster at once",
				"check write access to the repository, then run the command again", err)
		}
		if current != nil && !l.clock.Now().Before(deadline) && (!o.FindDead || seen.alive) {
			return nil, l.locked(*current)
		}
		pause := min(o.HeartbeatEvery/2, time.Second)
		if current == nil { // beaten, and nobody holds it now: at once, but not in step with others
			if beaten++; beaten > 100 {
				return nil, l.refuse(repoerr.ErrLockUntrusted, "a newly created lock object can't be read back unchanged",
					"A lock that can't be read back does not keep other runs out",
					"move the repository to storage with read-after-write consistency", nil)
			}
			pause = wait.Jitter()
		}
		if err := l.clock.Sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
}

// tryAcquire takes one look, and the lock if nobody alive holds it. It gives
// neither a lock nor a holder when it was beaten.
func (l *Locker) tryAcquire(
	ctx context.Context, o Options, seen *watch, look func(context.Context) (lockView, error),
) (*Held, *state.Lock, error) {
	asked := l.clock.Now() // an answer may be on its way for long, and the holder lives meanwhile
	view, err := look(ctx)
	if err != nil {
		return nil, nil, err
	}
	if view.highest == 0 {
		if err := store.CheckNotInsideRepository(ctx, l.store, l.url); err != nil {
			return nil, nil, err
		}
	}
	if n := view.holder(); n > 0 {
		record, content, err := l.readRecord(ctx, n)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil, nil // released meanwhile
		}
		if err != nil {
			return nil, nil, err
		}
		held := record.held()
		still := seen.still(held.Number, content, asked, l.clock.Now())
		if still < o.StaleAfter && !record.Process.Gone() {
			return nil, &held, nil
		}
	}
	held, err := l.claim(ctx, o, view)
	if errors.Is(err, ErrBeaten) {
		return nil, nil, nil
	}
	return held, nil, err
}

// Sight is what one look saw of the lock's holder.
type Sight struct {
	number  uint64
	content string
	at      time.Time
}

// Sight looks at the lock's holder, for an Acquire that comes later. What was seen before
// stays where the holder has not changed anything since.
func (l *Locker) Sight(ctx context.Context, before Sight) (Sight, error) {
	view, err := l.lookLocks(ctx)
	if err != nil || view.holder() == 0 {
		return Sight{}, err
	}
	_, content, err := l.readRecord(ctx, view.holder())
	if err != nil {
		return Sight{}, err
	}
	if before.number == view.holder() && before.content == content {
		return before, nil
	}
	return Sight{view.holder(), content, l.clock.Now()}, nil
}

// watch remembers what a holder's objects held, and since when.
type watch struct {
	number  uint64
	content string
	since   time.Time
	alive   bool // the holder was seen to change something
}

// still tells for how long, by this process's monotonic clock, nothing changed before it was asked.
func (w *watch) still(number uint64, content string, asked, answered time.Time) time.Duration {
	if w.number != number || w.content != content || w.since.IsZero() {
		*w = watch{number: number, content: content, since: answered, alive: w.number == number && !w.since.IsZero()}
	}
	return max(0, asked.Sub(w.since))
}

// claim creates the next number. Before trusts what it created it sees that the
// store refuses a second creation, and that no other run came in between.
//
// It skips no number. So no other run can hold a lower one, and releasing a failed
// claim ends nobody's lock. Only the holder moves on to MinNumber.
func (l *Locker) claim(ctx context.Context, o Options, before lockView) (*Held, error) {
	n := before.highest + 1
	h := &Held{locker: l, opts: o, lost: make(chan struct{}), record: lockRecord{
		Lock:    state.Lock{Number: n, Owner: o.Owner, Run: o.Run, CreatedAt: l.clock.Now().UTC().Round(0), Cluster: !o.Alone},
		Nonce:   nonce(),
		Process: process.This(),
	}}
	data, err := json.MarshalIndent(h.record, "", "  ")
	if err != nil {
		return nil, err
	}
	h.top, h.data = n, append(data, '\n')
	h.lastGood = l.clock.Now()
	err = l.store.CreateOnce(ctx, l.lockKey(n, lockSuffix), h.data)
	if errors.Is(err, fs.ErrExist) {
		return nil, ErrBeaten
	}
	if err == nil {
		err = h.confirm(ctx)
	}
	if err == nil && n <= o.MinNumber {
		if err = l.markReleased(ctx, o.MinNumber); err == nil {
			return l.claim(ctx, o, lockView{highest: o.MinNumber})
		}
	}
	if err != nil {
		h.withdraw(ctx, err) // also after a failed creation, whose reply may have been lost
		return nil, err
	}
	h.start()
	return h, nil
}

// confirm checks a claim, and writes its first heartbeat. The requests are independent of each other.
func (h *Held) confirm(ctx context.Context) error {
	if h.opts.OnClaimed != nil {
		h.opts.OnClaimed()
	}
	isOwn := func() error {
		own, err := h.own(ctx)
		if err == nil && !own {
			err = ErrBeaten
		}
		return err
	}
	firstHeartbeat := func() error {
		if h.Number() <= h.opts.MinNumber { // The run moves on to a higher number.
			return nil
		}
		return h.writeHeartbeat(ctx)
	}
	selfTest, alone := func() error { return h.selfTest(ctx) }, func() error { return h.alone(ctx) }
	return cmp.Or(parallel.Do(selfTest, isOwn, alone, firstHeartbeat)...)
}

// selfTest: a store that lets the same name be created twice can't hold a lock.
func (h *Held) selfTest(ctx context.Context) error {
	l := h.locker
	_, data := h.newest()
	other := append(bytes.Clone(data), '\n') // not the same: CreateOnce may take its own bytes for its own work
	err := l.store.CreateOnce(ctx, l.lockKey(h.Number(), lockSuffix), other)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	h.mu.Lock()
	h.data = other // what is there now, to be withdrawn
	h.mu.Unlock()
	// A later number's release may have removed the first object.
	if err := h.alone(ctx); err != nil {
		return err
	}
	return l.refuse(repoerr.ErrNoConditionalWrites, "it let the same lock object be created twice",
		"Two runs would both believe that they hold the lock", store.NoConditionalWritesRemedy, nil)
}

// alone lists the locks again, and returns ErrBeaten if another run has passed this number.
func (h *Held) alone(ctx context.Context) error {
	now, err := h.locker.lookLocks(ctx)
	if err != nil {
		return err
	}
	if now.highest > h.Number() || now.released >= h.Number() {
		return ErrBeaten
	}
	return nil
}

// withdraw releases a claim that has failed for a cause. A store that can hold no lock gets no
// marker, since NoConditionalWrites would take that for proof of the opposite.
func (h *Held) withdraw(ctx context.Context, cause error) {
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	l := h.locker
	if own, err := h.own(ctx); err != nil || !own {
		return
	}
	if errors.Is(cause, repoerr.ErrNoConditionalWrites) && l.removeObjectsOf(ctx, h.Number()) == nil {
		return
	}
	_ = l.endLock(ctx, h.Number()) // otherwise the claim becomes stale
}

// ReadLock tells which lock is held, nil when none is. It does not tell whether
// the holder is alive: that takes watching.
func (l *Locker) ReadLock(ctx context.Context) (*state.Lock, error) {
	for {
		view, err := l.recentLocks(ctx)
		if err == nil && view.holder() == 0 {
			return nil, nil
		}
		var record lockRecord
		if err == nil {
			record, _, err = l.readLock(ctx, view.holder())
		}
		if errors.Is(err, fs.ErrNotExist) && ctx.Err() == nil {
			continue // released meanwhile
		}
		if err != nil {
			return nil, repoerr.Failed(l.url, "its lock can't be read",
				"It is unknown whether another run is in progress", "check read access to the repository", err)
		}
		held := record.held()
		return &held, nil
	}
}

// ForceUnlock ends the lock of that number, whoever holds it: a holder that is
// alive sees it at its next heartbeat, and a step of its that began before may
// still come to an end.
func (l *Locker) ForceUnlock(ctx context.Context, number uint64) error {
	current, err := l.uncached().ReadLock(ctx)
	if err != nil {
		return err
	}
	if current == nil || current.Number != number {
		have := "no lock is held"
		if current != nil {
			have = fmt.Sprintf("the current lock is number %d, held by %s", current.Number, current.Owner)
		}
		return l.refuse(repoerr.ErrNotFound, fmt.Sprintf("lock number %d is not held", number),
			"Only the current lock can be released", "check the lock's number", errors.New(have))
	}
	if err := l.endForced(ctx, number); err != nil {
		return repoerr.Failed(l.url, fmt.Sprintf("lock number %d can't be released", number), "It is still held",
			"check write access to the repository", err)
	}
	return nil
}

// endLock marks a number as released, then removes its objects and all that is
// older: those are superseded and hold nothing. What the storage keeps stays, and goes
// with a later lock.
func (l *Locker) endLock(ctx context.Context, number uint64) error {
	var objects []store.Object
	failures := parallel.Do(
		func() error { return l.markReleased(ctx, number) },
		func() (err error) {
			objects, err = store.Uncached(l.store).List(ctx, l.lockPrefix())
			return err
		},
	)
	if failures[0] != nil {
		return failures[0]
	}
	removeOwn := func() error {
		if err := l.removeObjectsOf(ctx, number); !errors.Is(err, store.ErrChangeDeclined) {
			return err
		}
		return nil
	}
	return cmp.Or(append(parallel.Do(removeOwn, func() error { return l.removeOlder(ctx, objects, number) }), failures[1])...)
}

// removeObjectsOf removes the lock object and the heartbeat of a number.
func (l *Locker) removeObjectsOf(ctx context.Context, number uint64) error {
	return cmp.Or(parallel.Map([]string{lockSuffix, heartbeatSuffix}, parallel.Unlimited, func(suffix string) error {
		return l.store.Remove(ctx, l.lockKey(number, suffix))
	})...)
}

func (l *Locker) removeOlder(ctx context.Context, objects []store.Object, number uint64) error {
	for _, o := range objects {
		if n, _, ok := l.parseLockKey(o.Key); ok && n < number {
			switch err := l.store.Remove(ctx, o.Key); {
			case errors.Is(err, store.ErrChangeDeclined):
				return nil // it is the oldest, so the others are kept too
			case err != nil:
				return err
			}
		}
	}
	return nil
}

// markReleased ends a number and all lower ones for good. Only the marker's name counts.
func (l *Locker) markReleased(ctx context.Context, number uint64) error {
	key := l.lockKey(number, releasedSuffix)
	err := l.store.CreateOnce(ctx, key, []byte("released\n"))
	if repoerr.IsFull(err) { // an empty file needs no block
		err = l.store.CreateOnce(ctx, key, nil)
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

func nonce() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
