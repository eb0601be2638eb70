package operation

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
)

// lockCluster takes the cluster's lock for a command that runs no plan; nil where no
// manager answers for the swarm, which keeps it.
func (s *Session) lockCluster(ctx context.Context, world apply.Locker, st *state.State, run string) (apply.ClusterLock, error) {
	if st.Swarm == nil {
		return nil, nil
	}
	return world.LockCluster(ctx, apply.LockRequest{Cluster: s.cfg.Cluster.Name, SwarmID: st.Swarm.ID, Run: run, Owner: Owner(),
		Above: HighestToken(st), Through: apply.Through(st), AreSchedulesCurrent: st.SchedulesRunOnly(s.Version)})
}

// requestHeartbeat lets a later plan tell whether the holder of a quiet lock is alive. A recent heartbeat is enough, so
// that a waiting command does not cause two writes with each of its plans.
func (s *Session) requestHeartbeat(ctx context.Context, st *state.State) {
	if st == nil || st.Swarm == nil || st.Swarm.Lock == nil {
		return
	}
	if lock := st.Swarm.Lock; lock.IsQuiet && st.ObservedAt.Sub(lock.AliveAt) >= state.LockStale/2 {
		// If this fails, a dead holder is only noticed later.
		_ = effects.New(s.Effects()).Locks.RequestHeartbeat(ctx, st.Swarm.ID, apply.Through(st))
	}
}

// HighestToken is the highest run token that any host has seen.
func HighestToken(st *state.State) uint64 {
	token := uint64(0)
	for _, h := range st.Hosts {
		token = max(token, h.RunToken)
	}
	return token
}

// Locker takes the cluster's lock and those of repositories.
type Locker interface {
	apply.Locker
	Lock(ctx context.Context, repository, run string, above uint64) (apply.Lock, error)
}

// LockAll takes the cluster's lock, where the swarm answers, and those of repositories, for
// a command that runs no plan. goesOn says whether it does without one that can't be had.
// token is what hosts are told; release gives everything back.
func (s *Session) LockAll(ctx context.Context, world Locker, st *state.State, run string, repositories []string, goesOn func(repository string, err error) bool) (token uint64, release func(), err error) {
	var locks []apply.Lock
	release = func() {
		for _, l := range locks {
			_ = l.Release(context.WithoutCancel(ctx)) // it becomes stale by itself
		}
	}
	token = HighestToken(st)
	cluster, err := s.lockCluster(ctx, world, st, run)
	if err != nil {
		return 0, release, err
	}
	if cluster != nil {
		locks, token = append(locks, cluster), cluster.Number()
	}
	for _, name := range repositories {
		lock, err := world.Lock(ctx, name, run, token)
		var held *apply.HeldError
		switch {
		case err == nil:
			locks, token = append(locks, lock), max(token, lock.Number())
		case cluster != nil && errors.Is(err, apply.ErrNoRepositoryLock): // the cluster's keeps every other run away
		case errors.As(err, &held) || !goesOn(name, err):
			return 0, release, err
		}
	}
	if cluster != nil {
		err = cluster.Raise(ctx, token)
	}
	return token, release, err
}

// KeptOut says that another run has the lock which a command needs, why nothing was done then, and
// how to wait for that run. Every other error stays as it is.
func KeptOut(err error, why, wait string) error {
	var held *apply.HeldError
	if !errors.As(err, &held) {
		return err
	}
	summary := "Another run is active on this cluster"
	if held.Repository != "" {
		summary = "Another run holds the lock of repository " + held.Repository
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.LockHeld, Summary: summary, Detail: held.Error() + ". " + why + ".",
		Remedy: fmt.Sprintf("%s. If its machine is gone for good: requeen force-unlock %d", wait, held.Lock.Number)}
}

// ClusterLocker takes the cluster's lock, and returns nil if no manager answers.
type ClusterLocker func() (apply.ClusterLock, error)

func (s *Session) ClusterLocker(ctx context.Context, run string) ClusterLocker {
	return func() (apply.ClusterLock, error) {
		if err := s.Open(); err != nil {
			return nil, err
		}
		st, err := s.Observe(ctx)
		if err != nil {
			return nil, err
		}
		return s.lockCluster(ctx, effects.New(s.Effects()).Locks, st, run)
	}
}

// ForceUnlock removes every lock of the number. One place that can't be looked at keeps
// no other locked.
func (s *Session) ForceUnlock(ctx context.Context, number uint64) error {
	open, err := s.OpenRepositories(ctx, s.Repository, "")
	if err != nil {
		return err
	}
	removed := false
	var unseen []error
	tell := func(lock *state.Lock, where string, err error) {
		if err != nil {
			unseen = append(unseen, err)
		} else if lock != nil {
			removed = true
			fmt.Fprintf(s.Out, "Lock %d of %s removed from %s.\n", number, lock.Owner, where)
		}
	}
	if s.Repository == "" {
		if err := s.Open(); err != nil {
			return err
		}
		lock, err := effects.New(s.Effects()).Locks.ForceUnlock(ctx, number)
		tell(lock, "the swarm", err)
	}
	for _, repo := range open.All() {
		lock, err := repo.Lock().ReadLock(ctx)
		if lock != nil && lock.Number != number {
			lock = nil
		}
		if err == nil && lock != nil {
			err = repo.Lock().ForceUnlock(ctx, number)
		}
		tell(lock, "repository "+repo.Name(), err)
	}
	switch {
	case removed:
		for _, err := range unseen {
			s.Noticef("Could not be checked: %v\n", err)
		}
		return nil
	case len(unseen) > 0:
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("requeen found no lock %d, but could not check every place", number),
			Detail: unseenPlaces(unseen), Remedy: "fix that, then try again. To see what is wrong: requeen status"}
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("Nobody holds lock %d", number),
		Remedy: "the lock may already be released. Try again: requeen plan"}
}

// unseenPlaces is a sentence for each place whose lock could not be looked at. Why managers don't answer,
// and what to do about a repository, status tells.
func unseenPlaces(list []error) string {
	var told []string
	for _, err := range list {
		text := err.Error()
		if d := (diag.Diagnostic{}); errors.As(err, &d) {
			text = d.Summary
		}
		if errors.Is(err, apply.ErrNoManager) {
			text = apply.ErrNoManager.Error()
		}
		told = append(told, words.Capital(words.Sentence(text)))
	}
	return strings.Join(told, " ")
}

// WhileHeld returns a context that ends when a lock is lost.
func WhileHeld(ctx context.Context, lock apply.Lock) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-lock.Lost():
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
