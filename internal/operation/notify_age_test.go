package operation

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// While a worker is down, each night stores a backup without its data. The message must not call that one good.
func TestLastGoodBackupLacksNoSource(t *testing.T) {
	whole := state.Backup{ID: "whole", Backup: "state", Kind: state.KindRegular, Verified: "raft", TakenAt: time.Unix(1, 0)}
	partial := whole
	partial.ID, partial.TakenAt, partial.Data = "partial", time.Unix(2, 0), []state.BackupData{{Name: "pgdata", Missing: true}}
	if got := newestGood([]state.Backup{whole, partial}, "state", ""); got == nil || got.ID != whole.ID {
		t.Errorf("the last good backup is %+v", got)
	}
}

func TestLastGoodBackupHasNoDoubtfulCopy(t *testing.T) {
	older := state.Backup{ID: "older", Backup: "state", Kind: state.KindRegular, Verified: "raft", TakenAt: time.Unix(1, 0)}
	for _, c := range []struct {
		data state.BackupData
		want string
	}{
		{state.BackupData{Name: "torn", Disturbed: true}, "older"},
		{state.BackupData{Name: "shrunk", ShrunkFrom: 1 << 30}, "older"},
		{state.BackupData{Name: "busy", Disturbed: true, Busy: true}, "newer"},
	} {
		newer := older
		newer.ID, newer.TakenAt, newer.Data = "newer", time.Unix(2, 0), []state.BackupData{c.data}
		if got := newestGood([]state.Backup{older, newer}, "state", ""); got == nil || got.ID != c.want {
			t.Errorf("with a %s copy the last good backup is %+v", c.data.Name, got)
		}
	}
}
