package fill

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/helper/staging"
)

// A move copies its data in advance, while the applications still run. Each advance copy is kept in a directory that
// belongs to root, on the same mount as its restore target, so that a rename can move the data into place. Package
// staging builds the content of that directory.

// AdvanceCopies manages the advance copies that a host keeps for a move into one cluster.
type AdvanceCopies struct {
	LocalRestorer
	Cluster string
}

// Copy describes a move's advance copy of one volume or directory. The type serves both as the record on the host and
// as a request for such a copy.
type Copy struct {
	Key string // Key identifies the copy's restore target, and is valid as a file name.
	Dir string // Dir is the staging directory that contains the copy.
	// Holds identifies the version of the data that the copy contains. It is nil while the copy is empty or is being
	// built.
	Holds []byte
	// Attempt identifies the only attempt that may build the copy.
	Attempt string `json:",omitempty"`
	// Failure is the time of the host's last failed sync when the build began, as changes.LastSyncFailureUnixNano returned it.
	Failure int64 `json:",omitempty"`

	// The remaining fields belong to requests, and are not stored in the record.

	// Place is the restore target for which the copy is made.
	Place Place `json:",omitzero"`
	// Wanted identifies the version of the data that the copy should contain after the build.
	Wanted []byte `json:",omitempty"`
	// Replaces allows a restore to use the copy even if the target already holds data.
	Replaces bool `json:",omitempty"`
}

// AdvanceCopyRecordsDir is the subdirectory of requeen's state directory that holds the records of advance copies, with one
// directory for each cluster.
const AdvanceCopyRecordsDir = "ahead"

const (
	internalNamePrefix = ".requeen-" // restore_inside.sh does not count entries with this prefix as data.
	dataDirName        = staging.StagedTreeDirName
	recordSuffix       = ".json"
)

func (c Copy) dataPath() string { return filepath.Join(c.Dir, dataDirName) }

func (s AdvanceCopies) recordsDir() string {
	return filepath.Join(s.StateDir, AdvanceCopyRecordsDir, s.Cluster)
}

func (s AdvanceCopies) recordFile(c Copy) string {
	return filepath.Join(s.recordsDir(), c.Key+recordSuffix)
}

