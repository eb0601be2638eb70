package pgpages

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/state"
)

// timestampTolerance covers file systems that round their timestamps down.
const timestampTolerance = 2 * time.Second

// Directory verifies the files of a server's data directory on its host.
type Directory struct {
	Root *os.Root
	// Earlier is the check of the backup whose unchanged files the new backup reuses. It is empty if there is none.
	Earlier state.PageCheck
	// BytesRead counts the bytes that Verify has read. It may be loaded concurrently.
	BytesRead atomic.Int64
}

// ReadPage does what Server.ReadPage describes, for pages of the given size.
func (d *Directory) ReadPage(file string, index int64, size int) ([]byte, error) {
	f, err := d.open(file)
	if err != nil {
		return nil, unlessRemoved(err)
	}
	defer func() { _ = f.Close() }()
	return io.ReadAll(io.NewSectionReader(f, index*int64(size), int64(size)))
}

func (d *Directory) open(file string) (*os.File, error) {
	return d.Root.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0)
}

func unlessRemoved(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Verify passes each relation file to c, unless the earlier check has found the file valid and it has not changed since.
func (d *Directory) Verify(ctx context.Context, c *Checker) error {
	// Files can be replaced by others with old timestamps, as by a rename or a snapshot of the disk, but only while
	// the server is stopped.
	since := d.Earlier.At
	if !c.Settings.StartedAt.Before(since) || since.After(time.Now()) {
		since = time.Time{}
	}
	scan := directoryScan{Directory: d, checker: c, since: since.Add(-timestampTolerance), buffer: make([]byte, 256<<10)}
	databases, err := fs.ReadDir(d.Root.FS(), "base")
	if err != nil {
		return err
	}
	for _, entry := range databases {
		if !entry.IsDir() {
			continue
		}
		if err := scan.verifyDirectory(ctx, path.Join("base", entry.Name())); unlessRemoved(err) != nil {
			return err
		}
	}
	return scan.verifyDirectory(ctx, "global")
}

type directoryScan struct {
	*Directory
	checker *Checker
	since   time.Time // since is the time before which a file's last change has been verified.
	buffer  []byte
}

// namesPerRead limits the memory for a directory with many files.
const namesPerRead = 1000

func (s directoryScan) verifyDirectory(ctx context.Context, name string) error {
	dir, err := s.open(name)
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	for {
		names, err := dir.Readdirnames(namesPerRead)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, file := range names {
			if err := s.verifyFile(ctx, dir, path.Join(name, file)); unlessRemoved(err) != nil {
				return err
			}
		}
	}
}

func (s directoryScan) verifyFile(ctx context.Context, dir *os.File, file string) error {
	pages := s.checker.NewFileWriter(file)
	if pages == nil {
		return nil
	}
	var stat, initFork unix.Stat_t
	if err := unix.Fstatat(int(dir.Fd()), path.Base(file), &stat, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return &fs.PathError{Op: "stat", Path: file, Err: err}
	}
	isUnchanged := time.Unix(stat.Ctim.Unix()).Before(s.since)
	wasCorrupt := slices.ContainsFunc(s.Earlier.CorruptFiles, func(f state.CorruptFile) bool { return f.Path == file })
	if isUnchanged && !wasCorrupt || stat.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil
	}
	// A restored server empties its unlogged relations, which are those with an init fork.
	if unix.Fstatat(int(dir.Fd()), pages.file.FileNode+"_init", &initFork, unix.AT_SYMLINK_NOFOLLOW) == nil {
		return nil
	}
	f, err := s.open(file)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	for !pages.isCorrupt && ctx.Err() == nil {
		n, err := f.Read(s.buffer)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		s.BytesRead.Add(int64(n))
		_, _ = pages.Write(s.buffer[:n])
	}
	return context.Cause(ctx)
}
