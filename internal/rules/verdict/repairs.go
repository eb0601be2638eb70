package verdict

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// minAgeOfOldFile is the age from which state.Lasting counts a file as old.
const minAgeOfOldFile = 7 * 24 * time.Hour

// unrepairedChanges returns the data changes in a block's newest backup whose losses have not been repaired. The
// manifest also keeps the repaired ones, so that their earlier backups are retained for as long as the warnings
// promised.
func (j *judge) unrepairedChanges(n *cluster.Need) []state.DataChange {
	if len(n.Newest.Changes) == 0 {
		return nil
	}
	h := j.historyUntil(n.Newest)
	return lists.Filter(n.Newest.Changes, func(c state.DataChange) bool {
		isRepeated := c.Kind == state.SourceAbandoned && slices.ContainsFunc(n.Newest.Changes, func(o state.DataChange) bool {
			return o.Kind == c.Kind && o.Source == c.Source && o.At.After(c.At)
		})
		return c.Before != "" && !isRepeated && !j.Cluster.Durability.IsDisposable(c.Source) && !j.isDataLossRepaired(n, c, h)
	})
}

// historyUntil returns the history of a backup's block, ignoring regular backups that were made after newest.
func (j *judge) historyUntil(newest *state.Backup) copyHistory {
	var earlier []state.Backup
	for _, b := range j.backupsByID {
		if b.Kind == state.KindQuick || !b.TakenAt.After(newest.TakenAt) {
			earlier = append(earlier, *b)
		}
	}
	return newCopyHistory(newest.Backup, earlier, func(string) bool { return false })
}

// isDataLossRepaired reports whether the loss in change c has been repaired, according to a later backup or, until the next
// backup, to the swarm's state. No host is consulted, so the answer stays valid if the host with the data is lost.
func (j *judge) isDataLossRepaired(n *cluster.Need, c state.DataChange, h copyHistory) bool {
	l := dataLoss{c, j.sourceCopyInBackup(c.Before, c.Source).withEarlierCounts()}
	showsRepair := func(b *state.Backup) bool { return l.isRepairedIn(b, h) }
	if !c.RepairedAt.IsZero() || j.Cluster.History.NewestUsableBackupSince(c.At, j.Now, showsRepair) != nil {
		return true
	}
	if c.Kind == state.SourceAbandoned {
		return j.isAbandonedSourceUsedAgain(n, c)
	}
	return slices.ContainsFunc(j.Cluster.Sources.RestoredPartsAwaitingBackup(j.Now), func(part state.RevertedPart) bool {
		restored := j.sourceCopyInBackup(part.From, c.Source)
		if part.ID != c.Source || restored.BackupData == nil {
			return false
		}
		return restored.backup.TakenAt.Before(c.At) && l.isMostlyPresentIn(restored.BackupData)
	})
}

// isAbandonedSourceUsedAgain reports whether the application of change c again mounts the source that it had abandoned.
func (j *judge) isAbandonedSourceUsedAgain(n *cluster.Need, c state.DataChange) bool {
	return slices.ContainsFunc(n.Sources, func(s *cluster.Source) bool {
		isSame := state.UnescapeSourceNameWithoutNode(s.ID()) == state.UnescapeSourceNameWithoutNode(c.Source)
		return isSame && slices.Contains(s.Applications, c.Application) && !j.Cluster.Workloads.IsUnused(s)
	})
}

// hasGoodCopySince reports whether a backup after the suspect one, possibly a quick backup, has a good copy of the
// source. Another block may never have seen the lost data, so its copy counts only if it was made right after a
// restore.
func (j *judge) hasGoodCopySince(suspect *state.Backup, source string) bool {
	later := j.Cluster.History.NewestUsableBackupSince(suspect.TakenAt, j.Now, func(b *state.Backup) bool {
		return b.Holds(source) && (b.Backup == suspect.Backup || isFirstAfterRestore(*b.Source(source)))
	})
	return later != nil && later.Grade(source).IsGood()
}

// MarkRepairedDataLosses sets RepairedAt and WasRestored in those changes of the new backup b whose lost data is present again in
// copies.
func MarkRepairedDataLosses(b *state.Backup, copies []state.BackupData, earlier []state.Backup) {
	complete := *b
	complete.Data = copies
	markLossesRepairedIn(b.Changes, earlier, []state.Backup{complete},
		newCopyHistory(b.Backup, earlier, func(string) bool { return false }))
}