// writeRecord stores the record of an advance copy atomically.
func (s AdvanceCopies) writeRecord(c Copy) error {
	stored := Copy{Key: c.Key, Dir: c.Dir, Holds: c.Holds, Attempt: c.Attempt, Failure: c.Failure}
	text, _ := json.Marshal(stored) // Encoding these types can't fail.
	if err := os.MkdirAll(s.recordsDir(), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(s.recordFile(c), text)
}

// readRecord returns the record of an advance copy. If there is no valid record, only Key is set. Holds is nil if the
// copy's data are missing.
func (s AdvanceCopies) readRecord(key string) Copy {
	var c Copy
	text, _ := os.ReadFile(s.recordFile(Copy{Key: key}))
	if json.Unmarshal(text, &c) != nil {
		return Copy{Key: key}
	}
	if c.Key != key || !strings.HasSuffix(c.Dir, filepath.Join(AdvanceCopyRecordsDir, s.Cluster, key)) {
		return Copy{Key: key}
	}
	if _, err := os.Lstat(c.dataPath()); err != nil {
		c.Holds = nil
	}
	return c
}

// RemoveAllExcept removes all of the cluster's advance copies except the given ones.
func (s AdvanceCopies) RemoveAllExcept(keep []Copy) (err error) {
	entries, _ := os.ReadDir(s.recordsDir())
	for _, entry := range entries {
		key, isRecord := strings.CutSuffix(entry.Name(), recordSuffix)
		if isRecord && !slices.ContainsFunc(keep, func(c Copy) bool { return c.Key == key }) {
			err = errors.Join(err, s.remove(s.readRecord(key)))
		}
	}
	return err
}

// remove deletes an advance copy and its record, and any of their parent directories that become empty.
func (s AdvanceCopies) remove(c Copy) error {
	parents := []string{s.recordsDir()}
	c.Holds = nil
	if c.Dir != "" {
		// Renaming the data invalidates the record even on a full disk, where the record could not be rewritten.
		err := os.Rename(c.dataPath(), c.dataPath()+internalNamePrefix+AdvanceCopyRecordsDir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := os.RemoveAll(c.Dir); err != nil {
			return err
		}
		parents = append(parents, filepath.Dir(c.Dir))
	}
	if err := os.RemoveAll(s.recordFile(c)); err != nil {
		return err
	}
	for _, dir := range parents {
		_ = removeIfEmptyDir(dir) && removeIfEmptyDir(filepath.Dir(dir))
	}
	return nil
}

// AssignOutdatedToAttempt assigns the advance copies that are out of date to an attempt, and returns them together with
// the current ones. An assigned copy counts as empty until Finish, and its Place.Bytes is the amount by which the copy
// will grow. Copies that could not be renamed into their targets are left out.
//
// isLast reports that the applications are stopped, so AssignOutdatedToAttempt saves time: it measures no copy, and rebuilds none
// merely to get a listing.
func (s AdvanceCopies) AssignOutdatedToAttempt(attempt string, requests []Copy, isLast bool) (prepared []Copy, _ error) {
	needed := map[string]int64{}
	for _, c := range requests {
		recorded := s.readRecord(c.Key)
		// A copy from an earlier release has no saved listing.
		_, listingErr := os.Lstat(filepath.Join(recorded.Dir, staging.SavedListingFileName))
		if recorded.hasVersion(c.Wanted) && (isLast || listingErr == nil) {
			prepared = append(prepared, recorded)
			continue
		}
		c.Dir = s.safeDirectoryFor(c)
		c.Attempt = attempt
		c.Failure = changes.LastSyncFailureUnixNano()
		if c.canReuseDataOf(recorded) {
			c.Place.Bytes = c.additionalBytesNeeded(isLast)
		} else if err := s.remove(recorded); err != nil {
			return nil, err
		}
		if c.Dir == "" {
			continue
		}
		if err := s.prepareCopyDirectory(c); err != nil {
			return nil, err
		}
		// The devices differ if a btrfs subvolume is in between.
		if isSameDevice(c.Dir, nearestExistingPath(c.Place.Path)) {
			needed[filepath.Dir(c.Dir)] += c.Place.Bytes
			prepared = append(prepared, c)
		} else if err := s.remove(c); err != nil {
			return nil, err
		}
	}
	for disk, size := range needed {
		if free := changes.FreeBytes(disk); free < size {
			return nil, fmt.Errorf("%s has %s free, and the data needs %s. Free space there",
				disk, words.DecimalSize(free), words.DecimalSize(size))
		}
	}
	return prepared, nil
}

// canReuseDataOf reports whether the build of c can start from the files of an earlier, recorded copy.
func (c Copy) canReuseDataOf(recorded Copy) bool {
	info, err := os.Lstat(c.dataPath())
	if err != nil || recorded.Dir != c.Dir {
		return false
	}
	if recorded.Holds == nil && recorded.Failure != c.Failure {
		return false // A sync has failed since the unfinished build began, so its files may exist only in memory.
	}
	return info.IsDir() != c.Place.IsFile
}

// additionalBytesNeeded returns the number of bytes by which the source is larger than its existing copy. For the last
// build it returns 0 without measuring, and leaves the check of the free space to that build.
func (c Copy) additionalBytesNeeded(isLast bool) int64 {
	if isLast {
		return 0
	}
	size := c.Place.Bytes
	_ = filepath.Walk(c.dataPath(), func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			size -= max(info.Size(), info.Sys().(*syscall.Stat_t).Blocks*512)
		}
		return nil
	})
	return max(size, 0)
}

func (c Copy) hasVersion(wanted []byte) bool { return c.Holds != nil && bytes.Equal(c.Holds, wanted) }

