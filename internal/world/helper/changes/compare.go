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

// Entry describes a file or directory that has changed since RecordBaseline recorded the baseline.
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

// changedEntry is a changed file or directory, together with the status and fingerprint that a walk saw.
type changedEntry struct {
	Entry
	stat        unix.Stat_t
	fingerprint fingerprint
	isOnlyHeld  bool // isOnlyHeld reports that the file has not changed, and is copied because it is held.
}

// walkAndCompare walks the tree and records which entries differ from the baseline. It reports whether nothing has
// changed since the changed files were last copied, or since the baseline if none were copied yet.
func (t *ChangeTracker) walkAndCompare() (isSame bool, _ error) {
	found, journals := map[string]*changedEntry{}, map[string]*changedEntry{}
	err := t.walk(func(l directoryListing) {
		d := t.baselineByDirPath[l.path]
		if d == nil || d.inode != t.stableInode(&l.stat) { // A directory that was moved here brings files with old times.
			d = &directoryBaseline{}
		}
		add := func(in map[string]*changedEntry, e *changedEntry) {
			t.mu.Lock()
			defer t.mu.Unlock()
			in[e.Path] = e
		}
		own := t.fingerprintOf("", &l.stat)
		if own != d.selfFingerprint && !slices.Contains(t.DirsWithExcludedContent, l.path) {
			add(found, &changedEntry{Entry{Path: l.path, Names: l.names}, l.stat, own, false})
		}
		for i := range l.files {
			f := &l.files[i]
			now := t.fingerprintOf(f.name, &f.stat)
			_, isUnchanged := slices.BinarySearch(d.fileFingerprints, now)
			isHeld := t.held.selects(l.path, f)
			if isUnchanged && !isHeld {
				continue
			}
			e := &changedEntry{Entry{Path: path.Join(l.path, f.name)}, f.stat, now, isUnchanged}
			if !t.isAppendedLog(d, f) {
				add(found, e)
			} else if f.stat.Size <= maxDatabaseJournalBytes && !textLogPattern.MatchString(path.Join(t.root.Name(), e.Path)) {
				add(journals, e)
			}
		}
	})
	hasChanged := func(e *changedEntry) bool { return !e.isOnlyHeld }
	if slices.ContainsFunc(slices.Collect(maps.Values(found)), hasChanged) { // A database journal must not be older than the files next to it.
		maps.Copy(found, journals)
	}
	if err != nil {
		return false, err
	}
	t.changedEntries = found
	isComplete := t.allChangesCopied || t.copiedEntriesByPath == nil
	isSameVersion := func(a, b *changedEntry) bool { return a.fingerprint == b.fingerprint }
	return isComplete && maps.EqualFunc(found, t.copiedEntriesByPath, isSameVersion), nil
}

// HadChangesAtLastComparison reports whether the most recent comparison found any entry that differs from the baseline.
func (t *ChangeTracker) HadChangesAtLastComparison() bool { return len(t.ChangedPaths()) > 0 }

// ChangedPaths returns the paths that differed from the baseline in the most recent comparison, relative to the
// source's root.
func (t *ChangeTracker) ChangedPaths() (paths []string) {
	for name, e := range t.changedEntries {
		if !e.isOnlyHeld {
			paths = append(paths, name)
		}
	}
	return paths
}

// CompareOptions holds the options for one attempt to bring the backup of a tree to a single point in time.
type CompareOptions struct {
	// CopiesDir is the directory that receives the copies of changed files. If CopiesDir is "", the tree is only compared.
	CopiesDir string
	// IsPaused reports that the containers that write to the tree were paused before this attempt began.
	IsPaused bool
}

// ErrCopyFailed reports that a changed file can't be copied. The data that restic has already read remain usable.
var ErrCopyFailed = errors.New("its changed files can't be set aside")