// markLossesRepairedIn sets RepairedAt and WasRestored in each change whose lost data is present again in one of the candidate
// backups.
func markLossesRepairedIn(changes []state.DataChange, earlier, candidates []state.Backup, h copyHistory) {
	for i, c := range changes {
		if !c.RepairedAt.IsZero() || c.Before == "" {
			continue
		}
		before := lists.Find(earlier, func(b state.Backup) bool { return b.ID == c.Before })
		l := dataLoss{c, pastCopy{before.Source(c.Source), &before}.withEarlierCounts()}
		repaired := lists.Filter(candidates, func(b state.Backup) bool {
			return b.Problem == nil && b.TakenAt.After(c.At) && l.isRepairedIn(&b, h)
		})
		if len(repaired) == 0 {
			continue
		}
		first := slices.MinFunc(repaired, func(a, b state.Backup) int { return a.TakenAt.Compare(b.TakenAt) })
		changes[i].RepairedAt = first.TakenAt
		changes[i].WasRestored = slices.ContainsFunc(repaired, func(b state.Backup) bool {
			return slices.ContainsFunc(b.Data, l.isRestoredIn)
		})
	}
}

// dataLoss pairs a data change with the source's copy from before the change. That copy's BackupData is nil if no
// readable backup has it.
type dataLoss struct {
	state.DataChange
	copyBeforeLoss pastCopy
}

// isRepairedIn reports whether the later backup b contains the lost data again. Gradual growth is no repair, so the
// data must have come from restoring a backup from before the loss, or all at once since the block's last backup.
func (l dataLoss) isRepairedIn(b *state.Backup, h copyHistory) bool {
	switch l.Kind {
	case state.SourceAbandoned:
		return l.isBackInUseIn(b)
	case state.RowsUncounted:
		return hasRowCountsAgain(l.copyBeforeLoss.BackupData, b.Source(l.Source))
	}
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		if followsRestore(d) {
			return l.isRestoredIn(d)
		}
		if !l.isSameOrReplacementSource(&d) || !l.isMostlyPresentIn(&d) {
			return false
		}
		haveFilesAged := l.Kind == state.FilesRewritten && b.TakenAt.Sub(l.copyBeforeLoss.backup.TakenAt) >= minAgeOfOldFile
		if isNext := h.newestBackup != nil && b.TakenAt.After(h.newestBackup.TakenAt); !isNext || haveFilesAged {
			return false
		}
		sinceLoss := lists.Filter(h.allCopiesBySourceID[d.ID()], func(c pastCopy) bool {
			return !c.backup.TakenAt.Before(l.At) && c.backup.TakenAt.Before(b.TakenAt)
		})
		return l.hasRegrownAtOnce(sinceLoss, &d)
	})
}

// isRestoredIn reports whether copy d contains the lost data again because a backup from before the loss was restored.
func (l dataLoss) isRestoredIn(d state.BackupData) bool {
	isRestoreFromBefore := followsRestore(d) && d.RestoredAsOf.Before(l.At)
	return isRestoreFromBefore && l.isSameOrReplacementSource(&d) && l.isMostlyPresentIn(&d)
}

// followsRestore reports whether a copy is the first after a restore. If the time of the restored backup is
// unknown, the restore counts as from before any loss.
func followsRestore(d state.BackupData) bool {
	return !d.RestoredAsOf.IsZero() || isFirstAfterRestore(d)
}

// isBackInUseIn reports whether backup b shows the abandoned source in use by its application again, or contains the
// removed application.
func (l dataLoss) isBackInUseIn(b *state.Backup) bool {
	if l.Source == "application."+l.Application {
		_, isListed := imageNameByApplication(b, false)[l.Application]
		return isListed || b.AfterRestore != nil && slices.Contains(b.AfterRestore.Parts, l.Source)
	}
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return isInUseBy(&d, l.DataChange) })
}

// isInUseBy reports whether d is a copy of the source of change c, made while the change's application was using that
// source.
func isInUseBy(d *state.BackupData, c state.DataChange) bool {
	isSame := state.UnescapeSourceNameWithoutNode(d.ID()) == state.UnescapeSourceNameWithoutNode(c.Source)
	isInUse := !d.Unused && !d.Missing
	return isSame && isInUse && slices.Contains(applicationsOf(d), c.Application)
}

// isSameOrReplacementSource reports whether d is a copy of the source that lost data, or of a new source that has
// replaced it.
func (l dataLoss) isSameOrReplacementSource(d *state.BackupData) bool {
	if d.Missing || d.Unused || d.IsLeftBehind {
		return false
	}
	isSuccessor := l.Kind == state.SourceRenewed && d.Application == l.Application &&
		l.copyBeforeLoss.backup.Source(d.ID()) == nil
	return d.ID() == l.Source || isSuccessor
}

