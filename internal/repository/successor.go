package repository

import (
	"cmp"
	"context"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// ManifestForSuccessor returns the manifest of an intact and trusted backup, without what holds only under its ID.
func (r *Repository) ManifestForSuccessor(ctx context.Context, id string) (state.Backup, error) {
	b, _, err := r.toCopy(ctx, r, id)
	if err == nil && !r.takesAsIs(b) {
		err = r.refuse(repoerr.ErrRecipients, "the recipients have changed since backup "+id+" was stored", "",
			"set the former recipients in the repository block, then run the command again", nil)
	}
	b.ID, b.Checked, b.Signature, b.Pinned, b.PositionByName = "", nil, nil, nil, nil
	return b, err
}

// IsSourceList reports whether a stored object is its backup's encrypted list of sources.
func (r *Repository) IsSourceList(o state.StoredObject) bool {
	return o.Name == layout.StoredFileName(state.DataObject, r.opts.Plaintext)
}

// TakeOver makes some objects of another backup in the repository a part of the writer's, as they are.
func (w *Writer) TakeOver(ctx context.Context, id string, objects []state.StoredObject) error {
	take := func(o state.StoredObject) error { return w.putAsIs(ctx, w.repo, id, o, func(CopyProgress) {}) }
	if err := cmp.Or(parallel.Map(objects, store.MaxConcurrentReads, take)...); err != nil {
		return repoerr.Failed(w.repo.url, "copying the files of backup "+id+" failed", "That backup is unchanged",
			"check access to the repository, then run the command again", err)
	}
	return nil
}
