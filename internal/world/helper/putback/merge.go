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

// stagedFilesMerge moves the unpacked files from the staging directory into the restore target. It compares all files before it
// moves the first one. Files that already match the backup are left alone, so an interrupted attempt can be repeated.
type stagedFilesMerge struct {
	*restoreTarget
	stagingRoot *os.Root
	answer      Answer

	moves []plannedRename
	// existingDirs lists the requested directories that already exist, innermost first.
	existingDirs []existingDirectory
}

// plannedRename is a planned rename of one file or directory from the staging directory into the restore target.
type plannedRename struct {
	name             string
	fileCount        int
	replacesExisting bool
}

type existingDirectory struct {
	name string
	fs.FileInfo
}

// mergeStagedFiles moves the unpacked files from the staging directory into the restore target, and syncs the disk.
func (p *restoreTarget) mergeStagedFiles() (Answer, error) {
	staged, err := p.openVerifiedDir(p.stagingDirName())
	if err != nil {
		return Answer{}, err
	}
	defer func() { _ = staged.Close() }()
	m := &stagedFilesMerge{restoreTarget: p, stagingRoot: staged}
	if err := m.compareDirectory("."); err != nil {
		return m.answer, fmt.Errorf("%w. Nothing was changed", err)
	}
	if err = m.moveAll(); err == nil {
		err = m.restoreDirectoryMetadata()
	}
	return m.answer, errors.Join(err, syncFileSystem(p.targetRoot))
}

func syncFileSystem(root *os.Root) error {
	f, err := openDirectory(root, ".")
	if err != nil {
		return err
	}
	return errors.Join(changes.SyncFileSystem(f), f.Close())
}

// sortedEntryNames returns the sorted names of a directory's entries. Unlike io/fs, it accepts names that are not valid
// UTF-8.
func sortedEntryNames(root *os.Root, dir string) ([]string, error) {
	f, err := openDirectory(root, dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	list, err := f.Readdirnames(0)
	slices.Sort(list)
	return list, err
}

func (m *stagedFilesMerge) compareDirectory(dir string) error {
	list, err := sortedEntryNames(m.stagingRoot, dir)
	for _, name := range list {
		if err == nil {
			err = m.compareEntry(path.Join(dir, name))
		}
	}
	return err
}

// compareEntry compares one unpacked entry with its counterpart in the restore target, and plans the moves that are
// needed.
func (m *stagedFilesMerge) compareEntry(name string) error {
	wanted, err := m.stagingRoot.Lstat(name)
	if err != nil {
		return err
	}
	present, err := m.targetRoot.Lstat(name)
	isRequested := slices.ContainsFunc(m.Paths, func(p string) bool { return isWithin(name, p) })
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return m.planMove(plannedRename{name: name})
	case err != nil:
		return err
	case wanted.IsDir() && present.IsDir():
		err := m.compareDirectory(name)
		if isRequested {
			m.existingDirs = append(m.existingDirs, existingDirectory{name, wanted})
		}
		return err
	case !isRequested:
		return fmt.Errorf("%s is a directory in the backup, and a link or a file now. "+
			"To set that aside too, name it in -files", path.Join(m.path, name))
	case m.isUnchanged(name, wanted, present):
		m.answer.Unchanged++
		return nil
	}
	return m.planMove(plannedRename{name: name, replacesExisting: true})
}

func (m *stagedFilesMerge) isUnchanged(name string, a, b fs.FileInfo) bool {
	if !hasSameMetadata(a, b) {
		return false
	}
	if !a.Mode().IsRegular() {
		wanted, _ := m.stagingRoot.Readlink(name)
		present, _ := m.targetRoot.Readlink(name)
		return wanted == present && sysStat(a).Rdev == sysStat(b).Rdev
	}
	wanted, present := sha256.New(), sha256.New()
	err := errors.Join(writeFirstBytes(wanted, m.stagingRoot, name, a.Size()),
		writeFirstBytes(present, m.targetRoot, name, a.Size()))
	return err == nil && bytes.Equal(wanted.Sum(nil), present.Sum(nil))
}

