package changes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Entry is a file or a directory that has changed since it was observed.
type Entry struct {
	Path string // relative to the top, which is "."; of a single file its name
	// IsStale reports that nothing else is known: the version that restic has read stays.
	IsStale bool

	Mode                 fs.FileMode
	UID, GID             uint32
	Modified, Changed    time.Time
	Inode, Device, Links uint64
	Number               uint64 // of a device file
	Target               string // of a symbolic link
	Attributes           map[string][]byte
	Names                []string // in a directory
	Copy                 string   // the name of a regular file's copy
}

// entry is an Entry with the state in which a walk has seen it.
type entry struct {
	Entry
	stat unix.Stat_t
	mark mark
}

// compare walks the tree, and reports whether it is as it was set aside, or as it was read.
func (t *Tree) compare() (isSame bool, _ error) {
	found, journals := map[string]*entry{}, map[string]*entry{}
	err := t.walk(func(l listing) {
		d := t.baseline[l.path]
		if d == nil || d.inode != t.inode(&l.stat) { // a directory that was moved here brings files with old times
			d = &directory{}
		}
		note := func(in map[string]*entry, e *entry) {
			t.mu.Lock()
			defer t.mu.Unlock()
			in[e.Path] = e
		}
		if own := t.mark("", &l.stat); own != d.own && !slices.Contains(t.Emptied, l.path) {
			note(found, &entry{Entry{Path: l.path, Names: l.names}, l.stat, own})
		}
		for i := range l.files {
			f := &l.files[i]
			now := t.mark(f.name, &f.stat)
			if _, isUnchanged := slices.BinarySearch(d.files, now); isUnchanged {
				continue
			}
			if e := (&entry{Entry{Path: path.Join(l.path, f.name)}, f.stat, now}); !t.hasOnlyGrown(d, f) {
				note(found, e)
			} else if f.stat.Size <= mostJournal && !forPeople.MatchString(path.Join(t.root.Name(), e.Path)) {
				note(journals, e)
			}
		}
	})
	if len(found) > 0 { // a journal must not be older than the files beside it
		maps.Copy(found, journals)
	}
	if err != nil {
		return false, err
	}
	t.differing = found
	isComplete := t.isWhole || t.aside == nil
	return isComplete && maps.EqualFunc(found, t.aside, func(a, b *entry) bool { return a.mark == b.mark }), nil
}

// HasChanged reports whether the last step has found the tree changed since it was observed.
func (t *Tree) HasChanged() bool { return len(t.differing) > 0 }

// ChangedPaths returns the paths that the last step has found changed, relative to the top.
func (t *Tree) ChangedPaths() []string { return slices.Collect(maps.Keys(t.differing)) }

// Step is one try to get a tree as it is at one moment.
type Step struct {
	// Into is the directory for the copies. With "" the tree is only compared.
	Into string
	// IsPaused reports that its writers stand still since before the step.
	IsPaused bool
}

// ErrCopy marks a changed file that can't be set aside. What restic has read of the tree is not harmed by that.
var ErrCopy = errors.New("its changed files can't be set aside")

// Settle reports whether the tree, with what is set aside, is that of one moment. If it is not, and the step has a
// directory, the files that have changed since the last step are set aside.
func (t *Tree) Settle(ctx context.Context, s Step) (isStill bool, _ error) {
	began := time.Now()
	if isSame, err := t.compare(); isSame || err != nil || s.Into == "" {
		return isSame, err
	}
	if !s.IsPaused {
		time.Sleep(t.tick) // a write after the copy then changes the file's times
	}
	isUntouched, err := t.setAside(ctx, s)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrCopy, err)
	}
	if !s.IsPaused || !isUntouched {
		return false, nil
	}
	// The times show a writer that is not paused, so the pause needs no second walk.
	isLate := func(e *entry) bool { return time.Unix(e.stat.Ctim.Unix()).After(began) }
	if t.clock == ownClock && !slices.ContainsFunc(slices.Collect(maps.Values(t.differing)), isLate) {
		return true, nil
	}
	return t.compare()
}

// setAside makes the copies that are lacking, and reports whether no file changed while it did.
func (t *Tree) setAside(ctx context.Context, s Step) (isUntouched bool, err error) {
	former := t.aside
	t.aside, t.isWhole, isUntouched = map[string]*entry{}, false, true
	for name, e := range former {
		if now := t.differing[name]; now != nil && now.mark == e.mark {
			t.aside[name] = e
		} else if e.Copy != "" {
			_ = os.Remove(path.Join(s.Into, e.Copy)) // the directory is removed in the end
		}
	}
	for name, e := range t.differing {
		if t.aside[name] != nil {
			continue
		}
		isSame, err := t.capture(ctx, e, s)
		if err == nil {
			t.aside[name] = e
		} else if !isGone(err) {
			return false, err
		}
		isUntouched = isUntouched && isSame
	}
	t.isWhole = len(t.aside) == len(t.differing)
	return isUntouched, nil
}

