package changes

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// ErrSyncFailed reports that a file system could not write cached data to its disk. Linux reports each such failure
// only once.
var ErrSyncFailed = errors.New("the data can't be synced to the disk")

// syncTimeout is how long a file system may take to write out its cache.
const syncTimeout = 10 * time.Minute

// syncFailureFilePath returns the path of the file whose modification time records the last failed sync. The script
// sync.sh uses the same file. Tests choose another directory with the environment variable records_dir.
func syncFailureFilePath() string {
	return filepath.Join(cmp.Or(os.Getenv("records_dir"), "/var/lib/requeen"), "sync-failed")
}

// LastSyncFailureUnixNano returns the time of the last failed sync on this host in Unix nanoseconds, or 0 if none has failed.
// Data that were written before that time and not yet synced may be lost.
func LastSyncFailureUnixNano() int64 {
	info, err := os.Stat(syncFailureFilePath())
	if err != nil {
		return 0
	}
	return info.ModTime().UnixNano()
}

// SyncFileSystem syncs the whole file system that contains a directory. The helper must do all such syncs through
// SyncFileSystem, which records failures: the failed write may belong to another process, whose own sync would then
// succeed.
func SyncFileSystem(dir *os.File) error {
	return syncWithTimeout(syncTimeout, func() error { return flushFileSystem(dir) })
}

// syncWithTimeout runs sync, and gives up after limit. A failure or a timeout is recorded in the host's sync failure
// file.
func syncWithTimeout(limit time.Duration, sync func() error) (err error) {
	ended := make(chan error, 1)
	go func() { ended <- sync() }()
	select {
	case err = <-ended:
		if err == nil {
			return nil
		}
		err = fmt.Errorf("%w: %w", ErrSyncFailed, err)
	case <-time.After(limit):
		err = errors.New("the data can't be synced: the disk does not answer")
	}
	now := time.Now()
	return errors.Join(err, os.WriteFile(syncFailureFilePath(), nil, 0o600), os.Chtimes(syncFailureFilePath(), now, now))
}
