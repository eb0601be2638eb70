package verdict

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// recurringDropWindow is how long a drop in rows or size is remembered, so that a monthly purge is recognised as recurring.
const recurringDropWindow = 45 * 24 * time.Hour

// dataChangeCollector collects the possibly intended losses of data for the manifest of a new backup.
type dataChangeCollector struct {
	copyHistory
	list []state.DataChange
	now  time.Time
}

// DataChangesForManifest returns the possibly intended losses of data for a new backup's manifest: the earlier ones that still
// matter, followed by those that the new copies show. copies must have passed through MarkSuspectCopies. Each manifest
// repeats the earlier changes, because retention may delete the backup that first recorded them.
func DataChangesForManifest(
	copies []state.BackupData, block string, earlier []state.Backup, now time.Time, gaps ...state.Gap,
) []state.DataChange {
	l := dataChangeCollector{copyHistory: newCopyHistory(block, earlier, func(string) bool { return false }), now: now}
	if l.newestBackup == nil {
		return nil
	}
	l.newCopies = copies
	for _, c := range l.newestBackup.Changes {
		age := state.TimeWithGapsShortened(now, gaps, 0).Sub(state.TimeWithGapsShortened(c.At, gaps, 0))
		if age >= state.PreChangeBackupRetention {
			c.Before = ""
		}
		if c.Before != "" || now.Sub(c.SeenAt) < recurringDropWindow {
			l.list = append(l.list, c)
		}
	}
	markLossesRepairedIn(l.list, earlier, earlier, l.copyHistory)
	for _, d := range copies {
		// The newest backup may have been made while the service was removed, so the last good copy is used.
		good := l.goodCopiesBySourceID[d.ID()]
		isAcceptedRenewal := d.IsRenewed && d.IsAccepted
		if isAcceptedRenewal && len(good) > 0 && hasDurableData(good[0].BackupData) {
			l.addUnlessCovered(good[0], state.DataChange{Kind: state.SourceRenewed})
		}
	}
	for _, was := range l.newestBackup.Data {
		good := l.goodCopiesBySourceID[was.ID()]
		d := lists.FindPointer(copies, func(d *state.BackupData) bool { return d.ID() == was.ID() })
		isReplaced := slices.ContainsFunc(copies, func(d state.BackupData) bool { return d.Replaces == was.ID() })
		if len(good) == 0 || isReplaced || was.IsLeftBehind {
			continue
		}
		if isAccepted := d != nil && d.IsAccepted; isAccepted || !hasDurableData(good[0].BackupData) {
			continue
		}
		continuesSource := func(o state.BackupData) bool { return isCopyContinuedBy(&was, o) }
		switch last := l.allCopiesBySourceID[was.ID()][0]; {
		case d != nil && d.IsSuspect() && (d.LostSince == "" || d.LostSince != last.LostSince):
			if len(d.LostTables) > 0 { // otherwise the alarm already covers the whole source
				l.addRowDrops(last.withEarlierCounts(), d)
			}
		case was.Found && !was.Unused && !slices.ContainsFunc(copies, continuesSource):
			l.addUnlessCovered(good[0], state.DataChange{
				Kind: l.classifyUnusedSource(good[0], copies),
				Twin: l.findRenamedStackVolume(good[0].BackupData, copies),
			})
		case d == nil || d.Missing || d.MayShrink:
		case !last.IsSuspect():
			for _, c := range l.baselineCopies(d) {
				if whole, isComparable := l.withNewlyNestedSizes(d, c.BackupData); isComparable {
					l.addUnlessCovered(c, state.DataChange{Kind: classifyInPlaceChange(c.BackupData, whole)})
				}
				l.addRowAndSizeDrops(c, d)
			}
		case d.IsSuspect() || d.AcceptedAt.Equal(last.backup.TakenAt):
			l.addRowAndSizeDrops(last.withEarlierCounts(), d)
		default: // the source was restored or repaired, but perhaps only in part
			l.addRowDrops(good[0].withEarlierCounts(), d)
		}
	}
	l.addSourcesAbandonedAgain(earlier)
	return l.list
}

