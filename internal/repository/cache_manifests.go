package repository

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// manifestCache caches the manifests that a run has decoded. A manifest is read again if a listing shows a different size
// or modification time, and decoded again if its bytes differ. Listings share the sources of a cached manifest, so callers
// must copy Backup.Data before they change it. The zero value is ready to use, and is safe for concurrent use.
type manifestCache struct {
	mu               sync.Mutex
	digestByVersion  map[manifestVersion][sha256.Size]byte
	manifestByInputs map[manifestInputs]*decodedManifest
	bytes            int
	lastIndex        atomic.Pointer[map[string]int]
}

// manifestVersion identifies one version of a manifest file by its location, size and modification time. The zero value
// stands for a file whose version is unknown.
type manifestVersion struct {
	url, key       string
	size, modified int64
}

// manifestInputs are all that decoding and checking a manifest depend on.
type manifestInputs struct {
	cluster, id, verifyKeys string
	digest                  [sha256.Size]byte
}

// decodedManifest is a valid manifest in today's form. It never changes.
type decodedManifest struct {
	backup state.Backup
	forged string // why its signature does not hold
}

const (
	// maxManifestCacheBytes is the maximum total size in bytes of the files whose manifests are cached. A cached manifest
	// takes no memory of its own while an observation has it.
	maxManifestCacheBytes = 256 << 20
	// coarsestModTimeResolution is the coarsest resolution of modification times among the storages. A manifest that is
	// younger than this is always read, because it could change again and keep its modification time.
	coarsestModTimeResolution = 2 * time.Second
)

// loadManifest returns a backup's manifest, from the cache if it is unchanged. listing must be a fresh list of the backup's
// objects.
func (r *Repository) loadManifest(ctx context.Context, id string, listing []store.Object) (*decodedManifest, error) {
	cache, key := r.manifests(), r.backupFileKey(id, layout.ManifestName)
	inputs := manifestInputs{cluster: r.cluster, id: id, verifyKeys: strings.Join(r.opts.VerifyKeys, "\n")}
	version := r.listedVersion(key, listing)
	if m := cache.findVersion(version, inputs); m != nil {
		return m, nil
	}
	data, err := store.ReadAll(ctx, r.store, key, manifestLimit)
	switch {
	case errors.Is(err, repoerr.ErrTooLong), errors.Is(err, fs.ErrNotExist):
		return nil, err
	case err != nil:
		return nil, &unread{err}
	case cache == nil:
		return r.decodeAndCheckManifest(id, data)
	}
	inputs.digest = sha256.Sum256(data)
	m := cache.find(inputs)
	if m == nil {
		if m, err = r.decodeAndCheckManifest(id, data); err != nil {
			return nil, err
		}
	}
	return cache.add(version, inputs, m, len(data)), nil
}

func (r *Repository) decodeAndCheckManifest(id string, data []byte) (*decodedManifest, error) {
	b, forged, err := r.decodeManifest(data)
	if err != nil {
		return nil, err
	}
	if err := checkManifest(b, id, r.cluster); err != nil {
		return nil, err
	}
	b.Migrate()
	r.manifests().indexSources(&b)
	return &decodedManifest{backup: b, forged: forged}, nil
}

// indexSources gives a backup the previous backup's index if that fits, and else a new one. Most backups have the same
// sources, and a lookup in each of them is faster when they share one map. c may be nil.
func (c *manifestCache) indexSources(b *state.Backup) {
	if c == nil {
		b.IndexSources()
		return
	}
	if last := c.lastIndex.Load(); last != nil && isIndexOf(*last, b.Data) {
		b.PositionByName = *last
		return
	}
	if b.IndexSources(); b.PositionByName != nil {
		c.lastIndex.Store(new(b.PositionByName))
	}
}

func isIndexOf(positionByName map[string]int, sources []state.BackupData) bool {
	for i := range sources {
		if at, isIndexed := positionByName[sources[i].Name]; !isIndexed || at != i {
			return false
		}
	}
	return len(positionByName) == len(sources)
}

// backupForListing returns the backup with its own copies of what a listing changes, and of the objects that it protects
// from removal.
func (m *decodedManifest) backupForListing() state.Backup {
	b := m.backup
	b.Stored, b.Suspect, b.Containers = slices.Clone(b.Stored), slices.Clone(b.Suspect), slices.Clone(b.Containers)
	b.Data = slices.Clip(b.Data)
	if b.Checked != nil {
		b.Checked = new(*b.Checked)
	}
	return b
}

// listedVersion returns the version of a file in a listing, or the zero value if the file must be read in any case.
func (r *Repository) listedVersion(key string, listing []store.Object) manifestVersion {
	at := slices.IndexFunc(listing, func(o store.Object) bool { return o.Key == key })
	if r.opts.Reuse < ReuseAnswers || at < 0 || !r.hasStableTimestamp(listing[at]) {
		return manifestVersion{}
	}
	return manifestVersion{r.opts.URL, key, listing[at].Size, listing[at].Modified.UnixNano()}
}

// findVersion returns the manifest that was read from a version of its file, or nil. c may be nil.
func (c *manifestCache) findVersion(version manifestVersion, inputs manifestInputs) *decodedManifest {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	digest, wasRead := c.digestByVersion[version]
	if !wasRead {
		return nil
	}
	inputs.digest = digest
	return c.manifestByInputs[inputs]
}

func (c *manifestCache) find(inputs manifestInputs) *decodedManifest {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.manifestByInputs[inputs]
}

// add caches a manifest that was read from a file of the given size. It returns the cached one, which is another if two
// listings have decoded the same bytes at once.
func (c *manifestCache) add(version manifestVersion, inputs manifestInputs, m *decodedManifest, size int) *decodedManifest {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.manifestByInputs == nil {
		c.digestByVersion = map[manifestVersion][sha256.Size]byte{}
		c.manifestByInputs = map[manifestInputs]*decodedManifest{}
	}
	if c.manifestByInputs[inputs] == nil {
		if c.bytes+size > maxManifestCacheBytes {
			return m
		}
		c.manifestByInputs[inputs] = m
		c.bytes += size
	}
	if version != (manifestVersion{}) && version.size == int64(size) {
		c.digestByVersion[version] = inputs.digest
	}
	return c.manifestByInputs[inputs]
}

// hasStableTimestamp reports whether an object's modification time is known, and is old enough that any further write
// would change it.
func (r *Repository) hasStableTimestamp(o store.Object) bool {
	return !o.Modified.IsZero() && r.clock.Now().Sub(o.Modified) >= coarsestModTimeResolution
}
