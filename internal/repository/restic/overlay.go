package restic

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

// memoryOverlayStore is a store that keeps new objects in memory, and reads all others from the underlying store. It
// has no locking, so nothing may be added while it is being read.
type memoryOverlayStore struct {
	store.Store
	addedObjects map[string][]byte
}

type overlayWriter struct {
	bytes.Buffer
	overlay memoryOverlayStore
	key     string
}

func (w *overlayWriter) Commit() error {
	w.overlay.addedObjects[w.key] = w.Bytes()
	return nil
}

func (*overlayWriter) Cancel() {}

func (o memoryOverlayStore) Create(_ context.Context, key string) (store.Writer, error) {
	return &overlayWriter{overlay: o, key: key}, nil
}

func (memoryOverlayStore) SyncDirectory(context.Context, string) error { return nil }

func (o memoryOverlayStore) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	if content, has := o.addedObjects[key]; has {
		return io.NopCloser(bytes.NewReader(content)), nil
	}
	return o.Store.Open(ctx, key)
}

func (o memoryOverlayStore) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	content, has := o.addedObjects[key]
	if !has {
		return o.Store.OpenRange(ctx, key, offset, length)
	}
	return store.OpenBytesRange(content, offset, length)
}

func (o memoryOverlayStore) List(ctx context.Context, prefix string) ([]store.Object, error) {
	list, err := o.Store.List(ctx, prefix)
	for key, content := range o.addedObjects {
		if strings.HasPrefix(key, prefix) {
			list = append(list, store.Object{Key: key, Size: int64(len(content))})
		}
	}
	slices.SortFunc(list, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	return list, err
}
