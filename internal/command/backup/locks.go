package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/observe"
)

// lockRepositoryOrCluster acquires the lock of the repository that is about to be changed. If its storage does not
// support locks, it acquires the cluster's lock instead, which excludes every other run of this cluster. consequence is
// a clause for the error, such as "nothing was copied".
func lockRepositoryOrCluster(
	ctx context.Context, to *repository.Repository, run, consequence string, cluster clusterLocker,
) (ports.Lock, error) {
	own, refused := to.Lock().Acquire(ctx, lock.Options{Run: run, FindDead: true})
	if !errors.Is(refused, repoerr.ErrNoConditionalWrites) {
		return own, refused
	}
	return lockClusterInstead(fmt.Sprintf("The storage of %s does not support locks", to.URL()), consequence, cluster)
}

// lockClusterInstead acquires the cluster's lock in place of a repository's lock. reason and consequence are clauses
// for the error: why the repository can't be locked, and what the failure means for the command.
func lockClusterInstead(reason, consequence string, cluster clusterLocker) (lock ports.Lock, err error) {
	held, err := cluster()
	var other *ports.HeldError
	switch {
	case held != nil:
		return held, nil
	case errors.As(err, &other):
		return nil, locking.ExplainLockHeldError(err, reason+", so "+consequence, "wait until the other run ends")
	case err != nil && !errors.Is(err, ports.ErrNoManager):
		return nil, err
	}
	return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NoClusterLock,
		Summary: "requeen can't get a lock for the copy",
		Detail:  reason + ", and no manager answers to provide one. " + words.Capital(consequence) + ".",
		Remedy: "make sure that a manager answers (requeen status), then copy again. " +
			"Or copy into a directory, which needs no manager: -to-url file:///PATH"}
}

// withRepositoryLock calls store while no other run can change the repository. The context of store is cancelled if the
// lock is lost.
func (s *Commands) withRepositoryLock(
	ctx context.Context, to *repository.Repository, run string, store func(context.Context) error,
) error {
	return s.withLock(ctx, func() (ports.Lock, error) {
		return lockRepositoryOrCluster(ctx, to, run, "nothing was copied", s.newClusterLocker(ctx, run))
	}, store)
}

// withLock calls do while it holds the lock that acquire returns, and waits if another run has that lock. The context
// of do is cancelled if the lock is lost.
func (s *Commands) withLock(
	ctx context.Context, acquire func() (ports.Lock, error), do func(context.Context) error,
) (err error) {
	var lock ports.Lock
	err = locking.NewWaiter(s.Workspace, s.planner.Interrupts).RetryWhileLocked(ctx, func() (err error) {
		lock, err = acquire()
		return err
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Release(context.WithoutCancel(ctx))) }()
	lockedCtx, cancel := locking.ContextCancelledOnLockLoss(ctx, lock)
	defer cancel()
	if err := do(lockedCtx); err != nil {
		return errors.Join(err, lock.Check(ctx))
	}
	return nil
}

// clusterLocker acquires the cluster's lock. It returns a nil lock if no manager answers.
type clusterLocker func() (ports.ClusterLock, error)

func (s *Commands) newClusterLocker(ctx context.Context, run string) clusterLocker {
	return func() (ports.ClusterLock, error) {
		if err := s.Open(); err != nil {
			return nil, err
		}
		st, err := s.planner.Observer.Observe(ctx, observe.Options{})
		if err != nil {
			return nil, err
		}
		return locking.LockClusterIfManagerAnswers(ctx, s.Workspace, effects.New(s.EffectsOptions()).Locks, st, run)
	}
}
