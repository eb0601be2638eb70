package sftp

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
)

// maxConcurrentDirectoryReads is the number of directories that are read concurrently. Each takes four round trips.
const maxConcurrentDirectoryReads = 32

func (s *sftpStore) List(ctx context.Context, prefix string) ([]store.Object, error) {
	var found []store.Object
	for level := []string{strings.TrimSuffix(prefix, "/")}; len(level) > 0; {
		listings, err := s.readDirectories(ctx, level)
		if err != nil {
			return nil, err
		}
		var below []string
		for i, entries := range listings {
			for _, e := range entries {
				if key := level[i] + "/" + e.Name(); e.IsDir() {
					below = append(below, key)
				} else {
					found = append(found, store.Object{Key: key, Size: e.Size(), Modified: e.ModTime()})
				}
			}
		}
		level = below
	}
	slices.SortFunc(found, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	return found, nil
}

// readDirectories concurrently reads the entries of each directory. It stops at the first error.
func (s *sftpStore) readDirectories(ctx context.Context, keys []string) ([][]fs.FileInfo, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	listings := parallel.Map(keys, maxConcurrentDirectoryReads, func(key string) []fs.FileInfo {
		entries, err := s.readDirectory(ctx, key)
		if err != nil {
			fail(err)
		}
		return entries
	})
	return listings, context.Cause(ctx)
}

// readDirectory returns the entries of the directory at key, and follows symbolic links. A missing directory has no
// entries, but a missing repository root is an error.
func (s *sftpStore) readDirectory(ctx context.Context, key string) ([]fs.FileInfo, error) {
	dir := s.path(key)
	entries, err := callWithReconnect(ctx, s.server, func(c *connection) ([]fs.FileInfo, error) {
		all, err := c.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		// A server may list entries twice: it keeps reading after the end, where some file systems start over.
		slices.SortFunc(all, func(a, b fs.FileInfo) int { return strings.Compare(a.Name(), b.Name()) })
		all = slices.CompactFunc(all, func(a, b fs.FileInfo) bool { return a.Name() == b.Name() })
		var entries []fs.FileInfo
		for _, e := range slices.DeleteFunc(all, isSystemDirectory) {
			if e.Mode()&fs.ModeSymlink != 0 {
				if e, err = c.Stat(dir + "/" + e.Name()); errors.Is(err, fs.ErrNotExist) {
					continue
				} else if err != nil {
					return nil, err
				}
			}
			entries = append(entries, e)
		}
		return entries, nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, s.server.runWithReconnect(ctx, s.checkRootExists)
	}
	return entries, s.explainFileError(dir, err)
}

// isSystemDirectory reports whether an entry is a directory that a NAS or a file system keeps for itself, such as
// @eaDir, #recycle or .zfs. Ordinary users often may not read such directories.
func isSystemDirectory(e fs.FileInfo) bool {
	return e.IsDir() && (strings.IndexAny(e.Name(), "@#.") == 0 || e.Name() == "lost+found")
}

func (s *sftpStore) ListNames(ctx context.Context, prefix string) ([]string, error) {
	entries, err := s.readDirectory(ctx, prefix)
	var names []string
	for _, e := range entries {
		if prefix != "" || e.Name() != layout.RootMarkerFileName {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	return names, err
}

// ListRootNames returns the names in the repository's root directory.
func (s *sftpStore) ListRootNames(ctx context.Context) ([]string, error) { return s.ListNames(ctx, "") }
