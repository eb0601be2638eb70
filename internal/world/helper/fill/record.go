package fill

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// These are the phases of a restore in their order, as written to the status file of the restore's record.
const (
	phaseBegun    = "begun"
	phaseUnpacked = "unpacked"
	phaseSwapping = "swapping"
	phaseRestored = "restored"
)

// One of these words follows phaseBegun in the status file, and records whether the target held data before the
// restore.
const (
	targetWasEmpty = "empty"
	targetHadData  = "filled"
)

// statusNothingSetAside follows phaseRestored in the status file if the restore has replaced no data. Observations of
// the host can then skip the search for old data that were set aside.
const statusNothingSetAside = "alone"

// restoreRecordDir is the path of the directory in which a host tracks the progress of one restore.
type restoreRecordDir string

func (h LocalRestorer) recordFor(p Place) restoreRecordDir {
	return restoreRecordDir(filepath.Join(h.StateDir, "restores", p.ID))
}

func (r restoreRecordDir) metaPath() string   { return filepath.Join(string(r), "meta") }
func (r restoreRecordDir) statusPath() string { return filepath.Join(string(r), "status") }

func (r restoreRecordDir) hasMeta(meta string) bool {
	text, err := os.ReadFile(r.metaPath())
	return err == nil && string(text) == meta+"\n"
}

// lastPhase returns the most recent phase of the restore, or "" if the record does not exist.
func (r restoreRecordDir) lastPhase() (last string) {
	text, _ := os.ReadFile(r.statusPath())
	for line := range strings.Lines(string(text)) {
		last, _, _ = strings.Cut(line, " ")
	}
	return last
}

// mayShareLiveFiles reports whether the unpacked data may share hard links with the live data, and so may differ from
// the backup. restore_stage.sh completes such a restore.
func (r restoreRecordDir) mayShareLiveFiles() bool {
	_, err := os.Lstat(filepath.Join(string(r), "linked"))
	return err == nil
}

// isNewOrNothingUnpacked reports whether the restore is new, or was interrupted before anything was unpacked.
func (r restoreRecordDir) isNewOrNothingUnpacked(meta string) bool {
	if _, err := os.Lstat(string(r)); errors.Is(err, fs.ErrNotExist) {
		return true
	}
	return r.hasMeta(meta) && r.lastPhase() == phaseBegun && !r.mayShareLiveFiles()
}

// createUnlessSameMeta writes a new restore record, unless a record with the same meta exists. It builds the record
// under a temporary name, so that no reader sees an incomplete one.
func (r restoreRecordDir) createUnlessSameMeta(meta, occupancy string) error {
	if r.hasMeta(meta) {
		return nil
	}
	fresh := restoreRecordDir(filepath.Join(filepath.Dir(string(r)), ".new."+filepath.Base(string(r))))
	err := errors.Join(os.RemoveAll(string(fresh)), os.MkdirAll(string(fresh), 0o700),
		os.WriteFile(fresh.metaPath(), []byte(meta+"\n"), 0o600), fresh.appendPhase(phaseBegun, occupancy))
	if err == nil {
		err = syncAll([]string{fresh.metaPath(), fresh.statusPath(), string(fresh)})
	}
	if err != nil {
		return err
	}
	return os.Rename(string(fresh), string(r))
}

func (r restoreRecordDir) appendPhase(phase, text string) error {
	f, err := os.OpenFile(r.statusPath(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	now := time.Now()
	_, err = fmt.Fprintf(f, "%s %d.%09d %s\n", phase, now.Unix(), now.Nanosecond(), text)
	return errors.Join(err, f.Close())
}

// recordPhase appends a phase to the restore records of the targets, and syncs the status files.
func (h LocalRestorer) recordPhase(places []Place, phase, text string) error {
	var files []string
	for _, p := range places {
		if err := h.recordFor(p).appendPhase(phase, text); err != nil {
			return err
		}
		files = append(files, h.recordFor(p).statusPath())
	}
	return syncAll(files)
}

// recordInodesAndBirthTimes records the inode number and birth time of each filled target. It runs the same stat
// command as observations do. If stat does not answer for every target, nothing is recorded, which means that the
// identities are unknown.
func (h LocalRestorer) recordInodesAndBirthTimes(places []Place) error {
	paths := lists.Map(places, func(p Place) string { return p.Path })
	stat := exec.Command("stat", append([]string{"-L", "-c", "%i %.9W", "--"}, paths...)...)
	stat.Env = append(os.Environ(), "LC_ALL=C")
	output, _ := stat.Output()
	identities := slices.Collect(strings.Lines(string(output)))
	if len(identities) != len(places) {
		return nil
	}
	var files []string
	for i, p := range places {
		files = append(files, filepath.Join(string(h.recordFor(p)), "directory"))
		if err := os.WriteFile(files[i], []byte(identities[i]), 0o600); err != nil {
			return err
		}
	}
	return syncAll(files)
}

func (h LocalRestorer) syncRecords(places []Place) error {
	if len(places) == 0 {
		return nil
	}
	return syncAll([]string{filepath.Join(h.StateDir, "restores"), h.StateDir})
}

// unfinishedRestoreIDsByPath returns the IDs of the host's unfinished restores, keyed by the path of their target.
func (h LocalRestorer) unfinishedRestoreIDsByPath() map[string][]string {
	byPlace := map[string][]string{}
	entries, _ := os.ReadDir(filepath.Join(h.StateDir, "restores"))
	for _, entry := range entries {
		r := h.recordFor(Place{ID: entry.Name()})
		if strings.HasPrefix(entry.Name(), ".") || r.lastPhase() == phaseRestored {
			continue
		}
		meta, _ := os.ReadFile(r.metaPath())
		for line := range strings.SplitSeq(string(meta), "\n") {
			if place, is := strings.CutPrefix(line, "place="); is {
				byPlace[place] = append(byPlace[place], entry.Name())
			}
		}
	}
	return byPlace
}
