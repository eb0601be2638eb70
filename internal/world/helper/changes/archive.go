package changes

import (
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// keptListing is what the baseline of a directory needs in addition for an archive.
type keptListing struct {
	stat  unix.Stat_t
	names []string
	files []expectedFile // files lists the entries other than subdirectories, sorted by name.
}

// expectedFile is a file that has no copy, and is therefore read from the tree.
type expectedFile struct {
	name     string
	identity fingerprint
}

// identityOf returns a hash that stays the same when a file is moved, and changes when it is written to.
func (t *ChangeTracker) identityOf(st *unix.Stat_t) fingerprint {
	return fingerprint(maphash.Comparable(fingerprintSeed, struct {
		inode    uint64
		size     int64
		modified unix.Timespec
	}{t.stableInode(st), st.Size, st.Mtim}))
}

func (t *ChangeTracker) keepListing(l directoryListing) *keptListing {
	kept := &keptListing{stat: l.stat, names: l.names, files: make([]expectedFile, len(l.files))}
	for i := range l.files {
		kept.files[i] = expectedFile{l.files[i].name, t.identityOf(&l.files[i].stat)}
	}
	slices.SortFunc(kept.files, func(a, b expectedFile) int { return strings.Compare(a.name, b.name) })
	return kept
}

// ArchiveOptions holds the options of WriteArchive.
type ArchiveOptions struct {
	CopiesDir string // CopiesDir is the directory that has received the copies of changed files.
	FileName  string // FileName is the name under which a source that is a single file is stored.
	// MayChange selects the files that do not count as altered, because no other file depends on them. It may be nil.
	MayChange func(path string) bool
}

// WriteArchive writes a tar archive of the tree as the last comparison has copied it. Source.IsForArchive must be set.
// Files without a copy are read from the tree, also if they have been moved since. altered is the path of such a file that
// has been written to or removed, or "". The archive then has that file's newer version, if there is one.
func (t *ChangeTracker) WriteArchive(to io.Writer, options ArchiveOptions) (altered string, _ error) {
	a := &archiver{ChangeTracker: t, ArchiveOptions: options, out: newTarWriter(to), changed: t.changedEntries}
	if t.allChangesCopied {
		a.changed = t.copiedEntriesByPath
	}
	defer a.closeDirectory()
	if err := a.writeDirectory("."); err != nil {
		return "", err
	}
	if err := a.writeMissingFiles(); err != nil {
		return "", err
	}
	return a.altered, a.out.close()
}

type archiver struct {
	*ChangeTracker
	ArchiveOptions
	out     *tarWriter
	changed map[string]*changedEntry // changed holds the entries that differ from the baseline, or are held.
	missing []expectedFile           // missing lists the files that were not at their paths, with these paths as names.
	altered string

	openDir     *os.File // openDir is the directory of the most recent file.
	openDirPath string
}

func (a *archiver) writeDirectory(dir string) error {
	var kept keptListing
	if d := a.baselineByDirPath[dir]; d != nil {
		kept = *d.listing
	}
	if e := a.changed[dir]; e != nil {
		kept.stat, kept.names = e.stat, e.Names
	}
	if !a.IsFile() {
		if !isDirectory(&kept.stat) { // It vanished during a walk.
			a.altered = dir
			return nil
		}
		if err := a.writeLiveEntry(dir, dir, &kept.stat, nil, ""); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(slices.Values(kept.names)) {
		if err := a.writeEntry(path.Join(dir, name), kept.files); err != nil {
			return err
		}
	}
	return nil
}

// writeEntry writes one entry of a directory. siblings lists the directory's files at the baseline.
func (a *archiver) writeEntry(name string, siblings []expectedFile) error {
	at, wasFile := slices.BinarySearchFunc(siblings, path.Base(name), func(f expectedFile, name string) int {
		return strings.Compare(f.name, name)
	})
	e, copied := a.changed[name], a.copiedEntriesByPath[name]
	switch {
	case slices.Contains(a.DirsWithSkippedContent, name):
		_, err := a.writeFromTree(name, name, func(*unix.Stat_t) bool { return true })
		return err
	case e == nil && wasFile:
		return a.writeExpectedFile(expectedFile{name, siblings[at].identity})
	case e == nil || isDirectory(&e.stat):
		return a.writeDirectory(name)
	case copied != nil && copied.fingerprint == e.fingerprint:
		return a.writeCopy(copied)
	}
	return a.writeExpectedFile(expectedFile{name, a.identityOf(&e.stat)})
}

func (a *archiver) writeCopy(e *changedEntry) error {
	entry := tarEntry{name: a.storedName(e.Path), stat: e.stat, target: e.Target, attributes: e.Attributes}
	if e.Copy != "" {
		content, err := os.Open(path.Join(a.CopiesDir, e.Copy))
		if err != nil {
			return err
		}
		defer func() { _ = content.Close() }()
		var st unix.Stat_t // A copy that has got SQLite's log has another size.
		if err := unix.Fstat(int(content.Fd()), &st); err != nil {
			return err
		}
		entry.content, entry.stat.Size, entry.stat.Blocks = content, st.Size, st.Blocks
	}
	return a.out.write(entry)
}

func (a *archiver) storedName(name string) string {
	if a.IsFile() {
		return a.FileName
	}
	return name
}

func (a *archiver) writeExpectedFile(f expectedFile) error {
	isWritten, err := a.writeFromTree(f.name, f.name, a.matcherOf(f))
	if !isWritten {
		a.missing = append(a.missing, f)
	}
	return err
}

// matcherOf returns a function that reports whether a status is that of the expected file. A log may have grown.
func (a *archiver) matcherOf(f expectedFile) func(*unix.Stat_t) bool {
	return func(st *unix.Stat_t) bool {
		if isDirectory(st) {
			return false
		}
		d := a.baselineByDirPath[path.Dir(f.name)]
		return a.identityOf(st) == f.identity || d != nil && a.isAppendedLog(d, &file{path.Base(f.name), *st})
	}
}

// searchesForMovedFiles is how often the tree is searched for the missing files, which may be moved again.
const searchesForMovedFiles = 3

// writeMissingFiles writes the files that have been moved under their former names. In place of the others it writes
// whatever has their names now.
func (a *archiver) writeMissingFiles() error {
	hasStableInodes := a.timestampSource != unknownTimestampSource
	for search := 0; search < searchesForMovedFiles && len(a.missing) > 0 && hasStableInodes; search++ {
		paths, err := a.findMissingFiles()
		if err != nil {
			return err
		}
		if len(paths) == 0 {
			break
		}
		var left []expectedFile
		for _, f := range a.missing {
			isWritten, err := a.writeFromTree(cmp.Or(paths[f.identity], f.name), f.name, a.matcherOf(f))
			if err != nil {
				return err
			}
			if !isWritten {
				left = append(left, f)
			}
		}
		a.missing = left
	}
	for _, f := range a.missing {
		if a.MayChange == nil || !a.MayChange(f.name) {
			a.altered = f.name
		}
		if _, err := a.writeFromTree(f.name, f.name, func(st *unix.Stat_t) bool { return !isDirectory(st) }); err != nil {
			return err
		}
	}
	return a.checkRootStillExists()
}

// findMissingFiles returns the current paths of the missing files that are still in the tree, by their identities.
func (a *archiver) findMissingFiles() (map[fingerprint]string, error) {
	isMissing, paths := map[fingerprint]bool{}, map[fingerprint]string{}
	for _, f := range a.missing {
		isMissing[f.identity] = true
	}
	a.closeDirectory()
	return paths, a.walk(func(l directoryListing) {
		for i := range l.files {
			if identity := a.identityOf(&l.files[i].stat); isMissing[identity] {
				a.mu.Lock()
				paths[identity] = path.Join(l.path, l.files[i].name)
				a.mu.Unlock()
			}
		}
	})
}

// writeFromTree writes the entry at the path from under the given name, if it exists and matches. It does not write a
// directory's content.
func (a *archiver) writeFromTree(from, name string, matches func(*unix.Stat_t) bool) (isWritten bool, _ error) {
	st, content, target, err := a.openEntry(from)
	if content != nil {
		defer func() { _ = content.Close() }()
	}
	switch {
	case isGone(err), errors.Is(err, unix.ELOOP): // A symbolic link may have replaced the file.
		return false, nil
	case err != nil:
		return false, fmt.Errorf("%s can't be read: %w", path.Join(a.root.Name(), from), err)
	case !matches(&st), st.Mode&unix.S_IFMT == unix.S_IFSOCK:
		return false, nil
	}
	if err := a.writeLiveEntry(from, name, &st, content, target); err != nil {
		return false, err
	}
	if content != nil && (unix.Fstat(int(content.Fd()), &st) != nil || !matches(&st)) {
		a.altered = name
	}
	return true, nil
}

// writeLiveEntry writes an entry with the extended attributes that the path from has now.
func (a *archiver) writeLiveEntry(from, name string, st *unix.Stat_t, content *os.File, target string) error {
	fullPath := path.Join(a.root.Name(), from)
	found, err := attributes(fullPath)
	if err != nil && !isGone(err) {
		return fmt.Errorf("the attributes of %s can't be read: %w", fullPath, err)
	}
	return a.out.write(tarEntry{name: a.storedName(name), stat: *st, content: content, target: target, attributes: found})
}

// openEntry returns the status of an entry, and a regular file's content or a symbolic link's target.
func (a *archiver) openEntry(name string) (st unix.Stat_t, content *os.File, target string, err error) {
	if dir := path.Dir(name); a.openDir == nil || a.openDirPath != dir {
		a.closeDirectory()
		if a.openDir, err = a.root.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0); err != nil {
			return st, nil, "", a.notExistIfReplaced(dir, err)
		}
		a.openDirPath = dir
	}
	dirFD, base := int(a.openDir.Fd()), path.Base(name)
	if err = unix.Fstatat(dirFD, base, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return st, nil, "", err
	}
	switch st.Mode & unix.S_IFMT {
	case unix.S_IFLNK:
		if target, err = a.root.Readlink(name); errors.Is(err, unix.EINVAL) { // It is no longer a link.
			err = fs.ErrNotExist
		}
	case unix.S_IFREG:
		var fd int
		if fd, err = unix.Openat(dirFD, base, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err == nil {
			content = os.NewFile(uintptr(fd), path.Join(a.root.Name(), name))
			err = unix.Fstat(fd, &st)
		}
	}
	return st, content, target, err
}

func (a *archiver) closeDirectory() {
	if a.openDir != nil {
		_ = a.openDir.Close()
		a.openDir = nil
	}
}
