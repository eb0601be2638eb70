package verdict

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// currentChanges returns the changes in a block's newest backup whose notes are still true. The manifest keeps the
// others, so their earlier backups stay for as long as the notes have promised.
func (j *judge) currentChanges(n *cluster.Need) []state.DataChange {
	return slices.DeleteFunc(slices.Clone(n.Newest.Changes), func(c state.DataChange) bool {
		switch {
		case j.Cluster.IsDisposable(c.Source):
			return true
		case c.Kind == state.SourceAbandoned:
			isRepetition := func(o state.DataChange) bool { return o.Kind == c.Kind && o.Source == c.Source && o.At.After(c.At) }
			return j.isUsedAgain(n, c) || slices.ContainsFunc(n.Newest.Changes, isRepetition)
		case c.Kind == state.SourceRenewed:
			return j.isRestoredSince(n, c)
		case c.Kind == state.RowsPurged, isWholeShrunk(c): // new rows alone don't bring the lost ones back
			before := j.copyIn(c.Before, c.Source).BackupData
			return j.isRestoredSince(n, c) && hasDataAgain(c, before, n.Newest.Source(c.Source))
		case c.Kind == state.RowsUncounted:
			return isCountedAgain(j.copyIn(c.Before, c.Source).BackupData, n.Newest.Source(c.Source))
		}
		return false
	})
}

// isRestoredSince reports whether all of a change's source was restored after the change.
func (j *judge) isRestoredSince(n *cluster.Need, c state.DataChange) bool {
	held := cmp.Or(n.Newest.Source(c.Source), j.copyIn(c.Before, c.Source).BackupData)
	isWhole := func(r state.HostRestore) bool { return !r.IsPartial }
	return held != nil && slices.ContainsFunc(j.Cluster.Node(held.Node).RestoresSince(c.Source, c.At), isWhole)
}

// hasDataAgain reports whether a copy has four fifths of the rows, or of the files and bytes, from before a drop.
// Either copy may be nil.
func hasDataAgain(c state.DataChange, before, now *state.BackupData) bool {
	if before == nil || now == nil {
		return false
	}
	if c.Kind == state.SourceShrunk {
		had, size := sizesOf(before, now)
		isComparable := had.Bytes > 0
		return isComparable && !hasLost(had.Bytes, size.Bytes, 0, true) && !hasLost(had.Files, size.Files, 0, true)
	}
	return slices.ContainsFunc(before.Contents, func(was state.Contents) bool {
		contents := now.ContentsLike(was)
		old, _ := was.Index()(c.Part)
		if contents == nil || old.Rows == 0 {
			return false
		}
		table, _ := contents.Index()(c.Part)
		return !hasLost(old.Rows, table.Rows, 0, true)
	})
}

// isUsedAgain reports whether an application mounts the source that it had abandoned.
func (j *judge) isUsedAgain(n *cluster.Need, c state.DataChange) bool {
	return slices.ContainsFunc(n.Sources, func(s *cluster.Source) bool {
		isSame := state.SourceSubject(s.ID()) == state.SourceSubject(c.Source)
		return isSame && slices.Contains(s.Applications, c.Application) && !j.Cluster.IsUnused(s)
	})
}

// isCountedAgain reports whether a copy has the row counts of all databases that an earlier one had. Either may be nil.
func isCountedAgain(before, now *state.BackupData) bool {
	if now == nil || len(now.Contents) == 0 {
		return false
	}
	return before == nil || !slices.ContainsFunc(before.Contents, func(was state.Contents) bool { return now.ContentsLike(was) == nil })
}
