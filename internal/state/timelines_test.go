package state_test

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestAStoppedPostgreSQLGetsTheImageOfItsOwnTime(t *testing.T) {
	backup := func(id, image string) state.Backup {
		servers := []state.Database{{Kind: state.PostgreSQL, Directory: ".", Image: image}}
		return state.Backup{ID: id, Data: []state.BackupData{{Kind: state.DataVolume, Name: "db", Databases: servers}}}
	}
	backups := []state.Backup{backup("6", "postgres:17"), backup("2", "postgres:15"), backup("4", "postgres:16")}
	st := &state.State{Repositories: []state.Repository{{Backups: backups}}}
	for restored, want := range map[string]string{"1": "postgres:15", "5": "postgres:16", "7": "postgres:17"} {
		if have := st.PostgreSQLAsOf(restored, "volume.db", ".").Image; have != want {
			t.Errorf("backup %s is replayed with %q, want %q", restored, have, want)
		}
	}
}
