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

// Place is a directory or a single file that is to be restored.
type Place struct {
	ID     string // of its restore's record
	Path   string
	IsFile bool
	Meta   string // the record's description
	Bytes  int64
	// Snapshot and Folder are set where one run of restic can unpack the place with others of that snapshot.
	Snapshot, Folder string
	// Stage is the ID of the place beside which it is unpacked. Begin sets it, unless an interrupted run has unpacked it.
	Stage string
}

func (p Place) beside() string             { return p.Path + ".requeen-" + p.ID }
func (p Place) unpacked() string           { return p.beside() + ".new" }
func (p Place) part(attempt string) string { return p.beside() + ".part." + attempt }

// Host is the machine of the places. The caller holds its lock.
type Host struct {
	Dir    string // of requeen's records
	Mounts Mounts
}

// mostSpare bounds the bytes that have to stay free for the engine and the other applications.
const mostSpare = 160_000_000

// Begin makes the records of those places that are empty and ordinary, and the directories to unpack them into.
func (h Host) Begin(attempt string, places []Place) (begun []Place, err error) {
	keepFetched(places)
	others := h.unfinished()
	stages, needed := map[[2]string]string{}, map[string]int64{}
	for _, p := range places {
		if h.isLaid(p) || h.isFilled(p) {
			begun = append(begun, p)
			continue
		}
		hasOtherRestore := slices.ContainsFunc(others[p.Path], func(id string) bool { return id != p.ID })
		if hasOtherRestore || !h.record(p).canBegin(p.Meta) || !h.isVacant(p) {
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
			stages[key], begun = p.Stage, append(begun, p)
			needed[mount] += p.Bytes
		}
	}
	return begun, h.syncRecords(begun)
}

// isLaid reports whether the data lie beside their place, which is still empty.
func (h Host) isLaid(p Place) bool {
	_, err := os.Lstat(p.unpacked())
	isUnpacked := h.record(p).describes(p.Meta) && h.record(p).phase() == phaseUnpacked && !h.record(p).needsComparing()
	return err == nil && isUnpacked && h.isVacant(p)
}

// isFilled reports whether Fill has put the data in their place.
func (h Host) isFilled(p Place) bool {
	status, _ := os.ReadFile(h.record(p).status())
	return h.record(p).describes(p.Meta) && h.record(p).phase() == phaseRestored && strings.HasSuffix(string(status), " "+nothingAside+"\n")
}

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

// Lay moves the whole places out of the directories that they were unpacked into, each beside its own place. It
// removes those directories, except for large places that are not whole.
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
		if isKept := p.isWorthKeeping() && slices.Contains(failed, p); p.Stage == p.ID && !isKept {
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

// topOf returns the directory or file that takes a place. An archive has a directory's content, and a folder of a
// snapshot the directory itself.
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

// Fill moves the data that lie beside their places into those that are still empty. It also returns those that an
// interrupted run has filled.
func (h Host) Fill(places []Place) (filled []Place, err error) {
	before := lists.Filter(places, h.isFilled)
	places = lists.Filter(places, h.isLaid)
	if err := h.mark(places, phaseSwapping, ""); err != nil {
		return nil, err
	}
	var paths, parents []string
	for _, p := range places {
		if removeEmpty(p.Path) && os.Rename(p.unpacked(), p.Path) == nil {
			filled, paths, parents = append(filled, p), append(paths, p.Path), append(parents, filepath.Dir(p.Path))
		}
	}
	if err := syncAll(parents); err != nil {
		return nil, err
	}
	if len(paths) > 0 {
		_ = exec.Command("restorecon", append([]string{"-R"}, paths...)...).Run() // only hosts with SELinux have it
	}
	if err := h.noteDirectories(filled); err != nil {
		return nil, err
	}
	return slices.Concat(before, filled), h.mark(filled, phaseRestored, nothingAside)
}
