package atomicfile

import (
	"os"

	"golang.org/x/sys/unix"
)

// SyncDisk flushes the whole file system that contains dir to disk. That is faster than syncing many files one by one.
func SyncDisk(dir string) error {
	return SyncDir(dir, func(d *os.File) error { return unix.Syncfs(int(d.Fd())) })
}
