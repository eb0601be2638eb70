package changes

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// SavedBaseline is a baseline in a form that another process can compare the source with.
type SavedBaseline map[string]SavedDirectory

// SavedDirectory is the baseline of one directory.
type SavedDirectory struct {
	Inode uint64
	Self  fingerprint
	Files []fingerprint
}

// SaveBaseline returns the baseline of a source for which Source.SavesBaseline is set. A later comparison with it finds
// every changed file, also a log that has only grown. Where timestamps may miss a write, it finds all files.
func (t *ChangeTracker) SaveBaseline() SavedBaseline {
	saved := SavedBaseline{}
	for name, d := range t.baselineByDirPath {
		dir := SavedDirectory{Inode: d.inode, Self: d.selfFingerprint}
		if !t.hidesMappedWrites {
			dir.Files = d.fileFingerprints
		}
		saved[name] = dir
	}
	return saved
}

// OpenSavedBaseline returns a tracker of a directory's changes since its baseline was saved.
func OpenSavedBaseline(s Source, saved SavedBaseline) (*ChangeTracker, error) {
	s.SavesBaseline = true
	t, err := newTracker(s)
	if err != nil {
		return nil, err
	}
	if t.IsFile() || t.timestampSource != localClock {
		t.Close()
		return nil, errors.New(s.Path + " is no directory on a local disk")
	}
	for name, d := range saved {
		t.baselineByDirPath[name] = &directoryBaseline{inode: d.Inode, selfFingerprint: d.Self, fileFingerprints: d.Files}
	}
	return t, nil
}

// portableFingerprint returns a fingerprint that is the same in every process.
func portableFingerprint(name string, inode uint64, st *unix.Stat_t) fingerprint {
	text := make([]byte, 0, 128)
	for _, n := range []int64{int64(inode), st.Size, st.Mtim.Nano(), st.Ctim.Nano()} {
		text = binary.LittleEndian.AppendUint64(text, uint64(n))
	}
	sum := sha256.Sum256(append(text, name...))
	return fingerprint(binary.LittleEndian.Uint64(sum[:]))
}

// SyncFileSystemOf writes out the dirty pages of the file system that has a directory.
func SyncFileSystemOf(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(SyncFileSystem(f), f.Close())
}