// hasSameMetadata reports whether two entries have the same owner, mode, size and modification time.
func hasSameMetadata(a, b fs.FileInfo) bool {
	if sysStat(a).Uid != sysStat(b).Uid || sysStat(a).Gid != sysStat(b).Gid {
		return false
	}
	return a.Mode() == b.Mode() && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// writeFirstBytes writes the first size bytes of a regular file to a writer.
func writeFirstBytes(to io.Writer, root *os.Root, name string, size int64) error {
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

// planMove adds a move to the merge. It returns an error if a mount point is in the way, or if the file belongs to a
// SQLite database.
func (m *stagedFilesMerge) planMove(mv plannedRename) error {
	target := path.Join(m.path, mv.name)
	for _, point := range m.mountPoints {
		overlapsTarget := isWithin(target, point) || isWithin(point, target)
		if strings.HasPrefix(point, m.path+"/") && overlapsTarget {
			return fmt.Errorf("something is mounted on %s, so %s can't be renamed", point, target)
		}
	}
	for _, root := range []*os.Root{m.stagingRoot, m.targetRoot} {
		var head bytes.Buffer
		_ = writeFirstBytes(&head, root, mv.name, database.FileHeaderSize) // A missing or short file is not a database.
		if _, is := database.IsSQLiteDatabaseOrLog(mv.name, head.Bytes()); is {
			m.answer.Database = mv.name
			return fmt.Errorf("%s is a file of a SQLite database", target)
		}
	}
	mv.fileCount = m.countFiles(mv.name)
	m.moves = append(m.moves, mv)
	return nil
}

func (m *stagedFilesMerge) countFiles(name string) (n int) {
	if info, err := m.stagingRoot.Lstat(name); err != nil || !info.IsDir() {
		return 1
	}
	list, _ := sortedEntryNames(m.stagingRoot, name) // The count appears only in a message.
	for _, inner := range list {
		n += m.countFiles(path.Join(name, inner))
	}
	return n
}

func (m *stagedFilesMerge) moveAll() (err error) {
	var aside *os.Root
	if slices.ContainsFunc(m.moves, func(mv plannedRename) bool { return mv.replacesExisting }) {
		if aside, err = m.newDirForReplacedFiles(); err != nil {
			return err
		}
		defer func() { _ = aside.Close() }()
	}
	for _, mv := range m.moves {
		count := &m.answer.Added
		if mv.replacesExisting {
			count = &m.answer.Replaced
			err = m.swapAndSetOldAside(aside, mv.name)
		} else {
			err = renameBetweenRoots(m.stagingRoot, m.targetRoot, mv.name, renameNoReplace)
		}
		if err != nil {
			return fmt.Errorf("%s can't be restored: %w", path.Join(m.path, mv.name), err)
		}
		*count += mv.fileCount
	}
	return nil
}

// swapAndSetOldAside swaps a live file for the restored one, and leaves the old file in the directory aside. The swap is
// atomic if the file system allows, so the application never finds the file missing. The old file never passes through
// the staging directory, which is deleted afterwards.
func (m *stagedFilesMerge) swapAndSetOldAside(aside *os.Root, name string) error {
	if err := aside.MkdirAll(path.Dir(name), 0o700); err != nil {
		return err
	}
	if err := renameBetweenRoots(m.stagingRoot, aside, name, renameNoReplace); err != nil {
		return err
	}
	err := renameBetweenRoots(aside, m.targetRoot, name, renameExchange)
	if err == nil {
		return nil
	}
	back := renameBetweenRoots(aside, m.stagingRoot, name, renameNoReplace)
	if back != nil || !errors.Is(err, errors.ErrUnsupported) {
		return errors.Join(err, back)
	}
	if err := renameBetweenRoots(m.targetRoot, aside, name, renameNoReplace); err != nil {
		return err
	}
	return renameBetweenRoots(m.stagingRoot, m.targetRoot, name, renameNoReplace)
}

// renameBetweenRoots renames an entry from one directory tree to the same path in another. Symbolic links can't
// redirect the source or the destination out of its tree.
func renameBetweenRoots(from, to *os.Root, name string, rename func(from, to int, base string) error) error {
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

// restoreDirectoryMetadata gives the existing directories the owner, mode and modification time that they have in the
// backup.
func (m *stagedFilesMerge) restoreDirectoryMetadata() error {
	for _, d := range m.existingDirs {
		f, err := openDirectory(m.targetRoot, d.name)
		if err == nil {
			err = errors.Join(
				f.Chown(int(sysStat(d).Uid), int(sysStat(d).Gid)),
				f.Chmod(d.Mode()),
				f.Close(),
				m.targetRoot.Chtimes(d.name, time.Time{}, d.ModTime()),
			)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
