package backup

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestOnlyItsFullNameDumpsACopyAwayFromHome(t *testing.T) {
	b := state.Backup{Data: []state.BackupData{{Kind: state.DataVolume, Name: "rows@m1", Found: true, IsLeftBehind: true,
		Databases: []state.Database{{Kind: state.PostgreSQL, Name: "db"}}}}}
	for name, want := range map[string]int{"db": 0, "database.db": 0, "volume.rows": 0, "volume.rows@m1": 1} {
		if got := len(databasesNamed(b, name)); got != want {
			t.Errorf("%s means %d databases, want %d", name, got, want)
		}
	}
}
