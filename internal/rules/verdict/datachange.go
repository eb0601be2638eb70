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

// recurrenceSpan is how long a drop is remembered, so that a monthly purge is recognised.
const recurrenceSpan = 45 * 24 * time.Hour

// changeLog collects the changes for a new manifest.
type changeLog struct {
	history
	list []state.DataChange
	now  time.Time
}

// DataChanges returns the changes that the marked copies of a new backup show, after the earlier ones that still
// matter. Each manifest repeats those, since retention may delete the one that had them first.
func DataChanges(copies []state.BackupData, block string, earlier []state.Backup, now time.Time, gaps ...state.Gap) []state.DataChange {
	l := changeLog{history: historyOf(block, earlier, func(string) bool { return false }), now: now}
	if l.newest == nil {
		return nil
	}
	l.current = copies
	for _, c := range l.newest.Changes {
		if state.WithoutGaps(now, gaps, 0).Sub(state.WithoutGaps(c.At, gaps, 0)) >= state.ChangeRetention {
			c.Before = ""
		}
		if c.Before != "" || now.Sub(c.SeenAt) < recurrenceSpan {
			l.list = append(l.list, c)
		}
	}
	markRepairs(l.list, earlier, earlier, l.history)
	for _, d := range copies { // the newest backup may be from while the service was removed
		if good := l.copies[d.ID()]; d.IsRenewed && d.IsAccepted && len(good) > 0 && hasLastingData(good[0].BackupData) {
			l.add(good[0], state.DataChange{Kind: state.SourceRenewed})
		}
	}
	for _, was := range l.newest.Data {
		good, d := l.copies[was.ID()], lists.Pointer(copies, func(d *state.BackupData) bool { return d.ID() == was.ID() })
		isReplaced := slices.ContainsFunc(copies, func(d state.BackupData) bool { return d.Replaces == was.ID() })
		if len(good) == 0 || isReplaced || was.IsLeftBehind || d != nil && d.IsAccepted || !hasLastingData(good[0].BackupData) {
			continue
		}
		switch last := l.all[was.ID()][0]; {
		case d != nil && d.IsSuspect() && (d.LostSince == "" || d.LostSince != last.LostSince):
			if len(d.LostTables) > 0 { // else its alarm is of the whole source
				l.addRowDrops(last, d)
			}
		case was.Found && !was.Unused && !slices.ContainsFunc(copies, func(o state.BackupData) bool { return isContinuedBy(&was, o) }):
			l.add(good[0], state.DataChange{Kind: l.departure(good[0], copies), Twin: l.emptyTwin(good[0].BackupData, copies)})
		case d == nil || d.Missing || d.MayShrink:
		case !last.IsSuspect():
			for _, c := range l.comparedCopies(d) {
				if whole, isComparable := l.withNewlyNested(d, c.BackupData); isComparable {
					l.add(c, state.DataChange{Kind: changeInPlace(c.BackupData, whole)})
				}
				l.addDrops(c, d)
			}
		case d.IsSuspect() || d.AcceptedAt.Equal(last.backup.TakenAt):
			l.addDrops(last, d)
		default: // it was restored or repaired, perhaps not all of it
			l.addRowDrops(good[0], d)
		}
	}
	l.addAbandonedAgain(earlier)
	return l.list
}

// add enters a change since an earlier copy, unless the log has it. After another change of its source, only
// a table is news, or that an abandoned source is back without its data.
func (l *changeLog) add(before pastCopy, c state.DataChange) {
	c.Source, c.Application, c.Before, c.At = before.ID(), before.Application, before.backup.ID, l.now
	isKnown := slices.ContainsFunc(l.list, func(o state.DataChange) bool {
		isOngoing := o.Kind == c.Kind && (c.Kind == state.RowsUncounted || c.Kind == state.FilesRewritten && l.now.Sub(o.At) < comparedSpan)
		isCovered := (o.Part == c.Part || c.Part == "") && (o.At.After(before.backup.TakenAt) || o.SeenAt.After(before.backup.TakenAt))
		hasReturned := o.Kind == state.SourceAbandoned && c.Kind == state.SourceRenewed
		isEarlierLoss := !o.RepairedAt.IsZero() && !o.RepairedAt.After(before.backup.TakenAt)
		return o.Source == c.Source && !hasReturned && !isEarlierLoss && (isOngoing || isCovered)
	})
	if c.Kind != "" && !isKnown {
		l.list = append(l.list, c)
	}
}

