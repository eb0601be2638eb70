package fill

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Adopt moves each requested advance copy that holds the wanted content next to its restore target, and records the
// restore as unpacked. It removes the other requested copies, because their restores need the disk space. It returns
// the copies that it has moved.
func (s Copies) Adopt(orders []Copy) (adopted []Copy, err error) {
	others := s.unfinished()
	var places []Place
	for _, c := range orders {
		recorded := s.read(c.Key)
		hasOtherRestore := slices.ContainsFunc(others[c.Place.Path], func(id string) bool { return id != c.Place.ID })
		if recorded.holds(c.Wanted) && !hasOtherRestore && s.adopt(recorded.data(), c) {
			adopted = append(adopted, Copy{Key: c.Key, Place: c.Place})
			places = append(places, c.Place)
		}
		err = errors.Join(err, s.remove(recorded))
	}
	return adopted, errors.Join(err, s.syncRecords(places))
}

// adopt renames the data of one advance copy to the path where its restore expects unpacked data, and reports whether
// it succeeded.
func (s Copies) adopt(data string, c Copy) bool {
	p := c.Place
	unpacked := p.unpacked()
	isMountPoint := slices.Contains(s.Mounts.Mounted, p.Path)
	if isMountPoint { // This is the layout that restore_inside.sh expects.
		p.Meta += "\ninside=1"
		unpacked = filepath.Join(p.Path, ownPrefix+p.ID+".new")
	}
	if isBehindLink(p.Path) || s.Mounts.areInsideOrMissing(p.Path) {
		return false
	}
	if !s.record(p).canBegin(p.Meta) {
		return false
	}
	placeWas, isKnown := contentOf(p, isMountPoint)
	if !isKnown {
		return false
	}
	if placeWas == wasFilled && !c.Replaces {
		return false
	}
	if s.record(p).create(p.Meta, placeWas) != nil || makeParents(filepath.Dir(p.Path)) != nil {
		return false
	}
	if os.Rename(data, unpacked) != nil {
		return false
	}
	if syncAll([]string{filepath.Dir(unpacked), filepath.Dir(data)}) != nil {
		return false
	}
	return s.mark([]Place{p}, phaseUnpacked, "") == nil
}

// contentOf returns wasEmpty or wasFilled, depending on whether a restore target holds data. isKnown is false if the
// target can't be read, or if its type (file or directory) conflicts with the data to restore.
func contentOf(p Place, isMountPoint bool) (_ string, isKnown bool) {
	info, err := os.Lstat(p.Path)
	if err != nil {
		return wasEmpty, errors.Is(err, fs.ErrNotExist)
	}
	if !info.IsDir() {
		if !p.IsFile || isMountPoint {
			return wasFilled, false
		}
		return wasFilled, info.Mode().IsRegular()
	}
	entries, err := os.ReadDir(p.Path)
	isData := func(e os.DirEntry) bool {
		if !isMountPoint {
			return true
		}
		return e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), ownPrefix)
	}
	if slices.ContainsFunc(entries, isData) {
		return wasFilled, !p.IsFile
	}
	if p.IsFile && isMountPoint {
		return wasEmpty, false
	}
	return wasEmpty, err == nil
}
