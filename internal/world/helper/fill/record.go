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
	wasEmpty  = "empty"
	wasFilled = "filled"
)

// nothingAside follows phaseRestored in the status file if the restore has replaced no data. Observations of the host
// can then skip the search for old data that were set aside.
const nothingAside = "alone"

// record is the path of the directory in which a host tracks the progress of one restore.
type record string

func (h Host) record(p Place) record { return record(filepath.Join(h.Dir, "restores", p.ID)) }

func (r record) meta() string   { return filepath.Join(string(r), "meta") }
func (r record) status() string { return filepath.Join(string(r), "status") }

func (r record) describes(meta string) bool {
	text, err := os.ReadFile(r.meta())
	return err == nil && string(text) == meta+"\n"
}

// phase returns the most recent phase of the restore, or "" if the record does not exist.
func (r record) phase() (last string) {
	text, _ := os.ReadFile(r.status())
	for line := range strings.Lines(string(text)) {
		last, _, _ = strings.Cut(line, " ")
	}
	return last
}

// needsComparing reports whether the unpacked data may share hard links with the live data, and so may differ from the
// backup. restore_stage.sh completes such a restore.
func (r record) needsComparing() bool {
	_, err := os.Lstat(filepath.Join(string(r), "linked"))
	return err == nil
}

// canBegin reports whether the restore is new, or was interrupted before anything was unpacked.
func (r record) canBegin(meta string) bool {
	if _, err := os.Lstat(string(r)); errors.Is(err, fs.ErrNotExist) {
		return true
	}
	return r.describes(meta) && r.phase() == phaseBegun && !r.needsComparing()
}

// create writes a new restore record, unless a record with the same meta exists. It builds the record under a temporary
// name, so that no reader sees an incomplete one.
func (r record) create(meta, placeWas string) error {
	if r.describes(meta) {
		return nil
	}
	fresh := record(filepath.Join(filepath.Dir(string(r)), ".new."+filepath.Base(string(r))))
	err := errors.Join(os.RemoveAll(string(fresh)), os.MkdirAll(string(fresh), 0o700),
		os.WriteFile(fresh.meta(), []byte(meta+"\n"), 0o600), fresh.note(phaseBegun, placeWas))
	if err == nil {
		err = syncAll([]string{fresh.meta(), fresh.status(), string(fresh)})
	}
	if err != nil {
		return err
	}
	return os.Rename(string(fresh), string(r))
}

func (r record) note(phase, text string) error {
	f, err := os.OpenFile(r.status(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	now := time.Now()
	_, err = fmt.Fprintf(f, "%s %d.%09d %s\n", phase, now.Unix(), now.Nanosecond(), text)
	return errors.Join(err, f.Close())
}

// mark appends a phase to the restore records of the targets, and syncs the status files.
func (h Host) mark(places []Place, phase, text string) error {
	var files []string
	for _, p := range places {
		if err := h.record(p).note(phase, text); err != nil {
			return err
		}
		files = append(files, h.record(p).status())
	}
	return syncAll(files)
}

// noteDirectories records the inode number and birth time of each filled target. It runs the same stat command as
// observations do. If stat does not answer for every target, nothing is recorded, which means that the identities are
// unknown.
func (h Host) noteDirectories(places []Place) error {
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
		files = append(files, filepath.Join(string(h.record(p)), "directory"))
		if err := os.WriteFile(files[i], []byte(identities[i]), 0o600); err != nil {
			return err
		}
	}
	return syncAll(files)
}

func (h Host) syncRecords(places []Place) error {
	if len(places) == 0 {
		return nil
	}
	return syncAll([]string{filepath.Join(h.Dir, "restores"), h.Dir})
}

// unfinished returns the IDs of the host's unfinished restores, keyed by the path of their target.
func (h Host) unfinished() map[string][]string {
	byPlace := map[string][]string{}
	entries, _ := os.ReadDir(filepath.Join(h.Dir, "restores"))
	for _, entry := range entries {
		r := h.record(Place{ID: entry.Name()})
		if strings.HasPrefix(entry.Name(), ".") || r.phase() == phaseRestored {
			continue
		}
		meta, _ := os.ReadFile(r.meta())
		for line := range strings.SplitSeq(string(meta), "\n") {
			if place, is := strings.CutPrefix(line, "place="); is {
				byPlace[place] = append(byPlace[place], entry.Name())
			}
		}
	}
	return byPlace
}
