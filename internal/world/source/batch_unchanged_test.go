package source

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestResticIsNotSkippedForWhatTheFirstWalkMisses(t *testing.T) {
	withMethod := func(db state.Database) *batchItem {
		return &batchItem{isReadFileByFile: true, databases: []foundDatabase{{Database: db}}}
	}
	for name, it := range map[string]*batchItem{
		"a stream":                       {},
		"an open PostgreSQL backup":      {isReadFileByFile: true, postgresWithOpenBaseBackup: &foundDatabase{}},
		"a server that is told to save":  withMethod(state.Database{Method: state.BySnapshot}),
		"a server whose save has failed": withMethod(state.Database{Method: state.ByOldSnapshot}),
	} {
		if it.isDescribedByFirstWalk() {
			t.Errorf("%s may count as unchanged", name)
		}
	}
	if plain := (&batchItem{isReadFileByFile: true}); !plain.isDescribedByFirstWalk() {
		t.Error("plain files never count as unchanged")
	}
}