// lossMeasurement is a number of rows, files or bytes, measured before a loss and again in a later copy.
type lossMeasurement struct{ before, now int64 }

// notCounted is the value of lossMeasurement.now if the quantity was not measured in the later copy.
const notCounted = -1

// measureBeforeAndIn returns each quantity that the loss affected, as measured before the loss and in copy d. The order is
// the same for every copy. The result is empty if the copy from before the loss is unavailable.
func (l dataLoss) measureBeforeAndIn(d *state.BackupData) []lossMeasurement {
	if l.copyBeforeLoss.BackupData == nil {
		return nil
	}
	had, size := comparableSizes(l.copyBeforeLoss.BackupData, d)
	switch {
	case l.Kind == state.RowsPurged:
		return l.tableRows(d)
	case l.Kind == state.FilesRewritten:
		return []lossMeasurement{{had.Old, size.Old}}
	case l.Kind == state.SourceRenewed:
		allRows := lossMeasurement{totalRows(l.copyBeforeLoss.BackupData), totalRows(d)}
		if len(d.Contents) == 0 {
			allRows.now = notCounted
		}
		return []lossMeasurement{{had.Bytes, size.Bytes}, {had.Files, size.Files}, allRows}
	case l.Part != "":
		return l.shrunkPathSizes(d)
	}
	return []lossMeasurement{{had.Bytes, size.Bytes}, {had.Files, size.Files}}
}

func (l dataLoss) tableRows(d *state.BackupData) (list []lossMeasurement) {
	for _, was := range l.copyBeforeLoss.Contents {
		old, _ := was.Index()(l.Part)
		a := lossMeasurement{old.Rows, notCounted}
		if now := d.ContentsLike(was); now != nil {
			if table, _ := now.Index()(l.Part); !table.Unknown {
				a.now = table.Rows
			}
		}
		list = append(list, a)
	}
	return list
}

// shrunkPathSizes returns the bytes and files, before the loss and in copy d, of each path in a shared directory that
// has shrunk.
func (l dataLoss) shrunkPathSizes(d *state.BackupData) (list []lossMeasurement) {
	outer := state.BackupData{Name: d.Name, Path: d.Subject()}
	for _, was := range l.copyBeforeLoss.Owned {
		if was.Lasting != nil && slices.Contains(strings.Split(l.Part, ","), outer.InnerID(was.Path)) {
			now := state.Lasting{Bytes: notCounted, Files: notCounted}
			if measured := measuredOwnedPath(d, was.Path); measured != nil {
				now = *measured.Lasting
			}
			list = append(list, lossMeasurement{was.Lasting.Bytes, now.Bytes}, lossMeasurement{was.Lasting.Files, now.Files})
		}
	}
	return list
}

// isMostlyPresentIn reports whether copy d has at least four fifths of the rows, files and bytes that the source had
// before the loss.
func (l dataLoss) isMostlyPresentIn(d *state.BackupData) bool {
	measured := lists.Filter(l.measureBeforeAndIn(d), func(a lossMeasurement) bool { return a.before > 0 })
	return len(measured) > 0 && !slices.ContainsFunc(measured, func(a lossMeasurement) bool {
		return a.now == notCounted || isSignificantLoss(a.before, a.now, 0, true)
	})
}

// hasRegrownAtOnce reports whether copy d has gained at least a third of the source's size before the loss since the
// newest measured copy in newestFirst. The result is false if none of those copies was measured.
func (l dataLoss) hasRegrownAtOnce(newestFirst []pastCopy, d *state.BackupData) bool {
	earlier := lists.Map(newestFirst, func(c pastCopy) []lossMeasurement { return l.measureBeforeAndIn(c.BackupData) })
	for i, a := range l.measureBeforeAndIn(d) {
		previous := lists.Find(earlier, func(o []lossMeasurement) bool { return o[i].before > 0 && o[i].now != notCounted })
		if a.before > 0 && previous != nil && (a.now-previous[i].now)*3 >= a.before {
			return true
		}
	}
	return false
}

// hasRowCountsAgain reports whether the copy now has row counts for all databases that were counted in the copy before.
// Either copy may be nil.
func hasRowCountsAgain(before, now *state.BackupData) bool {
	if now == nil || len(now.Contents) == 0 {
		return false
	}
	isUncounted := func(was state.Contents) bool { return now.ContentsLike(was) == nil }
	return before == nil || !slices.ContainsFunc(before.Contents, isUncounted)
}
