package staging

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/world/helper/changes"
)

// RemoveSharedHardLinks implements "host-helper unshare". After the restored tree has replaced the old one, it removes
// from the old tree the files that are hard-linked with the restored tree, because the application's next writes would
// change both. The files that differed remain.
func RemoveSharedHardLinks(oldTree, restoredTree string) error {
	if !changes.IsOnLocalFileSystem(restoredTree) { // Builds create hard links only on local file systems.
		return nil
	}
	old, err := openWithoutSymlinks(oldTree)
	if err != nil {
		return err
	}
	defer func() { _ = old.Close() }()
	restored, err := openWithoutSymlinks(restoredTree)
	if err != nil {
		return err
	}
	defer func() { _ = restored.Close() }()
	if removeSharedFiles(old, restored, ".", make(chan struct{}, 3)) {
		return os.Remove(oldTree)
	}
	return nil
}

// removeSharedFiles removes the files in one directory of the old tree that are hard-linked with the restored tree,
// recursively. It reports whether the directory is empty afterwards. Entries that can't be removed remain.
func removeSharedFiles(oldParent, parent *os.Root, name string, workers chan struct{}) (isEmpty bool) {
	old, oldErr := openDirectory(oldParent, name)
	defer old.close()
	restored, err := openDirectory(parent, name)
	defer restored.close()
	if errors.Join(oldErr, err) != nil {
		return false
	}
	names, err := old.file.Readdirnames(-1)
	var removed atomic.Int64
	var running sync.WaitGroup
	for _, name := range names {
		was, _ := old.stat(name)
		if was.Mode&unix.S_IFMT != unix.S_IFDIR {
			is, err := restored.stat(name)
			isShared := err == nil && was.Dev == is.Dev && was.Ino == is.Ino
			if isShared && unix.Unlinkat(old.fd, name, 0) == nil {
				removed.Add(1)
			}
			continue
		}
		descend := func() {
			becameEmpty := removeSharedFiles(old.Root, restored.Root, name, workers)
			if becameEmpty && unix.Unlinkat(old.fd, name, unix.AT_REMOVEDIR) == nil {
				removed.Add(1)
			}
		}
		select {
		case workers <- struct{}{}:
			running.Go(func() { descend(); <-workers })
		default:
			descend()
		}
	}
	running.Wait()
	return err == nil && removed.Load() == int64(len(names))
}
