package changes

import (
	"path"
	"slices"
	"strings"
	"time"
)

// An archive can't be corrected once it is written, so the tree is brought to a single point in time before it is read.
// The files that are likely to change before the archive reaches them are "held": they are copied as if they had changed.

// holdRule selects the files to hold. The zero value selects none.
type holdRule struct {
	changedSince time.Time
	paths        []string // paths lists files and directories, relative to the source's root.
}

func (r holdRule) selects(dir string, f *file) bool {
	if isLogFileName(f.name) { // The archive reads whatever has been appended to it.
		return false
	}
	if !r.changedSince.IsZero() && time.Unix(f.stat.Ctim.Unix()).After(r.changedSince) {
		return true
	}
	return slices.ContainsFunc(r.paths, func(p string) bool {
		return p == "." || strings.HasPrefix(path.Join(dir, f.name)+"/", p+"/")
	})
}

// maxBytesHeldForAnHour limits the files that are held only because they have changed in the last hour.
const maxBytesHeldForAnHour = 1 << 30

// HoldBusyFiles makes the next comparisons copy the recently changed files and those at the given paths, or as many of
// these as fit into room bytes. The paths alone may take 60 % more. It returns the size of the files that it holds.
func (t *ChangeTracker) HoldBusyFiles(paths []string, room int64) (bytes int64, _ error) {
	var clean []string
	for _, p := range paths {
		clean = append(clean, path.Clean(p))
	}
	now := time.Now()
	rules := []holdRule{{now.Add(-time.Hour), clean}, {now.Add(-time.Minute), clean}, {paths: clean},
		{changedSince: now.Add(-time.Minute)}}
	sizes, err := t.heldBytes(rules)
	roomForPaths := room * 8 / 5 // A database can't do without its copy.
	for i, limit := range []int64{min(room, maxBytesHeldForAnHour), room, roomForPaths, room} {
		if err == nil && sizes[i] <= limit {
			t.held = rules[i]
			return sizes[i], nil
		}
	}
	return 0, err
}

// HoldAllFiles makes the next comparisons copy all files, if they fit into room bytes. It returns their size.
func (t *ChangeTracker) HoldAllFiles(room int64) (bytes int64, fits bool, _ error) {
	all := holdRule{paths: []string{"."}}
	sizes, err := t.heldBytes([]holdRule{all})
	if err != nil || sizes[0] > room {
		return 0, false, err
	}
	t.held = all
	return sizes[0], true, nil
}

// heldBytes returns the disk space that the copies would take under each rule.
func (t *ChangeTracker) heldBytes(rules []holdRule) ([]int64, error) {
	const blockBytes = 4096
	sizes := make([]int64, len(rules))
	return sizes, t.walk(func(l directoryListing) {
		t.mu.Lock()
		defer t.mu.Unlock()
		for i, rule := range rules {
			for j := range l.files {
				if f := &l.files[j]; rule.selects(l.path, f) {
					sizes[i] += min(f.stat.Size, f.stat.Blocks*512) + blockBytes
				}
			}
		}
	})
}
