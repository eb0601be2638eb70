package verdict

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// measuredOwnedPath returns the entry in d.Owned for a path inside a shared directory, or nil if the path is absent or
// was not measured.
func measuredOwnedPath(d *state.BackupData, path string) *state.OwnedPath {
	return lists.FindPointer(d.Owned, func(o *state.OwnedPath) bool { return o.Path == path && o.Lasting != nil })
}

// applicationBytes returns how many bytes of a source belong to an application: the size of the paths that it owns or,
// if it owns none, of everything that no other application owns.
func applicationBytes(d *state.BackupData, application string) int64 {
	measured := lists.Filter(d.Owned, func(o state.OwnedPath) bool { return o.Lasting != nil })
	own := lists.Filter(measured, func(o state.OwnedPath) bool { return slices.Contains(o.Applications, application) })
	if len(own) > 0 {
		return totalSizeOfPaths(d, own).Bytes
	}
	return max(0, d.Bytes-totalSizeOfPaths(d, measured).Bytes)
}

// totalSizeOfPaths returns the total files and bytes of the given paths in copy d, counting nested paths once. All
// paths must have been measured in d.
func totalSizeOfPaths(d *state.BackupData, paths []state.OwnedPath) (sum state.Lasting) {
	for _, o := range state.OutermostPaths(paths) {
		size := measuredOwnedPath(d, o.Path).Lasting
		sum.Files, sum.Bytes = sum.Files+size.Files, sum.Bytes+size.Bytes
	}
	return sum
}

// markAndDescribeFileLoss describes the files or bytes that copy d has lost since the copy good, or returns "" if there is no
// such loss. Each application's path in a shared directory is checked separately and marked as Shrunk in d, unless the
// rest of the directory is lost too.
func markAndDescribeFileLoss(d *state.BackupData, good, reported *state.BackupData, alarmsOnly bool) (text string) {
	isCounted := len(good.Contents) > 0 && !slices.ContainsFunc(good.Contents, func(was state.Contents) bool {
		return d.ContentsLike(was) == nil || d.ContentsLike(was).Inexact
	})
	judge := func(dir string, was, now state.Lasting, isReported bool) string {
		// A database shrinks when it is compacted. Its size matters only where other files may have been lost.
		isOnlyDatabase := slices.ContainsFunc(d.Databases, func(db state.Database) bool {
			return db.Directory != "" && state.RelativePath(db.Directory, dir) == "."
		})
		if isJudgedByRows := isCounted && (isOnlyDatabase || now.Files >= was.Files); isJudgedByRows && !isReported {
			return ""
		}
		return describeSizeLoss(was, now, isReported, alarmsOnly)
	}
	hasSameRule := good.Lasting != nil && d.Lasting != nil && good.Lasting.Rule == d.Lasting.Rule
	compared := lists.Filter(d.Owned, func(o state.OwnedPath) bool {
		return hasSameRule && o.Lasting != nil && measuredOwnedPath(good, o.Path) != nil
	})
	without := func(all, part state.Lasting) state.Lasting {
		return state.Lasting{Files: all.Files - part.Files, Bytes: all.Bytes - part.Bytes}
	}
	was, now := comparableSizes(good, d)
	// The files of a removed application disappear with it, which is no loss for the other applications.
	removed := lists.Filter(good.Owned, func(o state.OwnedPath) bool {
		isPresent := func(name string) bool {
			return slices.ContainsFunc(d.Owned, func(p state.OwnedPath) bool { return slices.Contains(p.Applications, name) })
		}
		isDeleted := hasSameRule && o.Lasting != nil && measuredOwnedPath(d, o.Path) == nil
		return isDeleted && !slices.ContainsFunc(o.Applications, isPresent)
	})
	was = without(was, without(totalSizeOfPaths(good, slices.Concat(compared, removed)), totalSizeOfPaths(good, compared)))
	isReported := reported.ShrunkFrom > 0 && len(reported.ShrunkPaths()) == 0
	whole := judge(".", was, now, isReported)
	if whole != "" && judge(".", without(was, totalSizeOfPaths(good, compared)),
		without(now, totalSizeOfPaths(d, compared)), isReported) != "" {
		return whole
	}
	for _, o := range compared {
		loss := judge(o.Path, *measuredOwnedPath(good, o.Path).Lasting, *o.Lasting,
			cmp.Or(measuredOwnedPath(reported, o.Path), &o).Shrunk)
		if loss != "" {
			if text != "" {
				text += ", and "
			}
			text += loss + " in " + o.Path
			measuredOwnedPath(d, o.Path).Shrunk = true
		}
	}
	return cmp.Or(text, whole)
}
