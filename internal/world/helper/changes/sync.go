package changes

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// ErrNotFlushed reports that a write to a file system has failed. Linux reports that only once.
var ErrNotFlushed = errors.New("the data can't be synced to the disk")

// syncLimit is how long a file system may take to write out its cache.
const syncLimit = 10 * time.Minute

// failureFile is the one of sync.sh, whose time is that of the last failed sync. Tests name another directory.
func failureFile() string {
	return filepath.Join(cmp.Or(os.Getenv("records_dir"), "/var/lib/requeen"), "sync-failed")
}

// LastFailure returns the time of the last failed sync on this host in nanoseconds, or 0. Data that were written
// before it, and not synced, may be lost.
func LastFailure() int64 {
	info, err := os.Stat(failureFile())
	if err != nil {
		return 0
	}
	return info.ModTime().UnixNano()
}

// SyncDisk syncs the file system of a directory, as the helper does nowhere else. It records a failure, since the
// write may be that of another process, whose own sync then succeeds.
func SyncDisk(dir *os.File) error {
	return syncWithin(syncLimit, func() error { return flushFileSystem(dir) })
}

func syncWithin(limit time.Duration, sync func() error) (err error) {
	ended := make(chan error, 1)
	go func() { ended <- sync() }()
	select {
	case err = <-ended:
		if err == nil {
			return nil
		}
		err = fmt.Errorf("%w: %w", ErrNotFlushed, err)
	case <-time.After(limit):
		err = errors.New("the data can't be synced: the disk does not answer")
	}
	now := time.Now()
	return errors.Join(err, os.WriteFile(failureFile(), nil, 0o600), os.Chtimes(failureFile(), now, now))
}
