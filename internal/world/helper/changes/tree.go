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

// Source is a directory or a single file to observe.
type Source struct {
	Path string // without links
	// IsExcluded reports whether a path below the top is left out. The directories above that path are not.
	IsExcluded func(relative string) bool
	// Apart are directories below the top, relative to it, whose content is left out.
	Apart []string
	// Visit is called with each regular file of the first walk, from several goroutines.
	Visit func(relative string)
	// BeginCount is called before each walk. Its result is called with each regular file, from several goroutines.
	BeginCount func() func(File)
}

// File is a regular file that a walk has seen.
type File struct {
	Path     string // relative to the top; of a single file its name
	Size     int64
	Modified time.Time
	Linked   FileID // zero where it has one name
}

// FileID is the same for all names of a file.
type FileID struct{ Device, Inode uint64 }

// Size is how much a source holds.
type Size struct {
	Entries, Bytes int64
	Holes          int64 // of Bytes, those that take no room on the disk
}

// Tree is a source with the state that its files had before they were read. One goroutine at a time may use it.
type Tree struct {
	Source
	Size // at the last walk
	// Mounted may be set for a single file, before it is settled.
	Mounted Mounted
	// Emptied are directories whose whole content is excluded, so that a new name in one is no change.
	Emptied []string

	root  *os.Root // the directory, or the one in which the single file lies
	file  string   // the name of the single file
	clock clock
	tick  time.Duration // within which two writes may leave the same times

	mu       sync.Mutex
	baseline map[string]*directory // by relative path

	differing map[string]*entry // at the last walk
	aside     map[string]*entry // with their copies
	isWhole   bool              // aside has every entry of one walk
}

// directory is the baseline of one directory. A file takes eight bytes in it.
type directory struct {
	inode uint64
	own   mark
	files []mark // sorted
	logs  map[string]logSize
}

type logSize struct {
	inode uint64
	bytes int64
}

// mark differs after each change of a file.
type mark uint64

var seed = maphash.MakeSeed()

func (t *Tree) mark(name string, st *unix.Stat_t) mark {
	var log mark
	if name == t.file {
		log = t.logMark()
	}
	return log ^ mark(maphash.Comparable(seed, struct {
		name              string
		inode             uint64
		size              int64
		modified, changed unix.Timespec
	}{name, t.inode(st), st.Size, st.Mtim, st.Ctim}))
}

// inode is 0 where a file may show another one each time, as on FUSE.
func (t *Tree) inode(st *unix.Stat_t) uint64 {
	if t.clock == unknownClock {
		return 0
	}
	return st.Ino
}

