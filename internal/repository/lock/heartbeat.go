package lock

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// Held is the lock in this run's hands.
type Held struct {
	locker *Locker
	opts   Options
	record lockRecord

	lost chan struct{}
	stop context.CancelFunc
	done chan struct{} // the heartbeat has ended

	mu       sync.Mutex
	top      uint64    // number of the run's newest lock object
	data     []byte    // and what is in it
	row      bool      // it lives by new lock objects: see beatInRow
	beats    uint64    // under top
	lastGood time.Time // when the last heartbeat that succeeded was begun
	cause    error     // why the lock was lost
}

// Number is the lock's number, which is the run's token on the hosts.
func (h *Held) Number() uint64 { return h.record.Number }

// Lost is closed when the lock is no longer held: a higher number appeared, it
// was ended by force, or no heartbeat could be written for too long. Err then
// says which.
func (h *Held) Lost() <-chan struct{} { return h.lost }

// Err says why the lock was lost, nil while it is held.
func (h *Held) Err() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.cause
}

// Check looks whether the lock still is this run's, as a guard does right
// before an effect: a machine that slept learns it only by looking. Where the storage hangs
// it ends once the lock is lost for that.
func (h *Held) Check(ctx context.Context) error {
	if err := h.Err(); err != nil {
		return err
	}
	looked := make(chan error, 1)
	go func() { looked <- h.holds(ctx) }()
	var err error
	select {
	case err = <-looked:
	case <-h.lost:
	}
	if err == nil || errors.Is(err, repoerr.ErrLocked) {
		return h.Err()
	}
	if h.judge(err); h.Err() != nil {
		return h.Err()
	}
	return repoerr.Failed(h.locker.url, "its lock can't be read", "Another run may hold it by now",
		"check read access to the repository", err)
}

// BeginCheck runs Check in the background, and returns the function that waits for its result.
func (h *Held) BeginCheck(ctx context.Context) (await func() error) {
	await = sync.OnceValue(func() error { return h.Check(ctx) })
	go func() { _ = await() }()
	return await
}

// holds looks once; what it gives is ErrLocked only when the lock is lost.
func (h *Held) holds(ctx context.Context) error {
	var own bool
	var ownErr error
	var reading sync.WaitGroup
	reading.Go(func() { own, ownErr = h.own(ctx) })
	view, err := h.locker.lookLocks(ctx)
	reading.Wait()
	if err != nil {
		return err
	}
	if top, _ := h.newest(); view.highest > top {
		ours, err := h.made(ctx, view.highest)
		if err != nil {
			return err
		}
		if !ours {
			return h.lose(fmt.Sprintf("number %d has superseded it", view.highest))
		}
	}
	if ownErr != nil {
		return ownErr
	}
	if !own || view.released >= h.Number() {
		return h.lose("it was released by force")
	}
	return nil
}

