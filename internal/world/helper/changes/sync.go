package changes

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// ErrNotFlushed reports that a file system could not write cached data to its disk. Linux reports each such failure
// only once.
var ErrNotFlushed = errors.New("the data can't be synced to the disk")

// syncLimit is how long a file system may take to write out its cache.
const syncLimit = 10 * time.Minute

// failureFile returns the path of the file whose modification time records the last failed sync. The script sync.sh
// uses the same file. Tests choose another directory with the environment variable records_dir.
func failureFile() string {
	return filepath.Join(cmp.Or(os.Getenv("records_dir"), "/var/lib/requeen"), "sync-failed")
}

// LastFailure returns the time of the last failed sync on this host in Unix nanoseconds, or 0 if none has failed. Data
// that were written before that time and not yet synced may be lost.
func LastFailure() int64 {
	info, err := os.Stat(failureFile())
	if err != nil {
		return 0
	}
	return info.ModTime().UnixNano()
}

// SyncDisk syncs the whole file system that contains a directory. The helper must do all such syncs through SyncDisk,
// which records failures: the failed write may belong to another process, whose own sync would then succeed.
func SyncDisk(dir *os.File) error {
	return syncWithin(syncLimit, func() error { return flushFileSystem(dir) })
}

// syncWithin runs sync, and gives up after limit. A failure or a timeout is recorded in the host's sync failure file.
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
