package restic

import (
	"context"
	"io"
	"sync"

	"github.com/requeen/requeen/internal/repository/store"
)

// maxFileCacheBytes is the maximum total size in bytes of the files that a FileCache holds.
const maxFileCacheBytes = 32 << 20

// FileCache caches the repository files that Compose has read and verified, so that the check which follows does not
// download them again. Files that Compose adds are not cached. The zero value is ready to use, and a nil *FileCache
// caches nothing.
type FileCache struct {
	mu    sync.Mutex
	files map[string][]byte // keyed by storage key
	bytes int
}

func (r *FileCache) add(key string, content []byte) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.files == nil {
		r.files = map[string][]byte{}
	}
	if r.files[key] == nil && r.bytes+len(content) <= maxFileCacheBytes {
		r.files[key] = content
		r.bytes += len(content)
	}
}

// lookup returns the cached content of a storage key, or nil if it is not cached.
func (r *FileCache) lookup(key string) []byte {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.files[key]
}

// openRangeCached opens a byte range of a file from r.FileCache, or from the store if the file is not cached.
func (r Repository) openRangeCached(
	ctx context.Context, key string, offset, length int64,
) (_ io.ReadCloser, size int64, _ error) {
	content := r.FileCache.lookup(key)
	if content == nil {
		return r.Store.OpenRange(ctx, key, offset, length)
	}
	return store.OpenBytesRange(content, offset, length)
}
