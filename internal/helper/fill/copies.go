package fill

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/atomicfile"
	"github.com/requeen/requeen/internal/helper/changes"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
)

// A move copies its data ahead. Each copy lies in a directory of root's, on the mount of its place, so that a rename
// can take it there. A transfer goes beside the copy, which stays valid until the transfer is whole.

// Copies are those that a host keeps for one cluster.
type Copies struct {
	Host
	Cluster string
}

// Copy is the copy of one source, or an order for it.
type Copy struct {
	Key string // stands for its place, and is a file name
	Dir string
	// Holds identifies its content. It is nil while it has none, or is being edited.
	Holds []byte

	// The rest is in no record.

	Place Place         `json:",omitzero"`  // its Bytes are those of the transfer, and its Folder is where that has the copy
	Edit  *changes.Edit `json:",omitempty"` // turns what it holds into Wanted
	// Wanted is what it holds after the edit.
	Wanted []byte `json:",omitempty"`
	// Stage is the Dir of the copy beside which its transfer is unpacked.
	Stage string `json:",omitempty"`
	// Replaces lets it be adopted for a place that holds something.
	Replaces bool `json:",omitempty"`
}

// CopiesDir is the directory of the records among requeen's, with a directory for each cluster.
const CopiesDir = "ahead"

const (
	ownPrefix    = ".requeen-" // restore_inside.sh takes no such entry for data
	dataName     = "data"
	recordSuffix = ".json"
)

// Transfer returns the restore as which restore_data.sh unpacks a transfer beside the copy.
func (c Copy) Transfer() Place { return Place{ID: CopiesDir, Path: filepath.Join(c.Dir, dataName)} }

func (s Copies) recordsDir() string { return filepath.Join(s.Dir, CopiesDir, s.Cluster) }

func (s Copies) recordFile(c Copy) string { return filepath.Join(s.recordsDir(), c.Key+recordSuffix) }

func (s Copies) write(c Copy) error {
	text, _ := json.Marshal(Copy{Key: c.Key, Dir: c.Dir, Holds: c.Holds}) // of texts and bytes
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
	if _, err := os.Lstat(c.Transfer().Path); err != nil {
		c.Holds = nil
	}
	return c
}

// List returns all copies.
func (s Copies) List() (list []Copy) {
	entries, _ := os.ReadDir(s.recordsDir())
	for _, entry := range entries {
		if key, is := strings.CutSuffix(entry.Name(), recordSuffix); is {
			list = append(list, s.read(key))
		}
	}
	return list
}

// Keep removes all copies but some, and returns those that are left.
func (s Copies) Keep(some []Copy) ([]Copy, error) {
	for _, c := range s.List() {
		if !slices.ContainsFunc(some, func(o Copy) bool { return o.Key == c.Key }) {
			if err := s.remove(c); err != nil {
				return nil, err
			}
		}
	}
	return s.List(), nil
}

// remove also removes the directories around a copy that it leaves empty.
func (s Copies) remove(c Copy) error {
	around := []string{s.recordsDir()}
	if c.Holds = nil; c.Dir != "" {
		// On a full disk the record can't be written, but it is valid only with the data under their name.
		if err := os.Rename(c.Transfer().Path, c.Transfer().beside()); err != nil && !errors.Is(err, fs.ErrNotExist) {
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

// Prepare makes the directories for the transfers of copies, one on each mount. It leaves out the copies that could
// not be renamed into their places. A copy that is to be replaced is removed first.
func (s Copies) Prepare(attempt string, orders []Copy) (prepared []Copy, _ error) {
	stages, needed := map[string]string{}, map[string]int64{}
	for _, c := range orders {
		c.Dir = s.directoryFor(c)
		recorded := s.read(c.Key)
		isEdited := c.Edit.Action != changes.Replace
		isAsOrdered := recorded.Dir == c.Dir && bytes.Equal(recorded.Holds, c.Holds)
		if !isEdited || !isAsOrdered {
			if err := s.remove(recorded); err != nil {
				return nil, err
			}
			c.Holds = nil
		}
		if c.Dir == "" || isEdited && !isAsOrdered {
			continue
		}
		if err := s.makeDirectory(c); err != nil {
			return nil, err
		}
		if !isSameDevice(c.Dir, nearestPath(c.Place.Path)) { // a subvolume of btrfs lies between them
			if err := s.remove(c); err != nil {
				return nil, err
			}
			continue
		}
		disk := filepath.Dir(c.Dir)
		c.Stage, c.Edit = cmp.Or(stages[disk], c.Dir), nil
		stages[disk], needed[disk], prepared = c.Stage, needed[disk]+c.Place.Bytes, append(prepared, c)
	}
	for disk, stage := range stages {
		if free := changes.Free(disk); free < needed[disk] {
			return nil, fmt.Errorf("%s has %s free, and the data need %s. Free space there", disk, words.DecimalSize(free), words.DecimalSize(needed[disk]))
		}
		if err := os.MkdirAll(filepath.Join(Copy{Dir: stage}.Transfer().part(attempt), dataName), 0o700); err != nil {
			return nil, err
		}
	}
	return prepared, nil
}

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
	if c.Holds == nil {
		if err := s.write(c); err != nil {
			return err
		}
	}
	entries, _ := os.ReadDir(c.Dir)
	for _, entry := range entries {
		if entry.Name() != dataName {
			if err := os.RemoveAll(filepath.Join(c.Dir, entry.Name())); err != nil {
				return err
			}
		}
	}
	return os.MkdirAll(c.Dir, 0o700)
}

// Edit applies the edits of copies whose transfers are whole, and removes the transfers. A copy holds nothing from the
// first change until it is synced.
func (s Copies) Edit(attempt string, orders []Copy) (edited []Copy, err error) {
	for _, c := range orders {
		if failed := s.edit(attempt, c); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		edited = append(edited, Copy{Key: c.Key, Dir: c.Dir, Holds: c.Wanted})
	}
	stages := lists.Set(lists.Map(orders, func(c Copy) string { return c.Stage }))
	for _, stage := range stages {
		err = errors.Join(err, os.RemoveAll(Copy{Dir: stage}.Transfer().part(attempt)))
	}
	if len(edited) == 0 {
		return nil, err
	}
	if err := syncDisks(stages); err != nil {
		return nil, err
	}
	for _, c := range edited {
		err = errors.Join(err, s.write(c))
	}
	return edited, err
}

func (s Copies) edit(attempt string, c Copy) error {
	if recorded := s.read(c.Key); recorded.Dir != c.Dir || !bytes.Equal(recorded.Holds, c.Holds) {
		return fmt.Errorf("another run has changed the copy of %s", c.Place.Path)
	}
	root, err := os.OpenRoot(filepath.Dir(c.Dir))
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	if err := s.write(Copy{Key: c.Key, Dir: c.Dir}); err != nil {
		return err
	}
	transfer := Copy{Dir: filepath.Base(c.Stage)}.Transfer().part(attempt)
	return c.Edit.Apply(root, filepath.Join(c.Key, dataName), filepath.Join(transfer, dataName, c.Place.Folder))
}
