//go:build !linux

package atomicfile

import "syscall"

// SyncDisk flushes all file systems to disk, because only Linux can sync a single one.
func SyncDisk(string) error { return syscall.Sync() }