// CompareAndCopyChanges reports whether the files that restic has read, together with the copies of changed files, show
// the tree at a single point in time. If the tree has changed again and options.CopiesDir is set, CompareAndCopyChanges
// copies the newly changed files.
func (t *ChangeTracker) CompareAndCopyChanges(ctx context.Context, options CompareOptions) (isConsistent bool, _ error) {
	began := time.Now()
	isSame, err := t.walkAndCompare()
	if isSame || err != nil {
		return isSame, err
	}
	if options.CopiesDir == "" {
		return false, nil
	}
	if !options.IsPaused {
		time.Sleep(t.timestampResolution) // Any write after the copy will then change the file's timestamps.
	}
	isUntouched, err := t.copyChangedEntries(ctx, options)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrCopyFailed, err)
	}
	if !options.IsPaused || !isUntouched {
		return false, nil
	}
	// On a local disk the timestamps reveal any writer that is not paused, so the pause needs no second walk.
	isLate := func(e *changedEntry) bool { return time.Unix(e.stat.Ctim.Unix()).After(began) }
	if t.timestampSource == localClock && !slices.ContainsFunc(slices.Collect(maps.Values(t.changedEntries)), isLate) {
		return true, nil
	}
	return t.walkAndCompare()
}

// copyChangedEntries copies the changed entries that have no current copy, and deletes outdated copies. It reports
// whether all of the files stayed unchanged while they were copied.
func (t *ChangeTracker) copyChangedEntries(ctx context.Context, options CompareOptions) (isUntouched bool, err error) {
	former := t.copiedEntriesByPath
	t.copiedEntriesByPath = map[string]*changedEntry{}
	t.allChangesCopied = false
	isUntouched = true
	for name, e := range former {
		if now := t.changedEntries[name]; now != nil && now.fingerprint == e.fingerprint {
			t.copiedEntriesByPath[name] = e
		} else if e.Copy != "" {
			_ = os.Remove(path.Join(options.CopiesDir, e.Copy)) // The whole directory is removed at the end anyway.
		}
	}
	for name, e := range t.changedEntries {
		if t.copiedEntriesByPath[name] != nil {
			continue
		}
		isSame, err := t.captureMetadataAndContent(ctx, e, options)
		if err == nil {
			t.copiedEntriesByPath[name] = e
		} else if !isGone(err) {
			return false, err
		}
		isUntouched = isUntouched && isSame
	}
	t.allChangesCopied = len(t.copiedEntriesByPath) == len(t.changedEntries)
	return isUntouched, nil
}

// captureMetadataAndContent fills in an entry's metadata, and copies the content of a regular file. It reports whether the file
// still has the state that the walk saw.
func (t *ChangeTracker) captureMetadataAndContent(
	ctx context.Context, e *changedEntry, options CompareOptions,
) (isSame bool, err error) {
	info, err := t.root.Lstat(e.Path)
	if err != nil {
		return false, err
	}
	if info.IsDir() != isDirectory(&e.stat) || info.Mode().IsRegular() != isRegular(&e.stat) {
		return false, fs.ErrNotExist
	}
	st := &e.stat
	fullPath := path.Join(t.root.Name(), e.Path)
	e.Mode = info.Mode()
	e.UID, e.GID = st.Uid, st.Gid
	e.Modified, e.Changed = time.Unix(st.Mtim.Unix()), time.Unix(st.Ctim.Unix())
	e.Inode, e.Device = st.Ino, deviceID(st)
	e.Links, e.Number = uint64(st.Nlink), uint64(st.Rdev) //nolint:unconvert // their types differ between systems
	if e.Attributes, err = attributes(fullPath); err != nil {
		return false, err
	}
	name := path.Base(e.Path)
	switch {
	case info.IsDir():
		name = ""
	case info.Mode().IsRegular():
		e.Copy, err = t.copyFile(ctx, e, options)
	case info.Mode()&fs.ModeSymlink != 0:
		e.Target, err = t.root.Readlink(e.Path)
	}
	if err != nil {
		return false, err
	}
	var after unix.Stat_t
	return unix.Lstat(fullPath, &after) == nil && t.fingerprintOf(name, &after) == e.fingerprint, nil
}

// ReservedFreeBytes is the number of bytes that must stay free on the disk that receives the copies of changed files.
const ReservedFreeBytes = 512 << 20

