package changes

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Source describes a directory or a single file whose changes are tracked during a backup.
type Source struct {
	Path string // Path is the source's path on the host, with symbolic links resolved.
	// IsExcluded reports whether a path relative to the source's root is left out of the backup. It is called only for
	// paths whose parent directories are included.
	IsExcluded func(relative string) bool
	// DirsWithSkippedContent lists the subdirectories whose content is left out, such as mount points of other file
	// systems. The paths are relative to the source's root.
	DirsWithSkippedContent []string
	// IsForArchive makes the baseline keep the names of all entries, which WriteArchive needs.
	IsForArchive bool
	// SavesBaseline makes the fingerprints the same in every process, which SaveBaseline needs.
	SavesBaseline bool
	// OnFirstWalkFile is called for each regular file of the first walk, from several goroutines. It may be nil.
	OnFirstWalkFile func(relative string)
	// NewPerWalkFileCallback is called before each walk, unless it is nil. The walk calls the returned function for each
	// regular file, from several goroutines.
	NewPerWalkFileCallback func() func(File)
}

// File describes a regular file that a walk has found.
type File struct {
	Path       string // Path is relative to the source's root. For a single file, it is the file's name.
	Size       int64
	Modified   time.Time
	HardLinkID FileID // HardLinkID identifies a file that has several hard links. It is zero for other files.
}

// FileID identifies a file by its device and inode, so all hard links to a file have the same FileID.
type FileID struct{ Device, Inode uint64 }

// Size holds the number of entries in a source, and the total size of its regular files.
type Size struct {
	Entries, Bytes int64
	Holes          int64 // Holes is the part of Bytes that lies in holes of sparse files, and uses no disk space.
}

// ChangeTracker tracks the changes to a source since its baseline, which is the state of its files before restic read them. A
// Tree is not safe for concurrent use.
type ChangeTracker struct {
	Source
	Size // Size is the source's size at the most recent walk.
	// Summary describes the source's entries at the baseline.
	Summary Summary
	// MountedSQLite is set if the source is a single SQLite file whose write-ahead log is inside a container. The
	// caller sets it before calling CompareAndCopyChanges.
	MountedSQLite MountedSQLiteFile
	// DirsWithExcludedContent lists the directories whose whole content is excluded. A new entry in such a directory
	// does not count as a change.
	DirsWithExcludedContent []string

	root *os.Root // root is the source directory, or the parent directory of a single file.
	// singleFileName is the name of a source that is a single file, and "" for a directory.
	singleFileName  string
	timestampSource timestampSource
	// hidesMappedWrites reports that a write through mmap changes no timestamp, even after a flush.
	hidesMappedWrites bool
	// timestampResolution is the time within which two writes may leave the same timestamps.
	timestampResolution time.Duration

	held holdRule

	mu sync.Mutex
	// baselineByDirPath maps each directory's relative path to its original state.
	baselineByDirPath map[string]*directoryBaseline

	// changedEntries holds the entries that differed from the baseline at the last walk.
	changedEntries map[string]*changedEntry
	// copiedEntriesByPath holds the changed entries that have been copied, by relative path.
	copiedEntriesByPath map[string]*changedEntry
	// allChangesCopied reports that every changed entry of one walk has been copied.
	allChangesCopied bool
}

// directoryBaseline is the state of one directory before restic read it. Each file costs only the eight bytes of its
// fingerprint.
type directoryBaseline struct {
	inode           uint64
	selfFingerprint fingerprint
	// fileFingerprints holds the sorted fingerprints of all entries other than subdirectories.
	fileFingerprints []fingerprint
	logSizes         map[string]logSize
	regularFileNames []string     // regularFileNames is set on a file system that hides writes through mmap.
	listing          *keptListing // listing is set if Source.IsForArchive is.
}

type logSize struct {
	inode uint64
	bytes int64
}

// fingerprint is a hash of a file's name, inode, size and timestamps, so it changes whenever the file does.
type fingerprint uint64

var fingerprintSeed = maphash.MakeSeed()

func (t *ChangeTracker) fingerprintOf(name string, st *unix.Stat_t) fingerprint {
	var log fingerprint
	if name == t.singleFileName {
		log = t.walFingerprint()
	}
	if t.SavesBaseline {
		return log ^ portableFingerprint(name, t.stableInode(st), st)
	}
	return log ^ fingerprint(maphash.Comparable(fingerprintSeed, struct {
		name              string
		inode             uint64
		size              int64
		modified, changed unix.Timespec
	}{name, t.stableInode(st), st.Size, st.Mtim, st.Ctim}))
}

