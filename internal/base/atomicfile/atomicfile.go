// Package atomicfile writes a file that is there as a whole or as it was before,
// also after a power cut: plans and observations are read by other programs while
// they are written anew.
//
// It must not know what it writes, and it imports nothing of ours.
package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// Write puts data at path with mode 0600. A file that stands there is replaced,
// whatever its mode; where that fails it stays, and nothing is left beside it.
func Write(path string, data []byte) error { return WriteMode(path, data, 0o600) }

// WriteMode is Write with another mode, for what others are to read. A link stays one, and
// what is no file, as /dev/null or a pipe, is written to and stays what it is.
func WriteMode(path string, data []byte, mode os.FileMode) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
		return writeTo(path, data)
	}
	if linked, err := filepath.EvalSymlinks(path); err == nil {
		path = linked
	}
	dir := filepath.Dir(path)
	tmp, err := os.CreateTemp(dir, ".requeen-*") // 0600
	if err != nil {
		return err
	}
	if err := fill(tmp, data, mode); err != nil {
		return errors.Join(err, os.Remove(tmp.Name()))
	}
	if err := os.Rename(tmp.Name(), path); err != nil {
		return errors.Join(err, os.Remove(tmp.Name()))
	}
	return SyncDir(dir, (*os.File).Sync)
}

func writeTo(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// fill writes, syncs and closes a file.
func fill(f *os.File, data []byte, mode os.FileMode) error {
	_, err := f.Write(data)
	if err == nil {
		err = errors.Join(SetMode(f, mode), f.Sync())
	}
	return errors.Join(err, f.Close())
}

// SetMode gives a file that this process has made its mode. A share that sets the modes of its
// files by itself refuses, as one of CIFS that somebody else has mounted, or Windows' disks in WSL.
func SetMode(f interface{ Chmod(mode os.FileMode) error }, mode os.FileMode) error {
	if err := f.Chmod(mode); !errors.Is(err, os.ErrPermission) && !errors.Is(err, syscall.ENOTSUP) {
		return err
	}
	return nil
}

// SyncDir makes the names in a directory last, by sync. A share that can't sync directories, as
// some of CIFS and VirtualBox, writes them by itself.
func SyncDir(dir string, sync func(*os.File) error) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	err = sync(d)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP) {
		err = nil
	}
	return errors.Join(err, d.Close())
}

// Create writes a new file durably, and never over another. After a failure no part of it is left.
func Create(path string, data []byte, mode os.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close(), SyncName(path)); err != nil {
		_ = os.Remove(path)
	}
	return err
}

// SyncName makes the name of a new file last, and those of the directories above it, which may be new too.
// It passes over a directory that it may not read or write.
func SyncName(path string) error {
	path, err := filepath.Abs(path)
	for err == nil && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		if err = SyncDir(path, (*os.File).Sync); errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EROFS) {
			err = nil
		}
	}
	return err
}
