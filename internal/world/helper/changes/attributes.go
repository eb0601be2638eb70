package changes

import (
	"errors"

	"golang.org/x/sys/unix"
)

const (
	// SELinuxLabelXattr is the extended attribute that holds a file's SELinux label. It can't be removed, and a restore
	// relabels the files.
	SELinuxLabelXattr = "security.selinux"
	// nfsACLXattr is the extended attribute that holds a file's ACL on NFS version 4. Every file has this attribute,
	// and it can't be removed.
	nfsACLXattr = "system.nfs4_acl"
)

// ExtendedAttributes returns the extended attributes of a file, including its ACLs.
func ExtendedAttributes(path string) (map[string][]byte, error) { return attributes(path) }

// ReplaceExtendedAttributes replaces a file's extended attributes. Like restic, it skips attributes that the file system does not
// support.
func ReplaceExtendedAttributes(path string, wanted map[string][]byte) error {
	present, err := attributes(path)
	for name := range present {
		if name == SELinuxLabelXattr || name == nfsACLXattr {
			continue
		}
		if _, isWanted := wanted[name]; !isWanted {
			err = errors.Join(err, ignoreUnsupported(unix.Lremovexattr(path, name)))
		}
	}
	for name, value := range wanted {
		if name != SELinuxLabelXattr {
			err = errors.Join(err, ignoreUnsupported(unix.Lsetxattr(path, name, value, 0)))
		}
	}
	return err
}

func ignoreUnsupported(err error) error {
	if errors.Is(err, unix.ENOTSUP) {
		return nil
	}
	return err
}
