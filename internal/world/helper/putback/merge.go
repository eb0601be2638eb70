package putback

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// merge moves the unpacked files from the staging directory into the restore target. It compares all files before it
// moves the first one. Files that already match the backup are left alone, so an interrupted attempt can be repeated.
type merge struct {
	*place
	staged *os.Root
	answer Answer

	moves       []move
	directories []directory // directories lists the requested directories that already exist, innermost first.
}

// move is a planned rename of one file or directory from the staging directory into the restore target.
type move struct {
	name     string
	files    int
	replaces bool
}

type directory struct {
	name string
	fs.FileInfo
}

// finish moves the unpacked files from the staging directory into the restore target, and syncs the disk.
func (p *place) finish() (Answer, error) {
	staged, err := p.openOwn(p.stage())
	if err != nil {
		return Answer{}, err
	}
	defer func() { _ = staged.Close() }()
	m := &merge{place: p, staged: staged}
	if err := m.compareAll("."); err != nil {
		return m.answer, fmt.Errorf("%w. Nothing was changed", err)
	}
	if err = m.moveAll(); err == nil {
		err = m.setDirectories()
	}
	return m.answer, errors.Join(err, syncDisk(p.data))
}

func syncDisk(root *os.Root) error {
	f, err := openDirectory(root, ".")
	if err != nil {
		return err
	}
	return errors.Join(changes.SyncDisk(f), f.Close())
}

// names returns the sorted names of a directory's entries. Unlike io/fs, it accepts names that are not valid UTF-8.
func names(root *os.Root, dir string) ([]string, error) {
	f, err := openDirectory(root, dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	list, err := f.Readdirnames(0)
	slices.Sort(list)
	return list, err
}

func (m *merge) compareAll(dir string) error {
	list, err := names(m.staged, dir)
	for _, name := range list {
		if err == nil {
			err = m.compare(path.Join(dir, name))
		}
	}
	return err
}

// compare compares one unpacked entry with its counterpart in the restore target, and plans the moves that are needed.
func (m *merge) compare(name string) error {
	wanted, err := m.staged.Lstat(name)
	if err != nil {
		return err
	}
	present, err := m.data.Lstat(name)
	isAsked := slices.ContainsFunc(m.Paths, func(p string) bool { return isWithin(name, p) })
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return m.plan(move{name: name})
	case err != nil:
		return err
	case wanted.IsDir() && present.IsDir():
		err := m.compareAll(name)
		if isAsked {
			m.directories = append(m.directories, directory{name, wanted})
		}
		return err
	case !isAsked:
		return fmt.Errorf("%s is a directory in the backup, and a link or a file now. "+
			"To set that aside too, name it in -files", path.Join(m.path, name))
	case m.isUnchanged(name, wanted, present):
		m.answer.Unchanged++
		return nil
	}
	return m.plan(move{name: name, replaces: true})
}

func (m *merge) isUnchanged(name string, a, b fs.FileInfo) bool {
	if !hasSameMetadata(a, b) {
		return false
	}
	if !a.Mode().IsRegular() {
		wanted, _ := m.staged.Readlink(name)
		present, _ := m.data.Readlink(name)
		return wanted == present && stat(a).Rdev == stat(b).Rdev
	}
	wanted, present := sha256.New(), sha256.New()
	err := errors.Join(copyFile(wanted, m.staged, name, a.Size()), copyFile(present, m.data, name, a.Size()))
	return err == nil && bytes.Equal(wanted.Sum(nil), present.Sum(nil))
}

