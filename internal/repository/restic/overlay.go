package restic

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

// overlay is a store that keeps new objects in memory, and reads all others from the underlying store. It has no
// locking, so nothing may be added while it is being read.
type overlay struct {
	store.Store
	added map[string][]byte
}

type overlayWriter struct {
	bytes.Buffer
	to  overlay
	key string
}

func (w *overlayWriter) Commit() error {
	w.to.added[w.key] = w.Bytes()
	return nil
}

func (*overlayWriter) Cancel() {}

func (o overlay) Create(_ context.Context, key string) (store.Writer, error) {
	return &overlayWriter{to: o, key: key}, nil
}

func (overlay) Settle(context.Context, string) error { return nil }

func (o overlay) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	if content, has := o.added[key]; has {
		return io.NopCloser(bytes.NewReader(content)), nil
	}
	return o.Store.Open(ctx, key)
}

func (o overlay) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	content, has := o.added[key]
	if !has {
		return o.Store.OpenRange(ctx, key, offset, length)
	}
	return store.BytesRange(content, offset, length)
}

func (o overlay) List(ctx context.Context, prefix string) ([]store.Object, error) {
	list, err := o.Store.List(ctx, prefix)
	for key, content := range o.added {
		if strings.HasPrefix(key, prefix) {
			list = append(list, store.Object{Key: key, Size: int64(len(content))})
		}
	}
	slices.SortFunc(list, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	return list, err
}
