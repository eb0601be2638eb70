package changes

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// walkConcurrency is the number of directories that a walk reads concurrently.
const walkConcurrency = 4

// directoryListing is the content of one directory, as a walk saw it.
type directoryListing struct {
	path  string // path is relative to the source's root, which is ".".
	stat  unix.Stat_t
	names []string // names lists every entry of the directory that the backup stores.
	files []file   // files lists the entries other than subdirectories.
}

type file struct {
	name string
	stat unix.Stat_t
}

// minCountedHoleBytes is the number of bytes that a file's holes must reach before they are counted. A small file may
// be stored in its inode, and then has no blocks although it is not sparse.
const minCountedHoleBytes = 1 << 20

func (s *Size) addDirectory(l directoryListing) {
	s.Entries += int64(len(l.names))
	for i := range l.files {
		if st := &l.files[i].stat; isRegular(st) {
			s.Bytes += st.Size
			if holes := st.Size - st.Blocks*512; holes >= minCountedHoleBytes {
				s.Holes += holes
			}
		}
	}
}

// forEachRegularFile calls count for each regular file in the directory.
func (l directoryListing) forEachRegularFile(count func(File)) {
	for i := range l.files {
		if st := &l.files[i].stat; isRegular(st) {
			f := File{Path: path.Join(l.path, l.files[i].name), Size: st.Size, Modified: time.Unix(st.Mtim.Unix())}
			if st.Nlink > 1 {
				f.HardLinkID = FileID{deviceID(st), st.Ino}
			}
			count(f)
		}
	}
}

// walk calls visit for each directory, from several goroutines, and updates t.Size. It skips subdirectories that vanish
// during the walk.
func (t *ChangeTracker) walk(visit func(directoryListing)) error {
	var (
		running  sync.WaitGroup
		mu       sync.Mutex
		size     Size
		failures error
		descend  func(string)
		count    func(File)
	)
	if t.NewPerWalkFileCallback != nil {
		count = t.NewPerWalkFileCallback()
	}
	workerSlots := make(chan struct{}, walkConcurrency-1)
	descend = func(dir string) {
		l, subdirs, err := t.readDirectory(dir)
		if err == nil {
			visit(l)
		}
		if count != nil {
			l.forEachRegularFile(count)
		}
		hasVanished := dir != "." && isGone(err) // The source's root must not vanish.
		mu.Lock()
		if err != nil && !hasVanished && failures == nil {
			failures = fmt.Errorf("%s can't be read: %w", path.Join(t.root.Name(), dir), err)
		}
		size.addDirectory(l)
		mu.Unlock()
		for _, next := range subdirs {
			select {
			case workerSlots <- struct{}{}:
				running.Go(func() { descend(next); <-workerSlots })
			default:
				descend(next)
			}
		}
	}
	descend(".")
	running.Wait()
	t.Size = size
	if !t.IsFile() {
		t.Entries++
	}
	if failures != nil {
		return failures
	}
	return t.checkRootStillExists()
}

// checkRootStillExists returns an error if the source's path no longer leads to the directory that was walked.
func (t *ChangeTracker) checkRootStillExists() error {
	named, err := os.Stat(t.Path)
	if t.IsFile() && err == nil {
		return nil
	}
	held, statErr := t.root.Stat(".")
	if cmp.Or(err, statErr) != nil || !os.SameFile(named, held) {
		return fmt.Errorf("%s was removed while it was read, as docker volume prune may do while no container uses it",
			t.Path)
	}
	return nil
}

// readDirectory reads one directory, and also returns the relative paths of its subdirectories.
func (t *ChangeTracker) readDirectory(dir string) (l directoryListing, subdirs []string, _ error) {
	l.path = dir
	f, err := t.root.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return l, nil, t.notExistIfReplaced(dir, err)
	}
	defer func() { _ = f.Close() }()
	fd := int(f.Fd())
	names := []string{t.singleFileName}
	if !t.IsFile() { // The parent directory of a single file is not part of the source.
		if err = unix.Fstat(fd, &l.stat); err == nil {
			names, err = f.Readdirnames(-1)
		}
	}
	if err != nil {
		return l, nil, err
	}
	l.names, l.files = make([]string, 0, len(names)), make([]file, 0, len(names))
	for _, name := range names {
		relative := name
		next := file{name: name}
		if dir != "." {
			relative = dir + "/" + name
		}
		if t.excludes(relative) {
			continue
		}
		// A stat could hang here, because the mount's file server may be gone.
		if slices.Contains(t.DirsWithSkippedContent, relative) {
			l.names = append(l.names, name)
			continue
		}
		switch err := unix.Fstatat(fd, name, &next.stat, unix.AT_SYMLINK_NOFOLLOW); {
		case isGone(err):
		case err != nil:
			return l, nil, err
		case isDirectory(&next.stat):
			l.names = append(l.names, name)
			subdirs = append(subdirs, relative)
		case next.stat.Mode&unix.S_IFMT != unix.S_IFSOCK: // restic does not store sockets.
			l.names = append(l.names, name)
			l.files = append(l.files, next)
		}
	}
	return l, subdirs, nil
}

// excludes reports whether the source's patterns exclude a path. A source that is a single file is never excluded.
func (t *ChangeTracker) excludes(relative string) bool {
	return !t.IsFile() && t.IsExcluded != nil && t.IsExcluded(relative)
}

// notExistIfReplaced returns fs.ErrNotExist if a symbolic link or a file has replaced the directory dir, and otherwise
// returns err.
func (t *ChangeTracker) notExistIfReplaced(dir string, err error) error {
	if info, statErr := t.root.Lstat(dir); statErr == nil && !info.IsDir() {
		return fs.ErrNotExist
	}
	return err
}

func isGone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ESTALE)
}
