package restic

import (
	"context"
	"io"
	"sync"

	"github.com/requeen/requeen/internal/repository/store"
)

// mostRecent is the maximum total size in bytes of the files that a Recent caches.
const mostRecent = 32 << 20

// Recent caches the repository files that Compose has read and verified, so that the check which follows does not
// download them again. Files that Compose adds are not cached. The zero value is ready to use, and a nil *Recent caches
// nothing.
type Recent struct {
	mu    sync.Mutex
	files map[string][]byte // keyed by storage key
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
		r.files[key] = content
		r.bytes += len(content)
	}
}

// file returns the cached content of a storage key, or nil if it is not cached.
func (r *Recent) file(key string) []byte {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.files[key]
}

// openRange opens a byte range of a file from the cache r.Recent, or from the store if the file is not cached.
func (r Repository) openRange(ctx context.Context, key string, offset, length int64) (_ io.ReadCloser, size int64, _ error) {
	content := r.Recent.file(key)
	if content == nil {
		return r.Store.OpenRange(ctx, key, offset, length)
	}
	return store.BytesRange(content, offset, length)
}
