package apply

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/plan"
)

// highestToken is the highest run token that any host has seen.
func (r *runner) highestToken() uint64 {
	highest := uint64(0)
	for _, h := range r.seen.Hosts {
		highest = max(highest, h.RunToken)
	}
	return highest
}

// highestLock is the run token: the highest number that a lock of this run has had. What
// a host has seen since is another run's, which it must not pass for. Without any lock it
// is the highest that a host had seen: then nothing tells two runs apart but the hosts'
// own locks (RQ126).
func (r *runner) highestLock() uint64 {
	for _, h := range r.locks.held {
		r.locks.highest = max(r.locks.highest, h.lock.Number())
	}
	if r.locks.highest == 0 {
		return r.highestToken()
	}
	return r.locks.highest
}

// counting are the locks without which the run does nothing. A step on a repository needs
// that one's, and no other step needs that of one which only gets copies: the cluster's
// keeps other runs away.
func (r *runner) counting() []heldLock {
	if r.locks.onlyClusterCounts && r.locks.cluster != nil {
		return []heldLock{{"", r.locks.cluster}}
	}
	return slices.DeleteFunc(slices.Clone(r.locks.held), func(h heldLock) bool {
		if h.repository == "" || h.repository == r.locks.stepRepository {
			return false
		}
		return r.locks.stepRepository != "" || (r.locks.cluster != nil && getsOnlyCopies(r.plan, r.Tracker, h.repository))
	})
}

// mayAct is an error once a lock is lost.
func (r *runner) mayAct() error {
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
func (r *runner) lost(h heldLock, err error) *LockLostError {
	lost := &LockLostError{Repository: h.repository, Recovery: r.plan.Recovery != nil}
	if h.repository == "" {
		lost.Unseen = errors.Is(err, ErrNoManager)
	} else if d, ok := diagnosticOf(err); ok {
		lost.Why = d.Summary
		if lost.IsAway = d.Code == diag.StorageAway; !isLost(h.lock) { // the detail has the storage's error
			lost.Why = sentencesOf(err)
		}
	}
	return lost
}

// stillHolds looks at every lock, right before an effect that two runs at once
// would turn into a lost quorum.
func (r *runner) stillHolds(ctx context.Context) error {
	if err := r.claimCluster(ctx); err != nil {
		return err
	}
	if err := r.mayAct(); err != nil {
		return err
	}
	for _, h := range r.counting() {
		if err := r.checked(ctx, h); err != nil {
			return r.lost(h, err)
		}
	}
	return nil
}

// checked looks at a lock. While no manager answers, that of the cluster can't be looked
// at, and what is to come rests on one that does: an election is waited for.
func (r *runner) checked(ctx context.Context, h heldLock) error {
	if h.repository == "" && r.leaderless() {
		err := h.lock.Check(ctx)
		if errors.Is(err, ErrNoManager) { // since the recovery has stopped them
			r.locks.leaveSwarm()
			return nil
		}
		return err
	}
	// A leader may be elected just now, and a storage be too busy for a moment.
	patience := storagePatience
	if h.repository == "" {
		patience = electionPatience
	}
	for late := r.Clock.Now().Add(patience); ; {
		err := h.lock.Check(ctx)
		if err == nil || isLost(h.lock) || h.repository == "" && !errors.Is(err, ErrNoManager) || !r.Clock.Now().Before(late) {
			return err
		}
		if err := r.sleep(ctx, max(r.req.PollEvery, time.Second)); err != nil {
			return err
		}
	}
}

// storagePatience is how long a lock that could not be looked at is looked at again. The check itself
// waits for a storage that is away.
const storagePatience = 15 * time.Second

func isLost(l Lock) bool {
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

// confirmation answers a host that is ready to stop its engine, from now on (safety rule 20). Mostly it
// costs no look.
func (r *runner) confirmation() func(context.Context) error {
	sent := r.Clock.Now()
	return func(ctx context.Context) error {
		if err := r.awake(ctx); err != nil {
			return err
		}
		if since(sent, r.Clock.Now()) > orderLasts && !r.leaderless() { // a slow host
			return r.stillHolds(ctx)
		}
		return r.mayAct()
	}
}

// since is the longer of what the monotonic and the wall clock say: the first stands still while a
// machine sleeps.
func since(from, to time.Time) time.Duration {
	return max(to.Sub(from), to.Round(0).Sub(from.Round(0)))
}

// lockAnew takes the locks again that were lost since their repositories were away for a while,
// before a step on a repository. Where one can't be had the run goes on without it.
func (r *runner) lockAnew(ctx context.Context, s plan.Step) {
	if !s.OnRepository() || r.journal.Done(s.ID) {
		return
	}
	for _, h := range slices.Clone(r.locks.held) {
		if !isLost(h.lock) || h.repository == "" || !getsOnlyCopies(r.plan, r.Tracker, h.repository) {
			continue
		}
		_ = h.lock.Release(ctx) // where nobody has taken it over
		number := r.highestLock() - 1
		r.locks.drop(h.repository)
		if err := r.takeLock(ctx, h.repository, number); err != nil {
			r.miss(h.repository, forCopies, err)
		}
	}
}

// releaseTime bounds giving a lock back.
const releaseTime = 15 * time.Second

// releaseLocks gives the locks back, also when ctx has ended. A lock that can't
// be given back becomes stale by itself.
func (r *runner) releaseLocks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTime)
	defer cancel()
	if err := r.claimCluster(ctx); err != nil { // of a swarm that was made locked
		r.emit(Event{Type: Note, Text: lockName("") + " could not be looked at; it becomes stale by itself in a minute", Error: err.Error()})
	}
	for _, h := range slices.Backward(r.locks.held) { // the cluster's last: who waits for it wants the others too
		r.release(ctx, h)
	}
	r.locks.held, r.locks.cluster, r.locks.clusterPending = nil, nil, false
}

