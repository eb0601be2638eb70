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
	return lists.Filter(n.Newest.Changes, func(c state.DataChange) bool {
		isRepeated := c.Kind == state.SourceAbandoned && slices.ContainsFunc(n.Newest.Changes, func(o state.DataChange) bool {
			return o.Kind == c.Kind && o.Source == c.Source && o.At.After(c.At)
		})
		return c.Before != "" && !isRepeated && !j.Cluster.IsDisposable(c.Source) && !j.isRepaired(n, c)
	})
}

// isRepaired reports whether a backup shows the repair of a loss, or the swarm does until the next backup.
// No host is asked, so the answer outlasts the host that had the data.
func (j *judge) isRepaired(n *cluster.Need, c state.DataChange) bool {
	l := dataLoss{c, j.copyIn(c.Before, c.Source)}
	showsRepair := func(b *state.Backup) bool { return l.isRepairedIn(b, n.Newest) }
	if !c.RepairedAt.IsZero() || j.Cluster.BackupSince(c.At, j.Now, showsRepair) != nil {
		return true
	}
	if c.Kind == state.SourceAbandoned {
		return j.isUsedAgain(n, c)
	}
	return slices.ContainsFunc(j.Cluster.Reverted(j.Now), func(part state.RevertedPart) bool {
		restored := j.copyIn(part.From, c.Source)
		return part.ID == c.Source && restored.BackupData != nil && restored.backup.TakenAt.Before(c.At) && l.isBackIn(restored.BackupData)
	})
}

// isUsedAgain reports whether an application mounts the source that it had abandoned.
func (j *judge) isUsedAgain(n *cluster.Need, c state.DataChange) bool {
	return slices.ContainsFunc(n.Sources, func(s *cluster.Source) bool {
		isSame := state.SourceSubject(s.ID()) == state.SourceSubject(c.Source)
		return isSame && slices.Contains(s.Applications, c.Application) && !j.Cluster.IsUnused(s)
	})
}

// hasGoodCopySince reports whether a later backup, which may be a quick one, has found a suspect source good again.
// Another block may never have seen the lost data, so its copy counts only if that has followed a restore.
func (j *judge) hasGoodCopySince(suspect *state.Backup, source string) bool {
	later := j.Cluster.BackupSince(suspect.TakenAt, j.Now, func(b *state.Backup) bool {
		return b.Holds(source) && (b.Backup == suspect.Backup || isFirstAfterRestore(*b.Source(source)))
	})
	return later != nil && later.Grade(source).IsGood()
}

// MarkRepairs sets RepairedAt in the changes of a new backup that its copies show to be repaired.
func MarkRepairs(b *state.Backup, copies []state.BackupData, earlier []state.Backup) {
	complete := *b
	complete.Data = copies
	last := historyOf(b.Backup, earlier, func(string) bool { return false }).newest
	markRepairs(b.Changes, earlier, []state.Backup{complete}, last)
}

// markRepairs sets RepairedAt in the changes whose repair one of the candidates shows. last is the block's newest backup.
func markRepairs(changes []state.DataChange, earlier, candidates []state.Backup, last *state.Backup) {
	for i, c := range changes {
		if !c.RepairedAt.IsZero() || c.Before == "" {
			continue
		}
		before := lists.Find(earlier, func(b state.Backup) bool { return b.ID == c.Before })
		l := dataLoss{c, pastCopy{before.Source(c.Source), &before}}
		changes[i].RepairedAt = lists.Find(candidates, func(b state.Backup) bool {
			return b.Problem == nil && b.TakenAt.After(c.At) && l.isRepairedIn(&b, last)
		}).TakenAt
	}
}

// dataLoss is a change with the copy from before it. That copy's BackupData is nil if no readable backup has it.
type dataLoss struct {
	state.DataChange
	before pastCopy
}

// isRepairedIn reports whether a later backup has what was lost. New rows and files alone repair nothing, so the data
// must have come with a restore, or all at once since the block's last backup.
func (l dataLoss) isRepairedIn(b, last *state.Backup) bool {
	switch l.Kind {
	case state.SourceAbandoned:
		return l.isInUseIn(b)
	case state.RowsUncounted:
		return isCountedAgain(l.before.BackupData, b.Source(l.Source))
	}
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		if !l.mayContinue(&d) || !l.isBackIn(&d) {
			return false
		}
		if isFirstAfterRestore(d) || b.AfterRestore != nil && slices.Contains(b.AfterRestore.Parts, d.ID()) {
			return true
		}
		haveFilesAged := l.Kind == state.FilesRewritten && b.TakenAt.Sub(l.before.backup.TakenAt) >= oldFileAge
		isNext := last != nil && b.TakenAt.After(last.TakenAt) && last.Holds(d.ID())
		return isNext && !haveFilesAged && l.hasJumped(last.Source(d.ID()), &d)
	})
}

// isInUseIn reports whether a backup has an abandoned source in use by its application, or has the removed application.
func (l dataLoss) isInUseIn(b *state.Backup) bool {
	if l.Source == "application."+l.Application {
		_, isListed := applicationImages(b, false)[l.Application]
		return isListed || b.AfterRestore != nil && slices.Contains(b.AfterRestore.Parts, l.Source)
	}
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		isSame := state.SourceSubject(d.ID()) == state.SourceSubject(l.Source)
		return isSame && !d.Unused && !d.Missing && slices.Contains(applicationsOf(&d), l.Application)
	})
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

// amounts returns the measures of what was lost. It is empty if a copy can't be compared with the one from before.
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
		return []amount{{had.Bytes, size.Bytes}, {had.Files, size.Files}, {rows(l.before.BackupData), rows(d)}}
	case l.Part != "":
		return l.ownedSizes(d)
	}
	return []amount{{had.Bytes, size.Bytes}, {had.Files, size.Files}}
}

func (l dataLoss) tableRows(d *state.BackupData) (list []amount) {
	for _, was := range l.before.Contents {
		old, _ := was.Index()(l.Part)
		if now := d.ContentsLike(was); now != nil && old.Rows > 0 {
			table, _ := now.Index()(l.Part)
			list = append(list, amount{old.Rows, table.Rows})
		}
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
	return len(measured) > 0 && !slices.ContainsFunc(measured, func(a amount) bool { return hasLost(a.before, a.now, 0, true) })
}

// hasJumped reports whether a third of what the source had has come between two copies.
func (l dataLoss) hasJumped(previous, d *state.BackupData) bool {
	earlier, later := l.amounts(previous), l.amounts(d)
	if len(earlier) != len(later) { // the previous copy was not counted, so nothing shows a slow growth
		return true
	}
	for i, a := range later {
		if a.before > 0 && (a.now-earlier[i].now)*3 >= a.before {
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
