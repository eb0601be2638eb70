package operation

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// lockCluster takes the cluster's lock for a command that runs no plan; nil where no
// manager answers for the swarm, which keeps it.
func (s *Session) lockCluster(ctx context.Context, world apply.Locker, st *state.State, run string) (apply.ClusterLock, error) {
	if st.Swarm == nil {
		return nil, nil
	}
	return world.LockCluster(ctx, apply.LockRequest{Cluster: s.cfg.Cluster.Name, SwarmID: st.Swarm.ID, Run: run, Owner: owner(),
		Above: highestToken(st), Through: apply.Through(st)})
}

// highestToken is the highest run token that any host has seen.
func highestToken(st *state.State) uint64 {
	token := uint64(0)
	for _, h := range st.Hosts {
		token = max(token, h.RunToken)
	}
	return token
}

// locker takes the cluster's lock and those of repositories.
type locker interface {
	apply.Locker
	Lock(ctx context.Context, repository, run string, above uint64) (apply.Lock, error)
}

// lockAll takes the cluster's lock, where the swarm answers, and those of repositories, for
// a command that runs no plan. goesOn says whether it does without one that can't be had.
// token is what hosts are told; release gives everything back.
func (s *Session) lockAll(ctx context.Context, world locker, st *state.State, run string, repositories []string, goesOn func(repository string, err error) bool) (token uint64, release func(), err error) {
	var locks []apply.Lock
	release = func() {
		for _, l := range locks {
			_ = l.Release(context.WithoutCancel(ctx)) // it becomes stale by itself
		}
	}
	token = highestToken(st)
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

// keptOut says that another run has the lock which a command needs, why nothing was done then, and
// how to wait for that run. Every other error stays as it is.
func keptOut(err error, why, wait string) error {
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

// clusterLocker takes the cluster's lock, and returns nil if no manager answers.
type clusterLocker func() (apply.ClusterLock, error)

func (s *Session) clusterLocker(ctx context.Context, run string) clusterLocker {
	return func() (apply.ClusterLock, error) {
		if err := s.open(); err != nil {
			return nil, err
		}
		st, err := s.Observe(ctx)
		if err != nil {
			return nil, err
		}
		return s.lockCluster(ctx, effects.New(s.effects()), st, run)
	}
}

// copyLock takes the lock of the repository that is written to; where its storage can't
// hold one, the cluster's, which keeps every other run of this cluster away.
func copyLock(ctx context.Context, to *repository.Repository, run string, cluster clusterLocker) (apply.Lock, error) {
	own, refused := to.Lock().Acquire(ctx, lock.Options{Run: run, FindDead: true})
	if !errors.Is(refused, repoerr.ErrNoConditionalWrites) {
		return own, refused
	}
	return lockInstead(fmt.Sprintf("The storage of %s does not support locks", to.URL()), cluster)
}

// lockInstead takes the cluster's lock for a repository that can't hold one, for the reason why.
func lockInstead(why string, cluster clusterLocker) (lock apply.Lock, err error) {
	held, err := cluster()
	var other *apply.HeldError
	switch {
	case held != nil:
		return held, nil
	case errors.As(err, &other):
		return nil, keptOut(err, why+", so nothing was copied", "wait until it ends")
	case err != nil && !errors.Is(err, apply.ErrNoManager):
		return nil, err
	}
	return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NoClusterLock, Summary: "requeen can't get a lock for the copy",
		Detail: why + ", and no manager answers to provide one. Nothing was copied.",
		Remedy: "make sure that a manager answers (requeen status), then copy again. Or copy into a directory, which needs no manager: -to-url file:///PATH"}
}

// underLock stores something in a repository while no other run can: what it calls ends where the lock
// is lost.
func (s *Session) underLock(ctx context.Context, to *repository.Repository, run string, store func(context.Context) error) error {
	return s.under(ctx, func() (apply.Lock, error) { return copyLock(ctx, to, run, s.clusterLocker(ctx, run)) }, store)
}

// under does something while the lock is held that take gives.
func (s *Session) under(ctx context.Context, take func() (apply.Lock, error), do func(context.Context) error) (err error) {
	var lock apply.Lock
	err = s.turn().wait(ctx, func() (err error) {
		lock, err = take()
		return err
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Release(context.WithoutCancel(ctx))) }()
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-lock.Lost():
			cancel()
		case <-call.Done():
		}
	}()
	if err := do(call); err != nil {
		return errors.Join(err, lock.Check(ctx))
	}
	return nil
}

// ForceUnlock removes every lock of the number. One place that can't be looked at keeps
// no other locked.
func (s *Session) ForceUnlock(ctx context.Context, number uint64) error {
	open, err := s.openRepositories(ctx, s.Repository, "")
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
		if err := s.open(); err != nil {
			return err
		}
		lock, err := effects.New(s.effects()).ForceUnlock(ctx, number)
		tell(lock, "the swarm", err)
	}
	for _, repo := range open.all() {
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
			fmt.Fprintf(s.Err, "Could not be checked: %v\n", err)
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
