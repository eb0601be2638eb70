package source

import (
	"archive/tar"
	"bytes"
	"io"
	"testing"

	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/state"
)

func TestAnIncompleteBaseBackupIsRefused(t *testing.T) {
	whole := []string{"backup_label", "PG_VERSION", "global/pg_control", "pg_wal/000000010000000000000002"}
	for count := range len(whole) + 1 {
		var archive bytes.Buffer
		sent := tar.NewWriter(&archive)
		for _, name := range whole[:count] {
			if err := sent.WriteHeader(&tar.Header{Name: name}); err != nil {
				t.Fatal(err)
			}
		}
		if err := copyArchive(database.Named(database.PostgreSQL).Tool, tar.NewWriter(io.Discard), &archive, "."); (err == nil) != (count == len(whole)) {
			t.Errorf("with %v: %v", whole[:count], err)
		}
	}
}

func TestOnlyTheFailedDatabaseChangesItsMethod(t *testing.T) {
	failed := foundDatabase{Database: state.Database{Kind: database.MySQL, Name: "db", Method: database.ByClone}}
	other, spread := failed, failed
	other.Name, spread.server.Spread = "other", true
	for want, db := range map[string]foundDatabase{state.ByPause: failed, database.ByClone: other, state.ByReading: spread} {
		if db.giveUp(failed); db.Method != want {
			t.Errorf("%s is copied by %s, want %s", db.Name, db.Method, want)
		}
	}
}