// recurs reports whether an earlier drop of the same part was about as large and has left about as much, and notes the time in that drop.
func (l *changeLog) recurs(source, part string, had, left, margin int64) bool {
	earlier := lists.Pointer(l.list, func(o *state.DataChange) bool {
		isAlike := had <= o.Had*10 && left*2 >= o.Left && left <= o.Left*4+margin
		return o.Source == source && o.Part == part && isAlike && !o.WasRestored
	})
	if earlier != nil {
		earlier.SeenAt = l.now
	}
	return earlier != nil
}

// addRowDrops enters the rows that a copy has lost since an earlier one, unless their table has an alarm.
func (l *changeLog) addRowDrops(c pastCopy, d *state.BackupData) {
	for _, was := range c.Contents {
		if now := d.ContentsLike(was); now != nil {
			list := lists.Filter(dropsAndRenames(was, *now, false), func(o Drop) bool {
				if o.MayBeRenamed && !o.IsGone {
					return false
				}
				hasAlarm := slices.Contains(d.LostTables, o.Was.Mark)
				mayBeAccident := o.IsGone && lists.Count(l.list, func(c state.DataChange) bool { return c.Source == d.ID() && c.Part == o.Was.Mark }) < 2
				return !hasAlarm && (mayBeAccident || !l.recurs(d.ID(), o.Was.Mark, o.Was.Rows, o.Left, leastRowsLost))
			})
			for _, o := range lists.Filter(list, func(o Drop) bool { return IsLarge(list) || o.IsGone && o.Was.Rows >= leastSteadyRows }) {
				l.add(c, state.DataChange{Kind: state.RowsPurged, Part: o.Was.Mark, Text: o.text(*now), Had: o.Was.Rows, Left: o.Left, SeenAt: l.now})
			}
		} else if d.Dump != nil || slices.ContainsFunc(d.Databases, func(db state.Database) bool { return db.Kind == was.Kind && db.Name == was.Name }) {
			l.add(c, state.DataChange{Kind: state.RowsUncounted, Text: "holds " + was.Words() + ", whose rows can no longer be counted. A loss of rows would go unnoticed"})
		}
	}
}

// addDrops enters the rows and bytes that a copy has lost since an earlier one.
func (l *changeLog) addDrops(c pastCopy, d *state.BackupData) {
	l.addRowDrops(c, d)
	d, isComparable := l.withNewlyNested(d, c.BackupData)
	if !isComparable {
		return
	}
	marked := *d
	marked.Owned = lists.Map(d.Owned, func(o state.OwnedPath) state.OwnedPath { o.Shrunk = false; return o })
	text := lostFiles(&marked, c.BackupData, &state.BackupData{}, false)
	had, size := sizesOf(c.BackupData, d)
	if shrunk := marked.ShrunkPaths(); len(shrunk) > 0 {
		had, size = sizeOf(c.BackupData, shrunk), sizeOf(d, shrunk)
	}
	if part := shrunkParts(&marked); text != "" && !l.recurs(d.ID(), part, had.Bytes, size.Bytes, leastBytesLost) {
		l.add(c, state.DataChange{Kind: state.SourceShrunk, Part: part, Text: text, Had: had.Bytes, Left: size.Bytes, SeenAt: l.now})
	}
}

// NoteApplications records the applications in a new manifest, and adds a change for each that is gone and has none
// yet. A new application with the image of a gone one is taken for a rename.
func NoteApplications(b *state.Backup, services []state.Application, hasFoundData bool, earlier []state.Backup) {
	b.Applications = map[string]string{}
	for _, a := range services {
		if name := cmp.Or(a.Stack, a.Name); !a.IsJob() && !a.Finished && !a.Excluded && state.Includes(b.Only, name) {
			b.Applications[name] = imageName(a.Image)
		}
	}
	last := cmp.Or(historyOf(b.Backup, earlier, func(string) bool { return false }).newest, b)
	was, now := applicationImages(last, false), applicationImages(b, true)
	for _, name := range slices.Sorted(maps.Keys(was)) {
		isPresent := slices.ContainsFunc(slices.Collect(maps.Keys(now)), func(o string) bool { return o == name || was[o] == "" && now[o] == was[name] })
		isReported := slices.ContainsFunc(b.Changes, func(c state.DataChange) bool {
			return c.Application == name && c.Kind == state.SourceAbandoned && c.Before == last.ID
		})
		hasFinished := slices.ContainsFunc(services, func(a state.Application) bool { return a.Finished && cmp.Or(a.Stack, a.Name) == name })
		if !isPresent && !isReported && !hasFinished {
			b.Changes = append(b.Changes, state.DataChange{Kind: state.SourceAbandoned, Source: "application." + name, Application: name, Before: last.ID, At: b.TakenAt})
		}
	}
	noteRemovedAgain(b, services, last, earlier)
	if !hasFoundData || len(b.Applications) == 0 {
		b.Applications = nil
	}
}

