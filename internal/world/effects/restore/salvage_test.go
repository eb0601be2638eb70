package restore

import (
	"testing"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

func TestLostPartsOfDatabasesAreRecognised(t *testing.T) {
	none := state.BackupData{}
	stopped := state.BackupData{Instances: []state.Instance{{Kind: "postgresql", Directory: "./pg/data"}}}
	redis := state.BackupData{Databases: []state.Database{{Kind: "redis", Directory: "."}}}
	sqlite := state.BackupData{Databases: []state.Database{{Kind: state.SQLite}}}
	for _, c := range []struct {
		held state.BackupData
		loss repository.LostEntry
		want bool
	}{
		{stopped, repository.LostEntry{Path: "pg/data/base/1"}, true},
		{stopped, repository.LostEntry{Path: "pg", IsDirectory: true}, true},
		{stopped, repository.LostEntry{Path: "pg/data.txt"}, false},
		{redis, repository.LostEntry{Path: "dump.rdb"}, true},
		{sqlite, repository.LostEntry{Path: "uploads/1.jpg"}, false},
		{sqlite, repository.LostEntry{Path: "state", IsDirectory: true}, true},
		{none, repository.LostEntry{Path: "app.sqlite3"}, true},
		{none, repository.LostEntry{Path: "store-wal"}, true},
		{none, repository.LostEntry{Path: "store", FirstBytes: []byte("SQLite format 3\x00")}, true},
		{none, repository.LostEntry{Path: "photos/Thumbs.db"}, false},
	} {
		if got := mayBelongToDatabase(c.held, c.loss); got != c.want {
			t.Errorf("%s: got %v", c.loss.Path, got)
		}
	}
}
