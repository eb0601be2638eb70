package verdict

import (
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

// restoredCopy returns the copy that was restored just before the new copy d was made. Its BackupData is nil if there
// was no restore, or if no readable backup has that copy.
func restoredCopy(d *state.BackupData, earlier []state.Backup) pastCopy {
	if d.RestoredFrom == "" {
		return pastCopy{}
	}
	_, node, isOtherCopy := strings.Cut(d.RestoredFrom, "@")
	restored := restoredBackup(*d, earlier)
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

// restoredBackup returns the backup that was restored just before the new copy d was made, or the zero Backup if there
// is none.
func restoredBackup(d state.BackupData, earlier []state.Backup) state.Backup {
	id, _, _ := strings.Cut(d.RestoredFrom, "@")
	if id == "" {
		return state.Backup{}
	}
	return lists.Find(earlier, func(b state.Backup) bool { return b.ID == id })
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
