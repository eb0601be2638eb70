// Package locks takes the locks of the cluster and of repositories.
package locks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/clusterlock"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// Locker takes the locks of one run.
type Locker struct {
	Reach *reach.Reach
	Nonce string // distinguishes this run's lock of the cluster from others'

	locksAs  atomic.Pointer[clusterlock.Options] // of the last request for the cluster's lock
	unlocked atomic.Bool                         // no manager answered that request
	// holders are the repositories' locks as they were observed while the cluster's was waited for.
	holders parallel.SyncMap[string, lock.Sight]
}

// LockCluster takes the lock that a label of the swarm's spec keeps.
func (locker *Locker) LockCluster(ctx context.Context, r ports.LockRequest) (ports.ClusterLock, error) {
	o := clusterlock.Options{Owner: r.Owner, Run: r.Run, Nonce: locker.Nonce, Above: r.Above}
	locker.locksAs.Store(&o)
	label := &lockLabel{locker: locker, swarmID: r.SwarmID, through: r.Through}
	for _, name := range r.Locked {
		go locker.watchHolder(ctx, name)
	}
	held, err := clusterlock.Take(ctx, label, o)
	locker.unlocked.Store(errors.Is(err, ports.ErrNoManager))
	var other *clusterlock.HeldError
	switch {
	case errors.As(err, &other):
		return nil, &ports.HeldError{Lock: other.Lock, Age: locker.Reach.Now().Sub(other.Lock.CreatedAt)}
	case err != nil:
		return nil, err
	}
	label.anyDeclared()
	return held, nil
}

// ForceUnlock ends the cluster's lock of that number, and tells whose it was; nil where no
// run holds it under that number.
func (locker *Locker) ForceUnlock(ctx context.Context, number uint64) (*state.Lock, error) {
	label := &lockLabel{locker: locker}
	label.anyDeclared()
	return clusterlock.ForceUnlock(ctx, label, number)
}

// RequestHeartbeat asks the holder of the cluster's lock to show that it is alive.
func (locker *Locker) RequestHeartbeat(ctx context.Context, swarmID string, through []ports.Manager) error {
	return clusterlock.RequestHeartbeat(ctx, &lockLabel{locker: locker, swarmID: swarmID, through: through})
}

// Reserved is the lock of a swarm that is yet to be made: this process's own, where it
// has asked for one.
func (locker *Locker) Reserved(token uint64) string {
	if o := locker.locksAs.Load(); o != nil {
		return clusterlock.Reserved(*o, token)
	}
	return ""
}

// lockLabel is where the cluster's lock is kept, through whichever manager answers.
type lockLabel struct {
	locker  *Locker
	swarmID string // "" for whichever the managers are in
	mu      sync.Mutex
	through []ports.Manager
}

// Change changes the label through the first manager that takes it, which is asked first
// the next time.
func (l *lockLabel) Change(ctx context.Context, change func(string) (string, bool)) error {
	l.mu.Lock()
	through := slices.Clone(l.through)
	l.mu.Unlock()
	var refusals []words.NodeMessage
	for i, m := range through {
		err := l.locker.Reach.OnEngine(ctx, m.Name, func(ctx context.Context, c *engine.Client) error {
			set := func(ctx context.Context, c *engine.Client) error { return c.ChangeLabel(ctx, state.LockLabel, change) }
			if l.swarmID == "" {
				return set(ctx, c)
			}
			return reach.OfSwarm(ctx, c, ports.Shape{SwarmID: l.swarmID}, set)
		})
		if err == nil {
			l.mu.Lock()
			l.through = slices.Concat(through[i:i+1], through[:i], through[i+1:])
			l.mu.Unlock()
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		refusals = append(refusals, words.NodeMessage{Node: m.Name, Text: err.Error()})
	}
	return reach.NoManager(refusals)
}

// anyDeclared lets every declared manager be asked where those that were seen do not
// answer any more: a run may take their place.
func (l *lockLabel) anyDeclared() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range l.locker.Reach.Managers("") {
		if !slices.ContainsFunc(l.through, func(m ports.Manager) bool { return m.Name == name }) {
			l.through = append(l.through, ports.Manager{Name: name})
		}
	}
}

// Lock takes the repository's lock.
func (locker *Locker) Lock(ctx context.Context, name, runDigest string, minNumber uint64) (ports.Lock, error) {
	repo, err := locker.Reach.OpenRepositoryWithView(ctx, name)
	if err != nil {
		return nil, err
	}
	// The lock keeps its repository open; Find and Store open their own.
	seen, alone := locker.holders.Get(name), locker.unlocked.Load()
	held, err := repo.Lock().Acquire(ctx, lock.Options{
		Run: runDigest, MinNumber: minNumber, FindDead: true, Alone: alone, HasClusterLock: locker.hasClusterLock, Seen: seen,
		OnClaimed: func() { repo.RenewView(ctx) },
	})
	if err == nil {
		return held, nil
	}
	err = errors.Join(err, repo.Close())
	return nil, noLock(name, err)
}

func (locker *Locker) hasClusterLock() bool { return !locker.unlocked.Load() }

// noLock tells a run why it has no lock of a repository, where it can go on for that reason.
func noLock(name string, err error) error {
	var locked *lock.LockedError
	switch {
	case errors.As(err, &locked):
		return &ports.HeldError{Repository: name, Lock: locked.Lock, Age: locked.Age}
	case errors.Is(err, repoerr.ErrNoConditionalWrites):
		return fmt.Errorf("%w: %w", ports.ErrNoRepositoryLock, err)
	case errors.Is(err, repoerr.ErrNoSpace):
		return fmt.Errorf("%w: %w", ports.ErrRepositoryFull, err)
	case errors.Is(err, syscall.EROFS), errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: %w", ports.ErrRepositoryReadOnly, err)
	}
	return err
}

// watchHolder looks at the holder of a repository's lock, so that Lock need not begin only
// then to find out whether it is dead.
func (locker *Locker) watchHolder(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, reach.EngineCallTimeout)
	defer cancel()
	repo, err := locker.Reach.OpenRepository(ctx, name)
	if err != nil {
		return // Lock says so
	}
	defer repo.Close()
	if seen, err := repo.Lock().Sight(ctx, locker.holders.Get(name)); err == nil {
		locker.holders.Set(name, seen)
	}
}
