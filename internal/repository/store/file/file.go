// Package file keeps a repository in a directory, and refuses one whose disk or share is not mounted.
package file

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"sync"
	"syscall"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const (
	fileMode = 0o600
	dirMode  = 0o700
)

// A large object leaves room on its disk, which is looked at each time that so much more was written.
// Others write there too: where one host has everything, its databases and its engine would stop. And a
// full repository has no room for its lock.
const (
	roomLeft  = state.MinFreeRepositoryBytes
	lookEvery = 64 << 20
)

// fileStore keeps objects in a directory.
type fileStore struct {
	root  string // absolute
	seen  string // see store.Options.SeenRepositoriesDir
	disks disks
	free  func(dir string) (int64, error) // bytes that may still be written

	noNewBackups bool // see store.Options.NoNewBackups

	mu    sync.Mutex
	above string // the highest directory whose entries a write may have changed
}

// Open returns the store of a file:// URL. The first write makes its directory.
func Open(o store.Options) store.Store {
	s := newFileStore(filepath.Clean(o.URL.Path))
	s.seen, s.noNewBackups = o.SeenRepositoriesDir, o.WillStoreNoBackup
	return timeoutStore{s}
}

func newFileStore(root string) *fileStore {
	return &fileStore{root: root, disks: thisMachine, free: diskRoom}
}

func (s *fileStore) path(key string) string {
	return filepath.Join(s.root, filepath.FromSlash(key))
}

// prepare makes the repository and the directory of a key, and returns a name for its unfinished file.
func (s *fileStore) prepare(key string) (temp string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.above == "" {
		s.above = existing(filepath.Dir(s.root))
	}
	if err := s.begin(); err != nil {
		return "", err
	}
	var suffix [8]byte
	_, _ = rand.Read(suffix[:]) // which never fails
	return s.path(key) + "." + hex.EncodeToString(suffix[:]) + ".tmp", os.MkdirAll(filepath.Dir(s.path(key)), dirMode)
}

func (s *fileStore) Create(ctx context.Context, key string) (store.Writer, error) {
	temp, err := s.prepare(key)
	if err != nil {
		return nil, err
	}
	w := &fileWriter{ctx: ctx, path: s.path(key), free: func() (int64, error) { return s.free(s.root) }}
	if w.file, err = os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode); err != nil {
		return nil, err
	}
	if err := atomicfile.SetMode(w.file, fileMode); err != nil {
		w.Cancel()
		return nil, err
	}
	return w, nil
}

type fileWriter struct {
	ctx    context.Context
	path   string // of the object
	file   *os.File
	free   func() (int64, error)
	unseen int // bytes written since the disk was looked at
}

func (w *fileWriter) Write(p []byte) (int, error) {
	if w.unseen += len(p); w.unseen >= lookEvery {
		w.unseen = 0
		if free, err := w.free(); err == nil && free < roomLeft {
			return 0, fmt.Errorf("%w: the last %s is left free for other programs", syscall.ENOSPC,
				words.RoundSize(roomLeft))
		}
	}
	return w.file.Write(p)
}

// Commit syncs the bytes before the rename that makes them an object.
func (w *fileWriter) Commit() error {
	err := cmp.Or(w.file.Sync(), w.file.Close(), w.ctx.Err())
	if err == nil {
		err = os.Rename(w.file.Name(), w.path)
	}
	if err != nil {
		w.Cancel()
	}
	return err
}

func (w *fileWriter) Cancel() {
	_ = w.file.Close()
	_ = os.Remove(w.file.Name())
}

func (s *fileStore) Open(_ context.Context, key string) (io.ReadCloser, error) {
	f, err := s.open(key)
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (s *fileStore) OpenRange(_ context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	f, err := s.open(key)
	if err != nil {
		return nil, 0, err
	}
	return store.OpenFileRange(f, offset, length)
}

func (s *fileStore) open(key string) (*os.File, error) {
	if info, err := os.Stat(s.path(key)); err == nil && info.IsDir() {
		return nil, s.absent(key)
	}
	f, err := os.Open(s.path(key))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, s.absent(key)
	}
	return f, err
}

// absent is the error of an object that is not there, or of a directory that is not the
// repository: then nothing is known of the object.
func (s *fileStore) absent(key string) error {
	if _, err := s.look(); err != nil {
		return err
	}
	return fmt.Errorf("%s: %w", key, fs.ErrNotExist)
}

func (s *fileStore) List(ctx context.Context, prefix string) ([]store.Object, error) {
	return s.list(ctx, prefix, false)
}

