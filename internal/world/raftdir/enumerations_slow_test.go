//go:build slow

package raftdir_test

import (
	"os"
	"testing"

	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestSurveyTakesNoDamageForATear flips bits and clears sectors all over a
// log: an engine repairs some of that as if it were a torn end, and forgets
// what was committed. A survey never reports such a log as one that is behind.
func TestSurveyTakesNoDamageForATear(t *testing.T) {
	b := build(t, raftdirtest.Options{Index: 40, Secrets: 5})
	whole, err := os.ReadFile(b.WAL)
	must(t, err)
	begins := records(t, b.WAL)
	// The last four records may be what was never synced.
	synced := begins[len(begins)-4]
	damaged := 0
	check := func(what string, off int64) {
		r, err := raftdir.Survey(t.Context(), b.Dir, raftdir.SurveyOptions{})
		if err != nil || r.Damage != nil {
			damaged++
		} else if r.Index < 39 || r.Commit < 38 || r.Objects.Secrets != 5 {
			t.Errorf("%s at %d of %d: index %d, commit %d, torn %v", what, off, b.Bytes, r.Index, r.Commit, r.Torn)
		}
	}
	for off := int64(0); off < synced; off++ {
		flip(t, b.WAL, off)
		check("a flipped bit", off)
		flip(t, b.WAL, off)
	}
	for off := int64(0); off+512 < synced; off += 512 {
		hole := append([]byte(nil), whole...)
		clear(hole[off : off+512])
		must(t, os.WriteFile(b.WAL, hole, 0o600))
		check("a hole", off)
	}
	if damaged < int(synced)*3/4 {
		t.Errorf("only %d of %d damages were found", damaged, synced)
	}
}