func (r *runner) release(ctx context.Context, h heldLock) {
	if isLost(h.lock) {
		return
	}
	if err := h.lock.Release(ctx); err != nil && h.lock.Release(ctx) != nil {
		r.emit(Event{Type: Note, Text: lockName(h.repository) + " could not be given back; it becomes stale by itself in a minute", Error: err.Error()})
	}
}

// longSleep is how long a machine may sleep until the run looks at its locks again: a lock lasts a
// minute without its run.
const longSleep = 30 * time.Second

// awake looks at everything that this run rests on, if the machine has slept since it did so last.
func (r *runner) awake(ctx context.Context) error {
	clock, tells := r.Clock.(Sleeper)
	if !tells || clock.Slept()-r.locks.sleptBefore < longSleep {
		return nil
	}
	slept := clock.Slept()
	if err := r.stillHolds(ctx); err != nil {
		return err
	}
	if r.stopsSwarm() {
		if err := r.locks.checkHolds(ctx); err != nil {
			return err
		}
	}
	r.locks.sleptBefore = slept
	return nil
}

// stillStopped asks the hosts whether the recovery still has them stopped: with the quorum gone no lock
// tells that somebody has given it up. The network may take a moment to come back.
func (r *runner) stillStopped(ctx context.Context) error {
	for late := r.Clock.Now().Add(electionPatience); ; {
		if err := r.look(ctx); err != nil {
			return err
		}
		if changes := slices.Concat(r.goneRecovery(), r.letGoElsewhere()); len(changes) > 0 {
			return &StaleError{Changes: changes, Begun: true}
		}
		unseen := slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return r.HasStopped(s) && r.unreached(s.Node) })
		if !unseen {
			return nil
		}
		if !r.Clock.Now().Before(late) {
			return &LockLostError{Recovery: true, Unseen: true}
		}
		if err := r.sleep(ctx, max(r.req.PollEvery, time.Second)); err != nil {
			return err
		}
	}
}

// leaderless tells whether the managers that the recovery has left running are no quorum, by what was last
// seen of them. Nobody can take a lock in their swarm then, and to ask them takes longer than a host waits.
func (r *runner) leaderless() bool {
	if !r.stopsSwarm() {
		return false
	}
	if r.answered == nil {
		return true
	}
	left := cluster.Counted(r.answered.Nodes)
	for _, n := range r.answered.Nodes {
		if n.Reachable() && slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.NodeID == n.ID && r.HasStopped(s) }) {
			left.Up--
		}
	}
	return left.Spare() < 0
}
