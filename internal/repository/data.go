package repository

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// PutAhead stores an archive under the ID of a backup that is still to be made, in place
// of what a cut earlier try left of it. Several may be stored side by side. Continue reads
// them back, when nobody is down for them any more, and makes them a part of the backup;
// without that they are leftovers of a cut upload. It ends with its context, also where the
// storage hangs: services may be at rest for it.
func (r *Repository) PutAhead(ctx context.Context, id, name string, src io.Reader, progress func(int64)) (state.StoredObject, error) {
	return r.putAheadUnlessHung(ctx, id, name, false, src, progress)
}

func (r *Repository) putAheadUnlessHung(
	ctx context.Context, id, name string, isUniqueName bool, src io.Reader, progress func(int64),
) (state.StoredObject, error) {
	stored, err := wait.UnlessHung(ctx, func() (state.StoredObject, error) { return r.putAhead(ctx, id, name, isUniqueName, src, progress) }, nil)
	if err != nil {
		return stored, repoerr.Failed(r.url, "storing "+name+" of backup "+id+" failed", "No backup holds this data",
			"check the source's host and the repository, then run the command again", err)
	}
	return stored, nil
}

func (r *Repository) putAhead(ctx context.Context, id, name string, isUniqueName bool, src io.Reader, progress func(int64)) (state.StoredObject, error) {
	w, there, err := r.writer(ctx, id)
	if err != nil {
		return state.StoredObject{}, err
	}
	w.later, w.hasUniqueNames = true, isUniqueName
	key := r.backupFileKey(id, layout.StoredFileName(name, r.opts.Plaintext))
	for _, o := range there {
		if o.Key == key {
			if err := w.overtaken(ctx); err != nil { // The listing may be the view's.
				return state.StoredObject{}, err
			}
			if err := r.store.Remove(ctx, key); err != nil {
				return state.StoredObject{}, r.notRemoved(id, err)
			}
		}
	}
	return w.Put(ctx, name, src, progress)
}

// Continue is Create for a backup of which objects were stored ahead: they are a part of
// it, each as it was stored, and what else lies under its ID is removed. Abort leaves
// them, so that the backup can be tried again.
func (r *Repository) Continue(ctx context.Context, id string, ahead []state.StoredObject) (*Writer, error) {
	w, there, err := r.writer(ctx, id)
	if err != nil {
		return nil, err
	}
	w.ahead, w.stored = ahead, slices.Clone(ahead)
	if len(w.others(there)) > 0 && store.IsCached(r.store) { // They are removed only if the storage confirms them.
		if _, there, err = r.uncached().writer(ctx, id); err != nil {
			return nil, err
		}
	}
	if err := w.removeOthers(ctx, there); err != nil {
		return nil, err
	}
	problem, err := r.checkObjectsPresent(ctx, id, ahead, there)
	if err != nil {
		return nil, repoerr.Failed(r.url, "it can't be listed", "No backup can be stored there",
			"check read access to the repository, then run the command again", err)
	}
	if problem != nil {
		return nil, r.refuse(repoerr.ErrDigest, problem.Text, "The application data that was stored is gone",
			problem.Remedy, nil)
	}
	verify := func(o state.StoredObject) error {
		return cmp.Or(parallel.Do(
			func() error { return w.readAheadBack(ctx, o) },
			func() error { return r.verifyUncommittedSnapshot(ctx, o) },
		)...)
	}
	isArchive := func(o state.StoredObject) bool { return !o.InRestic() }
	for _, o := range lists.Filter(ahead, isArchive) { // One at a time, because each reports its own progress.
		if err := w.readAheadBack(ctx, o); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(parallel.Map(lists.Filter(ahead, state.StoredObject.InRestic), store.MaxConcurrentRequests, verify)...); err != nil {
		return nil, err
	}
	return w, nil
}

// readAheadBack verifies an object that was stored ahead.
func (w *Writer) readAheadBack(ctx context.Context, o state.StoredObject) error {
	if o.Shared { // PutSharedImage or ReuseIntactSharedImage has read it back
		return nil
	}
	err := w.readBack(ctx, o)
	if errors.Is(err, fs.ErrNotExist) { // The view has listed it.
		return w.repo.refuse(repoerr.ErrDigest, o.Name+" is missing", "The application data that was stored is gone",
			"find out what changed the repository", nil)
	}
	if err != nil {
		return repoerr.Failed(w.repo.url, "reading "+o.Name+" of backup "+w.id+" back failed",
			"The backup does not exist", "check read access to the repository, then run the command again", err)
	}
	return nil
}

// writer is one of a backup that has no manifest, with what lies under its ID.
func (r *Repository) writer(ctx context.Context, id string) (*Writer, []store.Object, error) {
	if _, err := layout.ParseBackupIDTime(id); err != nil {
		return nil, nil, r.refuse(repoerr.ErrManifest, "a backup can't be stored under this ID", "",
			"use an ID that requeen generated", err)
	}
	if r.isReadOnly() {
		return nil, nil, r.refuse(repoerr.ErrRecipients, "neither recipients nor plaintext is set",
			"requeen never stores a cluster's keys unencrypted unless plaintext is set",
			"set recipients in the repository block", nil)
	}
	if _, err := r.opts.signer(); err != nil {
		return nil, nil, err
	}
	there, err := r.store.List(ctx, r.backupKeyPrefix(id))
	if err != nil {
		return nil, nil, repoerr.Failed(r.url, "it can't be listed", "No backup can be stored there",
			"check read access to the repository, then run the command again", err)
	}
	if hasManifest(r.backupKeyPrefix(id), there) {
		return nil, nil, r.occupied(id, there)
	}
	_, locked, err := r.Lock().RecentlyLockedBy(ctx)
	if err != nil {
		return nil, nil, repoerr.Failed(r.url, "its lock can't be read", "Another run may be storing the same backup",
			"check read access to the repository, then run the command again", err)
	}
	return &Writer{repo: r, id: id, busy: map[string]bool{}, locked: locked}, there, nil
}

// removeOthers removes what lies under the ID and was not stored ahead.
func (w *Writer) removeOthers(ctx context.Context, there []store.Object) error {
	for _, o := range w.others(there) {
		if err := w.repo.store.Remove(ctx, o.Key); err != nil {
			return w.repo.notRemoved(w.id, err)
		}
	}
	return nil
}

func (w *Writer) others(there []store.Object) []store.Object {
	return lists.Filter(withoutUnrelatedFiles(w.repo.backupKeyPrefix(w.id), there), func(o store.Object) bool {
		return !slices.ContainsFunc(w.ahead, func(a state.StoredObject) bool { return w.repo.objectKey(w.id, a) == o.Key })
	})
}
