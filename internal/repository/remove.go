package repository

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// Remove removes a backup. Its manifest goes first, and durably: what a cut leaves is
// then no backup and can't be taken for one, and goes by calling Remove again, or by
// Sweep. A backup that is not there is no error. One that a retention policy keeps is a
// *RetainedError, and stays whole. Its shared objects go last, unless another manifest names them.
func (r *Repository) Remove(ctx context.Context, id string) error {
	return r.removeWith(ctx, id, r.store.Remove)
}

// remover removes an object of the store.
type remover func(ctx context.Context, key string) error

// RemoveWithoutRoom removes a backup where Acquire finds no room for a lock. The caller holds another
// lock, which every run takes that finds no room either. What goes makes room, though, and then another
// run could take the repository's lock: so this one takes it first, as soon as it can be had.
func (r *Repository) RemoveWithoutRoom(ctx context.Context, id string, o lock.Options) error {
	var held *lock.Held
	defer func() {
		if held != nil {
			_ = held.Release(context.WithoutCancel(ctx)) // it becomes stale by itself
		}
	}()
	return r.removeWith(ctx, id, func(ctx context.Context, key string) error {
		var err error
		if held == nil {
			held, err = r.Lock().Acquire(ctx, o)
		} else {
			err = held.Err()
		}
		if err != nil && !errors.Is(err, repoerr.ErrNoSpace) {
			return err
		}
		return r.store.Remove(ctx, key)
	})
}

// removeWith removes a backup, and its manifest once more where somebody has noted meanwhile what a check of it has
// proved: it would be listed as damaged for ever.
func (r *Repository) removeWith(ctx context.Context, id string, remove remover) error {
	r = r.uncached()
	var stored []state.StoredObject // the shared objects of a manifest that can't be read go with a Sweep
	if layout.IsBackupID(id) {
		if m, err := r.loadManifest(ctx, id, nil); err == nil {
			stored = m.backup.Stored
		}
	}
	err := r.removeAll(ctx, id, remove)
	if err != nil && !errors.Is(err, repoerr.ErrExists) {
		return err
	}
	if there, unlisted := r.store.List(ctx, r.backupKeyPrefix(id)); unlisted == nil && hasManifest(r.backupKeyPrefix(id), there) {
		err = r.removeAll(ctx, id, remove)
	}
	if err != nil {
		return err
	}
	return r.removeUnusedSharedObjects(ctx, stored, remove)
}

func (r *Repository) removeAll(ctx context.Context, id string, remove remover) error {
	if _, err := layout.ParseBackupIDTime(id); err != nil {
		return r.refuse(repoerr.ErrNotFound, "there is nothing to remove", "", "use an ID that requeen generated", err)
	}
	prefix := r.backupKeyPrefix(id)
	there, err := r.store.List(ctx, prefix)
	if err != nil {
		return repoerr.Failed(r.url, "backup "+id+" can't be listed", "The backup was not removed",
			"check read access to the repository, then run the command again", err)
	}
	if hasManifest(prefix, there) {
		err := remove(ctx, prefix+layout.ManifestName)
		if err == nil {
			err = r.store.SyncDirectory(ctx, prefix)
		}
		if errors.Is(err, store.ErrUnderRetention) {
			until := manifestKept(prefix, there)
			if until.IsZero() {
				r.noteRefused(ctx, id)
			}
			return &RetainedError{URL: r.url, ID: id, Until: until, Cause: err}
		}
		if err != nil {
			return repoerr.Failed(r.url, "the manifest of backup "+id+" can't be removed",
				"Its objects are kept, so the backup is still complete if the manifest remains",
				"check write access to the repository, then run the command again", err)
		}
	}
	_, err = r.removeIncomplete(ctx, id, remove)
	if errors.Is(err, repoerr.ErrRetained) {
		return nil // what was stored beside the manifest later goes with a Sweep
	}
	return err
}
