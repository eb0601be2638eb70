package fill

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Adopt lays the copies that hold what is wanted beside their places, and records their restores as unpacked. It
// removes the other ones among the orders, since their restores need the room. It returns those that it has adopted.
func (s Copies) Adopt(orders []Copy) (adopted []Copy, err error) {
	others := s.unfinished()
	var places []Place
	for _, c := range orders {
		recorded := s.read(c.Key)
		hasOtherRestore := slices.ContainsFunc(others[c.Place.Path], func(id string) bool { return id != c.Place.ID })
		if recorded.holds(c.Wanted) && !hasOtherRestore && s.adopt(recorded.data(), c) {
			adopted, places = append(adopted, Copy{Key: c.Key, Place: c.Place}), append(places, c.Place)
		}
		err = errors.Join(err, s.remove(recorded))
	}
	return adopted, errors.Join(err, s.syncRecords(places))
}

func (s Copies) adopt(data string, c Copy) bool {
	p, unpacked := c.Place, c.Place.unpacked()
	isMountPoint := slices.Contains(s.Mounts.Mounted, p.Path)
	if isMountPoint { // as restore_inside.sh has it
		p.Meta, unpacked = p.Meta+"\ninside=1", filepath.Join(p.Path, ownPrefix+p.ID+".new")
	}
	if isBehindLink(p.Path) || s.Mounts.areInsideOrMissing(p.Path) || !s.record(p).canBegin(p.Meta) {
		return false
	}
	placeWas, isKnown := contentOf(p, isMountPoint)
	if !isKnown || placeWas == wasFilled && !c.Replaces {
		return false
	}
	if s.record(p).create(p.Meta, placeWas) != nil || makeParents(filepath.Dir(p.Path)) != nil {
		return false
	}
	return os.Rename(data, unpacked) == nil && syncAll([]string{filepath.Dir(unpacked), filepath.Dir(data)}) == nil &&
		s.mark([]Place{p}, phaseUnpacked, "") == nil
}

// contentOf returns wasEmpty or wasFilled. It is not known of a place that is of another type than its data.
func contentOf(p Place, isMountPoint bool) (_ string, isKnown bool) {
	info, err := os.Lstat(p.Path)
	if err != nil {
		return wasEmpty, errors.Is(err, fs.ErrNotExist)
	}
	if !info.IsDir() {
		return wasFilled, p.IsFile && info.Mode().IsRegular() && !isMountPoint
	}
	entries, err := os.ReadDir(p.Path)
	isData := func(e os.DirEntry) bool {
		return !isMountPoint || e.Name() != "lost+found" && !strings.HasPrefix(e.Name(), ownPrefix)
	}
	if slices.ContainsFunc(entries, isData) {
		return wasFilled, !p.IsFile
	}
	return wasEmpty, err == nil && (!p.IsFile || !isMountPoint)
}
