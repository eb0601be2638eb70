package locks

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// Lock takes the repository's lock.
func (locker *Locker) Lock(ctx context.Context, name, runDigest string, minNumber uint64) (ports.Lock, error) {
	repo, err := locker.Reach.Repository(ctx, name)
	if err != nil {
		return nil, err
	}
	// The lock keeps its repository open; Find and Store open their own.
	seen, alone := locker.holders.Get(name), locker.unlocked.Load()
	held, err := repo.Lock().Acquire(ctx, lock.Options{Run: runDigest, MinNumber: minNumber, FindDead: true, Alone: alone, HasClusterLock: locker.hasClusterLock, Seen: seen})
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
	ctx, cancel := context.WithTimeout(ctx, reach.CallTimeout)
	defer cancel()
	repo, err := locker.Reach.Repository(ctx, name)
	if err != nil {
		return // Lock says so
	}
	defer repo.Close()
	if seen, err := repo.Lock().Sight(ctx, locker.holders.Get(name)); err == nil {
		locker.holders.Set(name, seen)
	}
}
