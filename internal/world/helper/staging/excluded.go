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

// Swap holds the old and the restored tree of a restore, and carries the entries that the backup excluded over to the
// restored tree. The entries are renamed only after the trees have been swapped, because a staged tree may be deleted
// at any time.
type Swap struct {
	old, restored *os.Root
	exclusion     Exclusion
	working       map[string][]*regexp.Regexp // working caches the patterns of database working files, by directory.
}

// WithSwap opens the old and the restored tree, calls use, and closes them again. The restored tree may be missing.
func WithSwap(old, restored string, exclusion Exclusion, use func(*Swap) error) (err error) {
	s := &Swap{exclusion: exclusion, working: map[string][]*regexp.Regexp{}}
	if s.old, err = openDirectly(old); err != nil {
		return err
	}
	defer func() { _ = s.old.Close() }()
	if s.restored, err = openDirectly(restored); errors.Is(err, fs.ErrNotExist) { // The target has been deleted since.
		s.restored = nil
		return use(s)
	} else if err != nil {
		return err
	}
	defer func() { _ = s.restored.Close() }()
	return use(s)
}

// infoOf returns the Lstat result for an entry, or nil if the tree is nil or lacks the entry.
func infoOf(tree *os.Root, name string) fs.FileInfo {
	if tree == nil {
		return nil
	}
	info, _ := tree.Lstat(name)
	return info
}

func hasFile(tree *os.Root, name string) bool {
	info := infoOf(tree, name)
	return info != nil && info.Mode().IsRegular()
}

func (s *Swap) entries(dir string) (entries []fs.DirEntry, err error) {
	err = inDirectory(s.old, dir, func(d directory) error {
		entries, err = d.file.ReadDir(-1)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) { // The application may still be running.
		return nil, nil
	}
	return entries, err
}

// walk calls visit for the outermost entries below a directory of the old tree that must be carried over to the
// restored tree.
func (s *Swap) walk(dir string, visit func(name string, isDir bool) error) error {
	entries, err := s.entries(dir)
	for _, e := range entries {
		switch name := path.Join(dir, e.Name()); {
		case err != nil:
			return err
		case s.stays(name, e.IsDir()):
			err = visit(name, e.IsDir())
		case e.IsDir() && s.exclusion.MayMatchBelow(name):
			err = s.walk(name, visit)
		}
	}
	return err
}

// stays reports whether an entry of the old tree must be carried over to the restored tree. A database's journal and
// similar files follow the decision for the main database file.
func (s *Swap) stays(name string, isDir bool) bool {
	file, isSideFile := database.MainFile(name)
	if isSideFile && !isDir && s.hasFileInEitherTree(file) {
		name = file
	}
	return s.exclusion.Matches(name) && !s.isOfReplacedStore(name, isDir)
}

func (s *Swap) hasFileInEitherTree(name string) bool {
	return hasFile(s.old, name) || hasFile(s.restored, name)
}

func (s *Swap) hasFileInBothTrees(name string) bool {
	return hasFile(s.old, name) && hasFile(s.restored, name)
}

// isOfReplacedStore reports whether an excluded entry belongs to a database that the restore replaces. That is true of
// the database's working files and of directories that contain such files. It is also true of a file that the backup
// contains despite the exclusion, because a database's own backup tool ignores exclusion patterns.
func (s *Swap) isOfReplacedStore(name string, isDir bool) bool {
	for dir := name; dir != "."; {
		dir = path.Dir(dir)
		relative := strings.TrimPrefix(name, dir+"/")
		for _, working := range s.workingFiles(dir) {
			if working.MatchString(relative) || s.hasFileInBothTrees(name) {
				return true
			}
			if !isDir {
				continue
			}
			inside, _ := s.entries(name)
			isWorkingFile := func(e fs.DirEntry) bool { return working.MatchString(relative + "/" + e.Name()) }
			if slices.ContainsFunc(inside, isWorkingFile) {
				return true
			}
		}
	}
	return false
}

// workingFiles returns the patterns of the working files of those databases in a directory that the restore replaces.
// Moving excluded entries between the trees does not change the result.
func (s *Swap) workingFiles(dir string) []*regexp.Regexp {
	patterns, isKnown := s.working[dir]
	if !isKnown {
		patterns = database.WorkingFiles(func(sign string) bool {
			sign = path.Join(dir, sign)
			isOld, isRestored := infoOf(s.old, sign) != nil, infoOf(s.restored, sign) != nil
			if isOld && isRestored {
				return true
			}
			return (isOld || isRestored) && !s.exclusion.Matches(sign)
		})
		s.working[dir] = patterns
	}
	return patterns
}

// Prepare runs before the trees are swapped, and changes only the restored tree. It fails if an excluded entry could
// not be carried over. If a database file is excluded, Prepare removes its journal files from the restored tree,
// because they are older than the database.
func (s *Swap) Prepare() error {
	top := infoOf(s.restored, ".")
	if top == nil {
		return errors.New("the unpacked data are gone")
	}
	return s.walk(".", func(name string, isDir bool) error {
		if parent := infoOf(s.old, path.Dir(name)); parent != nil && statusOf(parent).Dev != statusOf(top).Dev {
			return fmt.Errorf("%s lies in a subvolume that the restore replaces", name)
		}
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if info := infoOf(s.restored, dir); info != nil && !info.IsDir() {
				return fmt.Errorf("%s lies in %s, which is no directory in the backup", name, dir)
			}
		}
		if isDir {
			return nil
		}
		var err error
		for _, suffix := range database.SideFiles {
			if hasFile(s.restored, name+suffix) && !hasFile(s.restored, name) {
				err = errors.Join(err, s.restored.Remove(name+suffix), changes.FlushDirectory(s.restored))
			}
		}
		return err
	})
}

