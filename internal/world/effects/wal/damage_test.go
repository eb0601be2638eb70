package wal

import (
	"errors"
	"testing"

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
		if damage, err := ReadBack(t.Context(), r.Repository, testDatabase, minute(3)); len(damage) != want || err != nil {
			t.Errorf("it has found %v, want %d batches: %v", damage, want, err)
		}
	}
	r.flip(1, ".zst")
	expectReach(t, 2, r.Repository)
}
