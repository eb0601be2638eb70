package changes

import (
	"crypto/sha256"
	"encoding/binary"
	"io/fs"
	"math/bits"
	"path"
	"time"

	"golang.org/x/sys/unix"
)

// Metadata holds the fields by which restic recognises an unchanged file, and the file's owner and permissions. Any
// change to an entry's content, type, target, links or extended attributes also changes one of these fields.
type Metadata struct {
	Path              string // Path is relative to the source's parent directory.
	Permissions       fs.FileMode
	UID, GID          uint32
	Inode             uint64
	Size              uint64 // Size is 0 except for regular files.
	Modified, Changed time.Time
}

// Digest is the sum of the SHA-256 hashes of a set of entries, so it does not depend on their order. The zero value is
// the digest of no entries.
type Digest [4]uint64

// Add adds an entry to the digest.
func (d *Digest) Add(m Metadata) {
	text := make([]byte, 0, 256)
	for _, n := range [...]uint64{
		uint64(m.Permissions), uint64(m.UID), uint64(m.GID), m.Inode, m.Size,
		uint64(m.Modified.Unix()), uint64(m.Modified.Nanosecond()),
		uint64(m.Changed.Unix()), uint64(m.Changed.Nanosecond()),
	} {
		text = binary.BigEndian.AppendUint64(text, n)
	}
	sum := sha256.Sum256(append(text, m.Path...))
	var carry uint64
	for i := range d {
		d[i], carry = bits.Add64(d[i], binary.BigEndian.Uint64(sum[8*i:]), carry)
	}
}

// Summary describes all entries of a source at its baseline, for comparing them with an earlier snapshot. It is the
// zero value if only restic may judge whether the source has changed.
type Summary struct {
	Digest     Digest
	LastChange time.Time // LastChange is the newest change time of any entry.
}

// IsUnchangedSince reports whether the summary is known, and no entry has a change time after t.
func (s Summary) IsUnchangedSince(t time.Time) bool {
	return s.Digest != Digest{} && s.LastChange.Before(t)
}

// addToSummary adds a directory and its files to t.Summary. The caller holds t.mu. A file server's timestamps may be
// cached, tmpfs hides writes through mmap, and the walk does not see a skipped directory, so such
// sources get no summary.
func (t *ChangeTracker) addToSummary(l directoryListing) {
	if t.timestampSource != localClock || t.hidesMappedWrites || len(t.DirsWithSkippedContent) > 0 {
		return
	}
	dir := ""
	if !t.IsFile() {
		dir = path.Join(path.Base(t.Path), l.path)
		t.Summary.add(dir, &l.stat)
	}
	for i := range l.files {
		t.Summary.add(path.Join(dir, l.files[i].name), &l.files[i].stat)
	}
}

func (s *Summary) add(name string, st *unix.Stat_t) {
	m := Metadata{
		Path: name, Permissions: fs.FileMode(st.Mode).Perm(), UID: st.Uid, GID: st.Gid, Inode: st.Ino,
		Modified: time.Unix(st.Mtim.Unix()), Changed: time.Unix(st.Ctim.Unix()),
	}
	if isRegular(st) {
		m.Size = uint64(st.Size)
	}
	s.Digest.Add(m)
	if m.Changed.After(s.LastChange) {
		s.LastChange = m.Changed
	}
}
