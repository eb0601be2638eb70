package staging

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// Exclusion matches the entries that a backup has excluded, by their paths relative to the restore target.
type Exclusion interface {
	Matches(name string) bool
	// MayMatchBelow reports whether any entry below dir could match. If not, the directory need not be read.
	MayMatchBelow(dir string) bool
}

// ExcludedEntryMover holds the old and the restored tree of a restore, and carries the entries that the backup excluded
// over to the restored tree. The entries are renamed only after the trees have been swapped, because a staged tree may
// be deleted at any time.
type ExcludedEntryMover struct {
	old, restored *os.Root
	exclusion     Exclusion
	// databaseFilePatternsByDir caches the patterns of database working files, by directory.
	databaseFilePatternsByDir map[string][]*regexp.Regexp
}

// WithExcludedEntryMover opens the old and the restored tree, calls use, and closes them again. The restored tree may be missing.
func WithExcludedEntryMover(old, restored string, exclusion Exclusion, use func(*ExcludedEntryMover) error) (err error) {
	s := &ExcludedEntryMover{exclusion: exclusion, databaseFilePatternsByDir: map[string][]*regexp.Regexp{}}
	if s.old, err = openWithoutSymlinks(old); err != nil {
		return err
	}
	defer func() { _ = s.old.Close() }()
	if s.restored, err = openWithoutSymlinks(restored); errors.Is(err, fs.ErrNotExist) {
		// The target has been deleted since.
		s.restored = nil
		return use(s)
	} else if err != nil {
		return err
	}
	defer func() { _ = s.restored.Close() }()
	return use(s)
}

// lstatOrNil returns the Lstat result for an entry, or nil if the tree is nil or lacks the entry.
func lstatOrNil(tree *os.Root, name string) fs.FileInfo {
	if tree == nil {
		return nil
	}
	info, _ := tree.Lstat(name)
	return info
}

func hasRegularFile(tree *os.Root, name string) bool {
	info := lstatOrNil(tree, name)
	return info != nil && info.Mode().IsRegular()
}

func (s *ExcludedEntryMover) readOldDir(dir string) (entries []fs.DirEntry, err error) {
	err = withDirectory(s.old, dir, func(d directory) error {
		entries, err = d.file.ReadDir(-1)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) { // The application may still be running.
		return nil, nil
	}
	return entries, err
}

// walkExcluded calls visit for the outermost entries below a directory of the old tree that must be carried over to the
// restored tree.
func (s *ExcludedEntryMover) walkExcluded(dir string, visit func(name string, isDir bool) error) error {
	entries, err := s.readOldDir(dir)
	for _, e := range entries {
		switch name := path.Join(dir, e.Name()); {
		case err != nil:
			return err
		case s.mustCarryOver(name, e.IsDir()):
			err = visit(name, e.IsDir())
		case e.IsDir() && s.exclusion.MayMatchBelow(name):
			err = s.walkExcluded(name, visit)
		}
	}
	return err
}

// mustCarryOver reports whether an entry of the old tree must be carried over to the restored tree. A database's
// journal and similar files follow the decision for the main database file.
func (s *ExcludedEntryMover) mustCarryOver(name string, isDir bool) bool {
	file, isSideFile := database.DatabaseOfAuxiliaryFile(name)
	if isSideFile && !isDir && s.hasFileInEitherTree(file) {
		name = file
	}
	return s.exclusion.Matches(name) && !s.belongsToReplacedDatabase(name, isDir)
}

func (s *ExcludedEntryMover) hasFileInEitherTree(name string) bool {
	return hasRegularFile(s.old, name) || hasRegularFile(s.restored, name)
}

func (s *ExcludedEntryMover) hasFileInBothTrees(name string) bool {
	return hasRegularFile(s.old, name) && hasRegularFile(s.restored, name)
}

// belongsToReplacedDatabase reports whether an excluded entry belongs to a database that the restore replaces. That is
// true of the database's working files and of directories that contain such files. It is also true of a file that the
// backup contains despite the exclusion, because a database's own backup tool ignores exclusion patterns.
func (s *ExcludedEntryMover) belongsToReplacedDatabase(name string, isDir bool) bool {
	for dir := name; dir != "."; {
		dir = path.Dir(dir)
		relative := strings.TrimPrefix(name, dir+"/")
		for _, working := range s.replacedDatabaseFilePatterns(dir) {
			if working.MatchString(relative) || s.hasFileInBothTrees(name) {
				return true
			}
			if !isDir {
				continue
			}
			inside, _ := s.readOldDir(name)
			isWorkingFile := func(e fs.DirEntry) bool { return working.MatchString(relative + "/" + e.Name()) }
			if slices.ContainsFunc(inside, isWorkingFile) {
				return true
			}
		}
	}
	return false
}

// replacedDatabaseFilePatterns returns the patterns of the working files of those databases in a directory that the restore
// replaces. Moving excluded entries between the trees does not change the result.
func (s *ExcludedEntryMover) replacedDatabaseFilePatterns(dir string) []*regexp.Regexp {
	patterns, isKnown := s.databaseFilePatternsByDir[dir]
	if !isKnown {
		patterns = database.DataStoreStartupFilePatterns(func(sign string) bool {
			sign = path.Join(dir, sign)
			isOld, isRestored := lstatOrNil(s.old, sign) != nil, lstatOrNil(s.restored, sign) != nil
			if isOld && isRestored {
				return true
			}
			return (isOld || isRestored) && !s.exclusion.Matches(sign)
		})
		s.databaseFilePatternsByDir[dir] = patterns
	}
	return patterns
}

// PrepareCarryOver runs before the trees are swapped, and changes only the restored tree. It fails if an excluded entry could
// not be carried over. If a database file is excluded, PrepareCarryOver removes its journal files from the restored tree,
// because they are older than the database.
func (s *ExcludedEntryMover) PrepareCarryOver() error {
	top := lstatOrNil(s.restored, ".")
	if top == nil {
		return errors.New("the unpacked data is gone")
	}
	return s.walkExcluded(".", func(name string, isDir bool) error {
		if parent := lstatOrNil(s.old, path.Dir(name)); parent != nil && sysStat(parent).Dev != sysStat(top).Dev {
			return fmt.Errorf("%s is in a subvolume that the restore replaces", name)
		}
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if info := lstatOrNil(s.restored, dir); info != nil && !info.IsDir() {
				return fmt.Errorf("%s is in %s, which is not a directory in the backup", name, dir)
			}
		}
		if isDir {
			return nil
		}
		var err error
		for _, suffix := range database.AuxiliaryFileSuffixes {
			if hasRegularFile(s.restored, name+suffix) && !hasRegularFile(s.restored, name) {
				err = errors.Join(err, s.restored.Remove(name+suffix), changes.FlushDirAndAwaitNewTimestamp(s.restored))
			}
		}
		return err
	})
}

