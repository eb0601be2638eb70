package archive

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Unpacking writes entries of an archive into a directory, where other files may be. It writes over none,
// and through no link. Whoever writes has either Finish or Undo called.
type Unpacking struct {
	dir   string
	own   bool // the directory was made here
	root  *os.Root
	made  []string         // in this order
	files map[string]bool  // of made, what a hard link may lead to
	dirs  map[string]Entry // of made; those that were not asked for have no name
}

// LeftOutError says why an entry is not written, and that the others can be.
type LeftOutError struct{ Name, Reason string }

func (e *LeftOutError) Error() string { return fmt.Sprintf("%q is left out: %s", e.Name, e.Reason) }

// NewUnpacking makes the directory, unless it is there.
func NewUnpacking(dir string) (*Unpacking, error) {
	err := os.Mkdir(dir, 0o700)
	u := &Unpacking{dir: dir, own: err == nil, files: map[string]bool{}, dirs: map[string]Entry{}}
	if err == nil || errors.Is(err, fs.ErrExist) {
		u.root, err = os.OpenRoot(dir)
	}
	if err != nil {
		return nil, err
	}
	return u, nil
}

// Write writes an entry, whose content is content where it is a file. An error that is no *LeftOutError
// ends the work: Undo is next.
func (u *Unpacking) Write(e Entry, content io.Reader) error {
	name := filepath.FromSlash(e.Name)
	if e.Name == "." {
		return nil
	}
	if !filepath.IsLocal(name) || strings.Contains(name, "\x00") {
		return fmt.Errorf("%q points outside the archive", e.Name)
	}
	leftOut := func(reason string) error { return &LeftOutError{e.Name, reason} }
	switch target := path.Clean(e.Target); {
	case e.Kind == EntryOther:
		return leftOut("it is a device or a pipe")
	case e.Kind == EntryLink && checkLink(e.Name, e.Target) != nil:
		return leftOut(fmt.Sprintf("it is a link that points outside the directory, to %q", e.Target))
	case e.Kind == EntrySame && !u.files[target]:
		return leftOut(fmt.Sprintf("it is the same file as %q, which was not asked for", target))
	}
	if err := u.directory(path.Dir(e.Name)); err != nil {
		return err
	}
	var err error
	switch e.Kind {
	case EntryDirectory:
		if err = u.directory(e.Name); err == nil {
			if _, own := u.dirs[e.Name]; own {
				u.dirs[e.Name] = e
			}
		}
		return err
	case EntryLink:
		err = u.root.Symlink(e.Target, name)
	case EntrySame:
		err = u.root.Link(filepath.FromSlash(path.Clean(e.Target)), name)
	default:
		return u.file(e, content)
	}
	if err == nil {
		u.made = append(u.made, e.Name)
	}
	return err
}

// directory makes a directory and those above it, unless they are there.
func (u *Unpacking) directory(name string) error {
	if name == "." {
		return nil
	}
	if err := u.directory(path.Dir(name)); err != nil {
		return err
	}
	at := filepath.FromSlash(name)
	info, err := u.root.Lstat(at)
	switch {
	case err == nil && !info.IsDir():
		return fmt.Errorf("%s is not a directory: %w", filepath.Join(u.dir, at), fs.ErrExist)
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := u.root.Mkdir(at, 0o700); err != nil {
		return err
	}
	u.made, u.dirs[name] = append(u.made, name), Entry{}
	return nil
}

func (u *Unpacking) file(e Entry, content io.Reader) error {
	name := filepath.FromSlash(e.Name)
	f, err := u.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	u.made, u.files[e.Name] = append(u.made, e.Name), true
	size, _, err := CopySparse(f, content)
	if err == nil && size != e.Size {
		err = io.ErrUnexpectedEOF
	}
	if err == nil {
		err = f.Chmod(e.Mode)
	}
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err == nil {
		err = u.root.Chtimes(name, time.Time{}, e.ModTime)
	}
	return err
}

// Finish gives the directories their modes and times, the deepest first: one may forbid to enter it.
func (u *Unpacking) Finish() error {
	for _, name := range slices.Backward(u.made) {
		e, is := u.dirs[name]
		if !is || e.Name == "" {
			continue
		}
		at := filepath.FromSlash(name)
		if err := errors.Join(u.root.Chtimes(at, time.Time{}, e.ModTime), u.root.Chmod(at, e.Mode)); err != nil {
			return err
		}
	}
	return u.root.Close()
}

// Undo removes what was written.
func (u *Unpacking) Undo() error {
	var left error
	for name := range u.dirs { // as Finish may have left it
		_ = u.root.Chmod(filepath.FromSlash(name), 0o700)
	}
	for _, name := range slices.Backward(u.made) {
		left = errors.Join(left, u.root.Remove(filepath.FromSlash(name)))
	}
	left = errors.Join(left, u.root.Close())
	if u.own && left == nil {
		left = os.Remove(u.dir)
	}
	return left
}
