package staging

import (
	"bytes"
	"io/fs"
	"maps"
	"path"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/world/helper/changes"
)

// permissions returns the mode without the type, as the kernel has it.
func (f *File) permissions() uint32 {
	bits := uint32(f.Mode.Perm())
	for i, flag := range []fs.FileMode{fs.ModeSticky, fs.ModeSetgid, fs.ModeSetuid} {
		if f.Mode&flag != 0 {
			bits |= unix.S_ISVTX << i
		}
	}
	return bits
}

func isRegular(st *unix.Stat_t) bool { return st.Mode&unix.S_IFMT == unix.S_IFREG }

// hasStatus reports whether an entry is a regular file with the file's size, owner, mode and time.
func (f *File) hasStatus(st *unix.Stat_t) bool {
	hasAccess := st.Uid == f.UID && st.Gid == f.GID && uint32(st.Mode)&^unix.S_IFMT == f.permissions() //nolint:unconvert // its type differs between systems
	hasTime := st.Mtim.Nano() == f.Modified.UnixNano()
	return hasAccess && hasTime && isRegular(st) && st.Size == f.size()
}

func (f *File) hasAttributes(dir directory) bool {
	present, err := changes.Attributes(path.Join(dir.Name(), f.Name))
	wanted := maps.Clone(f.Attributes)
	delete(present, changes.SELinuxLabel)
	delete(wanted, changes.SELinuxLabel)
	return err == nil && maps.EqualFunc(present, wanted, bytes.Equal)
}

// setMetadata gives an entry of the tree its owner, attributes, mode and time, and notes it as verified.
func (b *build) setMetadata(dir directory, name string, f *File) error {
	st, err := dir.stat(name)
	if err == nil && (st.Uid != f.UID || st.Gid != f.GID) { // first, since it takes away the setuid bit and the capabilities
		err = dir.Lchown(name, int(f.UID), int(f.GID))
	}
	if err == nil && (f.Mode.Type() != fs.ModeSymlink || len(f.Attributes) > 0) {
		err = changes.SetAttributes(dir.pathOf(name), f.Attributes)
	}
	if err == nil && f.Mode.Type() != fs.ModeSymlink {
		err = dir.Chmod(name, f.Mode)
	}
	if err != nil {
		return err
	}
	modified, _ := unix.TimeToTimespec(f.Modified) // a time that the host can't hold becomes 1970
	if err := unix.UtimesNanoAt(dir.fd, name, []unix.Timespec{modified, modified}, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return err
	}
	st, err = dir.stat(name)
	f.Verified = b.markOf(&st)
	return err
}
