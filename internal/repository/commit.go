package repository

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// Commit makes what was put a backup: it settles the objects, then writes the
// manifest. ID, cluster, format version, recipients, stored objects and the
// time of upload are filled in here, and it is signed where verify keys are
// declared. After an error there is no manifest, and
// Commit may be called again or the Writer aborted; only where the storage died
// between writing the manifest and taking it back may there be one, and then
// the backup is complete.
func (w *Writer) Commit(ctx context.Context, manifest state.Backup) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.repo
	if w.done || len(w.busy) > 0 {
		return r.refuse(repoerr.ErrManifest, "backup "+w.id+" can't be committed: it is already committed, "+
			"or an object is still being stored", "", "report this as a bug", nil)
	}
	key, err := r.opts.signer()
	if err != nil {
		return err
	}
	data, err := w.manifest(manifest, key)
	if err != nil {
		return r.refuse(repoerr.ErrManifest, "the manifest of backup "+w.id+" is not complete",
			"The backup could not be identified without it", "report this as a bug", err)
	}
	if err := w.commit(ctx, data); err != nil {
		return repoerr.Failed(r.url, "writing the manifest of backup "+w.id+" failed", "The backup does not exist",
			"check write access to the repository, then run the command again", err)
	}
	w.done = true
	return nil
}

func (w *Writer) commit(ctx context.Context, data []byte) error {
	r, prefix := w.repo, w.repo.backupKeyPrefix(w.id)
	if err := w.complete(ctx); err != nil {
		return err
	}
	if err := r.store.SyncDirectory(ctx, prefix); err != nil {
		return err
	}
	if len(sharedObjects(w.stored)) > 0 {
		if err := r.store.SyncDirectory(ctx, r.sharedImagesKeyPrefix()); err != nil {
			return err
		}
	}
	key := prefix + layout.ManifestName
	err := store.WriteAll(ctx, r.store, key, data)
	if err == nil {
		err = r.sameBytes(ctx, key, data)
	}
	if err == nil {
		err = r.store.SyncDirectory(ctx, prefix)
	}
	if err == nil {
		r.clearUploadingMarks(ctx, w.stored)
		return nil
	}
	if stays := w.drop(ctx, key); stays != nil {
		return repoerr.Failed(r.url, "writing the manifest of backup "+w.id+" failed, and it can't be removed either: "+stays.Error(),
			"It is unknown whether the backup exists; if requeen backup list shows it, it is complete",
			"check write access to the repository, then plan again", err)
	}
	return err
}

// complete looks once more that what was put, and nothing else of a backup, is there.
func (w *Writer) complete(ctx context.Context) error {
	return cmp.Or(parallel.Do(
		func() error { return w.lostLock(ctx, w.repo.Lock().LockedBy) },
		func() error { return w.checkOwnObjects(ctx) },
	)...)
}

func (w *Writer) checkOwnObjects(ctx context.Context) error {
	r := w.repo.uncached()
	objects, err := r.store.List(ctx, r.backupKeyPrefix(w.id))
	if err != nil {
		return err
	}
	if hasManifest(r.backupKeyPrefix(w.id), objects) {
		return r.occupied(w.id, objects)
	}
	problem, err := r.checkObjectsPresent(ctx, w.id, w.stored, objects)
	if err != nil {
		return err
	}
	if problem != nil {
		return r.refuse(repoerr.ErrDigest, problem.Text, "Something else is changing the repository", problem.Remedy, nil)
	}
	own := len(w.stored) - len(sharedObjects(w.stored))
	if objects = withoutUnrelatedFiles(r.backupKeyPrefix(w.id), objects); len(objects) != own {
		return r.refuse(repoerr.ErrIncomplete,
			fmt.Sprintf("there are %d objects under %s, but this run stored %d", len(objects), w.id, own),
			"Something else is writing to the repository",
			"find the other writer; requeen apply uploads the backup again", nil)
	}
	return nil
}

func (w *Writer) manifest(m state.Backup, key ed25519.PrivateKey) ([]byte, error) {
	var faults []error
	if m.ID != "" && m.ID != w.id {
		faults = append(faults, fmt.Errorf("it belongs to backup %s", m.ID))
	}
	if m.Cluster != "" && m.Cluster != w.repo.cluster {
		faults = append(faults, fmt.Errorf("it belongs to cluster %q", m.Cluster))
	}
	if !slices.Contains([]string{state.KindRegular, state.KindSafety, state.KindImported, state.KindQuick}, m.Kind) {
		faults = append(faults, fmt.Errorf("its kind is %q", m.Kind))
	}
	if m.TakenAt.IsZero() {
		faults = append(faults, errors.New("the time it was taken is not set"))
	}
	if m.Problem != nil {
		faults = append(faults, errors.New("it has a problem: "+m.Problem.Text))
	}
	if len(w.stored) == 0 {
		faults = append(faults, errors.New("no object was stored"))
	}
	if len(faults) > 0 {
		return nil, errors.Join(faults...)
	}
	m.ID, m.Cluster, m.FormatVersion = w.id, w.repo.cluster, minManifestFormat(w.stored)
	m.TakenAt = m.TakenAt.UTC()
	m.UploadedAt = w.repo.clock.Now().UTC()
	m.PlainStored, m.Recipients = w.repo.opts.Plaintext, w.repo.recipients.Texts
	position := func(o state.StoredObject) int { return slices.Index(m.Stored, o) }
	// Objects that are put concurrently keep the caller's order.
	slices.SortStableFunc(w.stored, func(a, b state.StoredObject) int { return position(a) - position(b) })
	m.Stored = w.stored
	return sign(m, key)
}
