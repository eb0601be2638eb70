package raftdir_test

import (
	"errors"
	"os"
	"testing"

	"github.com/requeen/requeen/internal/world/raftdir"
)

// TestSettleLive: a copy of a running engine ends in the middle of a record, and its disk does not know
// yet what is committed. It becomes a copy like any other, and one that is like that stays as it is.
func TestSettleLive(t *testing.T) {
	o := survivor
	o.SnapshotAt = 0
	b := build(t, o)
	whole, err := os.ReadFile(b.WAL)
	must(t, err)
	begins := records(t, b.WAL)
	for _, want := range []bool{true, false} { // its end is marked as committed, once
		if changed, err := raftdir.SettleLive(t.Context(), b.Dir); changed != want || err != nil {
			t.Errorf("a whole log is changed: %v, %v", changed, err)
		}
	}
	last := len(begins) - 1
	for _, c := range []struct {
		from         int64 // zeros follow, as in a preallocated segment
		acknowledged uint64
		whole        bool // it holds all that was acknowledged
	}{
		{int64(len(whole)), 38, true}, {begins[last] + 5, 0, true}, {begins[last] + 8, 39, true}, {begins[last-1] + 9, 39, true},
		{begins[last/2] + 60, 40, false},
	} {
		torn := append([]byte(nil), whole...)
		clear(torn[c.from:])
		must(t, os.WriteFile(b.WAL, torn, 0o600))
		changed, err := raftdir.SettleLive(t.Context(), b.Dir)
		if !changed || err != nil {
			t.Errorf("%+v: %v, %v", c, changed, err)
		}
		r, err := raftdir.Verify(t.Context(), b.Dir, raftdir.Options{MinIndex: c.acknowledged})
		if c.whole && (err != nil || r.Index < 39 || r.Commit != r.Index) || !c.whole && !errors.Is(err, raftdir.ErrBehind) {
			t.Errorf("%+v: index %d, commit %d, %v", c, r.Index, r.Commit, err)
		}
	}
}