// Observe notes the state of a source's files. Flush has to follow before they are read.
func Observe(s Source) (*Tree, error) {
	var top unix.Stat_t
	if err := unix.Stat(s.Path, &top); err != nil {
		return nil, fmt.Errorf("%s can't be read: %w", s.Path, err)
	}
	t, dir := &Tree{Source: s, clock: clockOf(s.Path), tick: tickOf(&top), baseline: map[string]*directory{}}, s.Path
	if isRegular(&top) {
		dir, t.file = path.Split(s.Path)
	} else if !isDirectory(&top) {
		return nil, fmt.Errorf("%s is no directory and no regular file", s.Path)
	}
	var err error
	if t.root, err = os.OpenRoot(dir); err != nil {
		return nil, err
	}
	if err := t.walk(t.note); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Close lets go of the directory.
func (t *Tree) Close() { _ = t.root.Close() }

// IsFile reports whether the source is a single file.
func (t *Tree) IsFile() bool { return t.file != "" }

// PathOf returns the relative path at which the tree has an open directory.
func (t *Tree) PathOf(dir *os.File) (relative string, isInside bool) {
	var wanted, found unix.Stat_t
	if unix.Fstat(int(dir.Fd()), &wanted) != nil {
		return "", false
	}
	for relative, d := range t.baseline {
		if d.inode == wanted.Ino && unix.Lstat(path.Join(t.Path, relative), &found) == nil && found.Dev == wanted.Dev {
			return relative, true
		}
	}
	return "", false
}

func (t *Tree) note(l listing) {
	d := &directory{inode: t.inode(&l.stat), own: t.mark("", &l.stat), files: make([]mark, 0, len(l.files))}
	for i := range l.files {
		f := &l.files[i]
		if d.files = append(d.files, t.mark(f.name, &f.stat)); !isRegular(&f.stat) {
			continue
		}
		if isLog(f.name) {
			if d.logs == nil {
				d.logs = map[string]logSize{}
			}
			d.logs[f.name] = logSize{t.inode(&f.stat), f.stat.Size}
		}
		if t.Visit != nil {
			t.Visit(path.Join(l.path, f.name))
		}
	}
	slices.Sort(d.files)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.baseline[l.path] = d
}

// isLog reports whether a name is that of a log. LevelDB, RocksDB and Kafka give numbers to their data.
func isLog(name string) bool {
	stem, hasExtension := strings.CutSuffix(name, ".log")
	isNumbered := strings.Trim(stem, "0123456789") == ""
	isWebServerLog := strings.HasSuffix(name, "access_log") || strings.HasSuffix(name, "error_log")
	return hasExtension && !isNumbered || isWebServerLog
}

// forPeople matches the paths of logs that no other file depends on. Any other may be the journal of a database.
var forPeople = regexp.MustCompile(`(^|[/_.-])logs?/|(access|error|debug)[^/]*$`)

// mostJournal is the size above which a log counts as one for people too: databases begin a new journal before that.
const mostJournal = 256 << 20

// hasOnlyGrown reports whether a file is a log of which restic has read a beginning.
func (t *Tree) hasOnlyGrown(d *directory, f *file) bool {
	was, isLog := d.logs[f.name]
	return isLog && was.inode == t.inode(&f.stat) && f.stat.Size > was.bytes
}

// NoteUnread notes that restic has not read a path, and reports whether that is gone or differs from its baseline.
func (t *Tree) NoteUnread(relative string) (hasChanged bool) {
	if d := t.baseline[path.Dir(relative)]; d != nil {
		delete(d.logs, path.Base(relative))
	}
	name := path.Join(t.root.Name(), relative)
	var st unix.Stat_t
	if err := unix.Lstat(name, &st); err != nil {
		return isGone(err)
	}
	if isDirectory(&st) {
		d := t.baseline[relative]
		return d == nil || d.inode != t.inode(&st)
	}
	d := t.baseline[path.Dir(relative)]
	if d == nil {
		return true
	}
	_, has := slices.BinarySearch(d.files, t.mark(path.Base(relative), &st))
	return !has
}

// Flush writes the dirty pages of the trees' file systems, and waits until a further write would change a file's times.
// A failed write may be that of any file on a disk, and is no reason to read none.
func Flush(trees []*Tree) error {
	if err := flush(trees); !errors.Is(err, ErrNotFlushed) {
		return err
	}
	return nil
}

func flush(trees []*Tree) (failed error) {
	flushed, tick := map[uint64]bool{}, time.Duration(0)
	for _, t := range trees {
		dir, err := t.root.Open(".")
		if err != nil {
			return err
		}
		var st unix.Stat_t
		if err = unix.Fstat(int(dir.Fd()), &st); err == nil && !flushed[device(&st)] {
			flushed[device(&st)] = true
			err = SyncDisk(dir)
		}
		_ = dir.Close()
		if err != nil && !errors.Is(err, ErrNotFlushed) {
			return err
		}
		failed = cmp.Or(failed, err)
		tick = max(tick, t.tick)
	}
	time.Sleep(tick)
	return failed
}

// FlushDirectory is Flush for the file system of one directory. It also returns ErrNotFlushed.
func FlushDirectory(dir *os.Root) error {
	var st unix.Stat_t
	if err := unix.Stat(dir.Name(), &st); err != nil {
		return err
	}
	return flush([]*Tree{{root: dir, tick: tickOf(&st)}})
}

// tickOf returns the time within which two writes may leave the same times, on the file system of an entry.
func tickOf(st *unix.Stat_t) time.Duration {
	if st.Ctim.Nsec == 0 {
		return 2 * time.Second
	}
	return 20 * time.Millisecond
}

// IsLocal reports whether a path is on a disk of this host, whose files' times show each write at once.
func IsLocal(path string) bool { return clockOf(path) == ownClock }

func device(st *unix.Stat_t) uint64 { return uint64(st.Dev) } //nolint:unconvert // its type differs between systems

func isDirectory(st *unix.Stat_t) bool { return st.Mode&unix.S_IFMT == unix.S_IFDIR }
func isRegular(st *unix.Stat_t) bool   { return st.Mode&unix.S_IFMT == unix.S_IFREG }

// clock is who sets the times of a file system's files.
type clock int

const (
	unknownClock clock = iota
	ownClock
	serverClock
)
