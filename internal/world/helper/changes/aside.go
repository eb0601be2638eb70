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

// Entry describes a file or directory that has changed since Observe recorded the baseline.
type Entry struct {
	// Path is relative to the source's root, which is ".". If the source is a single file, Path is the file's name.
	Path string
	// IsStale reports that the changed file was not copied, so the backup keeps the version that restic has read. Only
	// Path is set in that case.
	IsStale bool

	Mode                 fs.FileMode
	UID, GID             uint32
	Modified, Changed    time.Time
	Inode, Device, Links uint64
	Number               uint64 // Number is the device number of a device file.
	Target               string // Target is the target of a symbolic link.
	Attributes           map[string][]byte
	Names                []string // Names lists the entries of a directory.
	Copy                 string   // Copy is the file name of a regular file's copy.
}

// entry is a changed file or directory, together with the status and fingerprint that a walk saw.
type entry struct {
	Entry
	stat unix.Stat_t
	mark mark
}

// compare walks the tree and records which entries differ from the baseline. It reports whether nothing has changed
// since the changed files were last copied, or since the baseline if none were copied yet.
func (t *Tree) compare() (isSame bool, _ error) {
	found, journals := map[string]*entry{}, map[string]*entry{}
	err := t.walk(func(l listing) {
		d := t.baseline[l.path]
		if d == nil || d.inode != t.inode(&l.stat) { // A directory that was moved here brings files with old times.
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
			e := &entry{Entry{Path: path.Join(l.path, f.name)}, f.stat, now}
			if !t.hasOnlyGrown(d, f) {
				note(found, e)
			} else if f.stat.Size <= mostJournal && !forPeople.MatchString(path.Join(t.root.Name(), e.Path)) {
				note(journals, e)
			}
		}
	})
	if len(found) > 0 { // A database journal must not be older than the files next to it.
		maps.Copy(found, journals)
	}
	if err != nil {
		return false, err
	}
	t.differing = found
	isComplete := t.isWhole || t.aside == nil
	return isComplete && maps.EqualFunc(found, t.aside, func(a, b *entry) bool { return a.mark == b.mark }), nil
}

// HasChanged reports whether the most recent comparison found any entry that differs from the baseline.
func (t *Tree) HasChanged() bool { return len(t.differing) > 0 }

// ChangedPaths returns the paths that differed from the baseline in the most recent comparison, relative to the
// source's root.
func (t *Tree) ChangedPaths() []string { return slices.Collect(maps.Keys(t.differing)) }

// Step holds the options for one attempt to bring the backup of a tree to a single point in time.
type Step struct {
	// Into is the directory that receives the copies of changed files. If Into is "", the tree is only compared.
	Into string
	// IsPaused reports that the containers that write to the tree were paused before this attempt began.
	IsPaused bool
}

// ErrCopy reports that a changed file can't be copied. The data that restic has already read remain usable.
var ErrCopy = errors.New("its changed files can't be set aside")

// Settle reports whether the files that restic has read, together with the copies of changed files, show the tree at a
// single point in time. If the tree has changed again and s.Into is set, Settle copies the newly changed files.
func (t *Tree) Settle(ctx context.Context, s Step) (isStill bool, _ error) {
	began := time.Now()
	isSame, err := t.compare()
	if isSame || err != nil {
		return isSame, err
	}
	if s.Into == "" {
		return false, nil
	}
	if !s.IsPaused {
		time.Sleep(t.tick) // Any write after the copy will then change the file's timestamps.
	}
	isUntouched, err := t.setAside(ctx, s)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrCopy, err)
	}
	if !s.IsPaused || !isUntouched {
		return false, nil
	}
	// On a local disk the timestamps reveal any writer that is not paused, so the pause needs no second walk.
	isLate := func(e *entry) bool { return time.Unix(e.stat.Ctim.Unix()).After(began) }
	if t.clock == ownClock && !slices.ContainsFunc(slices.Collect(maps.Values(t.differing)), isLate) {
		return true, nil
	}
	return t.compare()
}

// setAside copies the changed entries that have no current copy, and deletes outdated copies. It reports whether all of
// the files stayed unchanged while they were copied.
func (t *Tree) setAside(ctx context.Context, s Step) (isUntouched bool, err error) {
	former := t.aside
	t.aside = map[string]*entry{}
	t.isWhole = false
	isUntouched = true
	for name, e := range former {
		if now := t.differing[name]; now != nil && now.mark == e.mark {
			t.aside[name] = e
		} else if e.Copy != "" {
			_ = os.Remove(path.Join(s.Into, e.Copy)) // The whole directory is removed at the end anyway.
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

// capture fills in an entry's metadata, and copies the content of a regular file. It reports whether the file still has
// the state that the walk saw.
func (t *Tree) capture(ctx context.Context, e *entry, s Step) (isSame bool, err error) {
	info, err := t.root.Lstat(e.Path)
	if err != nil {
		return false, err
	}
	if info.IsDir() != isDirectory(&e.stat) || info.Mode().IsRegular() != isRegular(&e.stat) {
		return false, fs.ErrNotExist
	}
	st := &e.stat
	whole := path.Join(t.root.Name(), e.Path)
	e.Mode = info.Mode()
	e.UID, e.GID = st.Uid, st.Gid
	e.Modified, e.Changed = time.Unix(st.Mtim.Unix()), time.Unix(st.Ctim.Unix())
	e.Inode, e.Device = st.Ino, device(st)
	e.Links, e.Number = uint64(st.Nlink), uint64(st.Rdev) //nolint:unconvert // their types differ between systems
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
	if err != nil {
		return false, err
	}
	var after unix.Stat_t
	return unix.Lstat(whole, &after) == nil && t.mark(name, &after) == e.mark, nil
}

// Reserve is the number of bytes that must stay free on the disk that receives the copies of changed files.
const Reserve = 512 << 20

// copyPiece is the number of bytes that are copied between two checks for a cancelled context.
const copyPiece = 32 << 20

// copyFile copies a regular file into the directory s.Into, and returns the copy's file name. If the file is a SQLite
// database that is mounted on its own, the copy also gets the transactions from the write-ahead log.
func (t *Tree) copyFile(ctx context.Context, e *entry, s Step) (name string, err error) {
	from, err := t.root.OpenFile(e.Path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer func() { _ = from.Close() }()
	if !s.IsPaused {
		_ = from.Sync() // A file system without fsync has no usable mmap either.
	}
	to, err := os.CreateTemp(s.Into, "")
	if err != nil {
		//nolint:errorlint // a wrapped ErrNotExist would be mistaken for a source file that has vanished
		return "", fmt.Errorf("no file can be made in %s: %v", s.Into, err)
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
		return "", fmt.Errorf("%s has %d MB free, and %s needs %d MB there. Make room, or exclude that file",
			s.Into, free/1e6, e.Path, (needed+Reserve)/1e6)
	}
	return path.Base(to.Name()), copyData(ctx, to, from, e.stat.Size)
}

// copyData copies size bytes, and preserves the holes of a sparse file. If the source has shrunk, the copy is padded
// with zeros; the source's fingerprint reveals that change.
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

// nextData returns the next byte range between at and size that is not a hole. If the file system can't report holes,
// nextData returns the whole rest of the file.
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

// Free returns the number of free bytes on a directory's file system, or 0 if that number is unknown.
func Free(dir string) int64 {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return 0
	}
	return int64(st.Bavail) * int64(st.Bsize) //nolint:unconvert // its type differs between systems
}

// Changes returns the changed entries with their copies. If any copy is missing, Changes instead returns every changed
// regular file with IsStale set.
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
