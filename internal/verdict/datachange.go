package verdict

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// DataChanges returns the changes that the marked copies of a new backup show, after the earlier ones that still
// retain a backup. Each manifest repeats those, since retention may delete the one that had them first.
func DataChanges(copies []state.BackupData, block string, earlier []state.Backup, now time.Time, gaps ...state.Gap) []state.DataChange {
	h := historyOf(block, earlier, func(string) bool { return false })
	if h.newest == nil {
		return nil
	}
	list := lists.Filter(h.newest.Changes, func(c state.DataChange) bool {
		return state.WithoutGaps(now, gaps, 0).Sub(state.WithoutGaps(c.At, gaps, 0)) < state.ChangeRetention
	})
	add := func(kind string, c pastCopy) {
		isKnown := slices.ContainsFunc(list, func(o state.DataChange) bool {
			isOngoing := kind == state.FilesRewritten && now.Sub(o.At) < comparedSpan
			return o.Source == c.ID() && (isOngoing || o.At.After(c.backup.TakenAt))
		})
		if kind != "" && !isKnown {
			list = append(list, state.DataChange{Kind: kind, Source: c.ID(), Application: c.Application, Before: c.backup.ID, At: now})
		}
	}
	for _, was := range h.newest.Data {
		good := h.copies[was.ID()]
		hasAlarm := slices.ContainsFunc(copies, func(d state.BackupData) bool { return d.Replaces == was.ID() || d.ID() == was.ID() && d.IsSuspect() })
		if len(good) == 0 || hasAlarm || !hasLastingData(good[0].BackupData) {
			continue
		}
		d := lists.Pointer(copies, func(d *state.BackupData) bool { return d.ID() == was.ID() })
		if was.Found && !was.Unused && !slices.ContainsFunc(copies, func(o state.BackupData) bool { return isContinuedBy(&was, o) }) {
			add(h.departure(good[0], copies), good[0])
		} else if d != nil && !d.MayShrink && !was.IsSuspect() {
			for _, c := range h.comparedCopies(d) {
				add(changeInPlace(c.BackupData, d), c)
			}
		}
	}
	return list
}

func hasLastingData(d *state.BackupData) bool {
	hasFiles := !d.Empty() && (d.Lasting == nil || d.Lasting.Bytes > 0)
	return hasFiles && d.Kind != state.DataImage && !d.MayShrink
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
		if before, now := sizesOf(was.BackupData, &d); was.File || isNew && now.Bytes*2 >= before.Bytes && rows(&d)*2 >= rows(was.BackupData) {
			return ""
		}
		if isNew && !d.Missing {
			kind = state.SourceRenewed
		}
	}
	return kind
}

// changeInPlace returns the kind of change between two copies of one source, if any.
func changeInPlace(last, d *state.BackupData) string {
	if d.Missing {
		return ""
	}
	was, now := sizesOf(last, d)
	isOtherVolume := d.Anonymous != cmp.Or(last.Anonymous, d.Anonymous)
	if isOtherVolume && now.Bytes*2 < was.Bytes || was.Old > 0 && now.Files == 0 {
		return state.SourceRenewed
	}
	deleted := max(was.Files-now.Files, 0)
	if len(d.Instances) == 0 && hasLost(was.Old, now.Old+deleted, leastFilesLost, false) { // a server rewrites its own files
		return state.FilesRewritten
	}
	return ""
}
