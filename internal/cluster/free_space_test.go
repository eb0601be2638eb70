package cluster

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestABackupGoesFirstToARepositoryWithRoom(t *testing.T) {
	tight, wide := &state.Room{FreeBytes: 1 << 20}, &state.Room{FreeBytes: 1 << 40}
	backup := func(day int64, noRoomIn string) state.Backup {
		return state.Backup{Backup: "all", Kind: state.KindRegular, TakenAt: time.Unix(day*86400, 0), Data: []state.BackupData{{NoRoomIn: noRoomIn}}}
	}
	for name, c := range map[string]struct {
		near, far *state.Room
		backups   []state.Backup
		want      string
	}{
		"both have room":               {wide, wide, nil, "near"},
		"the first is full":            {tight, nil, nil, "far"},
		"both are full":                {tight, tight, nil, "near"},
		"the last backup did not fit":  {nil, wide, []state.Backup{backup(1, "near")}, "far"},
		"it has taken a backup since":  {nil, wide, []state.Backup{backup(2, ""), backup(1, "near")}, "near"},
		"it did not fit in the second": {nil, wide, []state.Backup{backup(1, "far")}, "near"},
	} {
		st := &state.State{Repositories: []state.Repository{
			{Name: "near", Looked: state.Present, Room: c.near, Backups: c.backups}, {Name: "far", Looked: state.Present, Room: c.far}}}
		n := &Need{Block: schema.Backup{Name: "all", Repository: "near", Copies: []string{"near", "far"}}}
		chooseRepositories(st, n)
		if n.Block.Repository != c.want || n.Places[0].Name != c.want || len(n.Places) != 2 {
			t.Errorf("%s: %v", name, PlaceNames(n.Places))
		}
	}
}
