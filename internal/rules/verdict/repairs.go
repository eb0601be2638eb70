package verdict

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// oldFileAge is the age from which state.Lasting counts a file as old.
const oldFileAge = 7 * 24 * time.Hour

// openChanges returns the changes in a block's newest backup whose losses are still open. The manifest keeps the
// others, so their earlier backups stay for as long as the notes have promised.
func (j *judge) openChanges(n *cluster.Need) []state.DataChange {
	if len(n.Newest.Changes) == 0 {
		return nil
	}
	h := j.historyUntil(n.Newest)
	return lists.Filter(n.Newest.Changes, func(c state.DataChange) bool {
		isRepeated := c.Kind == state.SourceAbandoned && slices.ContainsFunc(n.Newest.Changes, func(o state.DataChange) bool {
			return o.Kind == c.Kind && o.Source == c.Source && o.At.After(c.At)
		})
		return c.Before != "" && !isRepeated && !j.Cluster.Durability.IsDisposable(c.Source) && !j.isRepaired(n, c, h)
	})
}

// historyUntil returns the history of a block, in which a backup is the newest regular one.
func (j *judge) historyUntil(newest *state.Backup) history {
	var earlier []state.Backup
	for _, b := range j.backupsByID {
		if b.Kind == state.KindQuick || !b.TakenAt.After(newest.TakenAt) {
			earlier = append(earlier, *b)
		}
	}
	return historyOf(newest.Backup, earlier, func(string) bool { return false })
}

// isRepaired reports whether a backup shows the repair of a loss, or the swarm does until the next backup.
// No host is asked, so the answer outlasts the host that had the data.
func (j *judge) isRepaired(n *cluster.Need, c state.DataChange, h history) bool {
	l := dataLoss{c, j.copyIn(c.Before, c.Source)}
	showsRepair := func(b *state.Backup) bool { return l.isRepairedIn(b, h) }
	if !c.RepairedAt.IsZero() || j.Cluster.History.NewestSince(c.At, j.Now, showsRepair) != nil {
		return true
	}
	if c.Kind == state.SourceAbandoned {
		return j.isUsedAgain(n, c)
	}
	return slices.ContainsFunc(j.Cluster.Sources.RevertedParts(j.Now), func(part state.RevertedPart) bool {
		restored := j.copyIn(part.From, c.Source)
		return part.ID == c.Source && restored.BackupData != nil && restored.backup.TakenAt.Before(c.At) && l.isBackIn(restored.BackupData)
	})
}

// isUsedAgain reports whether an application mounts the source that it had abandoned.
func (j *judge) isUsedAgain(n *cluster.Need, c state.DataChange) bool {
	return slices.ContainsFunc(n.Sources, func(s *cluster.Source) bool {
		isSame := state.SourceSubject(s.ID()) == state.SourceSubject(c.Source)
		return isSame && slices.Contains(s.Applications, c.Application) && !j.Cluster.Workloads.IsSourceUnused(s)
	})
}

// hasGoodCopySince reports whether a later backup, which may be a quick one, has found a suspect source good again.
// Another block may never have seen the lost data, so its copy counts only if that has followed a restore.
func (j *judge) hasGoodCopySince(suspect *state.Backup, source string) bool {
	later := j.Cluster.History.NewestSince(suspect.TakenAt, j.Now, func(b *state.Backup) bool {
		return b.Holds(source) && (b.Backup == suspect.Backup || isFirstAfterRestore(*b.Source(source)))
	})
	return later != nil && later.Grade(source).IsGood()
}

// MarkRepairs sets RepairedAt in the changes of a new backup that its copies show to be repaired.
func MarkRepairs(b *state.Backup, copies []state.BackupData, earlier []state.Backup) {
	complete := *b
	complete.Data = copies
	markRepairs(b.Changes, earlier, []state.Backup{complete}, historyOf(b.Backup, earlier, func(string) bool { return false }))
}

