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
	// listingLife is how long a cached listing is reused. A lock's heartbeat would not notice changes any sooner.
	listingLife = 10 * time.Second
	// largestCopy is the size of the largest object that is cached on disk. Larger objects are uploaded in parts, so
	// listings don't show their MD5.
	largestCopy = 5 << 20
)

// cached is a Store that avoids repeated requests to a bucket during one operation. A recent listing also serves the
// prefixes below it. A small object is read from a local copy if this operation has seen the copy's MD5 in the bucket.
// A write invalidates both for its key, so every read-back reaches the bucket.
type cached struct {
	Store
	dir string // holds the local copies, which are named by their MD5

	mu       sync.Mutex
	listings map[string]listing // the results of List, by prefix
	names    map[string]listing // the results of Names, by prefix
	objects  map[string]Object  // the objects as they were last listed or read, by key
	changes  []string           // the keys and prefixes that were written or invalidated, in order
}

// listing is the cached result of a call of List or Names.
type listing struct {
	objects []Object
	names   []string
	began   time.Time // when the request began, by the wall clock, which advances while the machine sleeps
	changes int       // the number of invalidations that the cache had recorded when the request began
}

// Cached wraps a bucket's store in a cache that keeps copies of small objects in dir. It returns s itself if dir is ""
// or if s is a Directory.
func Cached(s Store, dir string) Store {
	if _, isDirectory := As[Directory](s); isDirectory || dir == "" {
		return s
	}
	return &cached{
		Store: s, dir: dir,
		listings: map[string]listing{}, names: map[string]listing{}, objects: map[string]Object{},
	}
}

func uncached(s Store) Store {
	if c, ok := s.(*cached); ok {
		return c.Store
	}
	return s
}

// Forget invalidates what s has cached for a key or a prefix, so that the next calls reach the storage. It does nothing
// if s has no cache.
func Forget(s Store, prefix string) {
	c, ok := s.(*cached)
	if !ok {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes = append(c.changes, prefix)
	c.dropObjects(prefix)
}

func (c *cached) dropObjects(prefix string) {
	for key := range c.objects {
		if strings.HasPrefix(key, prefix) {
			delete(c.objects, key)
		}
	}
}

// Refresh reloads the cached listing of a prefix, to serve several later calls below that prefix. It ignores a failure,
// which those calls will report. It does nothing if s has no cache.
func Refresh(ctx context.Context, s Store, prefix string) {
	if c, ok := s.(*cached); ok {
		Forget(c, prefix)
		_, _ = c.List(ctx, prefix)
	}
}

// hasChanged reports whether anything that overlaps prefix was written or invalidated, ignoring the given number of
// earliest invalidations. The caller must hold c.mu.
func (c *cached) hasChanged(prefix string, after int) bool {
	return slices.ContainsFunc(c.changes[after:], func(key string) bool {
		return strings.HasPrefix(key, prefix) || strings.HasPrefix(prefix, key)
	})
}

func (c *cached) isValid(l listing, prefix string) bool {
	return time.Since(l.began).Abs() < listingLife && !c.hasChanged(prefix, l.changes)
}

// recent returns the objects below prefix from a cached listing that is still valid. If there is none, it returns false
// and an empty listing that is stamped with the present time, for the caller to fill.
func (c *cached) recent(prefix string) (_ listing, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for above, l := range c.listings {
		if strings.HasPrefix(prefix, above) && c.isValid(l, prefix) {
			objects := lists.Filter(l.objects, func(o Object) bool { return strings.HasPrefix(o.Key, prefix) })
			return listing{objects: objects}, true
		}
	}
	return listing{began: time.Now().Round(0), changes: len(c.changes)}, false
}

func (c *cached) List(ctx context.Context, prefix string) (_ []Object, err error) {
	l, found := c.recent(prefix)
	if found {
		return l.objects, ctx.Err()
	}
	if l.objects, err = c.Store.List(ctx, prefix); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listings[prefix] = l
	c.dropObjects(prefix)
	for _, o := range l.objects {
		if o.MD5 != "" && !c.hasChanged(o.Key, l.changes) {
			c.objects[o.Key] = o
		}
	}
	return slices.Clone(l.objects), nil
}

func (c *cached) Names(ctx context.Context, prefix string) (_ []string, err error) {
	l, found := c.recent(prefix)
	if found {
		firstSegment := func(o Object) string { return strings.Split(o.Key[len(prefix):], "/")[0] }
		return lists.Set(lists.Map(l.objects, firstSegment)), ctx.Err()
	}
	c.mu.Lock()
	last := c.names[prefix]
	found = c.isValid(last, prefix)
	c.mu.Unlock()
	if found {
		return slices.Clone(last.names), ctx.Err()
	}
	if l.names, err = c.Store.Names(ctx, prefix); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names[prefix] = l
	return slices.Clone(l.names), nil
}

func md5Of(content []byte) string { return fmt.Sprintf("%x", md5.Sum(content)) }

// readCopy returns an object's content from its local copy, if that copy is intact and no older than the object. It
// updates the copy's modification time to mark the copy as used.
func (c *cached) readCopy(o Object) (_ []byte, found bool) {
	file := filepath.Join(c.dir, o.MD5)
	if info, err := os.Stat(file); err != nil || info.Size() != o.Size || info.ModTime().Before(o.Modified) {
		return nil, false
	}
	content, _ := os.ReadFile(file) // a failed read shows as a wrong digest
	return content, md5Of(content) == o.MD5 && os.Chtimes(file, time.Time{}, time.Now()) == nil
}

func (c *cached) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	in, _, err := c.OpenRange(ctx, key, 0, -1)
	return in, err
}

