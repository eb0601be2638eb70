package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"sync"
	"syscall"

	"gocloud.dev/blob"
	"gocloud.dev/blob/fileblob"
	"gocloud.dev/gcerrors"

	"github.com/requeen/requeen/internal/atomicfile"
	"github.com/requeen/requeen/internal/words"
)

const (
	fileMode = 0o600
	dirMode  = 0o700
)

// A large object leaves room on its disk, which is looked at each time that so much more was written.
// Others write there too: where one host has everything, its databases and its engine would stop. And a
// full repository has no room for its lock.
const (
	roomLeft  = 256 << 20
	lookEvery = 64 << 20
)

// fileStore keeps objects in a directory. fileblob writes and reads them;
// listing is done here, because fileblob passes over what it can't read.
type fileStore struct {
	root  string // absolute
	seen  string // see Options.Seen
	disks disks
	free  func(dir string) (int64, error) // bytes that may still be written

	noNewBackups bool // see Options.NoNewBackups

	mu     sync.Mutex
	bucket *blob.Bucket // opened at first need, so that looking makes no directory
	above  string       // the highest directory whose entries a write may have changed
}

func newFileStore(root string) *fileStore {
	return &fileStore{root: root, disks: thisMachine, free: diskRoom}
}

func (s *fileStore) path(key string) string {
	return filepath.Join(s.root, filepath.FromSlash(key))
}

// opened gives the bucket; make says whether its directory may be created.
func (s *fileStore) opened(make bool) (*blob.Bucket, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.above == "" {
		s.above = existing(filepath.Dir(s.root))
	}
	if make {
		if err := s.begin(); err != nil {
			return nil, err
		}
	}
	if s.bucket != nil {
		return s.bucket, nil
	}
	b, err := fileblob.OpenBucket(s.root, &fileblob.Options{
		DirFileMode: dirMode, NoTempDir: true, Metadata: fileblob.MetadataDontWrite,
	})
	if err != nil {
		return nil, err
	}
	s.bucket = b
	return b, nil
}

func (s *fileStore) create(ctx context.Context, key string) (objectWriter, error) {
	bucket, err := s.opened(true)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	w := &fileWriter{abort: cancel, free: func() (int64, error) { return s.free(s.root) }}
	w.blob, err = bucket.NewWriter(ctx, key, &blob.WriterOptions{
		DisableContentTypeDetection: true,
		BeforeWrite: func(as func(any) bool) error {
			if !as(&w.file) {
				return errors.New("fileblob gave no file to sync")
			}
			return atomicfile.SetMode(w.file, fileMode)
		},
	})
	if err != nil {
		cancel()
		return nil, err
	}
	return w, nil
}

type fileWriter struct {
	blob   *blob.Writer
	file   *os.File
	abort  context.CancelFunc
	free   func() (int64, error)
	unseen int // bytes written since the disk was looked at
}

func (w *fileWriter) Write(p []byte) (int, error) {
	if w.unseen += len(p); w.unseen >= lookEvery {
		w.unseen = 0
		if free, err := w.free(); err == nil && free < roomLeft {
			return 0, fmt.Errorf("%w: %s are left there for whatever else writes", syscall.ENOSPC, words.RoundSize(roomLeft))
		}
	}
	return w.blob.Write(p)
}

// commit syncs the bytes before the rename that makes them an object.
func (w *fileWriter) commit() error {
	if err := w.file.Sync(); err != nil {
		w.cancel()
		return err
	}
	err := w.blob.Close()
	w.abort()
	if err != nil {
		w.removeTemp()
	}
	return err
}

// cancel ends fileblob's context before Close, which otherwise would make an
// object of what was written so far.
func (w *fileWriter) cancel() {
	w.abort()
	_ = w.blob.Close()
	w.removeTemp()
}

// removeTemp is for a close(2) that failed: fileblob then leaves the file.
func (w *fileWriter) removeTemp() { _ = os.Remove(w.file.Name()) }

func (s *fileStore) open(ctx context.Context, key string) (io.ReadCloser, error) {
	bucket, err := s.opened(false)
	if err != nil {
		return nil, err
	}
	r, err := bucket.NewReader(ctx, key, nil)
	if gcerrors.Code(err) == gcerrors.NotFound {
		return nil, s.absent(key)
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

// absent is the error of an object that is not there, or of a directory that is not the
// repository: then nothing is known of the object.
func (s *fileStore) absent(key string) error {
	if _, err := s.look(); err != nil {
		return err
	}
	return fmt.Errorf("%s: %w", key, fs.ErrNotExist)
}

func (s *fileStore) list(ctx context.Context, prefix string) ([]object, error) {
	if _, err := s.look(); err != nil {
		return nil, err
	}
	var found []object
	if err := s.walk(ctx, strings.TrimSuffix(prefix, "/"), &found); err != nil {
		return nil, err
	}
	sort.Slice(found, func(i, j int) bool { return found[i].key < found[j].key })
	return found, nil
}

// walk adds the files below a directory. What vanishes meanwhile was removed;
// any other failure is the caller's to know.
func (s *fileStore) walk(ctx context.Context, dir string, found *[]object) error {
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
	for _, e := range entries {
		key := dir + "/" + e.Name()
		info, err := os.Stat(s.path(key))
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case info.IsDir():
			if err := s.walk(ctx, key, found); err != nil && (ctx.Err() != nil || !foreign(key)) {
				return err
			}
		default:
			*found = append(*found, object{key: key, size: info.Size(), modified: info.ModTime()})
		}
	}
	return nil
}

// foreign tells of a directory below a cluster's that it is nothing of requeen's: a NAS, a desktop
// and a file system put some there that only they can read, and no backup is less there for that.
func foreign(dir string) bool {
	_, name, _ := strings.Cut(dir, "/")
	_, err := ParseID(name)
	return err != nil && name != lockDir && name != sharedDir
}

func (s *fileStore) names(_ context.Context, prefix string) ([]string, error) {
	if _, err := s.look(); err != nil {
		return nil, err
	}
	entries, err := readDir(s.path(prefix))
	if err != nil {
		return nil, err
	}
	var list []string
	for _, e := range entries {
		if prefix != "" || e.Name() != MarkerName {
			list = append(list, e.Name())
		}
	}
	return list, nil
}

func (s *fileStore) remove(_ context.Context, key string) error {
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

// settle syncs the directory and those above it, up to the one that was there
// before the root was made.
func (s *fileStore) settle(_ context.Context, prefix string) error {
	s.mu.Lock()
	above := s.above
	s.mu.Unlock()
	for dir := s.path(prefix); ; dir = filepath.Dir(dir) {
		err := syncDir(dir)
		inside := strings.HasPrefix(dir, s.root)
		if err != nil && (inside || !errors.Is(err, fs.ErrPermission)) {
			return err
		}
		if dir == above || dir == filepath.Dir(dir) || (above == "" && dir == s.root) {
			return nil
		}
	}
}

// syncDir makes a directory's entries durable. A file system that can't sync
// directories (EINVAL: some of FUSE and CIFS) writes them by itself.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	err = d.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP) {
		return nil
	}
	return err
}

func (s *fileStore) tidy(_ context.Context, prefix string) error {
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

func (s *fileStore) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bucket == nil {
		return nil
	}
	err := s.bucket.Close()
	s.bucket = nil
	return err
}
