package fill

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// isEmptyAndReplaceable reports whether a restore target is missing or is an empty directory, and no symbolic link or
// mount prevents replacing it.
func (h LocalRestorer) isEmptyAndReplaceable(p Place) bool {
	if hasSymlinkAncestor(p.Path) || h.Mounts.preventReplacingByRename(p.Path) {
		return false
	}
	info, err := os.Lstat(p.Path)
	if err != nil || !info.IsDir() {
		return errors.Is(err, fs.ErrNotExist)
	}
	dir, err := os.Open(p.Path)
	if err != nil {
		return false
	}
	defer func() { _ = dir.Close() }()
	_, err = dir.Readdirnames(1)
	return errors.Is(err, io.EOF)
}

func hasSymlinkAncestor(place string) bool {
	above := nearestExistingAncestor(place)
	resolved, err := filepath.EvalSymlinks(above)
	return err != nil || resolved != above
}

// nearestExistingAncestor returns the nearest existing ancestor of a path.
func nearestExistingAncestor(place string) string {
	for {
		place = filepath.Dir(place)
		if _, err := os.Lstat(place); err == nil || place == filepath.Dir(place) {
			return place
		}
	}
}

func isAttemptDirOf(name string, p Place) bool { return strings.HasPrefix(name, p.attemptDir("")) }

// makeParents creates dir and its missing parents with mode 0755, regardless of the umask.
func makeParents(dir string) error {
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeParents(filepath.Dir(dir)); err != nil {
		return err
	}
	return errors.Join(os.Mkdir(dir, 0o755), os.Chmod(dir, 0o755))
}

// removeIfEmptyDir removes path if it is an empty directory, and reports whether nothing exists at path afterwards.
func removeIfEmptyDir(path string) bool {
	err := syscall.Rmdir(path)
	return err == nil || errors.Is(err, fs.ErrNotExist)
}

func syncAll(paths []string) error { return syncEach(paths, (*os.File).Sync) }

func syncEach(paths []string, sync func(*os.File) error) error {
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		if err := errors.Join(sync(f), f.Close()); err != nil {
			return err
		}
	}
	return nil
}
