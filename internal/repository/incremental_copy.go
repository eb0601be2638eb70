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

// copySnapshots copies all restic snapshots of the backup b from origin into r. It records damage in whichever
// repository has it.
func (r *Repository) copySnapshots(ctx context.Context, origin *Repository, b state.Backup, progress func(CopyProgress)) error {
	for _, o := range b.Stored {
		if !o.InRestic() {
			continue
		}
		h, name := snapshotRef{&b, o}, o.Snapshot.Repository
		password := origin.passwordFromIdentityOrHosts(ctx, []snapshotRef{h})
		if password == "" {
			return origin.refuse(repoerr.ErrNoIdentity, "the password of "+name+" is not available",
				"restic needs it to copy backup "+b.ID,
				"set identity in the repository block, or make sure that "+h.nodeName()+" answers", ctx.Err())
		}
		source, target := origin.resticRepository(name, password), r.resticRepository(name, password)
		reads := func(n int64) { progress(CopyProgress{Object: name, Bytes: n, Total: o.Snapshot.Added}) }
		err := source.VerifyKeyAndSnapshotFile(ctx, o.Snapshot.ID)
		if err == nil {
			err = r.copySnapshot(ctx, source, target, h, reads)
		}
		if errors.Is(err, restic.ErrDamaged) {
			sourceErr := source.VerifyAllData(ctx, o.Snapshot.ID, "", reads)
			if own := origin.recordResticDamage(ctx, name, password, sourceErr); own != nil {
				return origin.wrapResticError("reading "+name+" for backup "+b.ID, own)
			}
			// restic may have failed for a reason other than damage.
			if exit := new(restic.ExitError); errors.As(err, &exit) {
				err = cmp.Or(target.RunStructureCheck(ctx, []string{o.Snapshot.ID}), error(exit))
			}
			err = r.recordResticDamage(ctx, name, password, err)
		}
		// Both restic repositories have the same name, so a new copy can only start if the original is retired too.
		if marks, _ := target.Marks(ctx); marks.IsClosedToNewSnapshots() {
			// A failure is harmless, because a read-only source gets no new backups anyway.
			_ = source.SetMark(ctx, restic.MarkRetired, "its copy in "+r.name+" is closed")
		}
		if err != nil {
			return r.wrapResticError("copying "+name+" for backup "+b.ID, err)
		}
	}
	return nil
}

// copySnapshot copies the snapshot of h from source to target, which it creates if necessary. It then verifies the
// copy, and reads back the portion of target's files that is due today.
func (r *Repository) copySnapshot(ctx context.Context, source, target restic.Repository, h snapshotRef, reads func(int64)) error {
	marks, err := source.Marks(ctx)
	if err != nil {
		return err
	}
	if err := r.setUploadingMark(ctx, target, "a copy"); err != nil {
		return err
	}
	if marks.Has(restic.MarkPasswordExposed) || !r.takesAsIs(*h.backup) {
		if err := target.SetMark(ctx, restic.MarkPasswordExposed, "copied from a repository with other recipients"); err != nil {
			return err
		}
	}
	if err := target.CreateWithKeysOf(ctx, source); err != nil {
		return err
	}
	if err := target.CopySnapshot(ctx, source, h.object.Snapshot.ID, reads); err != nil {
		return err
	}
	if err := cmp.Or(target.RecordedDamageError(ctx), target.VerifyKeyAndSnapshotFile(ctx, h.object.Snapshot.ID)); err != nil {
		return target.MarkIfDamaged(ctx, err)
	}
	if err := r.verifyFullyIfSuspect(ctx, target); err != nil {
		return target.MarkIfDamaged(ctx, err)
	}
	return r.runOncePerDay("read "+target.Prefix, func() error {
		return target.MarkIfDamaged(ctx, r.readBackDuePortions(ctx, target, h.object.Snapshot.Repository))
	})
}

// mayPasswordBeExposed reports whether former recipients may know the password of the restic repository that an object
// refers to. It also returns true if the repository's markers can't be read.
func (r *Repository) mayPasswordBeExposed(ctx context.Context, o state.StoredObject) bool {
	marks, err := r.resticRepository(o.Snapshot.Repository, "").Marks(ctx)
	return err != nil || marks.Has(restic.MarkPasswordExposed)
}

// setObjectSnapshot makes the stored object name refer to the snapshot s. A copy needs this after it has re-encrypted a
// password object.
func (w *Writer) setObjectSnapshot(name string, s state.Snapshot) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.stored {
		if w.stored[i].Name == name {
			w.stored[i].Snapshot = s
		}
	}
}