func (s *fileStore) list(ctx context.Context, prefix string, onlyKeys bool) ([]store.Object, error) {
	if _, err := s.look(); err != nil {
		return nil, err
	}
	var found []store.Object
	if err := s.walk(ctx, strings.TrimSuffix(prefix, "/"), onlyKeys, &found); err != nil {
		return nil, err
	}
	sort.Slice(found, func(i, j int) bool { return found[i].Key < found[j].Key })
	return found, nil
}

// walk adds the files below a directory. What vanishes meanwhile was removed;
// any other failure is the caller's to know.
func (s *fileStore) walk(ctx context.Context, dir string, onlyKeys bool, found *[]store.Object) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	entries, err := os.ReadDir(s.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	*found = slices.Grow(*found, len(entries))
	for _, e := range entries {
		key := dir + "/" + e.Name()
		if onlyKeys && e.Type().IsRegular() {
			*found = append(*found, store.Object{Key: key})
			continue
		}
		info, err := os.Stat(s.path(key))
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case info.IsDir():
			if err := s.walk(ctx, key, onlyKeys, found); err != nil && (ctx.Err() != nil || !foreign(key)) {
				return err
			}
		default:
			*found = append(*found, store.Object{Key: key, Size: info.Size(), Modified: info.ModTime()})
		}
	}
	return nil
}

// foreign tells of a directory below a cluster's that it is nothing of requeen's: a NAS, a desktop
// and a file system put some there that only they can read, and no backup is less there for that.
func foreign(dir string) bool {
	top, name, _ := strings.Cut(dir, "/")
	if layout.IsBesideCluster(top) {
		return strings.ContainsAny(filepath.Base(dir)[:1], "@#.")
	}
	_, err := layout.ParseBackupIDTime(name)
	return err != nil && name != layout.LockDir && name != layout.SharedImagesDir && name != layout.RestoresDir
}

func (s *fileStore) ListNames(_ context.Context, prefix string) ([]string, error) {
	if _, err := s.look(); err != nil {
		return nil, err
	}
	entries, err := readDir(s.path(prefix))
	if err != nil {
		return nil, err
	}
	var list []string
	for _, e := range entries {
		if prefix != "" || e.Name() != layout.RootMarkerFileName {
			list = append(list, e.Name())
		}
	}
	return list, nil
}

func (s *fileStore) Remove(_ context.Context, key string) error {
	err := os.Remove(s.path(key))
	if errors.Is(err, fs.ErrNotExist) {
		_, err = s.look()
	}
	return err
}

// existing is the lowest directory at or above path that is there.
func existing(path string) string {
	for {
		if _, err := os.Stat(path); err == nil || path == filepath.Dir(path) {
			return path
		}
		path = filepath.Dir(path)
	}
}

// SyncDirectory syncs the directory and those above it, up to the one that was there
// before the root was made.
func (s *fileStore) SyncDirectory(_ context.Context, prefix string) error {
	s.mu.Lock()
	above := s.above
	s.mu.Unlock()
	for dir := s.path(prefix); ; dir = filepath.Dir(dir) {
		err := syncDir(dir)
		inside := strings.HasPrefix(dir, s.root)
		if err != nil && (inside || !errors.Is(err, fs.ErrPermission)) {
			_, away := s.look()
			return cmp.Or(away, err)
		}
		if dir == above || dir == filepath.Dir(dir) || (above == "" && dir == s.root) {
			return nil
		}
	}
}

func syncDir(dir string) error { return atomicfile.SyncDir(dir, (*os.File).Sync) }

func (s *fileStore) RemoveEmptyDirectory(_ context.Context, prefix string) error {
	dir := s.path(prefix)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || len(entries) > 0 {
		return err
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return syncDir(filepath.Dir(dir))
}

func (s *fileStore) Close() error { return nil }

// CreateOnce writes the bytes under a name of its own and links that to the
// key: link(2) fails when the key exists, for all processes and, over NFS, for
// all machines, and nobody ever reads half of it. Where a file system has no
// links, O_EXCL decides.
func (s *fileStore) CreateOnce(ctx context.Context, key string, data []byte) error {
	temp, err := s.prepare(key)
	if err != nil {
		return err
	}
	path := s.path(key)
	if err := writeExclusive(temp, data); err != nil {
		return err
	}
	defer os.Remove(temp)

	err = os.Link(temp, path)
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.ENOTSUP) || errors.Is(err, syscall.ENOSYS) {
		err = writeExclusive(path, data)
	}
	if err != nil && !hasContent(path, data) { // a share's server may have made it, and lost the reply
		return err
	}
	return s.SyncDirectory(ctx, filepath.ToSlash(filepath.Dir(key)))
}

func writeExclusive(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
		_ = os.Remove(path)
	}
	return err
}

func hasContent(path string, data []byte) bool {
	content, err := os.ReadFile(path)
	return err == nil && bytes.Equal(content, data)
}
