package repository

import (
	"bytes"
	"context"
	"io"
	"sync"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// BackupMetadataCache keeps the parts of a backup that are needed again for each of its sources: the manifest, the list
// of its data, restic's passwords and the locations of images. It lives in memory, and never keeps a failed or damaged
// read. It does not notice later changes in the storage, so it suits restores, which verify the data that they read,
// but not checks or removals. The zero value is ready to use, and is safe for concurrent use.
type BackupMetadataCache struct {
	backups            onceCache[state.Backup]
	decodedObjects     onceCache[[]byte]
	imageStreamIndexes onceCache[*restic.StreamIndex]
}

// cacheKey identifies a cached value, such as a backup or one of its objects. Fields that don't apply are empty.
type cacheKey struct{ url, cluster, backupID, objectSHA256 string }

// onceCache is a cache that loads each value only once. Concurrent callers for the same key wait for the running load.
type onceCache[V any] struct {
	mu      sync.Mutex
	entries map[cacheKey]*onceCacheEntry[V]
}

type onceCacheEntry[V any] struct {
	loadLock chan struct{} // a mutex for which callers can stop waiting when their context is done
	value    V
	isLoaded bool
}

// getOrLoad returns the cached value for key, or calls read to load it. The value is cached only if read reports
// isGood.
func (m *onceCache[V]) getOrLoad(
	ctx context.Context, key cacheKey, read func() (_ V, isGood bool, _ error),
) (value V, err error) {
	m.mu.Lock()
	if m.entries == nil {
		m.entries = map[cacheKey]*onceCacheEntry[V]{}
	}
	e := m.entries[key]
	if e == nil {
		e = &onceCacheEntry[V]{loadLock: make(chan struct{}, 1)}
		m.entries[key] = e
	}
	m.mu.Unlock()
	select {
	case e.loadLock <- struct{}{}:
		defer func() { <-e.loadLock }()
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}
	if !e.isLoaded {
		e.value, e.isLoaded, err = read()
	}
	return e.value, err
}

// WithNewCache returns a copy of the repository that has an empty Cache and reuses no answers, so it reads everything
// from the storage exactly once. The copy shares r's connection, and need not be closed.
func (r *Repository) WithNewCache() *Repository {
	cached := r.uncached()
	cached.opts.Cache, cached.opts.Reuse = new(BackupMetadataCache), ReuseConnections
	return cached
}

// GetBackup returns one backup, in the same form as List. It returns ErrNotFound if the manifest does not exist, and
// ErrManifest if it is invalid. With a Cache, the backup's slices are shared between callers, who must not modify them.
func (r *Repository) GetBackup(ctx context.Context, id string) (state.Backup, error) {
	if r.opts.Cache == nil {
		return r.get(ctx, id)
	}
	key := cacheKey{url: r.opts.URL, cluster: r.cluster, backupID: id}
	return r.opts.Cache.backups.getOrLoad(ctx, key, func() (state.Backup, bool, error) {
		b, err := r.get(ctx, id)
		return b, err == nil && b.Problem == nil, err
	})
}

// maxCachedObjectBytes is the size in bytes of the largest decoded object that a Cache holds.
const maxCachedObjectBytes = 32 << 20

// openArchiveCached returns the decrypted and decompressed content of a stored object. For an object that refers to a restic
// snapshot, that is the password archive and not the snapshot's data. Password archives and the list of a backup's data
// come from the Cache, if there is one.
func (r *Repository) openArchiveCached(
	ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string,
) (io.ReadCloser, error) {
	isCacheable := o.InRestic() || layout.NameWithoutSuffixes(o.Name) == state.DataObject
	if r.opts.Cache == nil || !isCacheable {
		return r.decodeWithFallback(ctx, id, o, plain, recipients)
	}
	key := cacheKey{r.opts.URL, r.cluster, id, o.SHA256}
	content, err := r.opts.Cache.decodedObjects.getOrLoad(ctx, key, func() ([]byte, bool, error) {
		in, err := r.decodeWithFallback(ctx, id, o, plain, recipients)
		if err != nil {
			return nil, false, err
		}
		defer func() { _ = in.Close() }()
		content, err := io.ReadAll(io.LimitReader(in, maxCachedObjectBytes+1))
		if len(content) > maxCachedObjectBytes {
			err = r.refuse(repoerr.ErrDigest, o.Name+" of backup "+id+" is too long",
				"requeen writes no such object", "use another backup", nil)
		}
		return content, err == nil, err
	})
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}
