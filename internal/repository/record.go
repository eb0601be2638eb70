package repository

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/requeen/requeen/internal/base/jsonlimit"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// errManifestFromOtherVersion reports a manifest that this version of requeen can't re-encode byte for byte, and
// therefore must not rewrite.
var errManifestFromOtherVersion = errors.New("it was written by another version of requeen, and is left as it is")

// updateManifestCheckResults updates the check results in a backup's manifest by applying change, which reports whether it
// has modified anything. The fields from the backup's creation and the signature stay the same. The manifest is
// replaced atomically: a concurrent reader sees the old or the new one, and after an error the old one remains.
//
// Two processes may do this at once, and the later write would undo the earlier one. Each process therefore stores its
// results in a note next to the manifest, before it reads the manifest for rewriting. After writing it lists the notes,
// and if there is a new one, it writes the manifest again with that note's results.
func (r *Repository) updateManifestCheckResults(ctx context.Context, id string, change func(*state.Backup) bool) error {
	if err := r.opts.writeRefusal(); err != nil {
		return err
	}
	w := manifestChecksUpdate{repo: r.uncached(), backupID: id, change: change}
	again, err := w.writeNoteIfChanged(ctx)
	for again && err == nil {
		again, err = w.rewriteManifest(ctx)
	}
	if err == nil {
		return nil
	}
	w.removeOwnNote(ctx)
	return repoerr.Failed(r.url, "the manifest of backup "+id+" can't be changed",
		"The manifest is unchanged, so the status command will not show the result",
		"check write access to the repository, then verify the backup again", err)
}

// manifestChecksUpdate holds the state of one update of the check results in a backup's manifest.
type manifestChecksUpdate struct {
	repo        *Repository
	backupID    string
	change      func(*state.Backup) bool
	listing     []store.Object // the backup's objects, as listed just before the manifest was last read
	noteKey     string         // the key of this update's note, or "" if none is written yet
	noteContent []byte         // the content of this update's note
}

// writeNoteIfChanged stores this update's note if the change modifies the manifest, and reports whether it does.
func (w *manifestChecksUpdate) writeNoteIfChanged(ctx context.Context) (changed bool, err error) {
	_, c, changed, err := w.readAndApplyChange(ctx)
	if err != nil || !changed {
		return false, err
	}
	return true, w.writeCheckResultsNote(ctx, c)
}

// readAndApplyChange returns the manifest with the notes of other processes and w.change applied. It also returns the
// resulting check results for this update's note, and whether w.change has modified anything.
func (w *manifestChecksUpdate) readAndApplyChange(ctx context.Context) (m state.Backup, c laterChecks, changed bool, err error) {
	if w.listing, err = w.repo.store.List(ctx, w.repo.backupKeyPrefix(w.backupID)); err != nil {
		return m, c, false, err
	}
	data, err := store.ReadAll(ctx, w.repo.store, w.repo.backupFileKey(w.backupID, layout.ManifestName), manifestLimit)
	if err == nil {
		err = jsonlimit.Unmarshal(data, &m)
	}
	if err != nil {
		return m, c, false, err
	}
	if same, err := encodeManifest(m); err != nil || !bytes.Equal(same, data) {
		return m, c, false, errors.Join(err, errManifestFromOtherVersion)
	}
	others := slices.DeleteFunc(slices.Clone(w.listing), func(o store.Object) bool { return o.Key == w.noteKey })
	if c.TakenBack, err = w.repo.addChecks(ctx, &m, w.backupID, others); err != nil {
		return m, c, false, err
	}
	damage := foundDamage(&m)
	changed = w.change(&m)
	if !damage.IsZero() && foundDamage(&m).IsZero() {
		c.TakenBack = damage
	}
	c.OpenedAt, c.Checked = m.OpenedAt, m.Checked
	return m, c, changed, nil
}

// writeCheckResultsNote stores the check results in a note that is newer than all existing ones. It does nothing if this update's
// previous note has the same content.
func (w *manifestChecksUpdate) writeCheckResultsNote(ctx context.Context, c laterChecks) error {
	text, err := c.encode()
	if err != nil || bytes.Equal(text, w.noteContent) {
		return err
	}
	w.noteKey = w.repo.backupFileKey(w.backupID, w.repo.newNote(w.backupID, w.listing))
	w.noteContent = text
	return store.WriteAll(ctx, w.repo.store, w.noteKey, text)
}

// rewriteManifest rewrites the manifest, and reports whether it must be called again because another process has added
// a note since the manifest was read. If the storage forbids replacing the manifest, it stores all results in a note
// instead.
func (w *manifestChecksUpdate) rewriteManifest(ctx context.Context) (again bool, err error) {
	prefix := w.repo.backupKeyPrefix(w.backupID)
	m, c, _, err := w.readAndApplyChange(ctx)
	if err != nil {
		return false, err
	}
	data, err := encodeManifest(m)
	if err == nil {
		err = store.WriteAll(ctx, w.repo.store, prefix+layout.ManifestName, data)
	}
	isReplacementDeclined := errors.Is(err, store.ErrChangeDeclined)
	if isReplacementDeclined {
		err = w.writeCheckResultsNote(ctx, c)
	}
	if err != nil {
		return false, err
	}
	now, err := w.repo.store.List(ctx, prefix)
	wasRemovedMeanwhile := err == nil && w.repo.listsAnyObjectOfBackup(w.listing, m) && !w.repo.listsAnyObjectOfBackup(now, m)
	if wasRemovedMeanwhile { // the manifest that was just written must not revive the backup
		err = errors.Join(w.repo.store.Remove(ctx, prefix+layout.ManifestName), fs.ErrNotExist)
	}
	if err != nil {
		return false, err
	}
	for _, o := range notes(prefix, now) {
		known := slices.ContainsFunc(w.listing, func(t store.Object) bool { return t.Key == o.Key })
		if !known && o.Key != w.noteKey {
			return true, nil
		}
	}
	if err := w.repo.store.SyncDirectory(ctx, prefix); err != nil || isReplacementDeclined {
		return false, err
	}
	w.repo.dropNotes(ctx, prefix, now, w.noteKey)
	return false, nil
}

// removeOwnNote removes the note of a failed update. It also removes the backup's directory if that is now empty,
// because the backup was deleted.
func (w *manifestChecksUpdate) removeOwnNote(ctx context.Context) {
	if w.noteKey == "" {
		return
	}
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	if w.repo.store.Remove(ctx, w.noteKey) == nil {
		_ = w.repo.store.RemoveEmptyDirectory(ctx, w.repo.backupKeyPrefix(w.backupID))
	}
}

// listsAnyObjectOfBackup reports whether listing contains at least one of the backup's stored objects.
func (r *Repository) listsAnyObjectOfBackup(listing []store.Object, b state.Backup) bool {
	return slices.ContainsFunc(b.Stored, func(o state.StoredObject) bool {
		return slices.ContainsFunc(listing, func(t store.Object) bool { return t.Key == r.backupFileKey(b.ID, o.Name) })
	})
}