// markRepairs sets RepairedAt and WasRestored in the changes whose repair one of the candidates shows.
func markRepairs(changes []state.DataChange, earlier, candidates []state.Backup, h history) {
	for i, c := range changes {
		if !c.RepairedAt.IsZero() || c.Before == "" {
			continue
		}
		before := lists.Find(earlier, func(b state.Backup) bool { return b.ID == c.Before })
		l := dataLoss{c, pastCopy{before.Source(c.Source), &before}}
		repaired := lists.Filter(candidates, func(b state.Backup) bool {
			return b.Problem == nil && b.TakenAt.After(c.At) && l.isRepairedIn(&b, h)
		})
		if len(repaired) == 0 {
			continue
		}
		first := slices.MinFunc(repaired, func(a, b state.Backup) int { return a.TakenAt.Compare(b.TakenAt) })
		changes[i].RepairedAt = first.TakenAt
		changes[i].WasRestored = slices.ContainsFunc(repaired, func(b state.Backup) bool { return slices.ContainsFunc(b.Data, l.isRestoredIn) })
	}
}

// dataLoss is a change with the copy from before it. That copy's BackupData is nil if no readable backup has it.
type dataLoss struct {
	state.DataChange
	before pastCopy
}

// isRepairedIn reports whether a later backup has what was lost. New rows and files alone repair nothing, so the data
// must have come with the restore of a backup from before the loss, or all at once since the block's last backup.
func (l dataLoss) isRepairedIn(b *state.Backup, h history) bool {
	switch l.Kind {
	case state.SourceAbandoned:
		return l.isInUseIn(b)
	case state.RowsUncounted:
		return isCountedAgain(l.before.BackupData, b.Source(l.Source))
	}
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		if followsRestore(d) {
			return l.isRestoredIn(d)
		}
		if !l.mayContinue(&d) || !l.isBackIn(&d) {
			return false
		}
		haveFilesAged := l.Kind == state.FilesRewritten && b.TakenAt.Sub(l.before.backup.TakenAt) >= oldFileAge
		if isNext := h.newest != nil && b.TakenAt.After(h.newest.TakenAt); !isNext || haveFilesAged {
			return false
		}
		sinceLoss := lists.Filter(h.all[d.ID()], func(c pastCopy) bool {
			return !c.backup.TakenAt.Before(l.At) && c.backup.TakenAt.Before(b.TakenAt)
		})
		return l.hasJumped(sinceLoss, &d)
	})
}

// isRestoredIn reports whether a copy has what was lost, and has followed the restore of a backup from before the loss.
func (l dataLoss) isRestoredIn(d state.BackupData) bool {
	return followsRestore(d) && d.RestoredAsOf.Before(l.At) && l.mayContinue(&d) && l.isBackIn(&d)
}

// followsRestore reports whether a copy is the first after a restore. Releases up to 682e5215 did not record the time
// of the restored backup, so their restores count as from before any loss.
func followsRestore(d state.BackupData) bool {
	return !d.RestoredAsOf.IsZero() || isFirstAfterRestore(d)
}

// isInUseIn reports whether a backup has an abandoned source in use by its application, or has the removed application.
func (l dataLoss) isInUseIn(b *state.Backup) bool {
	if l.Source == "application."+l.Application {
		_, isListed := applicationImages(b, false)[l.Application]
		return isListed || b.AfterRestore != nil && slices.Contains(b.AfterRestore.Parts, l.Source)
	}
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return isInUseBy(&d, l.DataChange) })
}

// isInUseBy reports whether a copy is of a change's source, and the change's application uses it.
func isInUseBy(d *state.BackupData, c state.DataChange) bool {
	isSame := state.SourceSubject(d.ID()) == state.SourceSubject(c.Source)
	return isSame && !d.Unused && !d.Missing && slices.Contains(applicationsOf(d), c.Application)
}