// own tells whether the lock object is the one that this run created.
func (h *Held) own(ctx context.Context) (bool, error) {
	top, want := h.newest()
	data, err := store.ReadAll(ctx, store.Uncached(h.locker.store), h.locker.lockKey(top, lockSuffix), store.MaxMetadataObjectBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return bytes.Equal(data, want), err
}

func (h *Held) lose(why string) error {
	return h.loseBy(h.locker.refuse(repoerr.ErrLocked, fmt.Sprintf("this run has lost lock number %d: %s", h.Number(), why),
		"Another run may be changing the cluster", "plan again when the other run has ended", nil))
}

func (h *Held) loseBy(cause error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.cause == nil {
		h.cause = cause
		close(h.lost)
	}
	return h.cause
}

// writeHeartbeat makes the heartbeat object differ from what it was.
func (h *Held) writeHeartbeat(ctx context.Context) error {
	h.mu.Lock()
	h.beats++
	begun, top := h.locker.clock.Now(), h.top
	data, err := json.Marshal(map[string]any{"nonce": h.record.Nonce, "beat": h.beats, "at": begun.UTC()})
	h.mu.Unlock()
	if err != nil {
		return err
	}
	if err := store.WriteAll(ctx, h.locker.store, h.locker.lockKey(top, heartbeatSuffix), append(data, '\n')); err != nil {
		return err
	}
	h.mu.Lock()
	h.lastGood = begun
	h.mu.Unlock()
	return nil
}

// beat shows once that this run lives. At a remote storage one that hangs is given up in time for
// another: its connection may have died without a word, and a new one gets through.
func (h *Held) beat(ctx context.Context) error {
	if _, remote := store.As[store.Remote](h.locker.store); remote {
		var end context.CancelFunc
		ctx, end = context.WithTimeout(ctx, h.opts.StaleAfter/3)
		defer end()
	}
	if err := h.holds(ctx); err != nil {
		return err
	}
	if h.needsNextNumber() {
		return h.beatInRow(ctx, false)
	}
	err := h.writeHeartbeat(ctx)
	if errors.Is(err, store.ErrChangeDeclined) {
		return h.beatInRow(ctx, true)
	}
	return err
}

// start runs the heartbeat until Release or the loss of the lock.
func (h *Held) start() {
	ctx, cancel := context.WithCancel(context.Background())
	h.stop, h.done = cancel, make(chan struct{})
	go h.run(ctx)
}

// run beats at every tick. A beat that hangs, as on a dead network file system,
// is not waited for: see judge.
func (h *Held) run(ctx context.Context) {
	defer close(h.done)
	tick := time.NewTicker(h.opts.HeartbeatEvery)
	defer tick.Stop()
	beaten := make(chan error, 1)
	running := false
	for {
		select {
		case <-ctx.Done():
			if running {
				<-beaten //nolint:errcheck // only so that it does not write after the release
			}
			return
		case <-h.lost:
			return
		case err := <-beaten:
			running = false
			h.judge(err)
		case <-tick.C:
			if running {
				h.judge(errors.New("the heartbeat hangs"))
				continue
			}
			running = true
			go func() { beaten <- h.beat(ctx) }()
		}
	}
}

// judge gives the lock up once the run was silent for too long: where this lock alone keeps others
// from the cluster, before they may take it over. Else a line may be away for as long as an upload
// waits for it: once it is back, a look tells whose the lock is.
func (h *Held) judge(err error) {
	if err == nil {
		return
	}
	h.mu.Lock()
	silent := elapsed(h.lastGood, h.locker.clock.Now())
	h.mu.Unlock()
	limit := h.opts.StaleAfter - h.opts.HeartbeatEvery
	outage := store.OutageTrackerOf(h.locker.store)
	switch remote, isRemote := store.As[store.Remote](h.locker.store); {
	case h.opts.Alone && (h.opts.HasClusterLock == nil || !h.opts.HasClusterLock()):
	case isRemote:
		limit += remote.MaxOutage()
	case outage != nil:
		limit += store.MaxOutageWait
	}
	switch isAwaited, away := outage.Status(); {
	case away != nil && (silent >= limit || !isAwaited):
		_ = h.loseBy(&repoerr.Error{Kind: repoerr.ErrLocked, Code: diag.StorageAway, URL: h.locker.url, Remedy: diag.Remedy(diag.StorageAway),
			What: fmt.Sprintf("no answer for %s: %v", silent.Round(time.Second), away)})
	case silent >= limit:
		_ = h.lose(fmt.Sprintf("no heartbeat could be written for %s: %v", silent.Round(time.Second), err))
	}
}

// elapsed takes the longer of what the monotonic and the wall clock say: the
// first stands still while a machine sleeps.
func elapsed(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
}

// Release ends the heartbeat and the lock, also when ctx has ended. It leaves a
// lock that was lost to its new holder.
func (h *Held) Release(ctx context.Context) error {
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	_, err := wait.UnlessHung(ctx, func() (bool, error) { return true, h.release(ctx) }, nil)
	if err != nil {
		return repoerr.Failed(h.locker.url, fmt.Sprintf("lock number %d can't be released", h.Number()),
			"Other runs wait until its heartbeat has stopped for a minute", "wait, or requeen force-unlock", err)
	}
	return nil
}

func (h *Held) release(ctx context.Context) error {
	h.stop()
	select {
	case <-h.done:
	case <-ctx.Done(): // a heartbeat hangs; so may what follows, but not for ever
	}
	own, err := h.own(ctx)
	if err != nil || !own {
		return err
	}
	top, _ := h.newest()
	if err := h.locker.endLock(ctx, top); err != nil || !h.needsNextNumber() {
		return err
	}
	return h.locker.endForced(ctx, h.Number()) // a heartbeat that was cut may have taken one more number
}

// Where a storage lets nobody write over the heartbeat, since a retention policy keeps it or
// the credentials may only add, the run shows that it lives by taking the next number itself:
// a row of lock objects, each created only if absent. Whoever watches, also an earlier
// requeen, sees a lock that changes; and of a run that lives and one that takes it for dead
// only one gets the next number. The run's token stays the first number.

// rowEvery is how many heartbeats pass between two objects of a row: they stay for as long
// as the storage keeps them.
const rowEvery = 2

// beatsPerNumber is how often a heartbeat is written over until the run takes the next number, which has its own
// heartbeat. A bucket keeps each as a version, and some refuse more than 1,000 versions of one key.
const beatsPerNumber = 360

// held is the lock as people and hosts know it.
func (l lockRecord) held() state.Lock {
	lock := l.Lock
	if l.First > 0 {
		lock.Number = l.First
	}
	return lock
}

// newest is the run's newest lock object.
func (h *Held) newest() (number uint64, data []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.top, h.data
}

// needsNextNumber reports whether the next heartbeat is a new lock object.
func (h *Held) needsNextNumber() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.row || h.beats >= beatsPerNumber
}

