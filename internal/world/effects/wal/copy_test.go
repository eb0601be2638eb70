package wal

import (
	"os"
	"testing"

	"github.com/requeen/requeen/internal/repository"
)

func TestCopyTakesWhatIsIntact(t *testing.T) {
	first, second, target := newRepository(t, "first", 4), newRepository(t, "second", 3), newRepository(t, "target", 0)
	expectCopy := func(want Copied, from ...*repository.Repository) {
		t.Helper()
		want.Database = testDatabase
		if got, err := Copy(t.Context(), testDatabase, testBase, target.Repository, from...); got != want || err != nil {
			t.Errorf("got %+v, want %+v: %v", got, want, err)
		}
	}
	first.flip(2, ".zst")
	expectCopy(Copied{Batches: 3, Until: minute(1), IsIncomplete: true}, first.Repository)
	expectCopy(Copied{Batches: 1, Until: minute(4)}, first.Repository, second.Repository)
	expectCopy(Copied{Until: minute(4)}, first.Repository, second.Repository)

	target.flip(3, ".zst")
	if _, err := readAll(t, target.Repository); !isDamage(err) {
		t.Errorf("the replay has ended with %v", err)
	}
	expectCopy(Copied{Batches: 1, Until: minute(4)}, second.Repository)
	expectReach(t, 4, target.Repository)
}

func TestCopyLeavesOutTheWALBeforeItsBackup(t *testing.T) {
	source, target := newRepository(t, "source", 4), newRepository(t, "target", 0)
	later := testBase
	later.End, later.EndedAt = 4*testSegmentBytes, minute(3)
	copied, err := Copy(t.Context(), testDatabase, later, target.Repository, source.Repository)
	if err != nil || copied.Batches != 2 || copied.Until != minute(4) {
		t.Errorf("got %+v: %v", copied, err)
	}
}

func TestCatchUpLeavesOutABatchThatHasGoneSinceTheListing(t *testing.T) {
	first, second := newRepository(t, "first", 4), newRepository(t, "second", 2)
	places := listedPlaces(t.Context(), testDatabase, []*repository.Repository{first.Repository, second.Repository})
	must(t, os.Remove(first.file(4, ".json")))
	must(t, os.Remove(first.file(4, ".zst")))
	places.catchUp(t.Context(), testDatabase)
	must(t, places.failures())
	expectReach(t, 3, second.Repository)
}
