package effects

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

var _ ports.Archive = (*World)(nil)

func (w *World) repository(ctx context.Context, name string) (*repository.Repository, error) {
	return w.repositoryWith(ctx, name, func(*repository.Options) {})
}

// repositoryToRestore reads a backup's manifest, list of data and passwords once in a run.
func (w *World) repositoryToRestore(ctx context.Context, name string) (*repository.Repository, error) {
	return w.repositoryWith(ctx, name, func(o *repository.Options) { o.Cache, o.Salvage = &w.cache, w.o.Salvage })
}

// repositoryToStore does not read the manifests of earlier backups again.
func (w *World) repositoryToStore(ctx context.Context, name string, set func(*repository.Options)) (*repository.Repository, error) {
	return w.repositoryWith(ctx, name, func(o *repository.Options) {
		o.Manifests = w.o.Manifests
		set(o)
	})
}

func (w *World) repositoryWith(ctx context.Context, name string, set func(*repository.Options)) (*repository.Repository, error) {
	o, ok := w.o.Repositories[name]
	if !ok {
		return nil, fmt.Errorf("repository %s is not declared", name)
	}
	o.Patient, o.HostPasswords = true, w.HostPasswords
	set(&o)
	return repository.Open(ctx, o)
}

// Lock takes the repository's lock.
func (w *World) Lock(ctx context.Context, name, runDigest string, minNumber uint64) (ports.Lock, error) {
	repo, err := w.repository(ctx, name)
	if err != nil {
		return nil, err
	}
	// The lock keeps its repository open; Find and Store open their own.
	w.mu.Lock()
	seen, alone := w.holders[name], w.unlocked
	w.mu.Unlock()
	held, err := repo.Lock().Acquire(ctx, lock.Options{Run: runDigest, MinNumber: minNumber, FindDead: true, Alone: alone, HasClusterLock: w.hasClusterLock, Seen: seen})
	if err == nil {
		return held, nil
	}
	err = errors.Join(err, repo.Close())
	return nil, noLock(name, err)
}

func (w *World) hasClusterLock() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.unlocked
}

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
func (w *World) watchHolder(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	repo, err := w.repository(ctx, name)
	if err != nil {
		return // Lock says so
	}
	defer repo.Close()
	w.mu.Lock()
	before := w.holders[name]
	w.mu.Unlock()
	if seen, err := repo.Lock().Sight(ctx, before); err == nil {
		w.mu.Lock()
		w.holders[name] = seen
		w.mu.Unlock()
	}
}

// Find looks for a manifest.
func (w *World) Find(ctx context.Context, name, id string) (state.Backup, bool, error) {
	repo, err := w.repository(ctx, name)
	if err != nil {
		return state.Backup{}, false, err
	}
	defer repo.Close()
	b, err := repo.Get(ctx, id)
	switch {
	case errors.Is(err, repoerr.ErrNotFound), errors.Is(err, repoerr.ErrManifest):
		return state.Backup{}, false, nil
	case err != nil:
		return state.Backup{}, false, err
	}
	return b, b.Problem == nil, nil
}