// addUnlessCovered records change c, which happened after the copy before, unless c has no kind or the log already
// covers it. Once a source has a change, only two more are recorded: the loss of another table, and the return of an
// abandoned source without its data.
func (l *dataChangeCollector) addUnlessCovered(before pastCopy, c state.DataChange) {
	c.Source, c.Application, c.Before, c.At = before.ID(), before.Application, before.backup.ID, l.now
	isKnown := slices.ContainsFunc(l.list, func(o state.DataChange) bool {
		hasReturned := o.Kind == state.SourceAbandoned && c.Kind == state.SourceRenewed
		isEarlierLoss := !o.RepairedAt.IsZero() && !o.RepairedAt.After(before.backup.TakenAt)
		if o.Source != c.Source || hasReturned || isEarlierLoss {
			return false
		}
		isRecentRewrite := c.Kind == state.FilesRewritten && l.now.Sub(o.At) < lossComparisonWindow
		if o.Kind == c.Kind && (c.Kind == state.RowsUncounted || isRecentRewrite) {
			return true
		}
		coversPart := o.Part == c.Part || c.Part == ""
		return coversPart && (o.At.After(before.backup.TakenAt) || o.SeenAt.After(before.backup.TakenAt))
	})
	if c.Kind != "" && !isKnown {
		l.list = append(l.list, c)
	}
}

// markSeenIfRecurringDrop reports whether a drop from had to left resembles an earlier drop of the same table or path. If
// so, it sets SeenAt of the earlier drop to now.
func (l *dataChangeCollector) markSeenIfRecurringDrop(source, part string, had, left, margin int64) bool {
	earlier := lists.FindPointer(l.list, func(o *state.DataChange) bool {
		isAlike := had <= o.Had*10 && left*2 >= o.Left && left <= o.Left*4+margin
		return o.Source == source && o.Part == part && isAlike && !o.WasRestored
	})
	if earlier != nil {
		earlier.SeenAt = l.now
	}
	return earlier != nil
}

// addRowDrops records the tables in which copy d has lost rows since the earlier copy c. Tables that already make d
// suspect are skipped.
func (l *dataChangeCollector) addRowDrops(c pastCopy, d *state.BackupData) {
	for _, was := range c.Contents {
		if now := laterCountsOf(was, c.BackupData, d); now != nil {
			list := lists.Filter(dropsAndRenames(was, *now, false), func(o RowDrop) bool {
				if o.MayBeRenamed && !o.IsTableGone {
					return false
				}
				hasAlarm := slices.Contains(d.LostTables, o.EarlierTable.Mark)
				earlierDrops := lists.Count(l.list, func(c state.DataChange) bool {
					return c.Source == d.ID() && c.Part == o.EarlierTable.Mark
				})
				mayBeAccident := o.IsTableGone && earlierDrops < 2
				return !hasAlarm && (mayBeAccident || !l.markSeenIfRecurringDrop(d.ID(), o.EarlierTable.Mark,
					o.EarlierTable.Rows, o.RemainingRows, minSignificantRowsLost))
			})
			isNotable := func(o RowDrop) bool {
				return isLargeRowLoss(list) || o.IsTableGone && o.EarlierTable.Rows >= minSteadyTableRows
			}
			for _, o := range lists.Filter(list, isNotable) {
				l.addUnlessCovered(c, state.DataChange{
					Kind: state.RowsPurged, Part: o.EarlierTable.Mark, Text: o.describe(*now),
					Had: o.EarlierTable.Rows, Left: o.RemainingRows, SeenAt: l.now,
				})
			}
			continue
		}
		isSameDatabase := func(db state.Database) bool { return db.Kind == was.Kind && db.Name == was.Name }
		if d.Dump != nil || slices.ContainsFunc(d.Databases, isSameDatabase) {
			text := "holds " + was.Words() + ", whose rows can no longer be counted. A loss of rows would go unnoticed"
			l.addUnlessCovered(c, state.DataChange{Kind: state.RowsUncounted, Text: text})
		}
	}
}

