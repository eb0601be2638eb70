package restic

import (
	"context"
	"io"
	"sync"

	"github.com/requeen/requeen/internal/repository/store"
)

// mostRecent bounds the bytes in a Recent.
const mostRecent = 32 << 20

// Recent holds the files that Compose has read and compared with their names, for the check that follows it at once.
// The files that Compose adds are not among them. The zero value is ready, and nil holds nothing.
type Recent struct {
	mu    sync.Mutex
	files map[string][]byte // by their keys
	bytes int
}

func (r *Recent) add(key string, content []byte) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.files == nil {
		r.files = map[string][]byte{}
	}
	if r.files[key] == nil && r.bytes+len(content) <= mostRecent {
		r.files[key], r.bytes = content, r.bytes+len(content)
	}
}

func (r *Recent) file(key string) []byte {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.files[key]
}

// openRange is the store's OpenRange, unless the file is a recent one.
func (r Repository) openRange(ctx context.Context, key string, offset, length int64) (_ io.ReadCloser, size int64, _ error) {
	content := r.Recent.file(key)
	if content == nil {
		return r.Store.OpenRange(ctx, key, offset, length)
	}
	return store.BytesRange(content, offset, length)
}
