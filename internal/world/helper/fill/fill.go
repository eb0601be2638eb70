package fill

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// Place is a restore target: a directory or a single file on the host.
type Place struct {
	ID     string // ID identifies the restore, and names its record on the host.
	Path   string
	IsFile bool
	Meta   string // Meta is the content of the record's meta file, which describes the restore.
	Bytes  int64  // Bytes is the size of the data to restore.
	// Snapshot and Folder locate the data in a restic snapshot. They are set if one restic run can unpack this target
	// together with others from that snapshot.
	Snapshot, Folder string
	// Stage is the ID of the target next to which this target's data are unpacked. Begin sets Stage, unless an
	// interrupted run has already unpacked the data.
	Stage string
}

func (p Place) beside() string             { return p.Path + ".requeen-" + p.ID }
func (p Place) unpacked() string           { return p.beside() + ".new" }
func (p Place) part(attempt string) string { return p.beside() + ".part." + attempt }

// Host restores data into targets on the local machine. The caller must hold the host's lock.
type Host struct {
	Dir    string // Dir is requeen's state directory, which holds the restore records.
	Mounts Mounts
}

// mostSpare caps the number of bytes that a restore must leave free for the Docker daemon and the other applications.
const mostSpare = 160_000_000

// Begin creates the restore records and the temporary directories for the targets that are empty and need no special
// handling. It returns these targets, and any that an interrupted run has already unpacked or filled.
func (h Host) Begin(attempt string, places []Place) (begun []Place, err error) {
	keepFetched(places)
	others := h.unfinished()
	stages := map[[2]string]string{}
	needed := map[string]int64{}
	for _, p := range places {
		if h.isLaid(p) || h.isFilled(p) {
			begun = append(begun, p)
			continue
		}
		hasOtherRestore := slices.ContainsFunc(others[p.Path], func(id string) bool { return id != p.ID })
		if hasOtherRestore {
			continue
		}
		if !h.record(p).canBegin(p.Meta) || !h.isVacant(p) {
			continue
		}
		if p.isWorthKeeping() && len(p.parts()) > 0 {
			continue
		}
		mount := h.Mounts.of(p.Path)
		if sum := needed[mount] + p.Bytes; sum+min(sum/4, mostSpare) > changes.Free(nearestDirectory(p.Path)) {
			continue
		}
		key := [2]string{mount, cmp.Or(p.Snapshot, p.ID)}
		p.Stage = cmp.Or(stages[key], p.ID)
		if h.begin(attempt, p) == nil {
			stages[key] = p.Stage
			begun = append(begun, p)
			needed[mount] += p.Bytes
		}
	}
	return begun, h.syncRecords(begun)
}

// isLaid reports whether the data are completely unpacked next to the restore target, and the target is still empty.
func (h Host) isLaid(p Place) bool {
	if _, err := os.Lstat(p.unpacked()); err != nil {
		return false
	}
	r := h.record(p)
	if !r.describes(p.Meta) || r.phase() != phaseUnpacked {
		return false
	}
	return !r.needsComparing() && h.isVacant(p)
}

// isFilled reports whether an earlier call of Fill has moved the data into the restore target.
func (h Host) isFilled(p Place) bool {
	r := h.record(p)
	status, _ := os.ReadFile(r.status())
	if !r.describes(p.Meta) || r.phase() != phaseRestored {
		return false
	}
	return strings.HasSuffix(string(status), " "+nothingAside+"\n")
}

// begin removes the leftovers of earlier attempts, and creates the restore record of one target. It also creates the
// temporary directory, unless the target shares that of another target.
func (h Host) begin(attempt string, p Place) error {
	for _, leftOver := range append(p.parts(), p.unpacked()) {
		if err := os.RemoveAll(leftOver); err != nil {
			return err
		}
	}
	if err := h.record(p).create(p.Meta, wasEmpty); err != nil {
		return err
	}
	if err := makeParents(filepath.Dir(p.Path)); err != nil || p.Stage != p.ID {
		return err
	}
	return errors.Join(os.Mkdir(p.part(attempt), 0o700), os.Mkdir(p.part(attempt)+"/data", 0o700))
}

// Lay moves the data of each target whose ID is in whole from the temporary directory to a path next to the target, and
// returns the moved targets. It then removes the temporary directories, except those of large targets that were
// unpacked only in part.
func (h Host) Lay(attempt string, places []Place, whole []string) (laid []Place, err error) {
	parts := map[string]string{}
	for _, p := range places {
		parts[p.ID] = p.part(attempt)
	}
	for _, p := range places {
		if !slices.Contains(whole, p.ID) || h.record(p).phase() != phaseBegun {
			continue
		}
		if top, err := topOf(parts[p.Stage]+"/data", p); err == nil && os.Rename(top, p.unpacked()) == nil {
			laid = append(laid, p)
		}
	}
	failed := lists.Filter(places, func(p Place) bool { return !slices.Contains(whole, p.ID) })
	keepFetched(failed)
	var disks []string
	for _, p := range places {
		isKept := p.isWorthKeeping() && slices.Contains(failed, p)
		if p.Stage == p.ID && !isKept {
			err = errors.Join(err, os.RemoveAll(parts[p.ID]))
			disks = append(disks, filepath.Dir(p.Path))
		}
	}
	if err != nil || len(laid) == 0 {
		return nil, err
	}
	if err := syncEach(disks, changes.SyncDisk); err != nil {
		return nil, err
	}
	return laid, h.mark(laid, phaseUnpacked, "")
}

// topOf returns the unpacked directory or file that will become the restore target. An archive unpacks to a directory's
// content, while a snapshot's folder contains the directory itself.
func topOf(data string, p Place) (string, error) {
	if p.Folder == "" && !p.IsFile {
		return data, nil
	}
	folder := filepath.Join(data, p.Folder)
	entries, err := os.ReadDir(folder)
	if err != nil {
		return "", err
	}
	if len(entries) != 1 || !isOfKind(entries[0], p) {
		return "", fmt.Errorf("%s holds something else than %s", folder, p.Path)
	}
	return filepath.Join(folder, entries[0].Name()), nil
}

func isOfKind(entry os.DirEntry, p Place) bool {
	if p.IsFile {
		return entry.Type().IsRegular()
	}
	return entry.IsDir()
}

// Fill renames the unpacked data into the restore targets that are still empty. It returns these targets, and any that
// an interrupted run has already filled.
func (h Host) Fill(places []Place) (filled []Place, err error) {
	before := lists.Filter(places, h.isFilled)
	places = lists.Filter(places, h.isLaid)
	if err := h.mark(places, phaseSwapping, ""); err != nil {
		return nil, err
	}
	var paths, parents []string
	for _, p := range places {
		if removeEmpty(p.Path) && os.Rename(p.unpacked(), p.Path) == nil {
			filled = append(filled, p)
			paths = append(paths, p.Path)
			parents = append(parents, filepath.Dir(p.Path))
		}
	}
	if err := syncAll(parents); err != nil {
		return nil, err
	}
	if len(paths) > 0 {
		// Only hosts with SELinux have restorecon.
		_ = exec.Command("restorecon", append([]string{"-R"}, paths...)...).Run()
	}
	if err := h.noteDirectories(filled); err != nil {
		return nil, err
	}
	return slices.Concat(before, filled), h.mark(filled, phaseRestored, nothingAside)
}
