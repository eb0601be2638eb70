package changes

import (
	"errors"

	"golang.org/x/sys/unix"
)

const (
	// SELinuxLabel is an attribute that nobody may remove, and that a restore sets anew.
	SELinuxLabel = "security.selinux"
	// nfsAccessList is an attribute that each file on NFS version 4 has, and that can't be removed.
	nfsAccessList = "system.nfs4_acl"
)

// Attributes returns the extended attributes of a file, access lists among them.
func Attributes(path string) (map[string][]byte, error) { return attributes(path) }

// SetAttributes replaces a file's extended attributes. Like restic it leaves out those that the file system can't hold.
func SetAttributes(path string, wanted map[string][]byte) error {
	present, err := attributes(path)
	for name := range present {
		if _, stays := wanted[name]; !stays && name != SELinuxLabel && name != nfsAccessList {
			err = errors.Join(err, ifSupported(unix.Lremovexattr(path, name)))
		}
	}
	for name, value := range wanted {
		if name != SELinuxLabel {
			err = errors.Join(err, ifSupported(unix.Lsetxattr(path, name, value, 0)))
		}
	}
	return err
}

func ifSupported(err error) error {
	if errors.Is(err, unix.ENOTSUP) {
		return nil
	}
	return err
}
