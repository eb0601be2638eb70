package state

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/lists"
)

// ChangeRetention is how long the backup from before a DataChange stays.
const ChangeRetention = 30 * 24 * time.Hour

// The kinds of a DataChange.
const (
	SourceAbandoned = "abandoned"
	SourceRenewed   = "renewed"
	FilesRewritten  = "rewritten"
)

// DataChange is a loss that may well be on purpose. It is reported once, and is no alarm.
type DataChange struct {
	// Kind is abandoned (its users are gone), renewed (an empty source has taken its place) or rewritten (most of its old files).
	Kind        string    `json:"kind"`
	Source      string    `json:"source"`                // such as volume.wiki_data
	Application string    `json:"application,omitempty"` // of a found source
	Before      string    `json:"before"`                // the ID of the backup that has the earlier data
	At          time.Time `json:"at"`                    // of the first backup after the change
}

// RetainedUntil returns the time until which the backup from before stays.
func (c DataChange) RetainedUntil() time.Time { return c.At.Add(ChangeRetention) }

// DataChanges returns the changes that the marked copies of a new backup show, after the earlier ones that still
// retain a backup. Each manifest repeats those, since retention may delete the one that had them first.
func DataChanges(copies []BackupData, block string, earlier []Backup, now time.Time, gaps ...Gap) []DataChange {
	h := historyOf(block, earlier, func(string) bool { return false })
	if h.newest == nil {
		return nil
	}
	list := lists.Filter(h.newest.Changes, func(c DataChange) bool {
		return WithoutGaps(now, gaps, 0).Sub(WithoutGaps(c.At, gaps, 0)) < ChangeRetention
	})
	add := func(kind string, c pastCopy) {
		isKnown := slices.ContainsFunc(list, func(o DataChange) bool {
			isOngoing := kind == FilesRewritten && now.Sub(o.At) < comparedSpan
			return o.Source == c.ID() && (isOngoing || o.At.After(c.backup.TakenAt))
		})
		if kind != "" && !isKnown {
			list = append(list, DataChange{Kind: kind, Source: c.ID(), Application: c.Application, Before: c.backup.ID, At: now})
		}
	}
	for _, was := range h.newest.Data {
		good := h.copies[was.ID()]
		hasAlarm := slices.ContainsFunc(copies, func(d BackupData) bool { return d.Replaces == was.ID() || d.ID() == was.ID() && d.IsSuspect() })
		if len(good) == 0 || hasAlarm || !good[0].hasLastingData() {
			continue
		}
		d := lists.Pointer(copies, func(d *BackupData) bool { return d.ID() == was.ID() })
		if was.Found && !was.Unused && !slices.ContainsFunc(copies, was.isContinuedBy) {
			add(h.departure(good[0], copies), good[0])
		} else if d != nil && !d.MayShrink && !was.IsSuspect() {
			for _, c := range h.comparedCopies(d) {
				add(changeInPlace(c.BackupData, d), c)
			}
		}
	}
	return list
}

func (d *BackupData) hasLastingData() bool {
	hasFiles := !d.Empty() && (d.Lasting == nil || d.Lasting.Bytes > 0)
	return hasFiles && d.Kind != DataImage && !d.MayShrink
}

// isContinuedBy reports whether a new copy is in use, and is of the same volume or of a directory around the same files.
func (d *BackupData) isContinuedBy(o BackupData) bool {
	subject := SourceSubject(d.Name)
	isAround := d.Kind == DataDirectory && o.Path != "" && Within(subject, o.Path)
	isSame := SourceSubject(o.Name) == subject || o.Volume == subject
	return o.Kind == d.Kind && !o.Unused && (isSame || isAround)
}

// departure returns the kind of change by which a source is out of use. It is empty where its data seem to have moved.
func (h history) departure(was pastCopy, copies []BackupData) string {
	isStored := func(c BackupContainer) bool { return slices.Contains(was.Containers, c.Name) }
	isKept := slices.ContainsFunc(copies, func(d BackupData) bool { return d.ID() == was.ID() })
	if was.Application == "" || isKept && len(was.Containers) > 0 && !slices.ContainsFunc(was.backup.Containers, isStored) {
		return "" // a container that ran for one command was no application
	}
	kind := SourceAbandoned
	for _, d := range copies {
		if d.Application != was.Application || d.Kind == DataImage || d.Unused {
			continue
		}
		isNew := h.newest.Source(d.ID()) == nil && !d.File
		if before, now := sizesOf(was.BackupData, &d); was.File || isNew && now.Bytes*2 >= before.Bytes && d.rows()*2 >= was.rows() {
			return ""
		}
		if isNew && !d.Missing {
			kind = SourceRenewed
		}
	}
	return kind
}

// changeInPlace returns the kind of change between two copies of one source, if any.
func changeInPlace(last, d *BackupData) string {
	if d.Missing {
		return ""
	}
	was, now := sizesOf(last, d)
	isOtherVolume := d.Anonymous != cmp.Or(last.Anonymous, d.Anonymous)
	if isOtherVolume && now.Bytes*2 < was.Bytes || was.Old > 0 && now.Files == 0 {
		return SourceRenewed
	}
	deleted := max(was.Files-now.Files, 0)
	if len(d.Instances) == 0 && hasLost(was.Old, now.Old+deleted, leastFilesLost, false) { // a server rewrites its own files
		return FilesRewritten
	}
	return ""
}
