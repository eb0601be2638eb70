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

// A move copies its data ahead. Each copy lies in a directory of root's, on the mount of its place, so that a rename
// can take it there. That directory is a stage of package staging.

// Copies are those that a host keeps for one cluster.
type Copies struct {
	Host
	Cluster string
}

// Copy is the copy of one source, or an order for it.
type Copy struct {
	Key string // stands for its place, and is a file name
	Dir string
	// Holds identifies its content. It is nil while it has none, or is being built.
	Holds []byte
	// Attempt is the only one that may build it.
	Attempt string `json:",omitempty"`
	// Failure is changes.LastFailure as it was when the build began.
	Failure int64 `json:",omitempty"`

	// The rest is in no record.

	Place Place `json:",omitzero"`
	// Wanted is what it holds after the build.
	Wanted []byte `json:",omitempty"`
	// Replaces lets it be adopted for a place that holds something.
	Replaces bool `json:",omitempty"`
}

// CopiesDir is the directory of the records among requeen's, with a directory for each cluster.
const CopiesDir = "ahead"

const (
	ownPrefix    = ".requeen-" // restore_inside.sh takes no such entry for data
	dataName     = staging.TreeName
	recordSuffix = ".json"
)

func (c Copy) data() string { return filepath.Join(c.Dir, dataName) }

func (s Copies) recordsDir() string { return filepath.Join(s.Dir, CopiesDir, s.Cluster) }

func (s Copies) recordFile(c Copy) string { return filepath.Join(s.recordsDir(), c.Key+recordSuffix) }

func (s Copies) write(c Copy) error {
	text, _ := json.Marshal(Copy{Key: c.Key, Dir: c.Dir, Holds: c.Holds, Attempt: c.Attempt, Failure: c.Failure}) // of texts and bytes
	if err := os.MkdirAll(s.recordsDir(), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(s.recordFile(c), text)
}

// read returns a copy as it is recorded, without a Dir where it is not.
func (s Copies) read(key string) Copy {
	var c Copy
	text, _ := os.ReadFile(s.recordFile(Copy{Key: key}))
	if json.Unmarshal(text, &c) != nil || c.Key != key || !strings.HasSuffix(c.Dir, filepath.Join(CopiesDir, s.Cluster, key)) {
		return Copy{Key: key}
	}
	if _, err := os.Lstat(c.data()); err != nil {
		c.Holds = nil
	}
	return c
}

// Keep removes all copies but some.
func (s Copies) Keep(some []Copy) (err error) {
	entries, _ := os.ReadDir(s.recordsDir())
	for _, entry := range entries {
		key, isRecord := strings.CutSuffix(entry.Name(), recordSuffix)
		if isRecord && !slices.ContainsFunc(some, func(c Copy) bool { return c.Key == key }) {
			err = errors.Join(err, s.remove(s.read(key)))
		}
	}
	return err
}

// remove also removes the directories around a copy that it leaves empty.
func (s Copies) remove(c Copy) error {
	around := []string{s.recordsDir()}
	if c.Holds = nil; c.Dir != "" {
		// On a full disk the record can't be written, but it is valid only with the data under their name.
		if err := os.Rename(c.data(), c.data()+ownPrefix+CopiesDir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := os.RemoveAll(c.Dir); err != nil {
			return err
		}
		around = append(around, filepath.Dir(c.Dir))
	}
	if err := os.RemoveAll(s.recordFile(c)); err != nil {
		return err
	}
	for _, dir := range around {
		_ = removeEmpty(dir) && removeEmpty(filepath.Dir(dir))
	}
	return nil
}

// Prepare hands the copies that don't hold what is wanted to an attempt; they hold nothing until Finish. It leaves out
// those that could not be renamed into their places. The Bytes of a prepared Place are those by which its copy grows.
// isLast reports that the applications are stopped, so that no copy is measured or listed without need.
func (s Copies) Prepare(attempt string, orders []Copy, isLast bool) (prepared []Copy, _ error) {
	needed := map[string]int64{}
	for _, c := range orders {
		recorded := s.read(c.Key)
		_, unlisted := os.Lstat(filepath.Join(recorded.Dir, staging.ListingName)) // an earlier release has saved none
		if recorded.holds(c.Wanted) && (isLast || unlisted == nil) {
			prepared = append(prepared, recorded)
			continue
		}
		c.Dir, c.Attempt, c.Failure = s.directoryFor(c), attempt, changes.LastFailure()
		isSound := recorded.Holds != nil || recorded.Failure == c.Failure // else its files may be only in memory
		if info, err := os.Lstat(c.data()); err == nil && isSound && recorded.Dir == c.Dir && info.IsDir() != c.Place.IsFile {
			c.Place.Bytes = c.growth(isLast)
		} else if err := s.remove(recorded); err != nil {
			return nil, err
		}
		if c.Dir == "" {
			continue
		}
		if err := s.makeDirectory(c); err != nil {
			return nil, err
		}
		if isSameDevice(c.Dir, nearestPath(c.Place.Path)) { // else a subvolume of btrfs lies between them
			needed[filepath.Dir(c.Dir)] += c.Place.Bytes
			prepared = append(prepared, c)
		} else if err := s.remove(c); err != nil {
			return nil, err
		}
	}
	for disk, size := range needed {
		if free := changes.Free(disk); free < size {
			return nil, fmt.Errorf("%s has %s free, and the data need %s. Free space there", disk, words.DecimalSize(free), words.DecimalSize(size))
		}
	}
	return prepared, nil
}

// growth returns by how much a source is larger than its copy. The last build checks its room only by itself.
func (c Copy) growth(isLast bool) int64 {
	if isLast {
		return 0
	}
	size := c.Place.Bytes
	_ = filepath.Walk(c.data(), func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			size -= max(info.Size(), info.Sys().(*syscall.Stat_t).Blocks*512)
		}
		return nil
	})
	return max(size, 0)
}

