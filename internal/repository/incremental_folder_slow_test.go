//go:build slow

package repository

import (
	"bytes"
	"testing"

	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

func TestPagesThatMoveAreNotStoredAgain(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	table := storetest.Content(1, 40<<20)
	for page := 0; page < len(table); page += 8192 {
		clear(table[page+200 : page+300]) // its free space
	}
	password, d := restic.NewPassword(), state.BackupData{Kind: state.DataVolume, Name: "pgdata", Node: "w1"}
	first := backUpStream(t, r, testID, password, d, table)
	const secondID = "20260302T040506Z-0a1b2d"
	second := backUpStream(t, r, secondID, password, d, table[8192:])
	if second.Snapshot.Added > first.Snapshot.Added/2 || !bytes.Equal(readSource(t, r, secondID), table[8192:]) {
		t.Errorf("the first night: %+v; the second: %+v", first.Snapshot, second.Snapshot)
	}
}
