package repository

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

func TestBatchNames(t *testing.T) {
	timed := state.WALBatch{Start: 0xA000000, End: 0xB000000, Until: time.Date(2026, time.January, 5, 10, 0, 0, 0, time.UTC)}
	for _, want := range []state.WALBatch{timed, {Start: 1, End: 2}} {
		if got, suffix, isBatch := parseBatchName(batchName(want) + ".a-b.tar"); got != want || suffix != ".a-b.tar" || !isBatch {
			t.Errorf("got %v, %q, %t, want %v", got, suffix, isBatch, want)
		}
	}
	valid := batchName(timed) + walManifestSuffix
	for _, name := range []string{
		"", batchName(timed), valid[1:], "0" + valid, "+" + valid[1:], strings.Replace(valid, "A", "a", 1),
		strings.Replace(valid, "A", "C", 1), strings.Replace(valid, "Z", "", 1), strings.Replace(valid, "Z", ",5Z", 1),
	} {
		if _, _, isBatch := parseBatchName(name); isBatch {
			t.Errorf("%q counts as a batch", name)
		}
	}
}

func TestCommittedBatchesGroupTheirFiles(t *testing.T) {
	suffixesByStart := [][]string{
		{".a.tar.zst", ".json"},
		{".json", ".z.tar.zst", "x.json"},
		{".a.tar.zst"},
		{".json", "x.tar.zst"},
		{".1.damaged", ".a.tar.zst", ".json"},
		{".10.intact", ".9.damaged", ".a.tar.zst", ".json"},
	}
	objects := []store.Object{{Key: "stream/.DS_Store"}}
	for start, suffixes := range suffixesByStart {
		name := batchName(state.WALBatch{Start: state.LSN(start), End: state.LSN(start + 1)})
		for _, suffix := range suffixes {
			objects = append(objects, store.Object{Key: "stream/" + name + suffix})
		}
	}
	want := []state.WALBatch{
		{Start: 0, End: 1}, {Start: 1, End: 2}, {Start: 3, End: 4, IsDamaged: true}, {Start: 4, End: 5, IsDamaged: true},
		{Start: 5, End: 6},
	}
	if got := committedBatches(objects); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