func sysStat(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

// CarryOverExcluded runs after the trees are swapped, and moves the excluded entries from the old tree into the
// restored one. It can be interrupted and repeated.
func (s *ExcludedEntryMover) CarryOverExcluded() error {
	if s.restored == nil {
		return errors.New("the restored data is gone")
	}
	return s.walkExcluded(".", s.moveToRestored)
}

// moveToRestored renames one excluded entry from the old tree into the restored tree. It replaces nothing except an
// empty directory. If a file's name has been taken since an interruption, the file stays in the old tree.
func (s *ExcludedEntryMover) moveToRestored(name string, isDir bool) error {
	if taken := lstatOrNil(s.restored, name); taken != nil {
		if !isDir || !taken.IsDir() {
			return nil
		}
		if s.restored.Remove(name) != nil {
			return s.walkExcluded(name, s.moveToRestored)
		}
	}
	return s.withParentDirs(name, func(from, to directory, base string) error {
		if err := unix.Renameat(from.fd, base, to.fd, base); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
}

// withParentDirs calls use with an entry's parent directory, opened in both trees. It creates the parent in the
// restored tree if necessary, and preserves that parent's modification time.
func (s *ExcludedEntryMover) withParentDirs(name string, use func(old, restored directory, base string) error) error {
	dir := path.Dir(name)
	if lstatOrNil(s.restored, dir) == nil {
		if err := s.withParentDirs(dir, cloneEmptyDirectory); err != nil {
			return err
		}
	}
	return withDirectory(s.old, dir, func(old directory) error {
		return withDirectory(s.restored, dir, func(restored directory) error {
			before, err := restored.Stat(".")
			if err != nil {
				return err
			}
			// A network file system may refuse to set the time.
			defer func() { _ = restored.Chtimes(".", time.Time{}, before.ModTime()) }()
			return use(old, restored, path.Base(name))
		})
	})
}

// cloneEmptyDirectory creates an empty directory in the restored tree with the metadata of the old one. It renames the
// directory into place last, so that an interruption can't leave one with the wrong owner.
func cloneEmptyDirectory(old, restored directory, name string) error {
	const unnamed = ".requeen-directory"
	info, err := old.Lstat(name)
	if err != nil {
		return err
	}
	f := File{Mode: info.Mode(), UID: sysStat(info).Uid, GID: sysStat(info).Gid, Modified: info.ModTime()}
	if f.Attributes, err = changes.ExtendedAttributes(path.Join(old.Name(), name)); err != nil {
		return err
	}
	_ = restored.Remove(unnamed) // An interrupted attempt may have left this directory.
	if err := restored.Mkdir(unnamed, 0o700); err != nil {
		return err
	}
	if err := new(stagedTreeBuild).setMetadata(restored, unnamed, &f); err != nil {
		return err
	}
	return restored.Rename(unnamed, name)
}

// FirstExcludedPathInOldTree returns the path of an excluded file that is still in the old tree, or "" if there is none.
func (s *ExcludedEntryMover) FirstExcludedPathInOldTree() (first string, err error) {
	var visit func(string, bool) error
	visit = func(name string, isDir bool) error {
		if isDir {
			return s.walkExcluded(name, visit)
		}
		first = name
		return fs.SkipAll
	}
	if err = s.walkExcluded(".", visit); first != "" {
		return first, nil
	}
	return "", err
}