func statusOf(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

// Keep runs after the trees are swapped, and moves the excluded entries from the old tree into the restored one. It can
// be interrupted and repeated.
func (s *Swap) Keep() error {
	if s.restored == nil {
		return errors.New("the restored data are gone")
	}
	return s.walk(".", s.move)
}

// move renames one excluded entry from the old tree into the restored tree. It replaces nothing except an empty
// directory. If a file's name has been taken since an interruption, the file stays in the old tree.
func (s *Swap) move(name string, isDir bool) error {
	if taken := infoOf(s.restored, name); taken != nil {
		if !isDir || !taken.IsDir() {
			return nil
		}
		if s.restored.Remove(name) != nil {
			return s.walk(name, s.move)
		}
	}
	return s.inParent(name, func(from, to directory, base string) error {
		if err := unix.Renameat(from.fd, base, to.fd, base); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
}

// inParent calls use with an entry's parent directory, opened in both trees. It creates the parent in the restored tree
// if necessary, and preserves that parent's modification time.
func (s *Swap) inParent(name string, use func(old, restored directory, base string) error) error {
	dir := path.Dir(name)
	if infoOf(s.restored, dir) == nil {
		if err := s.inParent(dir, copyDirectory); err != nil {
			return err
		}
	}
	return inDirectory(s.old, dir, func(old directory) error {
		return inDirectory(s.restored, dir, func(restored directory) error {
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

// copyDirectory creates an empty directory in the restored tree with the metadata of the old one. It renames the
// directory into place last, so that an interruption can't leave one with the wrong owner.
func copyDirectory(old, restored directory, name string) error {
	const unnamed = ".requeen-directory"
	info, err := old.Lstat(name)
	if err != nil {
		return err
	}
	f := File{Mode: info.Mode(), UID: statusOf(info).Uid, GID: statusOf(info).Gid, Modified: info.ModTime()}
	if f.Attributes, err = changes.Attributes(path.Join(old.Name(), name)); err != nil {
		return err
	}
	_ = restored.Remove(unnamed) // An interrupted attempt may have left this directory.
	if err := restored.Mkdir(unnamed, 0o700); err != nil {
		return err
	}
	if err := new(build).setMetadata(restored, unnamed, &f); err != nil {
		return err
	}
	return restored.Rename(unnamed, name)
}

// FirstExcluded returns the path of an excluded file that is still in the old tree, or "" if there is none.
func (s *Swap) FirstExcluded() (first string, err error) {
	var visit func(string, bool) error
	visit = func(name string, isDir bool) error {
		if isDir {
			return s.walk(name, visit)
		}
		first = name
		return fs.SkipAll
	}
	if err = s.walk(".", visit); first != "" {
		return first, nil
	}
	return "", err
}
