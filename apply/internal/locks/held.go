package locks

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

// highestToken is the highest run token that any host has seen.
func (r *Set) highestToken() uint64 {
	highest := uint64(0)
	for _, h := range r.LatestObservation.Hosts {
		highest = max(highest, h.RunToken)
	}
	return highest
}

// HighestLock is the run token: the highest number that a lock of this run has had. What
// a host has seen since is another run's, which it must not pass for. Without any lock it
// is the highest that a host had seen: then nothing tells two runs apart but the hosts'
// own locks (RQ126).
func (r *Set) HighestLock() uint64 {
	for _, h := range r.held {
		r.highest = max(r.highest, h.lock.Number())
	}
	if r.highest == 0 {
		return r.highestToken()
	}
	r.latest.Store(r.highest)
	return r.highest
}

// LatestToken returns the last number of an own lock that HighestLock has returned. Any goroutine may call it.
func (r *Set) LatestToken() uint64 { return r.latest.Load() }

// counting are the locks without which the run does nothing. A step on a repository needs
// that one's, and no other step needs that of one which only gets copies: the cluster's
// keeps other runs away.
func (r *Set) counting() []heldLock {
	if r.onlyClusterCounts && r.cluster != nil {
		return []heldLock{{"", r.cluster}}
	}
	return slices.DeleteFunc(slices.Clone(r.held), func(h heldLock) bool {
		if h.repository == "" || h.repository == r.stepRepository {
			return false
		}
		return r.stepRepository != "" || (r.cluster != nil && repositoryReceivesOnlyCopies(r.Plan, r.Progress, h.repository))
	})
}

// MayAct is an error once a lock is lost.
func (r *Set) MayAct() error {
	for _, h := range r.counting() {
		switch {
		case !isLost(h.lock):
		case h.repository == "":
			return r.lost(h, nil)
		default:
			return r.lost(h, h.lock.Check(context.Background())) // which looks no more
		}
	}
	return nil
}

// lost is the loss of a lock, of which a repository's says why.
func (r *Set) lost(h heldLock, err error) *runerr.LockLostError {
	lost := &runerr.LockLostError{Repository: h.repository, Recovery: r.Plan.Recovery != nil}
	if h.repository == "" {
		lost.Unseen = errors.Is(err, ports.ErrNoManager)
	} else if d, ok := runerr.DiagnosticOf(err); ok {
		lost.Why = d.Summary
		if lost.IsAway = d.Code == diag.StorageAway; !isLost(h.lock) { // the detail has the storage's error
			lost.Why = runerr.SentencesOf(err)
		}
	}
	return lost
}

// StillHolds looks at every lock, right before an effect that two runs at once
// would turn into a lost quorum.
func (r *Set) StillHolds(ctx context.Context) error { return r.BeginStillHolds(ctx)() }

// BeginStillHolds begins to look at all locks in the background. The returned function completes StillHolds. It looks
// again at each lock whose check has failed or is no longer recent.
func (r *Set) BeginStillHolds(ctx context.Context) (complete func() error) {
	began, awaitByLock := r.Clock.Now(), map[backgroundChecker]func() error{}
	for _, h := range r.counting() {
		hasNoManager := h.repository == "" && r.leaderless() // asking again would double the wait
		if l, canBegin := h.lock.(backgroundChecker); canBegin && !hasNoManager {
			awaitByLock[l] = l.BeginCheck(ctx)
		}
	}
	return func() error {
		return r.stillHoldsUnless(ctx, func(l ports.Lock) bool {
			checker, _ := l.(backgroundChecker)
			await := awaitByLock[checker]
			return await != nil && await() == nil && since(began, r.Clock.Now()) < earlyCheckLasts
		})
	}
}

func (r *Set) stillHoldsUnless(ctx context.Context, isChecked func(ports.Lock) bool) error {
	if err := r.TakePendingClusterLock(ctx); err != nil {
		return err
	}
	if err := r.MayAct(); err != nil {
		return err
	}
	for _, h := range r.counting() {
		if isChecked(h.lock) {
			continue
		}
		if err := r.checked(ctx, h); err != nil {
			return r.lost(h, err)
		}
	}
	return nil
}

