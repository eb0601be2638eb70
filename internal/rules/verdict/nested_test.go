package verdict

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestFilesThatMoveToANestedSourceAreNotLost(t *testing.T) {
	copyOf := func(files int64, layout state.Layout) state.BackupData {
		return state.BackupData{Kind: state.DataDirectory, Name: layout.Real, Found: true, Shared: true, Layout: &layout,
			Files: files + 1, Bytes: files * 30000, Lasting: &state.Lasting{Files: files, Bytes: files * 30000, Old: files}}
	}
	earlier := []state.Backup{{ID: "1", TakenAt: time.Unix(0, 0), Data: []state.BackupData{copyOf(1000, state.Layout{Real: "/nas"})}}}
	outer, inner := copyOf(0, state.Layout{Real: "/nas", Nested: []string{"/nas/db"}}), state.Layout{Real: "/nas/db", Outer: "/nas"}
	unread := copyOf(0, inner)
	unread.Missing = true
	for name, c := range map[string]struct {
		nested state.BackupData
		isLost bool
	}{"it has the files": {nested: copyOf(1000, inner)}, "it was not read": {nested: unread}, "it is empty": {copyOf(0, inner), true}} {
		marked := MarkSuspectCopies([]state.BackupData{outer, c.nested}, "", earlier, func(string) bool { return false })
		changes := DataChangesForManifest(marked, "", earlier, time.Unix(3600, 0))
		if marked[0].IsSuspect() != c.isLost || len(changes) > 0 {
			t.Errorf("%s: the directory is suspect for %q, with the changes %+v", name, marked[0].Suspect, changes)
		}
	}
}