// made tells whether this run made the lock object of a number, as its heartbeat may have
// done since it was looked at.
func (h *Held) made(ctx context.Context, number uint64) (bool, error) {
	record, _, err := h.locker.readRecord(ctx, number)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return record.Nonce == h.record.Nonce, err
}

// beatInRow takes the next number, unless the last one is young enough. With isDeclined all later heartbeats do so.
func (h *Held) beatInRow(ctx context.Context, isDeclined bool) error {
	begun := h.locker.clock.Now()
	h.mu.Lock()
	young := h.row && elapsed(h.lastGood, begun) < rowEvery*h.opts.HeartbeatEvery-h.opts.HeartbeatEvery/2
	record, next := h.record, h.top+1
	h.row = h.row || isDeclined // before the request, so that release looks for its object even if the reply is lost
	h.mu.Unlock()
	if young {
		return nil
	}
	record.First, record.Number = h.Number(), next
	data, err := json.MarshalIndent(record, "", "  ")
	if err != nil {
		return err
	}
	data = append(data, '\n')
	err = h.locker.store.CreateOnce(ctx, h.locker.lockKey(next, lockSuffix), data)
	if errors.Is(err, fs.ErrExist) {
		var ours bool // the answer to an earlier try may have been lost
		if ours, err = h.made(ctx, next); err == nil && !ours {
			return h.lose(fmt.Sprintf("number %d has superseded it", next))
		}
	}
	if err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.top, h.data, h.beats, h.lastGood = next, data, 0, begun
	return nil
}

// endForced ends the lock that a run holds by that number. One that lives may take its next
// number meanwhile, and is ended by that.
func (l *Locker) endForced(ctx context.Context, number uint64) error {
	l = l.uncached()
	for {
		view, err := l.lookLocks(ctx)
		if err != nil || view.holder() == 0 {
			return err
		}
		record, _, err := l.readLock(ctx, view.holder())
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil || record.held().Number != number {
			return err
		}
		if err := l.endLock(ctx, view.holder()); err != nil {
			return err
		}
	}
}
