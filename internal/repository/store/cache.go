package store

import (
	"bytes"
	"context"
	"crypto/md5"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

const (
	// listingCacheTTL is how long a cached listing is reused. A lock's heartbeat would not notice changes any sooner.
	listingCacheTTL = 10 * time.Second
	// maxCachedObjectBytes is the size of the largest object that is cached on disk. Larger objects are uploaded in
	// parts, so listings don't show their MD5.
	maxCachedObjectBytes = 5 << 20
)

// cachingStore is a Store that avoids repeated requests to a bucket during one operation. A recent listing also serves
// the prefixes below it. A small object is read from a local copy if this operation has seen the copy's MD5 in the
// bucket. A write invalidates both for its key, so every read-back reaches the bucket.
type cachingStore struct {
	Store
	dir string // holds the local copies, which are named by their MD5

	mu                   sync.Mutex
	listingsByPrefix     map[string]cachedListing // the results of List, by prefix
	nameListingsByPrefix map[string]cachedListing // the results of ListNames, by prefix
	lastSeenObjectsByKey map[string]Object        // the objects as they were last listed or read, by key
	invalidatedPrefixes  []string                 // the keys and prefixes that were written or invalidated, in order
}

// cachedListing is the cached result of a call of List or ListNames.
type cachedListing struct {
	objects                []Object
	names                  []string
	requestedAt            time.Time // when the request began, by the wall clock, which advances while the machine sleeps
	invalidationsAtRequest int       // the number of invalidations that the cache had recorded when the request began
}

// WithCache wraps a bucket's store in a cache that keeps copies of small objects in dir. It returns s itself if dir is ""
// or if s is a FileSystemStore.
func WithCache(s Store, dir string) Store {
	if _, isDirectory := As[FileSystemStore](s); isDirectory || dir == "" {
		return s
	}
	return &cachingStore{
		Store: s, dir: dir,
		listingsByPrefix: map[string]cachedListing{}, nameListingsByPrefix: map[string]cachedListing{},
		lastSeenObjectsByKey: map[string]Object{},
	}
}

func withoutCache(s Store) Store {
	if c, ok := s.(*cachingStore); ok {
		return c.Store
	}
	return s
}

// InvalidateCache invalidates what s has cached for a key or a prefix, so that the next calls reach the storage. It does nothing
// if s has no cache.
func InvalidateCache(s Store, prefix string) {
	c, ok := s.(*cachingStore)
	if !ok {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.invalidatedPrefixes = append(c.invalidatedPrefixes, prefix)
	c.forgetCachedObjects(prefix)
}

func (c *cachingStore) forgetCachedObjects(prefix string) {
	for key := range c.lastSeenObjectsByKey {
		if strings.HasPrefix(key, prefix) {
			delete(c.lastSeenObjectsByKey, key)
		}
	}
}

// RefreshCachedListing reloads the cached listing of a prefix, to serve several later calls below that prefix. It
// ignores a failure, which those calls will report. It does nothing if s has no cache.
func RefreshCachedListing(ctx context.Context, s Store, prefix string) {
	if c, ok := s.(*cachingStore); ok {
		InvalidateCache(c, prefix)
		_, _ = c.List(ctx, prefix)
	}
}

// wasInvalidatedSince reports whether anything that overlaps prefix was written or invalidated, ignoring the given
// number of earliest invalidations. The caller must hold c.mu.
func (c *cachingStore) wasInvalidatedSince(prefix string, invalidationCount int) bool {
	return slices.ContainsFunc(c.invalidatedPrefixes[invalidationCount:], func(key string) bool {
		return strings.HasPrefix(key, prefix) || strings.HasPrefix(prefix, key)
	})
}

func (c *cachingStore) isListingFresh(l cachedListing, prefix string) bool {
	return time.Since(l.requestedAt).Abs() < listingCacheTTL && !c.wasInvalidatedSince(prefix, l.invalidationsAtRequest)
}

// findCachedListing returns the objects below prefix from a cached listing that is still valid. If there is none, it
// returns false and an empty listing that is stamped with the present time, for the caller to fill.
func (c *cachingStore) findCachedListing(prefix string) (_ cachedListing, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for above, l := range c.listingsByPrefix {
		if strings.HasPrefix(prefix, above) && c.isListingFresh(l, prefix) {
			objects := lists.Filter(l.objects, func(o Object) bool { return strings.HasPrefix(o.Key, prefix) })
			return cachedListing{objects: objects}, true
		}
	}
	return cachedListing{requestedAt: time.Now().Round(0), invalidationsAtRequest: len(c.invalidatedPrefixes)}, false
}

func (c *cachingStore) List(ctx context.Context, prefix string) (_ []Object, err error) {
	l, found := c.findCachedListing(prefix)
	if found {
		return l.objects, ctx.Err()
	}
	if l.objects, err = c.Store.List(ctx, prefix); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listingsByPrefix[prefix] = l
	c.forgetCachedObjects(prefix)
	for _, o := range l.objects {
		if o.MD5 != "" && !c.wasInvalidatedSince(o.Key, l.invalidationsAtRequest) {
			c.lastSeenObjectsByKey[o.Key] = o
		}
	}
	return slices.Clone(l.objects), nil
}

func (c *cachingStore) ListNames(ctx context.Context, prefix string) (_ []string, err error) {
	l, found := c.findCachedListing(prefix)
	if found {
		firstSegment := func(o Object) string { return strings.Split(o.Key[len(prefix):], "/")[0] }
		return lists.SortedUnique(lists.Map(l.objects, firstSegment)), ctx.Err()
	}
	c.mu.Lock()
	last := c.nameListingsByPrefix[prefix]
	found = c.isListingFresh(last, prefix)
	c.mu.Unlock()
	if found {
		return slices.Clone(last.names), ctx.Err()
	}
	if l.names, err = c.Store.ListNames(ctx, prefix); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nameListingsByPrefix[prefix] = l
	return slices.Clone(l.names), nil
}

func hexMD5(content []byte) string { return fmt.Sprintf("%x", md5.Sum(content)) }

// readCachedCopy returns an object's content from its local copy, if that copy is intact and no older than the object.
// It updates the copy's modification time to mark the copy as used.
func (c *cachingStore) readCachedCopy(o Object) (_ []byte, found bool) {
	file := filepath.Join(c.dir, o.MD5)
	if info, err := os.Stat(file); err != nil || info.Size() != o.Size || info.ModTime().Before(o.Modified) {
		return nil, false
	}
	content, _ := os.ReadFile(file) // a failed read shows as a wrong digest
	return content, hexMD5(content) == o.MD5 && os.Chtimes(file, time.Time{}, time.Now()) == nil
}

func (c *cachingStore) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	in, _, err := c.OpenRange(ctx, key, 0, -1)
	return in, err
}

func (c *cachingStore) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	c.mu.Lock()
	o, changes := c.lastSeenObjectsByKey[key], len(c.invalidatedPrefixes)
	c.mu.Unlock()
	if content, found := c.readCachedCopy(o); found {
		return OpenBytesRange(content, offset, length)
	}
	in, size, err := c.Store.OpenRange(ctx, key, offset, length)
	if err != nil {
		InvalidateCache(c, key) // the object may have been deleted since it was listed
		return nil, 0, err
	}
	isWhole := offset == 0 && length < 0
	isArchive := strings.Contains(filepath.Base(key), ".tar") // an archive may hold unencrypted secrets
	if !isWhole || isArchive || size > maxCachedObjectBytes {
		return in, size, nil
	}
	defer func() { _ = in.Close() }()
	content, err := io.ReadAll(in)
	if err != nil {
		return nil, 0, err
	}
	o = Object{Size: size, MD5: hexMD5(content)}
	_ = os.WriteFile(filepath.Join(c.dir, o.MD5), content, 0o600) // if this fails, the object is downloaded again
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.wasInvalidatedSince(key, changes) {
		c.lastSeenObjectsByKey[key] = o
	}
	return OpenBytesRange(content, 0, -1)
}

// OpenBytesRange implements Store.OpenRange for an object that is held in memory.
func OpenBytesRange(content []byte, offset, length int64) (io.ReadCloser, int64, error) {
	if length < 0 {
		length = int64(len(content)) - offset
	}
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(content), offset, length)), int64(len(content)), nil
}

func (c *cachingStore) Remove(ctx context.Context, key string) error {
	defer InvalidateCache(c, key)
	return c.Store.Remove(ctx, key)
}

func (c *cachingStore) CreateOnce(ctx context.Context, key string, data []byte) error {
	defer InvalidateCache(c, key)
	return c.Store.CreateOnce(ctx, key, data)
}

func (c *cachingStore) Create(ctx context.Context, key string) (Writer, error) {
	w, err := c.Store.Create(ctx, key)
	return cachedWriter{w, c, key}, err
}

type cachedWriter struct {
	Writer
	store *cachingStore
	key   string
}

func (w cachedWriter) Commit() error {
	defer InvalidateCache(w.store, w.key)
	return w.Writer.Commit()
}
