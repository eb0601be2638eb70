package repository

import (
	"strings"
	"testing"
	"time"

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
