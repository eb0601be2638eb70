package atomicfile

import (
	"os"

	"golang.org/x/sys/unix"
)

// SyncDisk syncs the whole file system of a directory. That is quicker than a sync for each of many files.
func SyncDisk(dir string) error {
	return SyncDir(dir, func(d *os.File) error { return unix.Syncfs(int(d.Fd())) })
}
