package changes

import (
	"errors"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// These are the magic numbers of file systems for which x/sys has no constant.
const (
	zfsMagic      = 0x2fc12fc1
	bcachefsMagic = 0xca451a4e
)

// timestampSourceOf returns which machine's clock sets the file timestamps at a path, judging by the file system's type.
func timestampSourceOf(path string) timestampSource {
	var st unix.Statfs_t
	if unix.Statfs(path, &st) != nil {
		return unknownTimestampSource
	}
	switch uint32(st.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC,
		unix.OVERLAYFS_SUPER_MAGIC, unix.TMPFS_MAGIC, zfsMagic, bcachefsMagic:
		return localClock
	case unix.NFS_SUPER_MAGIC, unix.CEPH_SUPER_MAGIC:
		return fileServerClock
	}
	return unknownTimestampSource
}

// IsSubvolume reports whether a directory is the root of a btrfs subvolume.
func IsSubvolume(dir string) bool {
	const topInode = 256 // The root of every subvolume has this inode number.
	var st unix.Stat_t
	hasTopInode := unix.Lstat(dir, &st) == nil && st.Ino == topInode
	return hasTopInode && isOnBtrfs(dir)
}

func isOnBtrfs(path string) bool {
	var st unix.Statfs_t
	return unix.Statfs(path, &st) == nil && uint32(st.Type) == unix.BTRFS_SUPER_MAGIC
}

func isOnTmpfs(path string) bool {
	var st unix.Statfs_t
	return unix.Statfs(path, &st) == nil && uint32(st.Type) == unix.TMPFS_MAGIC
}

// flushFileSystem syncs the file system that contains dir. The error may concern any file on that file system.
func flushFileSystem(dir *os.File) error { return unix.Syncfs(int(dir.Fd())) }

// cloneFile tries to make a copy-on-write clone (a reflink) of a file, and reports whether it succeeded.
func cloneFile(to, from *os.File) bool {
	return unix.IoctlFileClone(int(to.Fd()), int(from.Fd())) == nil
}

// attributes returns the extended attributes of a file, including its ACLs.
func attributes(path string) (map[string][]byte, error) {
	const most = 64 << 10 // This is the kernel's size limit for the list of names, and for each value.
	if n, err := unix.Llistxattr(path, nil); n == 0 || errors.Is(err, unix.ENOTSUP) {
		return nil, nil
	}
	buffer := make([]byte, most)
	n, err := unix.Llistxattr(path, buffer)
	if err != nil {
		return nil, err
	}
	all := map[string][]byte{}
	for name := range strings.FieldsFuncSeq(string(buffer[:n]), func(r rune) bool { return r == 0 }) {
		if n, err := unix.Lgetxattr(path, name, buffer); err == nil {
			all[name] = append([]byte{}, buffer[:n]...)
		}
	}
	return all, nil
}
