package state

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/lists"
)

// ownedAt returns the measured path of a directory, or nil.
func (d *BackupData) ownedAt(path string) *OwnedPath {
	return lists.Pointer(d.Owned, func(o *OwnedPath) bool { return o.Path == path && o.Lasting != nil })
}

// ShrunkPaths returns the owned paths for whose loss alone a directory is suspect.
func (d *BackupData) ShrunkPaths() []OwnedPath {
	if d.Replaces != "" || len(d.Crashing) > 0 {
		return nil
	}
	return lists.Filter(d.Owned, func(o OwnedPath) bool { return o.Shrunk })
}

// For returns the copy as some applications see it: a loss in the paths of others does not make it suspect.
func (d BackupData) For(isMeant func(application string) bool) *BackupData {
	shrunk := d.ShrunkPaths()
	if len(shrunk) > 0 && !slices.ContainsFunc(shrunk, func(o OwnedPath) bool { return slices.ContainsFunc(o.Applications, isMeant) }) {
		d.Suspect, d.ShrunkFrom, d.LostSince = "", 0, ""
	}
	return &d
}

// BytesOf returns an application's share of a source: its own paths, or else all that no other application owns.
func (d *BackupData) BytesOf(application string) int64 {
	measured := lists.Filter(d.Owned, func(o OwnedPath) bool { return o.Lasting != nil })
	if own := lists.Filter(measured, func(o OwnedPath) bool { return slices.Contains(o.Applications, application) }); len(own) > 0 {
		return d.sizeOf(own).Bytes
	}
	return max(0, d.Bytes-d.sizeOf(measured).Bytes)
}

// sizeOf adds up some measured paths.
func (d *BackupData) sizeOf(paths []OwnedPath) (sum Lasting) {
	for _, o := range Outermost(paths) {
		size := d.ownedAt(o.Path).Lasting
		sum.Files, sum.Bytes = sum.Files+size.Files, sum.Bytes+size.Bytes
	}
	return sum
}

// lostFiles describes the files or bytes that a copy has lost since a good one, and is empty where that is no alarm.
// Each owned path is judged on its own and marked, unless the rest is lost too. isCounted reports that rows were compared.
func (d *BackupData) lostFiles(good, reported *BackupData, isCounted bool) (text string) {
	judge := func(dir string, was, now Lasting, isReported bool) string {
		// A database shrinks when it is compacted. Its size matters only where other files may have been lost.
		isOnlyDatabase := slices.ContainsFunc(d.Databases, func(db Database) bool { return db.Directory != "" && Below(db.Directory, dir) == "." })
		if isJudgedByRows := isCounted && (isOnlyDatabase || now.Files >= was.Files); isJudgedByRows && !isReported {
			return ""
		}
		return lossWords(was, now, isReported)
	}
	hasSameRule := good.Lasting != nil && d.Lasting != nil && good.Lasting.Rule == d.Lasting.Rule
	compared := lists.Filter(d.Owned, func(o OwnedPath) bool { return hasSameRule && o.Lasting != nil && good.ownedAt(o.Path) != nil })
	without := func(all, part Lasting) Lasting {
		return Lasting{Files: all.Files - part.Files, Bytes: all.Bytes - part.Bytes}
	}
	was, now := sizesOf(good, d)
	// A removed application takes its files along, which is no loss of its neighbours.
	removed := lists.Filter(good.Owned, func(o OwnedPath) bool {
		isPresent := func(name string) bool {
			return slices.ContainsFunc(d.Owned, func(p OwnedPath) bool { return slices.Contains(p.Applications, name) })
		}
		return hasSameRule && o.Lasting != nil && d.ownedAt(o.Path) == nil && !slices.ContainsFunc(o.Applications, isPresent)
	})
	was = without(was, without(good.sizeOf(slices.Concat(compared, removed)), good.sizeOf(compared)))
	isReported := reported.ShrunkFrom > 0 && len(reported.ShrunkPaths()) == 0
	whole := judge(".", was, now, isReported)
	if whole != "" && judge(".", without(was, good.sizeOf(compared)), without(now, d.sizeOf(compared)), isReported) != "" {
		return whole
	}
	for _, o := range compared {
		if loss := judge(o.Path, *good.ownedAt(o.Path).Lasting, *o.Lasting, cmp.Or(reported.ownedAt(o.Path), &o).Shrunk); loss != "" {
			if text != "" {
				text += ", and "
			}
			text, d.ownedAt(o.Path).Shrunk = text+loss+" in "+o.Path, true
		}
	}
	return cmp.Or(text, whole)
}