// bytesPerCancellationCheck is the number of bytes that are copied between two checks for a cancelled context.
const bytesPerCancellationCheck = 32 << 20

// copyFile copies a regular file into the directory options.CopiesDir, and returns the copy's file name. If the file is a
// SQLite database that is mounted on its own, the copy also gets the transactions from the write-ahead log.
func (t *ChangeTracker) copyFile(ctx context.Context, e *changedEntry, options CompareOptions) (name string, err error) {
	from, err := t.root.OpenFile(e.Path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer func() { _ = from.Close() }()
	if !options.IsPaused && !e.isOnlyHeld { // An unchanged file was flushed after the baseline.
		_ = from.Sync() // A file system without fsync has no usable mmap either.
	}
	to, err := os.CreateTemp(options.CopiesDir, "")
	if err != nil {
		//nolint:errorlint // a wrapped ErrNotExist would be mistaken for a source file that has vanished
		return "", fmt.Errorf("no file can be created in %s: %v", options.CopiesDir, err)
	}
	defer func() {
		if err == nil {
			err = t.applySQLiteWAL(ctx, e, to)
		}
		if err = errors.Join(err, to.Close()); err != nil {
			_ = os.Remove(to.Name())
		}
	}()
	if err := context.Cause(ctx); err != nil || cloneFile(to, from) {
		return path.Base(to.Name()), err
	}
	needed := min(e.stat.Size, e.stat.Blocks*512)
	if free := FreeBytes(options.CopiesDir); needed > 0 && free < needed+ReservedFreeBytes {
		return "", fmt.Errorf("%s has %d MB free, and %s needs %d MB there. Free some space, or exclude that file",
			options.CopiesDir, free/1e6, e.Path, (needed+ReservedFreeBytes)/1e6)
	}
	return path.Base(to.Name()), copySparseData(ctx, to, from, e.stat.Size)
}

// copySparseData copies size bytes, and preserves the holes of a sparse file. If the source has shrunk, the copy is
// padded with zeros; the source's fingerprint reveals that change.
func copySparseData(ctx context.Context, to, from *os.File, size int64) error {
	for at := int64(0); at < size; {
		begin, end := nextDataRange(from, at, size)
		at = min(end, begin+bytesPerCancellationCheck)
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

// nextDataRange returns the next byte range between at and size that is not a hole. If the file system can't report
// holes, nextDataRange returns the whole rest of the file.
func nextDataRange(f *os.File, at, size int64) (begin, end int64) {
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

// FreeBytes returns the number of free bytes on a directory's file system, or 0 if that number is unknown.
func FreeBytes(dir string) int64 {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return 0
	}
	return int64(st.Bavail) * int64(st.Bsize) //nolint:unconvert // its type differs between systems
}

// CopiedOrStaleEntries returns the changed entries with their copies. If any copy is missing, CopiedOrStaleEntries
// instead returns every changed regular file with IsStale set.
func (t *ChangeTracker) CopiedOrStaleEntries() (list []Entry) {
	if t.allChangesCopied {
		for _, e := range t.copiedEntriesByPath {
			list = append(list, e.Entry)
		}
		return list
	}
	for name, e := range t.changedEntries {
		if isRegular(&e.stat) {
			list = append(list, Entry{Path: name, IsStale: true})
		}
	}
	return list
}

// EntriesToReadAgain returns, with IsStale set, the regular files that are not in listed and that the next backup must
// read even if their timestamps are the same. On tmpfs these are all files, and elsewhere none.
func (t *ChangeTracker) EntriesToReadAgain(listed []Entry) (list []Entry) {
	if !t.hidesMappedWrites {
		return nil
	}
	isListed := map[string]bool{}
	for _, e := range listed {
		isListed[e.Path] = true
	}
	for dir, d := range t.baselineByDirPath {
		for _, name := range d.regularFileNames {
			if name = path.Join(dir, name); !isListed[name] {
				list = append(list, Entry{Path: name, IsStale: true})
			}
		}
	}
	return list
}
