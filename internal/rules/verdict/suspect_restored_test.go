package verdict

import (
	"strconv"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestARestoredCopyIsComparedWithTheBackupThatItCameFrom(t *testing.T) {
	var earlier []state.Backup
	backUp := func(kind string, files int64, restoredFrom string) (isReported bool) {
		at := time.Date(2026, 3, 10, len(earlier), 0, 0, 0, time.UTC)
		d := state.BackupData{Kind: state.DataVolume, Name: "files", Files: files, Bytes: files << 20, TakenAt: at, RestoredFrom: restoredFrom}
		copies := MarkSuspectCopies([]state.BackupData{d}, "state", earlier, func(string) bool { return false })
		isReported = copies[0].IsSuspect() || len(DataChangesForManifest(copies, "state", earlier, at)) > 0
		earlier = append(earlier, state.Backup{ID: strconv.Itoa(len(earlier)), Backup: "state", Kind: kind, TakenAt: at.Add(time.Minute), Data: copies})
		return isReported
	}
	backUp(state.KindRegular, 100, "")
	backUp(state.KindRegular, 5000, "")
	if !backUp(state.KindQuick, 1, "0") {
		t.Error("a loss since the restore is not reported")
	}
	if !backUp(state.KindQuick, 0, "unlisted") {
		t.Error("an empty copy is accepted after the restore of a backup that is not listed")
	}
	if backUp(state.KindQuick, 100, "0") {
		t.Error("the restored copy is reported")
	}
	if backUp(state.KindRegular, 101, "") || backUp(state.KindRegular, 102, "") {
		t.Error("a later copy is compared with the state that was given up")
	}
	if !backUp(state.KindRegular, 1, "") {
		t.Error("a later loss is not reported")
	}
}