func imageName(reference string) string {
	tag, _ := state.SplitImage(reference)
	return state.ImageRepository(tag)
}

// applicationImages returns Backup.Applications with those outside the swarm.
func applicationImages(b *state.Backup, withStopped bool) map[string]string {
	all := map[string]string{}
	for _, c := range lists.Filter(b.Containers, func(c state.BackupContainer) bool { return c.Running || withStopped }) {
		all[c.Application] = imageName(c.Image)
	}
	maps.Copy(all, b.Applications)
	return all
}

func hasLastingData(d *state.BackupData) bool {
	hasFiles := !d.Empty() && (d.Lasting == nil || d.Lasting.Bytes > 0)
	return (hasFiles || rows(d) > 0) && d.Kind != state.DataImage && !d.MayShrink
}

// isContinuedBy reports whether a new copy is in use, and is of the same volume or of a directory around the same files.
func isContinuedBy(d *state.BackupData, o state.BackupData) bool {
	subject := state.SourceSubject(d.Name)
	isAround := d.Kind == state.DataDirectory && o.Path != "" && state.Within(subject, o.Path)
	isSame := state.SourceSubject(o.Name) == subject || o.Volume == subject
	return o.Kind == d.Kind && !o.Unused && (isSame || isAround)
}

// departure returns the kind of change by which a source is out of use. It is empty where its data seem to have moved.
func (h history) departure(was pastCopy, copies []state.BackupData) string {
	isStored := func(c state.BackupContainer) bool { return slices.Contains(was.Containers, c.Name) }
	isKept := slices.ContainsFunc(copies, func(d state.BackupData) bool { return d.ID() == was.ID() })
	if was.Application == "" || isKept && len(was.Containers) > 0 && !slices.ContainsFunc(was.backup.Containers, isStored) {
		return "" // a container that ran for one command was no application
	}
	kind := state.SourceAbandoned
	for _, d := range copies {
		if d.Application != was.Application || d.Kind == state.DataImage || d.Unused {
			continue
		}
		isNew := h.newest.Source(d.ID()) == nil && !d.File
		if mayBeStale := isNew && (len(h.copies[d.ID()]) > 0 || rows(&d)+leastRowsLost <= rows(was.BackupData)); mayBeStale && !was.File && !d.Missing {
			kind = state.SourceRenewed
			continue
		}
		if before, now := sizesOf(was.BackupData, &d); was.File || isNew && now.Bytes*2 >= before.Bytes && rows(&d)*2 >= rows(was.BackupData) {
			return ""
		}
		if isNew && !d.Missing {
			kind = state.SourceRenewed
		}
	}
	return kind
}

// emptyTwin returns the ID of a new volume that has the name of an abandoned one in another stack, and less than half
// of its data. It returns "" if there is none.
func (h history) emptyTwin(was *state.BackupData, copies []state.BackupData) string {
	name, isOfStack := strings.CutPrefix(was.Subject(), was.Application+"_")
	for _, d := range copies {
		isNewTwin := isOfStack && d.Subject() == d.Application+"_"+name && !d.Missing && h.newest.Source(d.ID()) == nil
		if before, now := sizesOf(was, &d); isNewTwin && (now.Bytes*2 < before.Bytes || rows(&d)*2 < rows(was)) {
			return d.ID()
		}
	}
	return ""
}

// changeInPlace returns the kind of change between two copies of one source, if any.
func changeInPlace(last, d *state.BackupData) string {
	was, now := sizesOf(last, d)
	isOtherVolume := d.Anonymous != cmp.Or(last.Anonymous, d.Anonymous)
	isEmptied := was.Old > 0 && now.Old == 0 && now.Files*4 <= was.Old // its application may have written a first file again
	if isOtherVolume && now.Bytes*2 < was.Bytes || isEmptied {
		return state.SourceRenewed
	}
	deleted := max(was.Files-now.Files, 0)
	if len(d.Instances) == 0 && hasLost(was.Old, now.Old+deleted, leastFilesLost, false) { // a server rewrites its own files
		return state.FilesRewritten
	}
	return ""
}