// addRowAndSizeDrops records the rows and bytes that copy d has lost since the earlier copy c.
func (l *dataChangeCollector) addRowAndSizeDrops(c pastCopy, d *state.BackupData) {
	l.addRowDrops(c, d)
	d, isComparable := l.withNewlyNestedSizes(d, c.BackupData)
	if !isComparable {
		return
	}
	marked := *d
	marked.Owned = lists.Map(d.Owned, func(o state.OwnedPath) state.OwnedPath { o.Shrunk = false; return o })
	text := markAndDescribeFileLoss(&marked, c.BackupData, &state.BackupData{}, false)
	had, size := comparableSizes(c.BackupData, d)
	if shrunk := marked.ShrunkPaths(); len(shrunk) > 0 {
		had, size = totalSizeOfPaths(c.BackupData, shrunk), totalSizeOfPaths(d, shrunk)
	}
	if part := commaSeparatedShrunkPathIDs(&marked); text != "" &&
		!l.markSeenIfRecurringDrop(d.ID(), part, had.Bytes, size.Bytes, minSignificantBytesLost) {
		l.addUnlessCovered(c, state.DataChange{
			Kind: state.SourceShrunk, Part: part, Text: text, Had: had.Bytes, Left: size.Bytes, SeenAt: l.now,
		})
	}
}

// RecordApplications records the deployed applications in the new manifest b, and adds a change for each application that
// has been removed and has no such change yet. A new application with the image of a removed one counts as a rename.
func RecordApplications(b *state.Backup, services []state.Application, hasFoundData bool, earlier []state.Backup) {
	b.Applications = map[string]string{}
	for _, a := range services {
		name := cmp.Or(a.Stack, a.Name)
		isLongRunning := !a.IsJob() && !a.Finished
		if isLongRunning && !a.Excluded && state.IncludesApplication(b.Only, name) {
			b.Applications[name] = imageName(a.Image)
		}
	}
	last := cmp.Or(newCopyHistory(b.Backup, earlier, func(string) bool { return false }).newestBackup, b)
	was, now := imageNameByApplication(last, false), imageNameByApplication(b, true)
	for _, name := range slices.Sorted(maps.Keys(was)) {
		isPresent := slices.ContainsFunc(slices.Collect(maps.Keys(now)), func(o string) bool {
			isRenamed := was[o] == "" && now[o] == was[name]
			return o == name || isRenamed
		})
		isReported := slices.ContainsFunc(b.Changes, func(c state.DataChange) bool {
			// If the last backup could not read a source, its change names an earlier one.
			isNew := c.Before == last.ID || c.At.After(last.TakenAt)
			return c.Application == name && c.Kind == state.SourceAbandoned && isNew
		})
		hasFinished := slices.ContainsFunc(services, func(a state.Application) bool {
			return a.Finished && cmp.Or(a.Stack, a.Name) == name
		})
		if !isPresent && !isReported && !hasFinished {
			b.Changes = append(b.Changes, state.DataChange{
				Kind: state.SourceAbandoned, Source: "application." + name, Application: name, Before: last.ID, At: b.TakenAt,
			})
		}
	}
	addApplicationsRemovedAgain(b, services, last, earlier)
	if !hasFoundData || len(b.Applications) == 0 {
		b.Applications = nil
	}
}

func imageName(reference string) string {
	tag, _ := state.SplitImage(reference)
	return state.ImageRepository(tag)
}

// imageNameByApplication maps each application in a backup to its image name, including the applications that consist of
// standalone containers. Stopped containers count only if withStopped is set.
func imageNameByApplication(b *state.Backup, withStopped bool) map[string]string {
	all := map[string]string{}
	for _, c := range lists.Filter(b.Containers, func(c state.BackupContainer) bool { return c.Running || withStopped }) {
		all[c.Application] = imageName(c.Image)
	}
	maps.Copy(all, b.Applications)
	return all
}

// hasDurableData reports whether a copy holds rows or files whose loss would matter. Logs, caches, images and sources
// with may_shrink do not count.
func hasDurableData(d *state.BackupData) bool {
	hasFiles := !d.Empty() && (d.Lasting == nil || d.Lasting.Bytes > 0)
	return (hasFiles || totalRows(d) > 0) && d.Kind != state.DataImage && !d.MayShrink
}