// capture fills an entry in, and reports whether its file is still as the walk has seen it.
func (t *Tree) capture(ctx context.Context, e *entry, s Step) (isSame bool, err error) {
	info, err := t.root.Lstat(e.Path)
	if err != nil {
		return false, err
	}
	if info.IsDir() != isDirectory(&e.stat) || info.Mode().IsRegular() != isRegular(&e.stat) {
		return false, fs.ErrNotExist
	}
	st, whole := &e.stat, path.Join(t.root.Name(), e.Path)
	e.Mode, e.UID, e.GID, e.Modified, e.Changed = info.Mode(), st.Uid, st.Gid, time.Unix(st.Mtim.Unix()), time.Unix(st.Ctim.Unix())
	e.Inode, e.Device, e.Links, e.Number = st.Ino, device(st), uint64(st.Nlink), uint64(st.Rdev) //nolint:unconvert // their types differ between systems
	if e.Attributes, err = attributes(whole); err != nil {
		return false, err
	}
	name := path.Base(e.Path)
	switch {
	case info.IsDir():
		name = ""
	case info.Mode().IsRegular():
		e.Copy, err = t.copyFile(ctx, e, s)
	case info.Mode()&fs.ModeSymlink != 0:
		e.Target, err = t.root.Readlink(e.Path)
	}
	var after unix.Stat_t
	return err == nil && unix.Lstat(whole, &after) == nil && t.mark(name, &after) == e.mark, err
}

// Reserve is the room that stays free on the disk of the copies.
const Reserve = 512 << 20

// copyPiece is how much is copied between two checks of the context.
const copyPiece = 32 << 20

func (t *Tree) copyFile(ctx context.Context, e *entry, s Step) (name string, err error) {
	from, err := t.root.OpenFile(e.Path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer func() { _ = from.Close() }()
	if !s.IsPaused {
		_ = from.Sync() // a file system without it has no mmap to speak of
	}
	to, err := os.CreateTemp(s.Into, "")
	if err != nil {
		return "", fmt.Errorf("no file can be made in %s: %v", s.Into, err) //nolint:errorlint // the source's file has not vanished
	}
	defer func() {
		if err == nil {
			err = t.applyLog(ctx, e, to)
		}
		if err = errors.Join(err, to.Close()); err != nil {
			_ = os.Remove(to.Name())
		}
	}()
	if err := context.Cause(ctx); err != nil || cloneFile(to, from) {
		return path.Base(to.Name()), err
	}
	needed := min(e.stat.Size, e.stat.Blocks*512)
	if free := Free(s.Into); needed > 0 && free < needed+Reserve {
		return "", fmt.Errorf("%s has %d MB free, and %s needs %d MB there. Make room, or exclude that file", s.Into, free/1e6, e.Path, (needed+Reserve)/1e6)
	}
	return path.Base(to.Name()), copyData(ctx, to, from, e.stat.Size)
}

// copyData copies size bytes, and leaves the holes of a sparse file as holes. A file that has shrunk is filled up
// with zeros: its mark shows that.
func copyData(ctx context.Context, to, from *os.File, size int64) error {
	for at := int64(0); at < size; {
		begin, end := nextData(from, at, size)
		at = min(end, begin+copyPiece)
		_, fromErr := from.Seek(begin, io.SeekStart)
		_, toErr := to.Seek(begin, io.SeekStart)
		if err := cmp.Or(fromErr, toErr, context.Cause(ctx)); err != nil {
			return err
		}
		if _, err := io.CopyN(to, from, at-begin); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	return to.Truncate(size)
}

// nextData returns the next range before size that is no hole. Where the file system can't say, that is all the rest.
func nextData(f *os.File, at, size int64) (begin, end int64) {
	begin, err := f.Seek(at, unix.SEEK_DATA)
	if errors.Is(err, unix.ENXIO) {
		return size, size
	}
	if err == nil {
		end, err = f.Seek(begin, unix.SEEK_HOLE)
	}
	if err != nil || end <= begin {
		return at, size
	}
	return min(begin, size), min(end, size)
}

// Free returns the bytes that are free on a directory's disk, 0 where that is not known.
func Free(dir string) int64 {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return 0
	}
	return int64(st.Bavail) * int64(st.Bsize) //nolint:unconvert // its type differs between systems
}

// Changes returns what is set aside. Where a part of that is lacking, it returns the changed files as stale.
func (t *Tree) Changes() (list []Entry) {
	if t.isWhole {
		for _, e := range t.aside {
			list = append(list, e.Entry)
		}
		return list
	}
	for name, e := range t.differing {
		if isRegular(&e.stat) {
			list = append(list, Entry{Path: name, IsStale: true})
		}
	}
	return list
}
