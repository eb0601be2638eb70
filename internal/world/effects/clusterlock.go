package effects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/clusterlock"
	"github.com/requeen/requeen/internal/world/engine"
)

var _ ports.Locker = (*World)(nil)

// LockCluster takes the lock that a label of the swarm's spec keeps.
func (w *World) LockCluster(ctx context.Context, r ports.LockRequest) (ports.ClusterLock, error) {
	o := clusterlock.Options{Owner: r.Owner, Run: r.Run, Nonce: w.nonce, Above: r.Above}
	w.mu.Lock()
	w.locksAs = &o
	w.mu.Unlock()
	label := &lockLabel{w: w, swarmID: r.SwarmID, through: r.Through}
	for _, name := range r.Locked {
		go w.watchHolder(ctx, name)
	}
	held, err := clusterlock.Take(ctx, label, o)
	w.mu.Lock()
	w.unlocked = errors.Is(err, ports.ErrNoManager)
	w.mu.Unlock()
	var other *clusterlock.HeldError
	switch {
	case errors.As(err, &other):
		return nil, &ports.HeldError{Lock: other.Lock, Age: w.o.Now().Sub(other.Lock.CreatedAt)}
	case err != nil:
		return nil, err
	}
	label.anyDeclared()
	return held, nil
}

// ForceUnlock ends the cluster's lock of that number, and tells whose it was; nil where no
// run holds it under that number.
func (w *World) ForceUnlock(ctx context.Context, number uint64) (*state.Lock, error) {
	label := &lockLabel{w: w}
	label.anyDeclared()
	return clusterlock.ForceUnlock(ctx, label, number)
}

// reserved is the lock of a swarm that is yet to be made: this process's own, where it
// has asked for one.
func (w *World) reserved(token uint64) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.locksAs == nil {
		return ""
	}
	return clusterlock.Reserved(*w.locksAs, token)
}

// lockLabel is where the cluster's lock is kept, through whichever manager answers.
type lockLabel struct {
	w       *World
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
		err := l.w.onEngine(ctx, m.Name, func(ctx context.Context, c *engine.Client) error {
			set := func(ctx context.Context, c *engine.Client) error { return c.ChangeLabel(ctx, state.LockLabel, change) }
			if l.swarmID == "" {
				return set(ctx, c)
			}
			return ofSwarm(ctx, c, ports.Shape{SwarmID: l.swarmID}, set)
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
	for _, name := range l.w.managers("") {
		if !slices.ContainsFunc(l.through, func(m ports.Manager) bool { return m.Name == name }) {
			l.through = append(l.through, ports.Manager{Name: name})
		}
	}
}