// backgroundChecker is a lock whose Check can run beside other calls.
type backgroundChecker interface {
	BeginCheck(ctx context.Context) (await func() error)
}

// earlyCheckLasts is how long the check of a lock counts while other calls are being awaited.
const earlyCheckLasts = 2 * time.Second

// checked looks at a lock. While no manager answers, that of the cluster can't be looked
// at, and what is to come rests on one that does: an election is waited for.
func (r *Set) checked(ctx context.Context, h heldLock) error {
	if h.repository == "" && r.leaderless() {
		err := h.lock.Check(ctx)
		if errors.Is(err, ports.ErrNoManager) { // since the recovery has stopped them
			r.leaveSwarm()
			return nil
		}
		return err
	}
	// A leader may be elected just now, and a storage be too busy for a moment.
	patience := storagePatience
	if h.repository == "" {
		patience = runstate.ElectionTimeout
	}
	for late := r.Clock.Now().Add(patience); ; {
		err := h.lock.Check(ctx)
		if err == nil || isLost(h.lock) || h.repository == "" && !errors.Is(err, ports.ErrNoManager) || !r.Clock.Now().Before(late) {
			return err
		}
		if err := r.Sleep(ctx, max(r.Request.PollEvery, time.Second)); err != nil {
			return err
		}
	}
}

// storagePatience is how long a lock that could not be looked at is looked at again. The check itself
// waits for a storage that is away.
const storagePatience = 15 * time.Second

func isLost(l ports.Lock) bool {
	select {
	case <-l.Lost():
		return true
	default:
		return false
	}
}

// orderLasts is how long an order to stop an engine may be under way until the run looks at its locks
// again. A lock lasts a minute without its run, and a host waits 20 s of it for the answer.
const orderLasts = 30 * time.Second

// Confirmation answers a host that is ready to stop its engine, from now on (safety rule 20). Mostly it
// costs no look.
func (r *Set) Confirmation() func(context.Context) error {
	sent := r.Clock.Now()
	return func(ctx context.Context) error {
		if err := r.Awake(ctx); err != nil {
			return err
		}
		if since(sent, r.Clock.Now()) > orderLasts && !r.leaderless() { // a slow host
			return r.StillHolds(ctx)
		}
		return r.MayAct()
	}
}

// since is the longer of what the monotonic and the wall clock say: the first stands still while a
// machine sleeps.
func since(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
}

// RetakeLost takes the locks again that were lost since their repositories were away for a while,
// before a step on a repository. Where one can't be had the run goes on without it.
func (r *Set) RetakeLost(ctx context.Context, s document.Step) {
	if !s.OnRepository() || r.Journal.Done(s.ID) {
		return
	}
	for _, h := range slices.Clone(r.held) {
		if !isLost(h.lock) || h.repository == "" || !repositoryReceivesOnlyCopies(r.Plan, r.Progress, h.repository) {
			continue
		}
		_ = h.lock.Release(ctx) // where nobody has taken it over
		number := r.HighestLock() - 1
		r.drop(h.repository)
		if err := r.takeLock(ctx, h.repository, number); err != nil {
			r.miss(h.repository, forCopiesOnly, err)
		}
	}
}

// releaseTime bounds giving a lock back.
const releaseTime = 15 * time.Second

// ReleaseAll gives the locks back, also when ctx has ended. A lock that can't
// be given back becomes stale by itself.
func (r *Set) ReleaseAll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTime)
	defer cancel()
	r.takeNewSwarmLockForRelease(ctx)
	if err := r.TakePendingClusterLock(ctx); err != nil { // of a swarm that was made locked
		r.Emit(ports.Event{Type: ports.Note,
			Text: runerr.LockName("") + " could not be checked. It expires in a minute", Error: err.Error()})
	}
	for _, h := range slices.Backward(r.held) { // the cluster's last: who waits for it wants the others too
		r.release(ctx, h)
	}
	r.held, r.cluster, r.clusterPending = nil, nil, false
}

