package verdict

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// A copy lacks the row counts of a database that was stopped or could not be counted. It then repeats the last counts in
// EarlierContents, because a restore, an accepted loss or retention may rule out the copy that has them.

// recordEarlierCounts sets EarlierContents of the new copy d, whose other marks must be final.
func (h copyHistory) recordEarlierCounts(d *state.BackupData, restored pastCopy) {
	var previous pastCopy
	all, good := h.allCopiesBySourceID[d.ID()], h.goodCopiesBySourceID[d.ID()]
	switch {
	case d.Missing || d.IsLeftBehind:
	case d.IsAccepted:
		previous = restored // Other accepted data continue no copy.
	case d.IsSuspect():
		if isSameLoss := len(all) > 0 && all[0].Suspect == d.Suspect; isSameLoss {
			previous = all[0]
		}
	case len(good) > 0:
		previous = good[0]
	}
	if d.EarlierContents = nil; previous.BackupData == nil {
		return
	}
	known := previous.withEarlierCounts()
	for _, was := range known.Contents {
		if laterCountsOf(was, known.BackupData, d) != nil {
			continue
		}
		if d.IsAccepted && mayHaveReplayedWAL(known.BackupData, was) {
			was = h.withoutRowsDeletedAfter(restored, d.ID(), was)
		}
		d.EarlierContents = append(d.EarlierContents, was.Public())
	}
}

// mayHaveReplayedWAL reports whether the restore of a copy can have taken one of its databases to a later time.
func mayHaveReplayedWAL(restored *state.BackupData, counts state.Contents) bool {
	return slices.ContainsFunc(restored.Databases, func(db state.Database) bool {
		return db.Name == counts.Name && db.WAL != nil
	})
}

// withoutRowsDeletedAfter lowers each table's count in a base backup to that in the next good copy. A restore to a
// time between the two may have either.
func (h copyHistory) withoutRowsDeletedAfter(base pastCopy, source string, counts state.Contents) state.Contents {
	for _, c := range slices.Backward(h.goodCopiesBySourceID[source]) {
		next := laterCountsOf(counts, base.BackupData, c.BackupData)
		if next == nil || !c.backup.TakenAt.After(base.backup.TakenAt) {
			continue
		}
		find := next.Index()
		lowered := state.NewContents(counts.Kind, counts.Name, lists.Map(counts.List(), func(t state.Table) state.Table {
			if later, _ := find(t.Mark); !later.Unknown && later.Rows < t.Rows {
				t.Rows, t.Estimated = later.Rows, later.Estimated
			}
			return t
		}))
		lowered.Count = counts.Count // A manifest lists only the largest tables.
		return lowered
	}
	return counts
}

// withEarlierCounts returns the copy as if it had counted the databases whose counts it only repeats.
func (c pastCopy) withEarlierCounts() pastCopy {
	if c.BackupData == nil || len(c.EarlierContents) == 0 {
		return c
	}
	counted := *c.BackupData
	counted.Contents, counted.EarlierContents = slices.Concat(c.Contents, c.EarlierContents), nil
	return pastCopy{&counted, c.backup}
}

// firstCopyRepeatingCounts returns the oldest of the copies that repeat the same counts as the newest one, with those
// counts as its own. It is the most likely of them to have the rows. newestFirst must not be empty.
func firstCopyRepeatingCounts(newestFirst []pastCopy) pastCopy {
	isSame := func(a, b state.Contents) bool { return a.Kind == b.Kind && a.Name == b.Name && a.Marks == b.Marks }
	first := newestFirst[0]
	for _, c := range newestFirst {
		if !slices.EqualFunc(c.EarlierContents, first.EarlierContents, isSame) {
			break
		}
		first = c
	}
	return first.withEarlierCounts()
}

// laterCountsOf returns the counts in a later copy of the database that has the counts was in an earlier copy, or nil
// if it was not counted. A server that both copies have is not taken for a stopped one under a new name.
func laterCountsOf(was state.Contents, earlier, later *state.BackupData) *state.Contents {
	now := later.ContentsLike(was)
	if now == nil || now.Name == was.Name {
		return now
	}
	isKnown := func(c state.Contents) bool { return c.Kind == now.Kind && c.Name == now.Name }
	if slices.ContainsFunc(earlier.Contents, isKnown) || slices.ContainsFunc(earlier.EarlierContents, isKnown) {
		return nil
	}
	return now
}

// copiesWithLastCounts returns the copies that were the last to count a database, or one of its tables, that the new
// copy d has counted.
func copiesWithLastCounts(d *state.BackupData, newestFirst []pastCopy) (list []pastCopy) {
	for _, now := range d.Contents {
		uncounted := now.List()
		for _, c := range newestFirst {
			was := laterCountsOf(now, d, c.BackupData)
			if was == nil {
				continue
			}
			// A table beyond a manifest's list is not looked for, since only a copy from when it was larger has it.
			failed := lists.Filter(was.List(), func(t state.Table) bool { return t.Unknown })
			remaining := lists.Filter(uncounted, func(t state.Table) bool {
				return slices.ContainsFunc(failed, func(o state.Table) bool { return o.Mark == t.Mark })
			})
			if len(remaining) < len(uncounted) || len(uncounted) == 0 {
				list = append(list, c)
			}
			if uncounted = remaining; len(uncounted) == 0 {
				break
			}
		}
	}
	return list
}
