// Package locks takes the locks of the cluster and of repositories.
package locks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/lock"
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
	holders parallel.Table[string, lock.Sight]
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
	var refusals []words.OfNode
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
		refusals = append(refusals, words.OfNode{Node: m.Name, Text: err.Error()})
	}
	if len(refusals) == 0 {
		return fmt.Errorf("%w: none was seen", ports.ErrNoManager)
	}
	return fmt.Errorf("%w: %s", ports.ErrNoManager, strings.Join(words.Once(refusals), "; "))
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
