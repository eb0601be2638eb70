package verdict

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestRowsAreCountedAgainOnceEveryDatabaseIs(t *testing.T) {
	both := &state.BackupData{Contents: []state.Contents{{Kind: state.PostgreSQL, Name: "shop"}, {Kind: state.SQLite, Name: "wiki"}}}
	if !isCountedAgain(both, both) {
		t.Error("the note stays although all rows are counted")
	}
	if isCountedAgain(both, &state.BackupData{Contents: both.Contents[:1]}) || isCountedAgain(both, nil) {
		t.Error("the note ends although a database is not counted")
	}
}
