package repository

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/state"
)

// maxReadBacksBytes limits the total size of the objects that a Writer keeps in memory after it has read them back.
const maxReadBacksBytes = 16 << 20

// readBacks holds the bytes that the storage has returned for the small objects of a new backup.
type readBacks struct {
	mu           sync.Mutex
	contentByKey map[string][]byte
	bytes        int64
}

func (b *readBacks) reserve(size int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bytes+size > maxReadBacksBytes {
		return false
	}
	b.bytes += size
	return true
}

func (b *readBacks) add(key string, content []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.contentByKey == nil {
		b.contentByKey = map[string][]byte{}
	}
	b.contentByKey[key] = content
}

// readBack reads a stored object and compares it. It keeps the bytes for Uncommitted if they fit.
func (w *Writer) readBack(ctx context.Context, o state.StoredObject) error {
	if o.Shared || !w.readBacks.reserve(o.Size) {
		return w.repo.checkStored(ctx, w.id, o)
	}
	content := bytes.NewBuffer(make([]byte, 0, o.Size))
	err := w.repo.copyStored(ctx, boundedWriter{content}, w.id, o)
	if err == nil {
		w.readBacks.add(w.repo.objectKey(w.id, o), content.Bytes())
	}
	return err
}

// boundedWriter fills a buffer up to its capacity, and discards the rest.
type boundedWriter struct{ *bytes.Buffer }

func (w boundedWriter) Write(p []byte) (int, error) {
	w.Buffer.Write(p[:min(len(p), w.Available())])
	return len(p), nil
}

// Uncommitted returns a repository in which the backup can be opened before Commit, from the bytes that were read back.
// So the result can go into the manifest, which is then written only once. It returns nil unless all objects are in
// memory: a large backup is committed first, because opening it takes long.
func (w *Writer) Uncommitted(ctx context.Context, manifest state.Backup) *Repository {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.repo.WithNewCache()
	w.readBacks.mu.Lock()
	r.readBacksByKey = maps.Clone(w.readBacks.contentByKey)
	w.readBacks.mu.Unlock()
	if slices.ContainsFunc(w.stored, func(o state.StoredObject) bool { return r.readBacksByKey[r.objectKey(w.id, o)] == nil }) {
		return nil
	}
	manifest.Stored = slices.Clone(w.stored)
	manifest.PlainStored, manifest.Recipients = r.opts.Plaintext, r.recipients.Texts
	key := cacheKey{url: r.opts.URL, cluster: r.cluster, backupID: w.id}
	if _, err := r.opts.Cache.backups.getOrLoad(ctx, key, func() (state.Backup, bool, error) { return manifest, true, nil }); err != nil {
		return nil
	}
	return r
}
