//go:build !linux

package atomicfile

import "syscall"

// SyncDisk syncs all file systems, since only Linux can sync a single one.
func SyncDisk(string) error { return syscall.Sync() }
