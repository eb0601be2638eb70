package putback

import (
	"errors"

	"golang.org/x/sys/unix"
)

func renameWithFlags(from, to int, base string, flags uint) error {
	err := unix.Renameat2(from, base, to, base, flags)
	if errors.Is(err, unix.EINVAL) { // NFS, for example, rejects the flags.
		return errors.ErrUnsupported
	}
	return err
}

func renameExchange(from, to int, base string) error {
	return renameWithFlags(from, to, base, unix.RENAME_EXCHANGE)
}

// renameNoReplace moves an entry between two open directories. It fails if the destination exists, as when the
// application has created a file of that name in the meantime.
func renameNoReplace(from, to int, base string) error {
	if err := renameWithFlags(from, to, base, unix.RENAME_NOREPLACE); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	if unix.Fstatat(to, base, new(unix.Stat_t), unix.AT_SYMLINK_NOFOLLOW) == nil {
		return unix.EEXIST
	}
	return unix.Renameat(from, base, to, base)
}
