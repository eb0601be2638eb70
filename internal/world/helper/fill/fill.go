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
	// Stage is the ID of the target next to which this target's data are unpacked. BeginRestores sets Stage, unless an
	// interrupted run has already unpacked the data.
	Stage string
}

func (p Place) siblingPathPrefix() string        { return p.Path + ".requeen-" + p.ID }
func (p Place) unpackedPath() string             { return p.siblingPathPrefix() + ".new" }
func (p Place) attemptDir(attempt string) string { return p.siblingPathPrefix() + ".part." + attempt }

// LocalRestorer restores data into targets on the local machine. The caller must hold the host's lock.
type LocalRestorer struct {
	StateDir string // StateDir is requeen's state directory, which holds the restore records.
	Mounts   Mounts
}

// maxReservedFreeBytes caps the number of bytes that a restore must leave free for the Docker daemon and the other
// applications.
const maxReservedFreeBytes = 160_000_000

// BeginRestores creates the restore records and the temporary directories for the targets that are empty and need no
// special handling. It returns these targets, and any that an interrupted run has already unpacked or filled.
func (h LocalRestorer) BeginRestores(attempt string, places []Place) (begun []Place, err error) {
	keepPartialDownloads(places)
	others := h.unfinishedRestoreIDsByPath()
	stages := map[[2]string]string{}
	needed := map[string]int64{}
	for _, p := range places {
		if h.isUnpackedAndTargetEmpty(p) || h.isAlreadyFilled(p) {
			begun = append(begun, p)
			continue
		}
		hasOtherRestore := slices.ContainsFunc(others[p.Path], func(id string) bool { return id != p.ID })
		if hasOtherRestore {
			continue
		}
		if !h.recordFor(p).isNewOrNothingUnpacked(p.Meta) || !h.isEmptyAndReplaceable(p) {
			continue
		}
		if p.isWorthResuming() && len(p.listAttemptDirs()) > 0 {
			continue
		}
		mount := h.Mounts.mountPointOf(p.Path)
		sum := needed[mount] + p.Bytes
		if sum+min(sum/4, maxReservedFreeBytes) > changes.FreeBytes(nearestExistingAncestor(p.Path)) {
			continue
		}
		key := [2]string{mount, cmp.Or(p.Snapshot, p.ID)}
		p.Stage = cmp.Or(stages[key], p.ID)
		if h.beginRestore(attempt, p) == nil {
			stages[key] = p.Stage
			begun = append(begun, p)
			needed[mount] += p.Bytes
		}
	}
	return begun, h.syncRecords(begun)
}

// isUnpackedAndTargetEmpty reports whether the data are completely unpacked next to the restore target, and the target is still
// empty.
func (h LocalRestorer) isUnpackedAndTargetEmpty(p Place) bool {
	if _, err := os.Lstat(p.unpackedPath()); err != nil {
		return false
	}
	r := h.recordFor(p)
	if !r.hasMeta(p.Meta) || r.lastPhase() != phaseUnpacked {
		return false
	}
	return !r.mayShareLiveFiles() && h.isEmptyAndReplaceable(p)
}

// isAlreadyFilled reports whether an earlier call of FillEmptyTargets has moved the data into the restore target.
func (h LocalRestorer) isAlreadyFilled(p Place) bool {
	r := h.recordFor(p)
	status, _ := os.ReadFile(r.statusPath())
	if !r.hasMeta(p.Meta) || r.lastPhase() != phaseRestored {
		return false
	}
	return strings.HasSuffix(string(status), " "+statusNothingSetAside+"\n")
}

// beginRestore removes the leftovers of earlier attempts, and creates the restore record of one target. It also creates
// the temporary directory, unless the target shares that of another target.
func (h LocalRestorer) beginRestore(attempt string, p Place) error {
	for _, leftOver := range append(p.listAttemptDirs(), p.unpackedPath()) {
		if err := os.RemoveAll(leftOver); err != nil {
			return err
		}
	}
	if err := h.recordFor(p).createUnlessSameMeta(p.Meta, targetWasEmpty); err != nil {
		return err
	}
	if err := makeParents(filepath.Dir(p.Path)); err != nil || p.Stage != p.ID {
		return err
	}
	return errors.Join(os.Mkdir(p.attemptDir(attempt), 0o700), os.Mkdir(p.attemptDir(attempt)+"/data", 0o700))
}

// MoveUnpackedNextToTargets moves the data of each target whose ID is in completeIDs from the temporary directory to a
// path next to the target, and returns the moved targets. It then removes the temporary directories, except those of
// large targets that were unpacked only in part.
func (h LocalRestorer) MoveUnpackedNextToTargets(
	attempt string, places []Place, completeIDs []string,
) (moved []Place, err error) {
	parts := map[string]string{}
	for _, p := range places {
		parts[p.ID] = p.attemptDir(attempt)
	}
	for _, p := range places {
		if !slices.Contains(completeIDs, p.ID) || h.recordFor(p).lastPhase() != phaseBegun {
			continue
		}
		top, err := unpackedRootPath(parts[p.Stage]+"/data", p)
		if err == nil && os.Rename(top, p.unpackedPath()) == nil {
			moved = append(moved, p)
		}
	}
	failed := lists.Filter(places, func(p Place) bool { return !slices.Contains(completeIDs, p.ID) })
	keepPartialDownloads(failed)
	var disks []string
	for _, p := range places {
		isKept := p.isWorthResuming() && slices.Contains(failed, p)
		if p.Stage == p.ID && !isKept {
			err = errors.Join(err, os.RemoveAll(parts[p.ID]))
			disks = append(disks, filepath.Dir(p.Path))
		}
	}
	if err != nil || len(moved) == 0 {
		return nil, err
	}
	if err := syncEach(disks, changes.SyncFileSystem); err != nil {
		return nil, err
	}
	return moved, h.recordPhase(moved, phaseUnpacked, "")
}

// unpackedRootPath returns the unpacked directory or file that will become the restore target. An archive unpacks to a
// directory's content, while a snapshot's folder contains the directory itself.
func unpackedRootPath(data string, p Place) (string, error) {
	if p.Folder == "" && !p.IsFile {
		return data, nil
	}
	folder := filepath.Join(data, p.Folder)
	entries, err := os.ReadDir(folder)
	if err != nil {
		return "", err
	}
	if len(entries) != 1 || !matchesTargetType(entries[0], p) {
		return "", fmt.Errorf("%s holds something other than %s", folder, p.Path)
	}
	return filepath.Join(folder, entries[0].Name()), nil
}

func matchesTargetType(entry os.DirEntry, p Place) bool {
	if p.IsFile {
		return entry.Type().IsRegular()
	}
	return entry.IsDir()
}

// FillEmptyTargets renames the unpacked data into the restore targets that are still empty. It returns these targets,
// and any that an interrupted run has already filled.
func (h LocalRestorer) FillEmptyTargets(places []Place) (filled []Place, err error) {
	before := lists.Filter(places, h.isAlreadyFilled)
	places = lists.Filter(places, h.isUnpackedAndTargetEmpty)
	if err := h.recordPhase(places, phaseSwapping, ""); err != nil {
		return nil, err
	}
	var paths, parents []string
	for _, p := range places {
		if removeIfEmptyDir(p.Path) && os.Rename(p.unpackedPath(), p.Path) == nil {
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
	if err := h.recordInodesAndBirthTimes(filled); err != nil {
		return nil, err
	}
	return slices.Concat(before, filled), h.recordPhase(filled, phaseRestored, statusNothingSetAside)
}