// isCopyContinuedBy reports whether the new copy o continues the earlier copy d: o is in use, and is of the same volume or
// of a directory that contains the same files.
func isCopyContinuedBy(d *state.BackupData, o state.BackupData) bool {
	subject := state.UnescapeSourceNameWithoutNode(d.Name)
	isAround := d.Kind == state.DataDirectory && o.Path != "" && state.IsPathWithin(subject, o.Path)
	isSame := state.UnescapeSourceNameWithoutNode(o.Name) == subject || o.Volume == subject
	return o.Kind == d.Kind && !o.Unused && (isSame || isAround)
}

// classifyUnusedSource returns the kind of change for a source that is no longer in use: SourceAbandoned or
// SourceRenewed. The result is "" if the data seems to have moved to another source, or belonged to no application.
func (h copyHistory) classifyUnusedSource(was pastCopy, copies []state.BackupData) string {
	isStored := func(c state.BackupContainer) bool { return slices.Contains(was.Containers, c.Name) }
	isKept := slices.ContainsFunc(copies, func(d state.BackupData) bool { return d.ID() == was.ID() })
	if was.Application == "" {
		return ""
	}
	if isKept && len(was.Containers) > 0 && !slices.ContainsFunc(was.backup.Containers, isStored) {
		return "" // a container that ran for one command was no application
	}
	kind := state.SourceAbandoned
	for _, d := range copies {
		if d.Application != was.Application || d.Kind == state.DataImage || d.Unused {
			continue
		}
		isNew := h.newestBackup.Source(d.ID()) == nil && !d.File
		mayBeStale := isNew && (len(h.goodCopiesBySourceID[d.ID()]) > 0 ||
			totalRows(&d)+minSignificantRowsLost <= totalRows(was.BackupData))
		if mayBeStale && !was.File && !d.Missing {
			kind = state.SourceRenewed
			continue
		}
		before, now := comparableSizes(was.BackupData, &d)
		hasMostData := now.Bytes*2 >= before.Bytes && totalRows(&d)*2 >= totalRows(was.BackupData)
		if was.File || isNew && hasMostData {
			return ""
		}
		if isNew && !d.Missing {
			kind = state.SourceRenewed
		}
	}
	return kind
}

// findRenamedStackVolume detects a renamed stack. It returns the ID of a new volume in another stack that has the same
// short name as the abandoned volume was, but less than half of its data. The result is "" if there is no such volume.
func (h copyHistory) findRenamedStackVolume(was *state.BackupData, copies []state.BackupData) string {
	name, isOfStack := strings.CutPrefix(was.Subject(), was.Application+"_")
	for _, d := range copies {
		hasSameName := isOfStack && d.Subject() == d.Application+"_"+name
		isNewTwin := hasSameName && !d.Missing && h.newestBackup.Source(d.ID()) == nil
		before, now := comparableSizes(was, &d)
		if isNewTwin && (now.Bytes*2 < before.Bytes || totalRows(&d)*2 < totalRows(was)) {
			return d.ID()
		}
	}
	return ""
}

// classifyInPlaceChange compares two copies of one source. It returns SourceRenewed if the source was replaced or
// emptied, FilesRewritten if most old files were rewritten, and "" otherwise.
func classifyInPlaceChange(last, d *state.BackupData) string {
	was, now := comparableSizes(last, d)
	isOtherVolume := d.Anonymous != cmp.Or(last.Anonymous, d.Anonymous)
	// The application may already have written a few new files.
	isEmptied := was.Old > 0 && now.Old == 0 && now.Files*4 <= was.Old
	if isOtherVolume && now.Bytes*2 < was.Bytes || isEmptied {
		return state.SourceRenewed
	}
	deleted := max(was.Files-now.Files, 0)
	// a database rewrites its own files
	if len(d.Instances) == 0 && isSignificantLoss(was.Old, now.Old+deleted, minSignificantFilesLost, false) {
		return state.FilesRewritten
	}
	return ""
}
