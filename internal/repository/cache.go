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

// Cache holds the parts of a backup that each of its sources needs: the manifest, the list of its data, restic's
// passwords and the places of images. It is in memory only, and holds nothing that was faulty. It misses later
// changes of the storage, so it is for restores, which compare the data that they read, not for checks or removals.
// The zero value is ready, and several goroutines may use it.
type Cache struct {
	backups memo[state.Backup]
	objects memo[[]byte]
	images  memo[*restic.Streams]
}

// cacheKey names a backup, or one of its objects.
type cacheKey struct{ url, cluster, backup, objectSHA256 string }

// memo has values that are read once. Who needs one that is being read waits for it.
type memo[V any] struct {
	mu      sync.Mutex
	entries map[cacheKey]*memoEntry[V]
}

type memoEntry[V any] struct {
	turn    chan struct{}
	value   V
	isKnown bool
}

// get calls read unless the value is known. read reports whether its value may be used again.
func (m *memo[V]) get(ctx context.Context, key cacheKey, read func() (_ V, isGood bool, _ error)) (value V, err error) {
	m.mu.Lock()
	if m.entries == nil {
		m.entries = map[cacheKey]*memoEntry[V]{}
	}
	e := m.entries[key]
	if e == nil {
		e = &memoEntry[V]{turn: make(chan struct{}, 1)}
		m.entries[key] = e
	}
	m.mu.Unlock()
	select {
	case e.turn <- struct{}{}:
		defer func() { <-e.turn }()
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}
	if !e.isKnown {
		e.value, e.isKnown, err = read()
	}
	return e.value, err
}

// WithNewCache returns the repository with an empty Cache and without Manifests: it reads all that it uses, once.
// It needs no Close of its own.
func (r *Repository) WithNewCache() *Repository {
	cached := *r
	cached.opts.Cache, cached.opts.Manifests = new(Cache), nil
	return &cached
}

// Get returns one backup as List does. A manifest that is not there is ErrNotFound, one that can't be read
// ErrManifest. With a Cache, callers share the backup's lists and must not change them.
func (r *Repository) Get(ctx context.Context, id string) (state.Backup, error) {
	if r.opts.Cache == nil {
		return r.get(ctx, id)
	}
	return r.opts.Cache.backups.get(ctx, cacheKey{url: r.opts.URL, cluster: r.cluster, backup: id}, func() (state.Backup, bool, error) {
		b, err := r.get(ctx, id)
		return b, err == nil && b.Problem == nil, err
	})
}

// largestCached bounds the plain bytes of an object in a Cache.
const largestCached = 32 << 20

// openArchive decrypts and decompresses an object's own bytes.
func (r *Repository) openArchive(ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string) (io.ReadCloser, error) {
	if isCommon := o.InRestic() || layout.PlainName(o.Name) == state.DataObject; r.opts.Cache == nil || !isCommon {
		return r.decodeAnyCopy(ctx, id, o, plain, recipients)
	}
	content, err := r.opts.Cache.objects.get(ctx, cacheKey{r.opts.URL, r.cluster, id, o.SHA256}, func() ([]byte, bool, error) {
		in, err := r.decodeAnyCopy(ctx, id, o, plain, recipients)
		if err != nil {
			return nil, false, err
		}
		defer func() { _ = in.Close() }()
		content, err := io.ReadAll(io.LimitReader(in, largestCached+1))
		if len(content) > largestCached {
			err = r.refuse(repoerr.ErrDigest, o.Name+" of backup "+id+" is too long", "requeen writes no such object", "use another backup", nil)
		}
		return content, err == nil, err
	})
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(content)), nil
}
