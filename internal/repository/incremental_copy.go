package repository

import (
	"cmp"
	"context"
	"errors"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// A snapshot is copied under the same ID into a restic repository with the same name and key. One manifest is therefore
// valid in both storages, although each has its own packs and is pruned separately.

// copySnapshots copies all restic snapshots of the backup b from the repository from into r. It records damage in
// whichever repository has it.
func (r *Repository) copySnapshots(ctx context.Context, from *Repository, b state.Backup, progress func(CopyProgress)) error {
	for _, o := range b.Stored {
		if !o.InRestic() {
			continue
		}
		h, name := holder{&b, o}, o.Snapshot.Repository
		password := from.anyPassword(ctx, []holder{h})
		if password == "" {
			return from.refuse(repoerr.ErrNoIdentity, "the password of "+name+" is not at hand",
				"restic needs it to copy backup "+b.ID,
				"set identity in the repository block, or make sure that "+h.node()+" answers", ctx.Err())
		}
		source, target := from.restic(name, password), r.restic(name, password)
		reads := func(n int64) { progress(CopyProgress{Object: name, Bytes: n, Total: o.Snapshot.Added}) }
		err := source.Holds(ctx, o.Snapshot.ID)
		if err == nil {
			err = r.copySnapshot(ctx, source, target, h, reads)
		}
		if errors.Is(err, restic.ErrDamaged) {
			if own := from.markDamage(ctx, name, password, source.ReadAll(ctx, o.Snapshot.ID, "", reads)); own != nil {
				return from.resticFailed("reading "+name+" for backup "+b.ID, own)
			}
			// restic may have failed for a reason other than damage
			if exit := new(restic.ExitError); errors.As(err, &exit) {
				err = cmp.Or(target.CheckAll(ctx, []string{o.Snapshot.ID}), error(exit))
			}
			err = r.markDamage(ctx, name, password, err)
		}
		// Both restic repositories have the same name, so a new copy can only start if the original is retired too.
		if marks, _ := target.Marks(ctx); marks.IsClosed() {
			// A failure is harmless, because a read-only source gets no new backups anyway.
			_ = source.Set(ctx, restic.Retired, "its copy in "+r.name+" is closed")
		}
		if err != nil {
			return r.resticFailed("copying "+name+" for backup "+b.ID, err)
		}
	}
	return nil
}

// copySnapshot copies the snapshot of h from source to target, which it creates if necessary. It then verifies the
// copy, and reads back the portion of target's files that is due today.
func (r *Repository) copySnapshot(ctx context.Context, source, target restic.Repository, h holder, reads func(int64)) error {
	marks, err := source.Marks(ctx)
	if err != nil {
		return err
	}
	if err := r.markUpload(ctx, target, "a copy"); err != nil {
		return err
	}
	if marks.Has(restic.Foreign) || !r.takesAsIs(*h.backup) {
		if err := target.Set(ctx, restic.Foreign, "copied from a repository with other recipients"); err != nil {
			return err
		}
	}
	if err := target.BeginLike(ctx, source); err != nil {
		return err
	}
	if err := target.Copy(ctx, source, h.object.Snapshot.ID, reads); err != nil {
		return err
	}
	if err := cmp.Or(target.Damage(ctx), target.Holds(ctx, h.object.Snapshot.ID)); err != nil {
		return target.NoteDamage(ctx, err)
	}
	if err := r.readIfSuspect(ctx, target); err != nil {
		return target.NoteDamage(ctx, err)
	}
	return r.daily("read "+target.Prefix, func() error {
		return target.NoteDamage(ctx, r.readDueShares(ctx, target, h.object.Snapshot.Repository))
	})
}

// isForeign reports whether former recipients may know the password of the restic repository that an object refers to.
// It also returns true if the repository's markers can't be read.
func (r *Repository) isForeign(ctx context.Context, o state.StoredObject) bool {
	marks, err := r.restic(o.Snapshot.Repository, "").Marks(ctx)
	return err != nil || marks.Has(restic.Foreign)
}

// keepSnapshot makes the stored object name refer to the snapshot s. A copy needs this after it has re-encrypted a
// password object.
func (w *Writer) keepSnapshot(name string, s state.Snapshot) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.stored {
		if w.stored[i].Name == name {
			w.stored[i].Snapshot = s
		}
	}
}
