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
		if laterCountsOf(was, known.BackupData, d) != nil || hasLeftSource(was, d) {
			continue
		}
		if d.IsAccepted && mayHaveReplayedWAL(known.BackupData, was) {
			was = h.withoutRowsDeletedAfter(restored, d.ID(), was)
		}
		d.EarlierContents = append(d.EarlierContents, was.Public())
	}
}

// hasLeftSource reports whether copy d shows that the files of a database that it has not counted are gone, because
// each of its data directories of that kind belongs to a server that it has counted.
func hasLeftSource(was state.Contents, d *state.BackupData) bool {
	instances := lists.Filter(d.Instances, func(i state.Instance) bool { return i.Kind == was.Kind })
	counted := lists.Count(instances, func(i state.Instance) bool {
		return slices.ContainsFunc(d.Databases, func(db state.Database) bool {
			isCounted := slices.ContainsFunc(d.Contents, func(c state.Contents) bool { return c.Name == db.Name })
			return db.Directory == i.Directory && isCounted
		})
	})
	return len(instances) > 0 && counted == len(instances)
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

// withCountsUnderAlarm is like withEarlierCounts for the copy c that an alarm names. It leaves out a database that
// the new copy d has not counted and that has lost no rows since c, because the alarm is not about that database.
func (h copyHistory) withCountsUnderAlarm(d *state.BackupData, c pastCopy) pastCopy {
	since := lists.Filter(h.allCopiesBySourceID[d.ID()], func(o pastCopy) bool {
		return o.HasLostRows() && o.backup.TakenAt.After(c.backup.TakenAt)
	})
	repeated := lists.Filter(c.EarlierContents, func(was state.Contents) bool {
		return laterCountsOf(was, c.BackupData, d) != nil || slices.ContainsFunc(since, func(o pastCopy) bool {
			now := laterCountsOf(was, c.BackupData, o.withEarlierCounts().BackupData)
			return now != nil && len(FindRowDrops(was, *now)) > 0
		})
	})
	return c.withCounts(slices.Concat(c.Contents, repeated))
}

// withCounts returns the copy with only the given counts to compare. The others stay in EarlierContents, because
// laterCountsOf needs the names of their databases.
func (c pastCopy) withCounts(counts []state.Contents) pastCopy {
	narrowed := *c.BackupData
	narrowed.Contents, narrowed.EarlierContents = counts, slices.Concat(c.Contents, c.EarlierContents)
	return pastCopy{&narrowed, c.backup}
}

// withoutCountsRenewedIn returns the copy without the counts of the databases that a later copy has counted in full.
func (c pastCopy) withoutCountsRenewedIn(later pastCopy) pastCopy {
	return c.withCounts(lists.Filter(c.Contents, func(was state.Contents) bool {
		now := laterCountsOf(was, c.BackupData, later.BackupData)
		return now == nil || slices.ContainsFunc(now.List(), func(t state.Table) bool { return t.Unknown })
	}))
}

// repeatedCountsBaseline returns the newest copy with only those of its repeated counts that the new copy d can be
// compared with, or nothing if there are none. The result names the oldest backup that repeats the same counts, which
// is the most likely to have the rows.
func repeatedCountsBaseline(d *state.BackupData, newestFirst []pastCopy) []pastCopy {
	if len(newestFirst) == 0 {
		return nil
	}
	newest := newestFirst[0]
	repeated := lists.Filter(newest.EarlierContents, func(was state.Contents) bool {
		return laterCountsOf(was, newest.BackupData, d) != nil
	})
	if len(repeated) == 0 {
		return nil
	}
	isSame := func(a, b state.Contents) bool { return a.Kind == b.Kind && a.Name == b.Name && a.Marks == b.Marks }
	first := newest
	for _, c := range newestFirst {
		if !slices.EqualFunc(c.EarlierContents, first.EarlierContents, isSame) {
			break
		}
		first = c
	}
	return []pastCopy{{newest.withCounts(repeated).BackupData, first.backup}}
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