func (r *Set) release(ctx context.Context, h heldLock) {
	if isLost(h.lock) {
		return
	}
	if err := h.lock.Release(ctx); err != nil && h.lock.Release(ctx) != nil {
		r.Emit(ports.Event{Type: ports.Note,
			Text: runerr.LockName(h.repository) + " could not be released. It expires in a minute", Error: err.Error()})
	}
}

// longSleep is how long a machine may sleep until the run looks at its locks again: a lock lasts a
// minute without its run.
const longSleep = 30 * time.Second

// Awake looks at everything that this run rests on, if the machine has slept since it did so last.
func (r *Set) Awake(ctx context.Context) error {
	if r.Clock.Slept()-r.sleptBefore < longSleep {
		return nil
	}
	slept := r.Clock.Slept()
	if err := r.StillHolds(ctx); err != nil {
		return err
	}
	if r.isStoppingOldSwarm() {
		if err := r.CheckHolds(ctx); err != nil {
			return err
		}
	}
	r.sleptBefore = slept
	return nil
}

// leaderless tells whether the managers that the recovery has left running are no quorum, by what was last
// seen of them. Nobody can take a lock in their swarm then, and to ask them takes longer than a host waits.
func (r *Set) leaderless() bool {
	if !r.isStoppingOldSwarm() {
		return false
	}
	if r.LastKnownSwarm == nil {
		return true
	}
	left := cluster.Counted(r.LastKnownSwarm.Nodes)
	for _, n := range r.LastKnownSwarm.Nodes {
		if n.Reachable() && slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool { return s.NodeID == n.ID && r.Progress.HasStopped(s) }) {
			left.Up--
		}
	}
	return left.Spare() < 0
}

// WhileLocked ends a call once a lock is lost.
func (r *Set) WhileLocked(call context.Context, cancel func()) {
	for _, h := range r.counting() {
		lost := h.lock.Lost()
		go func() {
			select {
			case <-lost:
				cancel()
			case <-call.Done():
			}
		}()
	}
}

// MayUndo tells whether the run may have effects at its end: none without a lock, for
// another run may be at work. A run that ended before it had its locks takes them now,
// where it has left anything to be brought back.
//
// What is brought back is on the cluster, whose own lock is enough for it: nothing stays
// down because a repository went away, or because its lock was lost with it.
func (r *Set) MayUndo(ctx context.Context, err error) bool {
	r.CountOnlyCluster()
	if !r.mayEnd(err) {
		return r.keepsCluster(ctx, err)
	}
	has := func() bool { return r.Request.NoLock || r.Locker == nil || r.coversCluster() }
	if !has() && r.Progress.MayBeDown() {
		if _, err := r.Take(ctx); !has() {
			r.Emit(ports.Event{Type: ports.Note,
				Text: "This run has no lock, so the next run has to restart what this one stopped", Error: err.Error()})
		} else if !r.mayEnd(err) {
			return false
		}
		r.CountOnlyCluster()
	}
	return has() && !r.takenInSleep(ctx)
}

// takenInSleep tells whether another run has taken over what this one has left, while its machine slept.
func (r *Set) takenInSleep(ctx context.Context) bool {
	err := r.Awake(ctx)
	return err != nil && (!r.mayEnd(err) || runerr.IsA[*runerr.StaleError](err))
}

// keepsCluster tells whether the cluster's lock is this run's still where that of a
// repository was lost, or is that of a run which only copies or removes backups by now.
func (r *Set) keepsCluster(ctx context.Context, err error) bool {
	var lost *runerr.LockLostError
	lostRepository := errors.As(err, &lost) && lost.Repository != "" && r.cluster != nil
	return (lostRepository || r.CanShare(err)) && r.StillHolds(ctx) == nil
}

// mayEnd tells whether an error leaves the run its locks.
func (r *Set) mayEnd(err error) bool {
	var lost *runerr.LockLostError
	return (!errors.As(err, &lost) || lost.Unseen) && !runerr.IsHeld(err)
}
