package fill

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// MoveIntoRestores moves each requested advance copy that holds the wanted content next to its restore target, and
// records the restore as unpacked. It removes the other requested copies, because their restores need the disk space.
// It returns the copies that it has moved.
func (s AdvanceCopies) MoveIntoRestores(requests []Copy) (adopted []Copy, err error) {
	others := s.unfinishedRestoreIDsByPath()
	var places []Place
	for _, c := range requests {
		recorded := s.readRecord(c.Key)
		hasOtherRestore := slices.ContainsFunc(others[c.Place.Path], func(id string) bool { return id != c.Place.ID })
		if recorded.hasVersion(c.Wanted) && !hasOtherRestore && s.moveIntoRestore(recorded.dataPath(), c) {
			adopted = append(adopted, Copy{Key: c.Key, Place: c.Place})
			places = append(places, c.Place)
		}
		err = errors.Join(err, s.remove(recorded))
	}
	return adopted, errors.Join(err, s.syncRecords(places))
}

// moveIntoRestore renames the data of one advance copy to the path where its restore expects unpacked data, and reports
// whether it succeeded.
func (s AdvanceCopies) moveIntoRestore(data string, c Copy) bool {
	p := c.Place
	unpacked := p.unpackedPath()
	isMountPoint := slices.Contains(s.Mounts.Mounted, p.Path)
	if isMountPoint { // This is the layout that restore_inside.sh expects.
		p.Meta += "\ninside=1"
		unpacked = filepath.Join(p.Path, internalNamePrefix+p.ID+".new")
	}
	if hasSymlinkAncestor(p.Path) || s.Mounts.hasNestedOrMissingMount(p.Path) {
		return false
	}
	if !s.recordFor(p).isNewOrNothingUnpacked(p.Meta) {
		return false
	}
	occupancy, isKnown := targetOccupancy(p, isMountPoint)
	if !isKnown {
		return false
	}
	if occupancy == targetHadData && !c.Replaces {
		return false
	}
	if s.recordFor(p).createUnlessSameMeta(p.Meta, occupancy) != nil || makeParents(filepath.Dir(p.Path)) != nil {
		return false
	}
	if os.Rename(data, unpacked) != nil {
		return false
	}
	if syncAll([]string{filepath.Dir(unpacked), filepath.Dir(data)}) != nil {
		return false
	}
	return s.recordPhase([]Place{p}, phaseUnpacked, "") == nil
}

// targetOccupancy returns targetWasEmpty or targetHadData, depending on whether a restore target holds data. isKnown is
// false if the target can't be read, or if its type (file or directory) conflicts with the data to restore.
func targetOccupancy(p Place, isMountPoint bool) (_ string, isKnown bool) {
	info, err := os.Lstat(p.Path)
	if err != nil {
		return targetWasEmpty, errors.Is(err, fs.ErrNotExist)
	}
	if !info.IsDir() {
		if !p.IsFile || isMountPoint {
			return targetHadData, false
		}
		return targetHadData, info.Mode().IsRegular()
	}
	entries, err := os.ReadDir(p.Path)
	isData := func(e os.DirEntry) bool {
		if !isMountPoint {
			return true
		}
		return e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), internalNamePrefix)
	}
	if slices.ContainsFunc(entries, isData) {
		return targetHadData, !p.IsFile
	}
	if p.IsFile && isMountPoint {
		return targetWasEmpty, false
	}
	return targetWasEmpty, err == nil
}
