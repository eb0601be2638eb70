package applytest

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// clusterLock is the lock that a swarm keeps.
type clusterLock struct {
	p    *Process
	info state.Lock
	gone chan struct{}
	left bool // its holder shows no more that it lives
}

// clusterLocks are those of the swarm in each of its epochs.
type clusterLocks struct {
	swarmLocks map[string]*clusterLock
	lastLock   uint64 // the highest number ever
}

// lockable is the epoch of the swarm that answers through one of the managers.
func (w *World) lockable(through []ports.Manager) (string, error) {
	epoch, _, live := w.live()
	for _, m := range through {
		if h := w.host(m.Name); live && h != nil && h.epoch == epoch && !h.worker && h.reachable(w.Clock.Now()) {
			return epoch, nil
		}
	}
	return "", fmt.Errorf("%w: of %d", ports.ErrNoManager, len(through))
}

// LockCluster takes the cluster's lock; that of a dead process is taken over once it has
// been dead for LockLife.
func (p *Process) LockCluster(_ context.Context, r ports.LockRequest) (l ports.ClusterLock, err error) {
	w := p.w
	p.locksCluster = true
	err = w.call("LockCluster", "", func() error {
		epoch, err := w.lockable(r.Through)
		if err != nil {
			return err
		}
		now := w.Clock.Now()
		if h := w.swarmLocks[epoch]; h != nil && h.p != p && !h.left && (!h.p.dead || now.Sub(h.p.diedAt) < w.LockLife) {
			return &ports.HeldError{Lock: h.info}
		}
		w.lastLock = max(w.lastLock, r.Above) + 1
		held := &clusterLock{p: p, gone: make(chan struct{}),
			info: state.Lock{Number: w.lastLock, Owner: fmt.Sprint("process ", p.id), Run: r.Run, CreatedAt: now}}
		p.lost = append(p.lost, held.gone)
		w.keepLock(epoch, held)
		l = held
		return nil
	})
	p.unlocked = errors.Is(err, ports.ErrNoManager)
	return l, err
}

func (w *World) keepLock(epoch string, l *clusterLock) {
	if w.swarmLocks == nil {
		w.swarmLocks = map[string]*clusterLock{}
	}
	w.swarmLocks[epoch] = l
}

// holdsCluster tells whether the process has the cluster's lock.
func (p *Process) holdsCluster() bool {
	epoch, _, _ := p.w.live()
	l := p.w.swarmLocks[epoch]
	return l != nil && l.p == p && !l.left
}

// reserve locks a new swarm for the process that makes it.
func (p *Process) reserve(epoch string, token uint64) {
	if p.locksCluster {
		p.w.keepLock(epoch, &clusterLock{p: p, info: state.Lock{Number: token, Owner: fmt.Sprint("process ", p.id), CreatedAt: p.w.Clock.Now()}})
	}
}

// lockSeen is the lock as a look at the swarm shows it.
func (w *World) lockSeen(epoch string) *state.Lock {
	l := w.swarmLocks[epoch]
	if l == nil || l.left || l.p.dead && w.Clock.Now().Sub(l.p.diedAt) >= w.LockLife {
		return nil
	}
	info := l.info
	info.AliveAt = w.Clock.Now()
	return &info
}

func (l *clusterLock) Number() uint64 { return l.info.Number }

func (l *clusterLock) Lost() <-chan struct{} { return l.gone }

// Check needs no hook: it changes nothing.
func (l *clusterLock) Check(context.Context) error {
	w := l.p.w
	w.mu.Lock()
	defer w.mu.Unlock()
	epoch, _, live := w.live()
	switch {
	case !live:
		return ports.ErrNoManager
	case w.swarmLocks[epoch] != l:
		return errors.New("the cluster's lock is another run's")
	}
	return nil
}

func (l *clusterLock) Raise(_ context.Context, number uint64) error {
	l.info.Number = max(l.info.Number, number)
	l.p.w.lastLock = max(l.p.w.lastLock, number)
	return nil
}

// Leave lets others take the lock at once, which in truth takes them a minute.
func (l *clusterLock) Leave() { l.left = true }

func (l *clusterLock) Release(context.Context) error {
	return l.p.w.call("UnlockCluster", "", func() error {
		for epoch, held := range l.p.w.swarmLocks {
			if held == l {
				delete(l.p.w.swarmLocks, epoch)
			}
		}
		return nil
	})
}

// SeizeCluster lets another run that lives hold the cluster's lock.
func (w *World) SeizeCluster(digest string) {
	epoch, _, _ := w.live()
	w.lastLock++
	w.keepLock(epoch, &clusterLock{p: w.Process(), gone: make(chan struct{}),
		info: state.Lock{Number: w.lastLock, Owner: "somebody else", Run: digest, CreatedAt: w.Clock.Now()}})
}
