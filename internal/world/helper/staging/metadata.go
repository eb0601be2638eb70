package staging

import (
	"bytes"
	"io/fs"
	"maps"
	"path"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/world/helper/changes"
)

// permissions returns the file's permission bits, including setuid, setgid and sticky, in the kernel's format.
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

// matchesStat reports whether st describes a regular file with the same size, owner, mode and modification time as f.
func (f *File) matchesStat(st *unix.Stat_t) bool {
	if !isRegular(st) || st.Size != f.size() {
		return false
	}
	if st.Uid != f.UID || st.Gid != f.GID {
		return false
	}
	mode := uint32(st.Mode) &^ unix.S_IFMT //nolint:unconvert // its type differs between systems
	return mode == f.permissions() && st.Mtim.Nano() == f.Modified.UnixNano()
}

func (f *File) matchesExtendedAttributes(dir directory) bool {
	present, err := changes.ExtendedAttributes(path.Join(dir.Name(), f.Name))
	wanted := maps.Clone(f.Attributes)
	delete(present, changes.SELinuxLabelXattr)
	delete(wanted, changes.SELinuxLabelXattr)
	return err == nil && maps.EqualFunc(present, wanted, bytes.Equal)
}

// setMetadata gives a staged entry the owner, extended attributes, mode and time of f, and records the entry's
// fingerprint in f.Verified.
func (b *stagedTreeBuild) setMetadata(dir directory, name string, f *File) error {
	st, err := dir.stat(name)
	// The owner comes first, because changing it clears the setuid bit and the capabilities.
	if err == nil && (st.Uid != f.UID || st.Gid != f.GID) {
		err = dir.Lchown(name, int(f.UID), int(f.GID))
	}
	if err == nil && (f.Mode.Type() != fs.ModeSymlink || len(f.Attributes) > 0) {
		err = changes.ReplaceExtendedAttributes(dir.procFDPath(name), f.Attributes)
	}
	if err == nil && f.Mode.Type() != fs.ModeSymlink {
		err = dir.Chmod(name, f.Mode)
	}
	if err != nil {
		return err
	}
	modified, _ := unix.TimeToTimespec(f.Modified) // A time that the host can't represent becomes 1970.
	if err := unix.UtimesNanoAt(dir.fd, name, []unix.Timespec{modified, modified}, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return err
	}
	st, err = dir.stat(name)
	f.Verified = b.fingerprintOf(&st)
	return err
}
