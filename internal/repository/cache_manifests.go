package repository

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
)

// Manifests holds the manifests that a run has read. One is read again when a listing shows another size or time.
// The zero value is ready, and several goroutines may use it.
type Manifests struct {
	mu    sync.Mutex
	known map[manifestVersion][]byte
	bytes int
}

type manifestVersion struct {
	url, key       string
	size, modified int64
}

const (
	// mostManifests bounds the bytes in Manifests.
	mostManifests = 32 << 20
	// timeStep is the coarsest step of a storage's times. A younger manifest could change again and keep its time.
	timeStep = 2 * time.Second
)

// readManifest returns the bytes of a manifest. there is a new listing of its backup.
func (r *Repository) readManifest(ctx context.Context, id string, there []store.Object) ([]byte, error) {
	m, key := r.opts.Manifests, r.key(id, layout.ManifestName)
	at := slices.IndexFunc(there, func(o store.Object) bool { return o.Key == key })
	if m == nil || at < 0 || there[at].Modified.IsZero() || r.clock.Now().Sub(there[at].Modified) < timeStep {
		return store.ReadAll(ctx, r.store, key, manifestLimit)
	}
	version := manifestVersion{r.opts.URL, key, there[at].Size, there[at].Modified.UnixNano()}
	m.mu.Lock()
	data := m.known[version]
	m.mu.Unlock()
	if data != nil {
		return data, nil
	}
	data, err := store.ReadAll(ctx, r.store, key, manifestLimit)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.known == nil {
		m.known = map[manifestVersion][]byte{}
	}
	if err == nil && int64(len(data)) == version.size && m.bytes+len(data) <= mostManifests {
		m.known[version], m.bytes = data, m.bytes+len(data)
	}
	return data, err
}
