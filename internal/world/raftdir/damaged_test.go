package raftdir_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestSurveyReadsUpToTheDamage breaks a record well before the end of a log, as a bad sector
// does after a power loss, and makes a new cluster out of what stands before it.
func TestSurveyReadsUpToTheDamage(t *testing.T) {
	for name, o := range map[string]raftdirtest.Options{
		"from the beginning": {Index: 40, Secrets: 5},
		"after a snapshot":   {Index: 40, SnapshotAt: 20, Secrets: 5},
		"sealed":             {Index: 40, SnapshotAt: 20, Secrets: 5, UnlockKey: raftdirtest.UnlockKey},
	} {
		t.Run(name, func(t *testing.T) {
			b := build(t, o)
			begins := records(t, b.WAL)
			flip(t, b.WAL, begins[len(begins)-8]+16)
			var key []byte
			if o.UnlockKey != "" {
				key = []byte(o.UnlockKey)
			}
			r, err := raftdir.Survey(t.Context(), b.Dir, raftdir.SurveyOptions{UnlockKey: key})
			must(t, err)
			if r.Damage == nil || r.Index >= 40 || r.Index < 30 || r.Commit > r.Index || r.Damage.Committed <= r.Index || r.Objects.Secrets != 5 {
				t.Fatalf("report %+v, damage %+v", r, r.Damage)
			}
			if content, err := raftdir.Content(t.Context(), b.Dir, key); err != nil || len(content.Nodes) != r.Objects.Nodes {
				t.Errorf("the content has %d of %d nodes: %v", len(content.Nodes), r.Objects.Nodes, err)
			}
			prepare := raftdir.Preparation{UnlockKey: key, Address: "10.0.0.11:2377", Epoch: "e2", KeepTail: true, Now: time.Now()}
			out := filepath.Join(t.TempDir(), "out")
			if _, err := raftdir.Prepare(t.Context(), b.Dir, out, prepare); !errors.Is(err, raftdir.ErrLogDamaged) {
				t.Errorf("prepared without a word about the damage: %v", err)
			}
			prepare.UpToDamage = true
			done, err := raftdir.Prepare(t.Context(), b.Dir, out, prepare)
			must(t, err)
			if done.Report.Objects.Secrets != 5 {
				t.Errorf("prepared %+v", done.Report)
			}
		})
	}
}

// TestSurveyReadsTheSnapshotAlone: the damage stands before the snapshot, which holds all
// up to its own index.
func TestSurveyReadsTheSnapshotAlone(t *testing.T) {
	damaged := 0
	for at := int64(9); at < 24; at++ { // to etcd it looks like the log's end, like a wrong checksum, or like nothing
		b := build(t, raftdirtest.Options{Index: 40, SnapshotAt: 30, Secrets: 5})
		flip(t, b.WAL, records(t, b.WAL)[12]+at)
		r, err := raftdir.Survey(t.Context(), b.Dir, raftdir.SurveyOptions{})
		must(t, err)
		if r.Damage != nil && r.Index == 30 {
			damaged++
		} else if r.Index != 40 {
			t.Errorf("byte %d: read to entry %d, damage %+v", at, r.Index, r.Damage)
		}
		if r.Commit != r.Index || r.Objects.Secrets != 5 {
			t.Errorf("byte %d: report %+v", at, r)
		}
	}
	if damaged < 8 {
		t.Errorf("%d bytes are a damage", damaged)
	}
}

// TestSurveyOfNothingReadable: a log without its first record tells of no member, and is
// still an error.
func TestSurveyOfNothingReadable(t *testing.T) {
	b := build(t, raftdirtest.Options{Index: 40, Secrets: 5})
	flip(t, b.WAL, records(t, b.WAL)[1]+16)
	if r, err := raftdir.Survey(t.Context(), b.Dir, raftdir.SurveyOptions{}); !errors.Is(err, raftdir.ErrLogDamaged) {
		t.Errorf("report %+v, error %v", r, err)
	}
}

// TestSurveyOfOtherDamage: how far each log can be read, on which no engine starts.
func TestSurveyOfOtherDamage(t *testing.T) {
	for name, c := range map[string]struct {
		build     raftdirtest.Options
		hurt      func(*testing.T, raftdirtest.Built)
		index     uint64 // of the last entry that can be read
		committed uint64
	}{
		"a commit index above the log": {build: raftdirtest.Options{Index: 30, Commit: 31}, index: 30, committed: 31},
		"a gap":                        {build: raftdirtest.Options{Index: 30, GapAt: 17}, index: 16, committed: 30},
		"a log file cut, but not last": {build: long, hurt: func(t *testing.T, b raftdirtest.Built) { f := segment(t, b, 1); must(t, os.Truncate(f, size(t, f)/2)) }},
	} {
		t.Run(name, func(t *testing.T) {
			b := build(t, c.build)
			if c.hurt != nil {
				c.hurt(t, b)
			}
			r, err := raftdir.Survey(t.Context(), b.Dir, raftdir.SurveyOptions{})
			must(t, err)
			if r.Damage == nil || r.Index == 0 || c.index != 0 && (r.Index != c.index || r.Damage.Committed != c.committed) {
				t.Errorf("report to %d, damage %+v", r.Index, r.Damage)
			}
		})
	}
}

// TestSurveyReadsWhatAnEngineReads: a file that is left of an older snapshot is damaged, which
// keeps no engine from starting on all of the log.
func TestSurveyReadsWhatAnEngineReads(t *testing.T) {
	b := build(t, raftdirtest.Options{Secrets: 2000, SnapshotAt: 20})
	old := segment(t, b, 0)
	flip(t, old, records(t, old)[5]+16)
	r, err := raftdir.Survey(t.Context(), b.Dir, raftdir.SurveyOptions{})
	must(t, err)
	if r.Damage != nil || r.Index != b.Last || r.Objects.Secrets != 2000 {
		t.Errorf("report to %d of %d, damage %+v", r.Index, b.Last, r.Damage)
	}
}