// hasSameMetadata reports whether two entries have the same owner, mode, size and modification time.
func hasSameMetadata(a, b fs.FileInfo) bool {
	if stat(a).Uid != stat(b).Uid || stat(a).Gid != stat(b).Gid {
		return false
	}
	return a.Mode() == b.Mode() && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// copyFile writes the first size bytes of a regular file to a writer.
func copyFile(to io.Writer, root *os.Root, name string, size int64) error {
	if info, err := root.Lstat(name); err != nil || !info.Mode().IsRegular() {
		return errors.Join(fs.ErrInvalid, err)
	}
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // The file may have become a named pipe.
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	_, err = io.CopyN(to, f, size)
	return err
}

// plan adds a move to the merge. It returns an error if a mount point is in the way, or if the file belongs to a SQLite
// database.
func (m *merge) plan(mv move) error {
	target := path.Join(m.path, mv.name)
	for _, point := range m.mounts {
		overlapsTarget := isWithin(target, point) || isWithin(point, target)
		if strings.HasPrefix(point, m.path+"/") && overlapsTarget {
			return fmt.Errorf("something is mounted on %s, so %s can't be renamed", point, target)
		}
	}
	for _, root := range []*os.Root{m.staged, m.data} {
		var head bytes.Buffer
		_ = copyFile(&head, root, mv.name, database.HeadSize) // A missing or short file is not a database.
		if _, is := database.SQLitePart(mv.name, head.Bytes()); is {
			m.answer.Database = mv.name
			return fmt.Errorf("%s is a file of a SQLite database", target)
		}
	}
	mv.files = m.countFiles(mv.name)
	m.moves = append(m.moves, mv)
	return nil
}

func (m *merge) countFiles(name string) (n int) {
	if info, err := m.staged.Lstat(name); err != nil || !info.IsDir() {
		return 1
	}
	list, _ := names(m.staged, name) // The count appears only in a message.
	for _, inner := range list {
		n += m.countFiles(path.Join(name, inner))
	}
	return n
}

func (m *merge) moveAll() (err error) {
	var aside *os.Root
	if slices.ContainsFunc(m.moves, func(mv move) bool { return mv.replaces }) {
		if aside, err = m.newAside(); err != nil {
			return err
		}
		defer func() { _ = aside.Close() }()
	}
	for _, mv := range m.moves {
		count := &m.answer.Added
		if mv.replaces {
			count = &m.answer.Replaced
			err = m.replace(aside, mv.name)
		} else {
			err = between(m.staged, m.data, mv.name, renameToNew)
		}
		if err != nil {
			return fmt.Errorf("%s can't be put back: %w", path.Join(m.path, mv.name), err)
		}
		*count += mv.files
	}
	return nil
}

// replace swaps a live file for the restored one, and leaves the old file in the directory aside. The swap is atomic if
// the file system allows, so the application never finds the file missing. The old file never passes through the
// staging directory, which is deleted afterwards.
func (m *merge) replace(aside *os.Root, name string) error {
	if err := aside.MkdirAll(path.Dir(name), 0o700); err != nil {
		return err
	}
	if err := between(m.staged, aside, name, renameToNew); err != nil {
		return err
	}
	err := between(aside, m.data, name, exchange)
	if err == nil {
		return nil
	}
	if back := between(aside, m.staged, name, renameToNew); back != nil || !errors.Is(err, errors.ErrUnsupported) {
		return errors.Join(err, back)
	}
	if err := between(m.data, aside, name, renameToNew); err != nil {
		return err
	}
	return between(m.staged, m.data, name, renameToNew)
}

// between renames an entry from one directory tree to the same path in another. Symbolic links can't redirect the
// source or the destination out of its tree.
func between(from, to *os.Root, name string, rename func(from, to int, base string) error) error {
	source, err := openDirectory(from, path.Dir(name))
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()
	target, err := openDirectory(to, path.Dir(name))
	if err != nil {
		return err
	}
	defer func() { _ = target.Close() }()
	return rename(int(source.Fd()), int(target.Fd()), path.Base(name))
}

func openDirectory(root *os.Root, name string) (*os.File, error) {
	return root.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
}

// setDirectories gives the existing directories the owner, mode and modification time that they have in the backup.
func (m *merge) setDirectories() error {
	for _, d := range m.directories {
		f, err := openDirectory(m.data, d.name)
		if err == nil {
			err = errors.Join(
				f.Chown(int(stat(d).Uid), int(stat(d).Gid)),
				f.Chmod(d.Mode()),
				f.Close(),
				m.data.Chtimes(d.name, time.Time{}, d.ModTime()),
			)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