// stableInode returns a file's inode number, or 0 on file systems such as FUSE that may report a different number each
// time.
func (t *ChangeTracker) stableInode(st *unix.Stat_t) uint64 {
	if t.timestampSource == unknownTimestampSource {
		return 0
	}
	return st.Ino
}

// RecordBaseline records the baseline state of a source's files. The caller must call Flush before the files are read.
func RecordBaseline(s Source) (*ChangeTracker, error) {
	t, err := newTracker(s)
	if err != nil {
		return nil, err
	}
	if err := t.walk(t.addToBaseline); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// newTracker opens a source, and returns its tracker with an empty baseline.
func newTracker(s Source) (*ChangeTracker, error) {
	var rootStat unix.Stat_t
	if err := unix.Stat(s.Path, &rootStat); err != nil {
		return nil, fmt.Errorf("%s can't be read: %w", s.Path, err)
	}
	t := &ChangeTracker{
		Source:              s,
		timestampSource:     timestampSourceOf(s.Path),
		hidesMappedWrites:   isOnTmpfs(s.Path),
		timestampResolution: timestampResolutionOf(&rootStat),
		baselineByDirPath:   map[string]*directoryBaseline{},
	}
	dir := s.Path
	if isRegular(&rootStat) {
		dir, t.singleFileName = path.Split(s.Path)
	} else if !isDirectory(&rootStat) {
		return nil, fmt.Errorf("%s is neither a directory nor a regular file", s.Path)
	}
	var err error
	if t.root, err = os.OpenRoot(dir); err != nil {
		return nil, err
	}
	return t, nil
}

// Close releases the handle of the source's directory.
func (t *ChangeTracker) Close() { _ = t.root.Close() }

// IsFile reports whether the source is a single file.
func (t *ChangeTracker) IsFile() bool { return t.singleFileName != "" }

// RelativePathOf returns the path of an open directory, relative to the source's root. isInside is false if the tree's
// baseline does not contain the directory.
func (t *ChangeTracker) RelativePathOf(dir *os.File) (relative string, isInside bool) {
	var wanted, found unix.Stat_t
	if unix.Fstat(int(dir.Fd()), &wanted) != nil {
		return "", false
	}
	for relative, d := range t.baselineByDirPath {
		if d.inode != wanted.Ino {
			continue
		}
		if unix.Lstat(path.Join(t.Path, relative), &found) == nil && found.Dev == wanted.Dev {
			return relative, true
		}
	}
	return "", false
}

func (t *ChangeTracker) addToBaseline(l directoryListing) {
	d := &directoryBaseline{
		inode:            t.stableInode(&l.stat),
		selfFingerprint:  t.fingerprintOf("", &l.stat),
		fileFingerprints: make([]fingerprint, 0, len(l.files)),
	}
	for i := range l.files {
		f := &l.files[i]
		d.fileFingerprints = append(d.fileFingerprints, t.fingerprintOf(f.name, &f.stat))
		if !isRegular(&f.stat) {
			continue
		}
		if t.hidesMappedWrites {
			d.regularFileNames = append(d.regularFileNames, f.name)
		}
		if isLogFileName(f.name) {
			if d.logSizes == nil {
				d.logSizes = map[string]logSize{}
			}
			d.logSizes[f.name] = logSize{t.stableInode(&f.stat), f.stat.Size}
		}
		if t.OnFirstWalkFile != nil {
			t.OnFirstWalkFile(path.Join(l.path, f.name))
		}
	}
	slices.Sort(d.fileFingerprints)
	if t.IsForArchive {
		d.listing = t.keepListing(l)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.baselineByDirPath[l.path] = d
	t.addToSummary(l)
}

// isLogFileName reports whether a file name looks like that of a log file. Names such as 000012.log do not count,
// because LevelDB, RocksDB and Kafka keep their data in such files.
func isLogFileName(name string) bool {
	if strings.HasSuffix(name, "access_log") || strings.HasSuffix(name, "error_log") {
		return true
	}
	stem, hasExtension := strings.CutSuffix(name, ".log")
	isNumbered := strings.Trim(stem, "0123456789") == ""
	return hasExtension && !isNumbered
}

// textLogPattern matches the paths of plain text logs, on which no other file depends. Any other log file may be the
// journal of a database.
var textLogPattern = regexp.MustCompile(`(^|[/_.-])logs?/|(access|error|debug)[^/]*$`)

// maxDatabaseJournalBytes is the size above which a log file is assumed not to be a database journal, because databases start a
// new journal before they reach this size.
const maxDatabaseJournalBytes = 256 << 20

// isAppendedLog reports whether a file is a log that has only grown since the baseline, so that restic has read a valid
// prefix of the log.
func (t *ChangeTracker) isAppendedLog(d *directoryBaseline, f *file) bool {
	was, isLog := d.logSizes[f.name]
	if !isLog || was.inode != t.stableInode(&f.stat) {
		return false
	}
	return f.stat.Size > was.bytes
}

// RecordUnreadPath records that restic failed to read a path. It reports whether the path has vanished or differs from
// the baseline.
func (t *ChangeTracker) RecordUnreadPath(relative string) (hasChanged bool) {
	if d := t.baselineByDirPath[path.Dir(relative)]; d != nil {
		delete(d.logSizes, path.Base(relative))
	}
	name := path.Join(t.root.Name(), relative)
	var st unix.Stat_t
	if err := unix.Lstat(name, &st); err != nil {
		return isGone(err)
	}
	if isDirectory(&st) {
		d := t.baselineByDirPath[relative]
		return d == nil || d.inode != t.stableInode(&st)
	}
	d := t.baselineByDirPath[path.Dir(relative)]
	if d == nil {
		return true
	}
	_, has := slices.BinarySearch(d.fileFingerprints, t.fingerprintOf(path.Base(relative), &st))
	return !has
}

// FlushAndAwaitNewTimestamp writes out the dirty pages of the trees' file systems, and waits until any further write
// would change a file's timestamps. Flush ignores ErrSyncFailed, because the failed write may concern any file on the
// disk, and must not prevent the whole backup.
func FlushAndAwaitNewTimestamp(trees []*ChangeTracker) error {
	if err := flushAndWait(trees); !errors.Is(err, ErrSyncFailed) {
		return err
	}
	return nil
}

// flushAndWait syncs each file system of the trees once, and waits for the coarsest timestamp resolution among them. It
// continues after ErrSyncFailed, and returns that error at the end.
func flushAndWait(trees []*ChangeTracker) (failed error) {
	flushed := map[uint64]bool{}
	tick := time.Duration(0)
	for _, t := range trees {
		dir, err := t.root.Open(".")
		if err != nil {
			return err
		}
		var st unix.Stat_t
		if err = unix.Fstat(int(dir.Fd()), &st); err == nil && !flushed[deviceID(&st)] {
			flushed[deviceID(&st)] = true
			err = SyncFileSystem(dir)
		}
		_ = dir.Close()
		if err != nil && !errors.Is(err, ErrSyncFailed) {
			return err
		}
		failed = cmp.Or(failed, err)
		tick = max(tick, t.timestampResolution)
	}
	time.Sleep(tick)
	return failed
}

// FlushDirAndAwaitNewTimestamp writes out the dirty pages of a directory's file system, and waits until any further write would
// change a file's timestamps. Unlike Flush, it returns ErrSyncFailed.
func FlushDirAndAwaitNewTimestamp(dir *os.Root) error {
	var st unix.Stat_t
	if err := unix.Stat(dir.Name(), &st); err != nil {
		return err
	}
	return flushAndWait([]*ChangeTracker{{root: dir, timestampResolution: timestampResolutionOf(&st)}})
}

// timestampResolutionOf returns the time within which two writes may leave the same timestamps, on the file system of
// the given entry.
func timestampResolutionOf(st *unix.Stat_t) time.Duration {
	if st.Ctim.Nsec == 0 {
		return 2 * time.Second
	}
	return 20 * time.Millisecond
}

// IsOnLocalFileSystem reports whether a path is on a local file system, where timestamps reflect each write
// immediately, except those through mmap.
func IsOnLocalFileSystem(path string) bool { return timestampSourceOf(path) == localClock }

func deviceID(st *unix.Stat_t) uint64 { return uint64(st.Dev) } //nolint:unconvert // its type differs between systems

func isDirectory(st *unix.Stat_t) bool { return st.Mode&unix.S_IFMT == unix.S_IFDIR }
func isRegular(st *unix.Stat_t) bool   { return st.Mode&unix.S_IFMT == unix.S_IFREG }

// timestampSource identifies which machine sets the timestamps on a file system: this host, a file server, or an
// unknown one.
type timestampSource int

const (
	unknownTimestampSource timestampSource = iota
	localClock
	fileServerClock
)