func (c Copy) holds(wanted []byte) bool { return c.Holds != nil && bytes.Equal(c.Holds, wanted) }

// directoryFor returns where a copy belongs, "" for nowhere.
func (s Copies) directoryFor(c Copy) string {
	own, err := filepath.EvalSymlinks(s.Dir)
	if err != nil || isBehindLink(c.Place.Path) || s.Mounts.areInsideOrMissing(c.Place.Path) {
		return ""
	}
	mount := cmp.Or(s.Mounts.of(c.Place.Path), "/")
	if mount == cmp.Or(s.Mounts.of(own), "/") {
		return filepath.Join(own, CopiesDir, s.Cluster, c.Key)
	}
	top := filepath.Join(mount, ownPrefix+CopiesDir)
	if _, err := os.Lstat(top); err == nil && !isPrivate(top, 0o077) || !isPrivate(mount, 0o022) {
		return ""
	}
	return filepath.Join(top, s.Cluster, c.Key)
}

// isPrivate reports whether a directory is this user's, and others have none of some permissions.
func isPrivate(dir string, forbidden fs.FileMode) bool {
	info, err := os.Lstat(dir)
	return err == nil && info.IsDir() && info.Mode()&forbidden == 0 && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
}

// nearestPath returns a place, or the nearest path above it that exists.
func nearestPath(place string) string { return nearestDirectory(filepath.Join(place, dataName)) }

func isSameDevice(a, b string) bool {
	var one, other syscall.Stat_t
	return syscall.Lstat(a, &one) == nil && syscall.Lstat(b, &other) == nil && one.Dev == other.Dev
}

// makeDirectory records a copy's directory before it makes it, and removes what interrupted transfers have left there.
func (s Copies) makeDirectory(c Copy) error {
	if err := s.write(c); err != nil {
		return err
	}
	entries, _ := os.ReadDir(c.Dir)
	for _, entry := range entries {
		if entry.Name() != dataName && entry.Name() != staging.ListingName {
			if err := os.RemoveAll(filepath.Join(c.Dir, entry.Name())); err != nil {
				return err
			}
		}
	}
	return os.MkdirAll(c.Dir, 0o700)
}

// Build serves the build of a prepared copy, without the host's lock. The process has to end when it returns: only
// that stops a build whose connection hangs, and frees the copy for the attempt that has taken it over.
func (s Copies) Build(c Copy, in io.Reader, out io.Writer) error {
	dir, err := syscall.Open(c.Dir, syscall.O_RDONLY, 0)
	if err == nil {
		err = errors.Join(syscall.Flock(dir, syscall.LOCK_EX), s.checkAttempt(c))
	}
	if err == nil && !c.Place.IsFile {
		err = os.MkdirAll(c.data(), 0o700)
	}
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- staging.Serve(c.Dir, "", in, out) }()
	for ; err == nil; err = s.checkAttempt(c) {
		select {
		case err := <-ended:
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
	return err
}

func (s Copies) checkAttempt(c Copy) error {
	if s.read(c.Key).Attempt != c.Attempt {
		return fmt.Errorf("another run has changed the copy of %s", c.Place.Path)
	}
	return nil
}

// Finish syncs copies that were built, and records what they hold.
func (s Copies) Finish(built []Copy) error {
	if err := errors.Join(lists.Map(built, s.checkAttempt)...); err != nil {
		return err
	}
	if err := syncEach(lists.Set(lists.Map(built, func(c Copy) string { return filepath.Dir(c.Dir) })), changes.SyncDisk); err != nil {
		return err
	}
	if slices.ContainsFunc(built, func(c Copy) bool { return c.Failure != changes.LastFailure() }) {
		return fmt.Errorf("%w: a write has failed meanwhile", changes.ErrNotFlushed)
	}
	return errors.Join(lists.Map(built, func(c Copy) error { return s.write(Copy{Key: c.Key, Dir: c.Dir, Holds: c.Wanted}) })...)
}
