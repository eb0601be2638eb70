package verdict

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ownedAt returns the measured path of a directory, or nil.
func ownedAt(d *state.BackupData, path string) *state.OwnedPath {
	return lists.Pointer(d.Owned, func(o *state.OwnedPath) bool { return o.Path == path && o.Lasting != nil })
}

// bytesOf returns an application's share of a source: its own paths, or else all that no other application owns.
func bytesOf(d *state.BackupData, application string) int64 {
	measured := lists.Filter(d.Owned, func(o state.OwnedPath) bool { return o.Lasting != nil })
	if own := lists.Filter(measured, func(o state.OwnedPath) bool { return slices.Contains(o.Applications, application) }); len(own) > 0 {
		return sizeOf(d, own).Bytes
	}
	return max(0, d.Bytes-sizeOf(d, measured).Bytes)
}

// sizeOf adds up some measured paths.
func sizeOf(d *state.BackupData, paths []state.OwnedPath) (sum state.Lasting) {
	for _, o := range state.Outermost(paths) {
		size := ownedAt(d, o.Path).Lasting
		sum.Files, sum.Bytes = sum.Files+size.Files, sum.Bytes+size.Bytes
	}
	return sum
}

// lostFiles describes the files or bytes that a copy has lost since a good one, and is empty without a loss.
// Each owned path is judged on its own and marked, unless the rest is lost too.
func lostFiles(d *state.BackupData, good, reported *state.BackupData, alarmsOnly bool) (text string) {
	isCounted := len(good.Contents) > 0 && !slices.ContainsFunc(good.Contents, func(was state.Contents) bool { return d.ContentsLike(was) == nil || d.ContentsLike(was).Inexact })
	judge := func(dir string, was, now state.Lasting, isReported bool) string {
		// A database shrinks when it is compacted. Its size matters only where other files may have been lost.
		isOnlyDatabase := slices.ContainsFunc(d.Databases, func(db state.Database) bool { return db.Directory != "" && state.Below(db.Directory, dir) == "." })
		if isJudgedByRows := isCounted && (isOnlyDatabase || now.Files >= was.Files); isJudgedByRows && !isReported {
			return ""
		}
		return lossWords(was, now, isReported, alarmsOnly)
	}
	hasSameRule := good.Lasting != nil && d.Lasting != nil && good.Lasting.Rule == d.Lasting.Rule
	compared := lists.Filter(d.Owned, func(o state.OwnedPath) bool { return hasSameRule && o.Lasting != nil && ownedAt(good, o.Path) != nil })
	without := func(all, part state.Lasting) state.Lasting {
		return state.Lasting{Files: all.Files - part.Files, Bytes: all.Bytes - part.Bytes}
	}
	was, now := sizesOf(good, d)
	// A removed application takes its files along, which is no loss of its neighbours.
	removed := lists.Filter(good.Owned, func(o state.OwnedPath) bool {
		isPresent := func(name string) bool {
			return slices.ContainsFunc(d.Owned, func(p state.OwnedPath) bool { return slices.Contains(p.Applications, name) })
		}
		return hasSameRule && o.Lasting != nil && ownedAt(d, o.Path) == nil && !slices.ContainsFunc(o.Applications, isPresent)
	})
	was = without(was, without(sizeOf(good, slices.Concat(compared, removed)), sizeOf(good, compared)))
	isReported := reported.ShrunkFrom > 0 && len(reported.ShrunkPaths()) == 0
	whole := judge(".", was, now, isReported)
	if whole != "" && judge(".", without(was, sizeOf(good, compared)), without(now, sizeOf(d, compared)), isReported) != "" {
		return whole
	}
	for _, o := range compared {
		if loss := judge(o.Path, *ownedAt(good, o.Path).Lasting, *o.Lasting, cmp.Or(ownedAt(reported, o.Path), &o).Shrunk); loss != "" {
			if text != "" {
				text += ", and "
			}
			text, ownedAt(d, o.Path).Shrunk = text+loss+" in "+o.Path, true
		}
	}
	return cmp.Or(text, whole)
}