func (c *cached) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	c.mu.Lock()
	o, changes := c.objects[key], len(c.changes)
	c.mu.Unlock()
	if content, found := c.readCopy(o); found {
		return BytesRange(content, offset, length)
	}
	in, size, err := c.Store.OpenRange(ctx, key, offset, length)
	if err != nil {
		Forget(c, key) // the object may have been deleted since it was listed
		return nil, 0, err
	}
	isWhole := offset == 0 && length < 0
	isArchive := strings.Contains(filepath.Base(key), ".tar") // an archive may hold unencrypted secrets
	if !isWhole || isArchive || size > largestCopy {
		return in, size, nil
	}
	defer func() { _ = in.Close() }()
	content, err := io.ReadAll(in)
	if err != nil {
		return nil, 0, err
	}
	o = Object{Size: size, MD5: md5Of(content)}
	_ = os.WriteFile(filepath.Join(c.dir, o.MD5), content, 0o600) // if this fails, the object is downloaded again
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.hasChanged(key, changes) {
		c.objects[key] = o
	}
	return BytesRange(content, 0, -1)
}

// BytesRange implements Store.OpenRange for an object that is held in memory.
func BytesRange(content []byte, offset, length int64) (io.ReadCloser, int64, error) {
	if length < 0 {
		length = int64(len(content)) - offset
	}
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(content), offset, length)), int64(len(content)), nil
}

func (c *cached) Remove(ctx context.Context, key string) error {
	defer Forget(c, key)
	return c.Store.Remove(ctx, key)
}

func (c *cached) CreateOnce(ctx context.Context, key string, data []byte) error {
	defer Forget(c, key)
	return c.Store.CreateOnce(ctx, key, data)
}

func (c *cached) Create(ctx context.Context, key string) (Writer, error) {
	w, err := c.Store.Create(ctx, key)
	return cachedWriter{w, c, key}, err
}

type cachedWriter struct {
	Writer
	store *cached
	key   string
}

func (w cachedWriter) Commit() error {
	defer Forget(w.store, w.key)
	return w.Writer.Commit()
}
