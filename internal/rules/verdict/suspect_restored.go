package verdict

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// continuesRestoredCopy reports whether d, the first copy after a restore, has lost nothing of the copy that was
// restored. The backups in between hold a state that was discarded on purpose, so they are not compared.
func continuesRestoredCopy(d state.BackupData, restored pastCopy) bool {
	if restored.BackupData == nil { // the usual comparison has to decide
		return false
	}
	b := *restored.backup
	b.Kind, b.Suspect, d.RestoredFrom = state.KindRegular, nil, ""
	acceptAll := func(string) bool { return true }
	return !MarkSuspectCopies([]state.BackupData{d}, b.Backup, []state.Backup{b}, acceptAll)[0].IsSuspect()
}

// restoredCopy returns the copy of d's source in the backup that from names, as RevertedPart.From does. Its BackupData
// is nil if no readable backup has that copy.
func restoredCopy(d *state.BackupData, from string, earlier []state.Backup) pastCopy {
	if from == "" {
		return pastCopy{}
	}
	_, node, isOtherCopy := strings.Cut(from, "@")
	restored := restoredBackup(from, earlier)
	if held := restored.Source(d.ID() + "@" + node); isOtherCopy && held != nil {
		asHome := *held
		asHome.Name, asHome.IsLeftBehind = d.Name, false
		restored.Data = []state.BackupData{asHome}
	}
	if included := copyWithinOuterDirectory(&restored, *d); included != nil {
		restored.Data = []state.BackupData{*included}
	}
	if restored.Problem != nil || !restored.Holds(d.ID()) {
		return pastCopy{}
	}
	return pastCopy{restored.Source(d.ID()), &restored}
}

// restoredBackup returns the backup that from names, as RevertedPart.From does, or the zero Backup if there is none.
func restoredBackup(from string, earlier []state.Backup) state.Backup {
	id, _, _ := strings.Cut(from, "@")
	if id == "" {
		return state.Backup{}
	}
	return lists.Find(earlier, func(b state.Backup) bool { return b.ID == id })
}

// restoreOfSameDatabase returns the ID of the backup from which d's database was restored in its other form since d's
// last copy, or "". Restoring a server's files also takes its dump back, and the other way round.
func (h copyHistory) restoreOfSameDatabase(d *state.BackupData, earlier []state.Backup) string {
	all := h.allCopiesBySourceID[d.ID()]
	if len(all) == 0 || len(d.ServerNames()) == 0 || d.Dump == nil && h.hasDataBeyondDump(d) {
		return ""
	}
	for _, id := range (&state.Backup{Data: h.newCopies}).SourcesOfSameDatabase(d) {
		if id == d.ID() {
			continue
		}
		from := lists.Find(h.newCopies, func(o state.BackupData) bool { return o.ID() == id }).RestoredFrom
		for _, c := range h.allCopiesBySourceID[id] {
			if from == "" && c.backup.TakenAt.After(all[0].backup.TakenAt) && isFirstAfterRestore(*c.BackupData) {
				from = lists.Find(earlier, func(b state.Backup) bool { return b.TakenAt.Equal(c.RestoredAsOf) }).ID
			}
		}
		if from != "" && !h.mayHaveCopySinceRestore(d, id, restoredBackup(from, earlier)) {
			return from
		}
	}
	return ""
}

// mayHaveCopySinceRestore reports whether d's source has a good copy with a running server that is newer than the last
// copy of the source other from before its restore. A restore stays pending for as long as other's copies fail, and
// must not hide d's losses meanwhile.
func (h copyHistory) mayHaveCopySinceRestore(d *state.BackupData, other string, restored state.Backup) bool {
	before := lists.Find(h.allCopiesBySourceID[other], func(c pastCopy) bool {
		return !c.RestoredAsOf.Equal(restored.TakenAt)
	})
	return before.backup == nil || slices.ContainsFunc(h.goodCopiesBySourceID[d.ID()], func(c pastCopy) bool {
		return len(c.ServerNames()) > 0 && c.backup.TakenAt.After(before.backup.TakenAt)
	})
}

// hasDataBeyondDump reports whether the source of the file copy d has data that the restore of one dump does not
// take back: another database, which may be stopped, or files whose loss was reported.
func (h copyHistory) hasDataBeyondDump(d *state.BackupData) bool {
	last := h.allCopiesBySourceID[d.ID()][0].BackupData
	if h.unacceptedSuspectBySourceID[d.ID()] != nil && last.ShrunkFrom > 0 {
		return true
	}
	good := h.lastGoodCopy(d.ID(), func(*state.BackupData) bool { return true })
	databases := map[[2]string]bool{} // by kind and name
	for _, c := range []*state.BackupData{d, last, cmp.Or(good, last)} {
		for _, db := range c.Databases {
			databases[[2]string{db.Kind, db.Name}] = true
		}
		for _, counts := range slices.Concat(c.Contents, c.EarlierContents) {
			databases[[2]string{counts.Kind, counts.Name}] = true
		}
	}
	return len(databases) > 1 || len(d.Instances) > 1
}

// backupsWithPostRestoreCopies returns the quick backups and other blocks' backups, each reduced to the copies that
// were made right after a restore. The block's next backup is compared with these copies.
func backupsWithPostRestoreCopies(block string, earlier []state.Backup) (list []state.Backup) {
	for _, b := range earlier {
		if isOutside := b.Kind == state.KindQuick || b.Backup != block; !isOutside || b.Problem != nil {
			continue
		}
		if b.Data = lists.Filter(b.Data, isFirstAfterRestore); len(b.Data) > 0 {
			list = append(list, b)
		}
	}
	return list
}

func isFirstAfterRestore(d state.BackupData) bool {
	return !d.TakenAt.IsZero() && d.AcceptedAt.Equal(d.TakenAt)
}
