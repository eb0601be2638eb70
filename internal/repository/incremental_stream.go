package repository

import (
	"context"
	"io"

	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// OpenSourceTarStream returns a source's tar archive, like OpenSource. If restic stores the source as one tar stream,
// OpenSourceTarStream reads it without running restic, and the reader also has a Skip method. Unlike those of
// OpenSource, that reader's errors have no remedy for the user, and record no damage.
func (r *Repository) OpenSourceTarStream(ctx context.Context, id string, d state.BackupData) (io.ReadCloser, error) {
	b, o, err := r.object(ctx, id, d.Object)
	if err != nil {
		return nil, err
	}
	if !isStoredAsTarStream(o, d) {
		return r.OpenSource(ctx, id, d)
	}
	password, err := r.resticPasswordWithFallback(ctx, id, o, b.PlainStored, b.Recipients)
	if err != nil {
		return nil, err
	}
	repo := r.resticRepository(o.Snapshot.Repository, password)
	key := cacheKey{r.opts.URL, r.cluster, id, o.SHA256}
	cache := r.opts.Cache
	if cache == nil { // Caching is off, so the index lasts only for this call.
		cache = new(BackupMetadataCache)
	}
	streams, err := cache.imageStreamIndexes.getOrLoad(ctx, key, func() (*restic.StreamIndex, bool, error) {
		var folders []string
		for _, held := range b.Data {
			if held.Object == o.Name && isStoredAsTarStream(o, held) {
				folders = append(folders, held.Folder)
			}
		}
		streams, err := repo.LocateStreams(ctx, o.Snapshot.ID, folders)
		return streams, err == nil, err
	})
	if err != nil {
		return nil, err
	}
	stream, err := streams.OpenFolderTar(ctx, repo, d.Folder)
	if err != nil {
		return nil, err
	}
	return stream, nil
}

// isStoredAsTarStream reports whether the restic snapshot of o stores the source d as a single tar archive, which
// contains nothing else.
func isStoredAsTarStream(o state.StoredObject, d state.BackupData) bool {
	isWholeArchive := d.Dump == nil && d.Inside == nil
	return o.InRestic() && o.Snapshot.Of(d).Stream && isWholeArchive
}