// mayContinue reports whether a copy is of the source that has lost data, or of one that has taken its place.
func (l dataLoss) mayContinue(d *state.BackupData) bool {
	if d.Missing || d.Unused || d.IsLeftBehind {
		return false
	}
	isSuccessor := l.Kind == state.SourceRenewed && d.Application == l.Application && l.before.backup.Source(d.ID()) == nil
	return d.ID() == l.Source || isSuccessor
}

// amount is a number of rows, files or bytes before a loss, and in a later copy.
type amount struct{ before, now int64 }

// notCounted is the later amount where a copy has no row count.
const notCounted = -1

// amounts returns the measures of what was lost, in the same order for every copy. It is empty without the copy from before.
func (l dataLoss) amounts(d *state.BackupData) []amount {
	if l.before.BackupData == nil {
		return nil
	}
	had, size := sizesOf(l.before.BackupData, d)
	switch {
	case l.Kind == state.RowsPurged:
		return l.tableRows(d)
	case l.Kind == state.FilesRewritten:
		return []amount{{had.Old, size.Old}}
	case l.Kind == state.SourceRenewed:
		allRows := amount{rows(l.before.BackupData), rows(d)}
		if len(d.Contents) == 0 {
			allRows.now = notCounted
		}
		return []amount{{had.Bytes, size.Bytes}, {had.Files, size.Files}, allRows}
	case l.Part != "":
		return l.ownedSizes(d)
	}
	return []amount{{had.Bytes, size.Bytes}, {had.Files, size.Files}}
}

func (l dataLoss) tableRows(d *state.BackupData) (list []amount) {
	for _, was := range l.before.Contents {
		old, _ := was.Index()(l.Part)
		a := amount{old.Rows, notCounted}
		if now := d.ContentsLike(was); now != nil {
			if table, _ := now.Index()(l.Part); !table.Unknown {
				a.now = table.Rows
			}
		}
		list = append(list, a)
	}
	return list
}

// ownedSizes measures the paths in a shared directory that have shrunk.
func (l dataLoss) ownedSizes(d *state.BackupData) (list []amount) {
	outer := state.BackupData{Name: d.Name, Path: d.Subject()}
	for _, was := range l.before.Owned {
		if was.Lasting != nil && slices.Contains(strings.Split(l.Part, ","), outer.InnerID(was.Path)) {
			now := cmp.Or(ownedAt(d, was.Path), &state.OwnedPath{Lasting: &state.Lasting{}}).Lasting
			list = append(list, amount{was.Lasting.Bytes, now.Bytes}, amount{was.Lasting.Files, now.Files})
		}
	}
	return list
}

// isBackIn reports whether a copy has four fifths of what the source had, by every measure.
func (l dataLoss) isBackIn(d *state.BackupData) bool {
	measured := lists.Filter(l.amounts(d), func(a amount) bool { return a.before > 0 })
	return len(measured) > 0 && !slices.ContainsFunc(measured, func(a amount) bool {
		return a.now == notCounted || hasLost(a.before, a.now, 0, true)
	})
}

// hasJumped reports whether a third of what the source had has come since the newest earlier copy that was measured.
// Without such a copy nothing shows a repair.
func (l dataLoss) hasJumped(newestFirst []pastCopy, d *state.BackupData) bool {
	earlier := lists.Map(newestFirst, func(c pastCopy) []amount { return l.amounts(c.BackupData) })
	for i, a := range l.amounts(d) {
		previous := lists.Find(earlier, func(o []amount) bool { return o[i].before > 0 && o[i].now != notCounted })
		if a.before > 0 && previous != nil && (a.now-previous[i].now)*3 >= a.before {
			return true
		}
	}
	return false
}

// isCountedAgain reports whether a copy has the row counts of all databases that an earlier one had. Either may be nil.
func isCountedAgain(before, now *state.BackupData) bool {
	if now == nil || len(now.Contents) == 0 {
		return false
	}
	return before == nil || !slices.ContainsFunc(before.Contents, func(was state.Contents) bool { return now.ContentsLike(was) == nil })
}
