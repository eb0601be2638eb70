package staging

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/world/helper/changes"
)

// directory is an open directory whose operations never follow a symbolic link out of it. That matters because an
// application may change the live tree at any time.
type directory struct {
	*os.Root
	file *os.File
	fd   int
}

// openDirectory opens a directory below root. If root is nil, it returns fs.ErrNotExist.
func openDirectory(root *os.Root, name string) (directory, error) {
	if root == nil {
		return directory{}, fs.ErrNotExist
	}
	if info, err := root.Lstat(name); err != nil || !info.IsDir() { // Opening a named pipe would block.
		return directory{}, errors.Join(fmt.Errorf("%s is not a directory", path.Join(root.Name(), name)), err)
	}
	opened, err := root.OpenRoot(name)
	if err != nil {
		return directory{}, err
	}
	file, err := opened.Open(".")
	if err != nil {
		return directory{}, errors.Join(err, opened.Close())
	}
	return directory{opened, file, int(file.Fd())}, nil
}

func (d directory) close() {
	if d.Root != nil {
		_, _ = d.file.Close(), d.Close()
	}
}

func withDirectory(root *os.Root, name string, use func(directory) error) error {
	dir, err := openDirectory(root, name)
	if err != nil {
		return err
	}
	defer dir.close()
	return use(dir)
}

// openWithoutSymlinks opens a directory, and fails if its path contains a symbolic link.
func openWithoutSymlinks(name string) (*os.Root, error) {
	root, err := os.OpenRoot(name)
	if err != nil {
		return nil, err
	}
	resolved, _ := filepath.EvalSymlinks(name)
	named, _ := os.Lstat(name)
	if opened, _ := root.Stat("."); resolved != name || !os.SameFile(opened, named) {
		return nil, errors.Join(fmt.Errorf("the path %s contains a symbolic link", name), root.Close())
	}
	return root, nil
}

// openStagingDir opens the staging directory, and verifies that it belongs to the current user: the owner of the parent
// directory may have substituted another directory. The check is skipped on network file systems, which may report any
// owner.
func openStagingDir(name string) (*os.Root, error) {
	root, err := openWithoutSymlinks(name)
	if err != nil || !changes.IsOnLocalFileSystem(name) {
		return root, err
	}
	if info, err := root.Stat("."); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return nil, errors.Join(fmt.Errorf("%s is not the directory that requeen created", name), root.Close())
	}
	return root, nil
}

func (d directory) stat(name string) (st unix.Stat_t, err error) {
	err = unix.Fstatat(d.fd, name, &st, unix.AT_SYMLINK_NOFOLLOW)
	return st, err
}

// openRegular opens a regular file. It refuses to open a file with several hard links for writing, because such a file
// may be shared with the live tree.
func (d directory) openRegular(name string, flag int) (*os.File, error) {
	if d.Root == nil {
		return nil, fs.ErrNotExist
	}
	st, err := d.stat(name)
	writesToShared := flag != os.O_RDONLY && st.Nlink > 1
	if err == nil && (!isRegular(&st) || writesToShared) {
		return nil, fmt.Errorf("%s was replaced in the meantime", path.Join(d.Name(), name))
	}
	if err == nil {
		// fs.protected_regular forbids O_CREAT on another user's file in a sticky directory, even for root.
		flag &^= os.O_CREATE
	}
	return d.OpenFile(name, flag|unix.O_NONBLOCK, 0o600)
}

// createSpecialFile creates a symbolic link, a named pipe or a device file.
func (d directory) createSpecialFile(f *File) error {
	if f.Mode.Type() == fs.ModeSymlink {
		return d.Symlink(f.Target, f.Name)
	}
	kinds := map[fs.FileMode]uint32{
		fs.ModeNamedPipe:                  unix.S_IFIFO,
		fs.ModeDevice:                     unix.S_IFBLK,
		fs.ModeDevice | fs.ModeCharDevice: unix.S_IFCHR,
	}
	return unix.Mknod(d.procFDPath(f.Name), kinds[f.Mode.Type()]|0o600, int(f.Device)) // macOS has no Mknodat.
}

// procFDPath returns a path to an entry through the directory's file descriptor, so that renaming a parent directory
// can't redirect the path.
func (d directory) procFDPath(name string) string {
	return fmt.Sprintf("/proc/self/fd/%d/%s", d.fd, name)
}
