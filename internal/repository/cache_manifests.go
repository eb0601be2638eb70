package repository

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
)

// ManifestCache caches the manifest files that a run has read. A manifest is read again if a listing shows a different size
// or modification time. The zero value is ready to use, and is safe for concurrent use.
type ManifestCache struct {
	mu               sync.Mutex
	contentByVersion map[manifestVersion][]byte
	bytes            int
}

// manifestVersion identifies one version of a manifest file by its location, size and modification time.
type manifestVersion struct {
	url, key       string
	size, modified int64
}

const (
	// maxManifestCacheBytes is the maximum total size in bytes of the cached manifest files.
	maxManifestCacheBytes = 32 << 20
	// coarsestModTimeResolution is the coarsest resolution of modification times among the storages. A manifest that is
	// younger than this is not cached, because it could change again and keep its modification time.
	coarsestModTimeResolution = 2 * time.Second
)

// readManifestCached returns the content of a backup's manifest, from the cache if it is unchanged. listing must be a fresh
// list of the backup's objects.
func (r *Repository) readManifestCached(ctx context.Context, id string, listing []store.Object) ([]byte, error) {
	m, key := r.opts.Manifests, r.backupFileKey(id, layout.ManifestName)
	at := slices.IndexFunc(listing, func(o store.Object) bool { return o.Key == key })
	isCacheable := m != nil && at >= 0 && r.hasStableTimestamp(listing[at])
	if !isCacheable {
		return store.ReadAll(ctx, r.store, key, manifestLimit)
	}
	version := manifestVersion{r.opts.URL, key, listing[at].Size, listing[at].Modified.UnixNano()}
	m.mu.Lock()
	data := m.contentByVersion[version]
	m.mu.Unlock()
	if data != nil {
		return data, nil
	}
	data, err := store.ReadAll(ctx, r.store, key, manifestLimit)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.contentByVersion == nil {
		m.contentByVersion = map[manifestVersion][]byte{}
	}
	if err == nil && int64(len(data)) == version.size && m.bytes+len(data) <= maxManifestCacheBytes {
		m.contentByVersion[version] = data
		m.bytes += len(data)
	}
	return data, err
}

// hasStableTimestamp reports whether an object's modification time is known, and is old enough that any further write
// would change it.
func (r *Repository) hasStableTimestamp(o store.Object) bool {
	return !o.Modified.IsZero() && r.clock.Now().Sub(o.Modified) >= coarsestModTimeResolution
}
