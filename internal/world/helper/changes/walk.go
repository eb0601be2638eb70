package changes

import (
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

// walkers is how many directories are read at once.
const walkers = 4

// listing is a directory as one walk has seen it.
type listing struct {
	path  string // relative; "." is the top
	stat  unix.Stat_t
	names []string // of all that is stored of it
	files []file   // all but directories
}

type file struct {
	name string
	stat unix.Stat_t
}

// leastHole is the size from which a file's holes count. A small file may lie in its inode, and have no block.
const leastHole = 1 << 20

func (s *Size) add(l listing) {
	s.Entries += int64(len(l.names))
	for i := range l.files {
		if st := &l.files[i].stat; isRegular(st) {
			s.Bytes += st.Size
			if holes := st.Size - st.Blocks*512; holes >= leastHole {
				s.Holes += holes
			}
		}
	}
}

// regularFiles calls count with each regular file.
func (l listing) regularFiles(count func(File)) {
	for i := range l.files {
		if st := &l.files[i].stat; isRegular(st) {
			f := File{Path: path.Join(l.path, l.files[i].name), Size: st.Size, Modified: time.Unix(st.Mtim.Unix())}
			if st.Nlink > 1 {
				f.Linked = FileID{device(st), st.Ino}
			}
			count(f)
		}
	}
}

// walk calls visit with each directory, from several goroutines. It passes over those that vanish.
func (t *Tree) walk(visit func(listing)) error {
	var (
		running  sync.WaitGroup
		mu       sync.Mutex
		size     Size
		failures error
		descend  func(string)
		count    func(File)
	)
	if t.BeginCount != nil {
		count = t.BeginCount()
	}
	free := make(chan struct{}, walkers-1)
	descend = func(dir string) {
		l, below, err := t.list(dir)
		if err == nil {
			visit(l)
		}
		if count != nil {
			l.regularFiles(count)
		}
		hasVanished := dir != "." && isGone(err) // the top must not
		mu.Lock()
		if err != nil && !hasVanished && failures == nil {
			failures = fmt.Errorf("%s can't be read: %w", path.Join(t.root.Name(), dir), err)
		}
		size.add(l)
		mu.Unlock()
		for _, next := range below {
			select {
			case free <- struct{}{}:
				running.Go(func() { descend(next); <-free })
			default:
				descend(next)
			}
		}
	}
	descend(".")
	running.Wait()
	if t.Size = size; !t.IsFile() {
		t.Entries++
	}
	if failures != nil {
		return failures
	}
	return t.isInPlace()
}

// isInPlace is an error where the source's path no longer leads to what was walked.
func (t *Tree) isInPlace() error {
	named, err := os.Stat(t.Path)
	if t.IsFile() && err == nil {
		return nil
	}
	if held, unknown := t.root.Stat("."); err != nil || unknown != nil || !os.SameFile(named, held) {
		return fmt.Errorf("%s was removed while it was read, as docker volume prune may do while no container uses it", t.Path)
	}
	return nil
}

// list reads one directory, and returns those below it too.
func (t *Tree) list(dir string) (l listing, below []string, _ error) {
	l.path = dir
	f, err := t.root.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return l, nil, t.goneIfReplaced(dir, err)
	}
	defer func() { _ = f.Close() }()
	fd, names := int(f.Fd()), []string{t.file}
	if !t.IsFile() { // the directory around a single file is no part of the source
		if err = unix.Fstat(fd, &l.stat); err == nil {
			names, err = f.Readdirnames(-1)
		}
	}
	if err != nil {
		return l, nil, err
	}
	l.names, l.files = make([]string, 0, len(names)), make([]file, 0, len(names))
	for _, name := range names {
		relative, next := name, file{name: name}
		if dir != "." {
			relative = dir + "/" + name
		}
		if !t.IsFile() && t.IsExcluded != nil && t.IsExcluded(relative) {
			continue
		}
		if slices.Contains(t.Apart, relative) { // its server may be gone
			l.names = append(l.names, name)
			continue
		}
		switch err := unix.Fstatat(fd, name, &next.stat, unix.AT_SYMLINK_NOFOLLOW); {
		case isGone(err):
		case err != nil:
			return l, nil, err
		case isDirectory(&next.stat):
			l.names, below = append(l.names, name), append(below, relative)
		case next.stat.Mode&unix.S_IFMT != unix.S_IFSOCK: // restic stores no socket
			l.names, l.files = append(l.names, name), append(l.files, next)
		}
	}
	return l, below, nil
}

// goneIfReplaced returns fs.ErrNotExist where a link has taken a directory's place, and else err.
func (t *Tree) goneIfReplaced(dir string, err error) error {
	if info, unknown := t.root.Lstat(dir); unknown == nil && !info.IsDir() {
		return fs.ErrNotExist
	}
	return err
}

func isGone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ESTALE)
}
