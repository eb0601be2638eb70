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

// Exclusion selects the entries that a backup has left out, by their paths relative to the place.
type Exclusion interface {
	Matches(name string) bool
	// MayMatchBelow is false of a directory that need not be read.
	MayMatchBelow(dir string) bool
}

// Swap is the two trees of a restore. The excluded entries pass from the old one to the restored one by renames, and
// only after the swap: a staged tree may be deleted at any time.
type Swap struct {
	old, restored *os.Root
	exclusion     Exclusion
	working       map[string][]*regexp.Regexp // by directory
}

// WithSwap opens the trees for use.
func WithSwap(old, restored string, exclusion Exclusion, use func(*Swap) error) (err error) {
	s := &Swap{exclusion: exclusion, working: map[string][]*regexp.Regexp{}}
	if s.old, err = openDirectly(old); err != nil {
		return err
	}
	defer func() { _ = s.old.Close() }()
	if s.restored, err = openDirectly(restored); errors.Is(err, fs.ErrNotExist) { // the place was deleted since
		s.restored = nil
		return use(s)
	} else if err != nil {
		return err
	}
	defer func() { _ = s.restored.Close() }()
	return use(s)
}

// infoOf returns nil for an entry that a tree lacks.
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
	if errors.Is(err, fs.ErrNotExist) { // the application may still run
		return nil, nil
	}
	return entries, err
}

// walk calls visit with the outermost entries below a directory of the old tree that have to stay in place.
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

// stays reports whether an entry of the old tree belongs in the place after the swap. Working files go where their database goes.
func (s *Swap) stays(name string, isDir bool) bool {
	if file, ok := database.MainFile(name); ok && !isDir && (hasFile(s.old, file) || hasFile(s.restored, file)) {
		name = file
	}
	return s.exclusion.Matches(name) && !s.isOfReplacedStore(name, isDir)
}

// isOfReplacedStore reports whether an excluded entry is a working file of a store that the restore replaces, or a
// directory with such files. So is an entry that the backup has all the same: a database's own tool knows no patterns.
func (s *Swap) isOfReplacedStore(name string, isDir bool) bool {
	for dir := name; dir != "."; {
		dir = path.Dir(dir)
		relative := strings.TrimPrefix(name, dir+"/")
		for _, working := range s.workingFiles(dir) {
			if working.MatchString(relative) || hasFile(s.old, name) && hasFile(s.restored, name) {
				return true
			}
			if !isDir {
				continue
			}
			inside, _ := s.entries(name)
			if slices.ContainsFunc(inside, func(e fs.DirEntry) bool { return working.MatchString(relative + "/" + e.Name()) }) {
				return true
			}
		}
	}
	return false
}

// workingFiles returns the patterns of the stores in a directory that the restore replaces. No move changes the result.
func (s *Swap) workingFiles(dir string) []*regexp.Regexp {
	patterns, isKnown := s.working[dir]
	if !isKnown {
		patterns = database.WorkingFiles(func(sign string) bool {
			sign = path.Join(dir, sign)
			isOld, isRestored := infoOf(s.old, sign) != nil, infoOf(s.restored, sign) != nil
			return isOld && isRestored || (isOld || isRestored) && !s.exclusion.Matches(sign)
		})
		s.working[dir] = patterns
	}
	return patterns
}

// Prepare comes before the swap, and changes only the restored tree. It fails if an entry could not stay in place. It
// removes the backup's working files of an excluded database, since they are older than that database.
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
		var err error
		for _, suffix := range database.SideFiles {
			if !isDir && hasFile(s.restored, name+suffix) && !hasFile(s.restored, name) {
				err = errors.Join(err, s.restored.Remove(name+suffix), changes.FlushDirectory(s.restored))
			}
		}
		return err
	})
}

func statusOf(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

// Keep comes after the swap, and moves the excluded entries back into the place. It can be interrupted and repeated.
func (s *Swap) Keep() error {
	if s.restored == nil {
		return errors.New("the restored data are gone")
	}
	return s.walk(".", s.move)
}

// move replaces only an empty directory. A file whose name was taken since an interruption stays set aside.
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

// inParent opens the directory above an entry in both trees. It makes a missing one, and keeps the time of the restored one.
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
			defer func() { _ = restored.Chtimes(".", time.Time{}, before.ModTime()) }() // a share may refuse
			return use(old, restored, path.Base(name))
		})
	})
}

// copyDirectory makes an empty directory like the old one. It gets its name last, so that none is left with another owner.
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
	_ = restored.Remove(unnamed) // of an interrupted attempt
	if err := restored.Mkdir(unnamed, 0o700); err != nil {
		return err
	}
	if err := new(build).setMetadata(restored, unnamed, &f); err != nil {
		return err
	}
	return restored.Rename(unnamed, name)
}

// FirstExcluded returns an excluded file that the old tree still has, or "".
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