// safeDirectoryFor returns the directory for an advance copy, on the same mount as the restore target. It returns "" if no
// safe directory exists.
func (s AdvanceCopies) safeDirectoryFor(c Copy) string {
	own, err := filepath.EvalSymlinks(s.StateDir)
	if err != nil {
		return ""
	}
	if hasSymlinkAncestor(c.Place.Path) || s.Mounts.hasNestedOrMissingMount(c.Place.Path) {
		return ""
	}
	mount := cmp.Or(s.Mounts.mountPointOf(c.Place.Path), "/")
	if mount == cmp.Or(s.Mounts.mountPointOf(own), "/") {
		return filepath.Join(own, AdvanceCopyRecordsDir, s.Cluster, c.Key)
	}
	top := filepath.Join(mount, internalNamePrefix+AdvanceCopyRecordsDir)
	if _, err := os.Lstat(top); err == nil && !isOwnDirWithoutModeBits(top, 0o077) {
		return ""
	}
	if !isOwnDirWithoutModeBits(mount, 0o022) {
		return ""
	}
	return filepath.Join(top, s.Cluster, c.Key)
}

// isOwnDirWithoutModeBits reports whether dir is a directory that belongs to the current user and has none of the forbidden
// permission bits.
func isOwnDirWithoutModeBits(dir string, forbidden fs.FileMode) bool {
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() {
		return false
	}
	return info.Mode()&forbidden == 0 && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
}

// nearestExistingPath returns the given path if it exists, and otherwise its nearest existing ancestor.
func nearestExistingPath(place string) string {
	return nearestExistingAncestor(filepath.Join(place, dataDirName))
}

func isSameDevice(a, b string) bool {
	var one, other syscall.Stat_t
	return syscall.Lstat(a, &one) == nil && syscall.Lstat(b, &other) == nil && one.Dev == other.Dev
}

// prepareCopyDirectory writes a copy's record and then creates the copy's directory. It also removes anything that
// interrupted transfers have left in that directory.
func (s AdvanceCopies) prepareCopyDirectory(c Copy) error {
	if err := s.writeRecord(c); err != nil {
		return err
	}
	entries, _ := os.ReadDir(c.Dir)
	for _, entry := range entries {
		if entry.Name() != dataDirName && entry.Name() != staging.SavedListingFileName {
			if err := os.RemoveAll(filepath.Join(c.Dir, entry.Name())); err != nil {
				return err
			}
		}
	}
	return os.MkdirAll(c.Dir, 0o700)
}

// Build runs the staging protocol on in and out to build a prepared copy, without the host's lock. The process must
// exit when Build returns. Only the exit stops a build whose connection hangs, and releases the copy to an attempt that
// has taken it over.
func (s AdvanceCopies) Build(c Copy, decompress staging.Decompressor, in io.Reader, out io.Writer) error {
	dir, err := syscall.Open(c.Dir, syscall.O_RDONLY, 0)
	if err == nil {
		err = errors.Join(syscall.Flock(dir, syscall.LOCK_EX), s.checkNotTakenOver(c))
	}
	if err == nil && !c.Place.IsFile {
		err = os.MkdirAll(c.dataPath(), 0o700)
	}
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- staging.Serve(c.Dir, "", decompress, in, out) }()
	for ; err == nil; err = s.checkNotTakenOver(c) {
		select {
		case err := <-ended:
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
	return err
}

// checkNotTakenOver returns an error if another attempt has taken over the copy.
func (s AdvanceCopies) checkNotTakenOver(c Copy) error {
	if s.readRecord(c.Key).Attempt != c.Attempt {
		return fmt.Errorf("another run has changed the copy of %s", c.Place.Path)
	}
	return nil
}

// SyncAndRecordVersions syncs the copies that were built, and records which version of the data each one holds.
func (s AdvanceCopies) SyncAndRecordVersions(built []Copy) error {
	if err := errors.Join(lists.Map(built, s.checkNotTakenOver)...); err != nil {
		return err
	}
	parents := lists.SortedUnique(lists.Map(built, func(c Copy) string { return filepath.Dir(c.Dir) }))
	if err := syncEach(parents, changes.SyncFileSystem); err != nil {
		return err
	}
	if slices.ContainsFunc(built, func(c Copy) bool { return c.Failure != changes.LastSyncFailureUnixNano() }) {
		return fmt.Errorf("%w: a write has failed in the meantime", changes.ErrSyncFailed)
	}
	recordAsBuilt := func(c Copy) error { return s.writeRecord(Copy{Key: c.Key, Dir: c.Dir, Holds: c.Wanted}) }
	return errors.Join(lists.Map(built, recordAsBuilt)...)
}
