package store

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

const (
	// maxMemoryCopiesBytes limits the total size of the copies that a view holds in memory.
	maxMemoryCopiesBytes = 32 << 20
	// maxCachedObjectBytes is the size of the largest object that is copied. It admits restic's packs of directories.
	maxCachedObjectBytes = 20 << 20
	// maxCheckedObjectBytes replaces that limit for an uncached read. Most larger objects are read only to check them.
	maxCheckedObjectBytes = 256 << 10
)

// mayCopy reports whether the view may keep a copy of an object. An archive may hold unencrypted secrets.
func (s viewStore) mayCopy(key string) bool {
	return s.policy != nil && !strings.Contains(path.Base(key), ".tar")
}

func (s viewStore) maxCopyBytes() int64 {
	if s.isCached {
		return maxCachedObjectBytes
	}
	return maxCheckedObjectBytes
}

// objectCopy is the content of an object, as this command has read it.
type objectCopy struct {
	content     []byte
	md5         string
	isImmutable bool
	readAs      Object // how the object was listed before it was read; zero if it was not
	lastUse     int
}

// isCurrent reports whether the object still has this content, according to the newest listing.
func (c objectCopy) isCurrent(listed listedObject) bool {
	if c.isImmutable {
		return !listed.isAbsent && (listed.Object == c.readAs || listed.MD5 == c.md5)
	}
	return listed.isRecent && listed.MD5 == c.md5
}

func hexMD5(content []byte) string {
	sum := md5.Sum(content)
	return hex.EncodeToString(sum[:])
}

func (s viewStore) newCopy(key string, listed listedObject, content []byte) objectCopy {
	return objectCopy{
		content: content, md5: hexMD5(content), isImmutable: s.policy.IsImmutable(key, content), readAs: listed.Object,
	}
}

// findCopy returns an object's content from memory or from the disk, if the store is cached and the copy is current.
func (s viewStore) findCopy(key string, listed listedObject) (_ []byte, found bool) {
	if !s.isCached {
		return nil, false
	}
	if c, found := s.view.copies.get(key); found && c.isCurrent(listed) {
		s.saveToDisk(key, listed, c)
		return c.content, true
	}
	file := s.copyFile(key, listed)
	if file == "" {
		return nil, false
	}
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, false
	}
	c := s.newCopy(key, listed, content)
	return content, c.md5 == listed.MD5 && c.isCurrent(listed)
}

// keepCopy keeps the content that was just read.
func (s viewStore) keepCopy(key string, listed listedObject, content []byte) {
	c := s.newCopy(key, listed, content)
	if s.isCached {
		if file := s.copyFile(key, listed); file != "" {
			_ = os.Remove(file) // It is damaged if it exists.
		}
		s.saveToDisk(key, listed, c)
	}
	s.view.copies.put(key, c)
}

// copyFile returns the path of an object's copy on the disk, or "" if it can't have one.
func (s viewStore) copyFile(key string, listed listedObject) string {
	if dir := s.policy.CopiesDir(key); dir != "" && listed.MD5 != "" {
		return filepath.Join(dir, listed.MD5)
	}
	return ""
}

// saveToDisk keeps a copy for later commands. They download the object if that fails, or leaves a part of the file.
func (s viewStore) saveToDisk(key string, listed listedObject, c objectCopy) {
	file := s.copyFile(key, listed)
	if file == "" || c.md5 != listed.MD5 {
		return
	}
	if _, err := os.Stat(file); err != nil && os.MkdirAll(filepath.Dir(file), 0o700) == nil {
		_ = os.WriteFile(file, c.content, 0o600)
	}
}

// memoryCopies holds the most recently used copies.
type memoryCopies struct {
	mu    sync.Mutex
	byKey map[string]objectCopy
	uses  int
	bytes int // at least the total size of the copies
}

func (m *memoryCopies) get(key string) (objectCopy, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	c, found := m.byKey[key]
	if found {
		m.uses++
		c.lastUse = m.uses
		m.byKey[key] = c
	}
	return c, found
}

func (m *memoryCopies) put(key string, c objectCopy) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byKey == nil {
		m.byKey = map[string]objectCopy{}
	}
	m.uses++
	c.lastUse = m.uses
	m.byKey[key] = c
	if m.bytes += len(c.content); m.bytes > maxMemoryCopiesBytes {
		m.evict()
	}
}

// evict drops the least recently used copies, until a quarter of the limit is free.
func (m *memoryCopies) evict() {
	newestFirst := func(a, b string) int { return m.byKey[b].lastUse - m.byKey[a].lastUse }
	m.bytes = 0
	for _, key := range slices.SortedFunc(maps.Keys(m.byKey), newestFirst) {
		if size := len(m.byKey[key].content); m.bytes+size <= maxMemoryCopiesBytes*3/4 {
			m.bytes += size
		} else {
			delete(m.byKey, key)
		}
	}
}

func (m *memoryCopies) drop(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.byKey, key)
}

// dropUnlisted drops the copies below a prefix that no listing has to confirm.
func (m *memoryCopies) dropUnlisted(prefix string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.byKey, func(key string, c objectCopy) bool {
		return strings.HasPrefix(key, prefix) && c.readAs == Object{}
	})
}

// OpenBytesRange implements Store.OpenRange for an object that is held in memory.
func OpenBytesRange(content []byte, offset, length int64) (io.ReadCloser, int64, error) {
	if length < 0 {
		length = int64(len(content)) - offset
	}
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(content), offset, length)), int64(len(content)), nil
}
