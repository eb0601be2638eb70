package staging

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/world/helper/changes"
)

// Unshare is "host-helper unshare". After the swap it removes from the old tree the files that it shares with the
// place, since the application's next writes would change them there too. The files that differed are left.
func Unshare(aside, place string) error {
	if !changes.IsLocal(place) { // nothing was linked
		return nil
	}
	old, err := openDirectly(aside)
	if err != nil {
		return err
	}
	defer func() { _ = old.Close() }()
	restored, err := openDirectly(place)
	if err != nil {
		return err
	}
	defer func() { _ = restored.Close() }()
	if unshare(old, restored, ".", make(chan struct{}, 3)) {
		return os.Remove(aside)
	}
	return nil
}

// unshare reports whether a directory of the old tree is empty afterwards. An entry that can't be removed stays.
func unshare(oldParent, parent *os.Root, name string, workers chan struct{}) (isEmpty bool) {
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
			if isShared := err == nil && was.Dev == is.Dev && was.Ino == is.Ino; isShared && unix.Unlinkat(old.fd, name, 0) == nil {
				removed.Add(1)
			}
			continue
		}
		descend := func() {
			if unshare(old.Root, restored.Root, name, workers) && unix.Unlinkat(old.fd, name, unix.AT_REMOVEDIR) == nil {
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
