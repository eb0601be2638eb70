package wal

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
)

func TestDamageIsRememberedUntilACheckPasses(t *testing.T) {
	for _, extension := range []string{".zst", ".json"} {
		r := newRepository(t, "first", 4)
		for range 2 {
			r.flip(3, extension)
			_, err := readAll(t, r.Repository)
			if incomplete, is := errors.AsType[*IncompleteError](err); !is || !incomplete.IsDamaged || incomplete.IntactUntil != minute(2) {
				t.Errorf("%s: the replay has ended with %v", extension, err)
			}
			must(t, RecheckDamage(t.Context(), r.Repository, testDatabase))
			expectReach(t, 2, r.Repository)
			r.flip(3, extension)
			must(t, RecheckDamage(t.Context(), r.Repository, testDatabase))
			expectReach(t, 4, r.Repository)
		}
	}
}

func TestRepositoriesMakeUpForEachOthersDamage(t *testing.T) {
	first, second := newRepository(t, "first", 4), newRepository(t, "second", 4)
	first.flip(2, ".zst")
	second.flip(3, ".zst")
	both := []*repository.Repository{first.Repository, second.Repository}
	for _, r := range both {
		if _, err := readAll(t, r); !isDamage(err) {
			t.Errorf("the replay from %s has ended with %v", r.Name(), err)
		}
	}
	expectReach(t, 4, both...)

	listedPlaces(t.Context(), testDatabase, both).copyMissing(t.Context(), testDatabase)
	expectReach(t, 4, first.Repository)
	expectReach(t, 4, second.Repository)
}

func TestDamageHoldsUpNoOtherCopy(t *testing.T) {
	first, second := newRepository(t, "first", 4), newRepository(t, "second", 0)
	first.flip(2, ".zst")
	places := listedPlaces(t.Context(), testDatabase, []*repository.Repository{first.Repository, second.Repository})
	places.copyMissing(t.Context(), testDatabase)
	must(t, places.failures())
	if copied := places[1].streams[0].Batches; len(copied) != 3 || !places[0].hasNewDamage {
		t.Errorf("the copy has the batches %v, and the damage was noticed: %t", copied, places[0].hasNewDamage)
	}
	expectReach(t, 1, first.Repository)
}

func TestReadBackFindsAllNewDamageSinceATime(t *testing.T) {
	r := newRepository(t, "first", 5)
	for _, n := range []int{1, 3, 5} {
		r.flip(n, ".zst")
	}
	for _, want := range []int{2, 0} {
		if got, err := ReadBack(t.Context(), r.Repository, testDatabase, minute(3)); len(got.NewDamage) != want || err != nil {
			t.Errorf("it has found %v, want %d batches: %v", got, want, err)
		}
	}
	r.flip(1, ".zst")
	expectReach(t, 2, r.Repository)
}

func TestReadBackGoesOnWhereTheStorageHasFailed(t *testing.T) {
	r := newRepository(t, "first", 4)
	r.flip(2, ".zst")
	repair := r.failReadsOf(2)
	if got, err := ReadBack(t.Context(), r.Repository, testDatabase, time.Time{}); err == nil || got.UnreadSince != minute(2) {
		t.Errorf("with a failing storage it has found %+v: %v", got, err)
	}
	repair()
	r.flip(1, ".zst") // That batch has been read, and is not read again.
	if got, err := ReadBack(t.Context(), r.Repository, testDatabase, time.Time{}); len(got.NewDamage) != 1 || err != nil {
		t.Errorf("the next run has found %+v: %v", got, err)
	}
}

func TestLossAtTheEndOfAStreamIsDamage(t *testing.T) {
	for name, lose := range map[string]func(testRepository){
		"a missing archive":  func(r testRepository) { must(t, os.Remove(r.file(4, ".zst"))) },
		"a damaged manifest": func(r testRepository) { r.flip(4, ".json") },
	} {
		first, second := newRepository(t, "first", 4), newRepository(t, "second", 4)
		lose(first)
		places := listedPlaces(t.Context(), testDatabase, []*repository.Repository{first.Repository, second.Repository})
		if until := places[:1].archive(testDatabase).UnreachableUntil(testBase); until != minute(4) {
			t.Errorf("after %s, the WAL is known to be lost up to %s", name, until)
		}
		expectReach(t, 3, first.Repository)
		places.copyMissing(t.Context(), testDatabase)
		expectReach(t, 4, first.Repository)
	}
}
