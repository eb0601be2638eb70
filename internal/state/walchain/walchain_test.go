package walchain

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// In these tests a segment has 10 bytes, and times are minutes after an arbitrary start.
const segmentBytes = 10

func minute(n int) time.Time { return time.Date(2027, 1, 4, 0, n, 0, 0, time.UTC) }

func batch(start, end state.LSN, until int) state.WALBatch {
	return state.WALBatch{Start: start, End: end, Until: minute(until)}
}

func damaged(b state.WALBatch) state.WALBatch {
	b.IsDamaged = true
	return b
}

func stream(id string, startedAt int, history []state.WALFork, batches ...state.WALBatch) Stream {
	return Stream{Repository: "backups", WALStream: &state.WALStream{
		ID: id, Mark: "shop", Machines: []string{"w1"}, Timeline: len(history) + 1, History: history,
		SegmentBytes: segmentBytes, ServerStartedAt: minute(startedAt).Add(-time.Second), Batches: batches,
	}}
}

func base(id string, end state.LSN, endedAt int) Base {
	return Base{Backup: id, Mark: "shop", Machine: "w1", IsTrusted: true,
		WALBase: state.WALBase{Timeline: 1, End: end, EndedAt: minute(endedAt)}}
}

func window(from, to int) Window { return Window{minute(from), minute(to)} }

func TestWindows(t *testing.T) {
	first := stream("a", 0, nil, batch(0, 20, 5), batch(20, 40, 10), batch(40, 60, 15))
	afterLostSlot := stream("b", 0, nil, batch(100, 120, 30), batch(120, 140, 35))
	fork := []state.WALFork{{Timeline: 1, At: 45}}
	ofAnotherInstance, onAnotherMachine := stream("b", 0, nil, batch(0, 80, 30)), stream("b", 20, fork, batch(40, 80, 30))
	ofAnotherInstance.Mark, onAnotherMachine.Machines = "other", []string{"trial"}
	early := base("early", 20, 3)

	for name, test := range map[string]struct {
		streams []Stream
		bases   []Base
		want    []Window
		hasGap  bool
	}{
		"one stream":                {[]Stream{first}, []Base{early}, []Window{window(3, 15)}, false},
		"no base backup":            {[]Stream{first}, nil, nil, true},
		"a backup after all WAL":    {[]Stream{first}, []Base{base("late", 80, 16)}, nil, false},
		"a lost slot":               {[]Stream{first, afterLostSlot}, []Base{early}, []Window{window(3, 15)}, true},
		"the data of another setup": {[]Stream{first, ofAnotherInstance}, []Base{early}, []Window{window(3, 15)}, true},
		"a trial recovery":          {[]Stream{first, onAnotherMachine}, []Base{early}, []Window{window(3, 15)}, true},
		"a backup after a lost slot": {
			[]Stream{first, afterLostSlot}, []Base{early, base("late", 120, 31)}, []Window{window(3, 15), window(31, 35)}, false,
		},
		"a deleted batch": {
			[]Stream{stream("a", 0, nil, batch(0, 30, 5), batch(40, 60, 15))}, []Base{early}, []Window{window(3, 5)}, true,
		},
		"a damaged last batch": {
			[]Stream{stream("a", 0, nil, batch(0, 30, 5), damaged(batch(30, 60, 15)))}, []Base{early}, []Window{window(3, 5)}, true,
		},
		"a backup after a damaged batch": {
			[]Stream{stream("a", 0, nil, batch(0, 30, 5), damaged(batch(30, 60, 15)), batch(60, 70, 20))},
			[]Base{early, base("late", 60, 14)}, []Window{window(3, 5), window(14, 20)}, false,
		},
		"a damaged batch that another one overlaps": {
			[]Stream{stream("a", 0, nil, damaged(batch(0, 30, 5)), batch(0, 40, 6))}, []Base{early}, []Window{window(3, 6)}, false,
		},
		"an idle server": {
			[]Stream{stream("a", 0, nil, batch(0, 30, 5), batch(30, 30, 50))}, []Base{early}, []Window{window(3, 50)}, false,
		},
		"overlapping runs": {
			[]Stream{stream("a", 0, nil, batch(0, 30, 5), batch(0, 40, 6), batch(30, 50, 7))}, []Base{early}, []Window{window(3, 7)}, false,
		},
		"a new timeline": {
			[]Stream{first, stream("b", 20, fork, batch(40, 80, 30))}, []Base{early}, []Window{window(3, 15), window(20, 30)}, false,
		},
		"a backup after the fork": {
			[]Stream{first, stream("b", 20, fork, batch(40, 80, 30))}, []Base{base("late", 50, 13)}, []Window{window(13, 15)}, true,
		},
		"a copy that was started by hand": {
			[]Stream{first, stream("b", 20, nil, batch(20, 80, 30))}, []Base{early}, []Window{window(3, 15)}, true,
		},
	} {
		archive := Archive{Streams: test.streams, Bases: test.bases}
		if got := archive.Windows(); !slices.Equal(got, test.want) || archive.HasGap() != test.hasGap {
			t.Errorf("%s: got %v and a gap: %t, want %v and %t", name, got, archive.HasGap(), test.want, test.hasGap)
		}
	}
}

func TestAnyIntactCopyOfABatchServes(t *testing.T) {
	withDamage := func(name string, indexes ...int) state.Repository {
		s := stream("a", 0, nil, batch(0, 30, 5), batch(30, 40, 10), batch(40, 50, 15), batch(50, 60, 20))
		for _, i := range indexes {
			s.Batches[i].IsDamaged = true
		}
		return state.Repository{Name: name, Looked: state.Present, WAL: []state.WALStream{*s.WALStream}}
	}
	first, early := withDamage("first", 1, 3), base("early", 20, 3)
	archive := Of("", first, withDamage("second", 2, 3))
	archive.Bases = []Base{early}
	if got := archive.Windows(); !slices.Equal(got, []Window{window(3, 15)}) || !archive.IsDamagedAtGap() {
		t.Errorf("the windows are %v, and damage has left a gap: %t", got, archive.IsDamagedAtGap())
	}
	if !first.WAL[0].Batches[1].IsDamaged {
		t.Error("the observation has lost a mark of damage")
	}
}

func TestRouteLeavesATimelineAtItsFork(t *testing.T) {
	archive := Archive{Streams: []Stream{
		stream("a", 0, nil, batch(0, 20, 5), batch(20, 50, 10), batch(50, 90, 15)),
		stream("b", 20, []state.WALFork{{Timeline: 1, At: 45}}, batch(40, 60, 25), batch(60, 70, 30)),
	}}
	type span struct {
		stream     string
		start, end state.LSN
	}
	for target, want := range map[time.Time][]span{
		minute(2):  nil,
		minute(10): {{"a", 20, 50}},
		minute(11): {{"a", 20, 90}},
		minute(17): nil,
		minute(22): {{"a", 20, 40}, {"b", 40, 60}},
		minute(31): nil,
		{}:         {{"a", 20, 40}, {"b", 40, 70}},
	} {
		route, _ := archive.RouteTo(base("early", 20, 3), target)
		var got []span
		for _, leg := range route.Legs {
			got = append(got, span{leg.Stream.ID, leg.Start, leg.End})
		}
		if !slices.Equal(got, want) {
			t.Errorf("the route to %s is %v, want %v", target, got, want)
		}
	}
}

func TestLastTimeBeforeABatchHasNoUndoneCommits(t *testing.T) {
	archive := Archive{Streams: []Stream{
		stream("a", 0, nil, batch(0, 30, 5), batch(30, 90, 15)),
		stream("b", 20, []state.WALFork{{Timeline: 1, At: 45}}, batch(40, 60, 25), batch(60, 70, 30)),
	}}
	route, _ := archive.RouteTo(base("early", 20, 3), time.Time{})
	var got []time.Time
	for _, leg := range route.Legs {
		for _, b := range leg.Batches {
			got = append(got, route.LastTimeBefore(leg, b))
		}
	}
	if want := []time.Time{{}, minute(5), minute(5), minute(25)}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOnlyAHoleIsMissingWAL(t *testing.T) {
	archive := Archive{Streams: []Stream{stream("a", 0, nil, batch(20, 40, 5), batch(60, 80, 15))}}
	for end, isMissing := range map[state.LSN]bool{10: false, 30: false, 50: true, 70: false, 90: false} {
		if archive.LacksWALAfter(base("any", end, 3)) != isMissing {
			t.Errorf("the WAL after %d must count as missing: %t", end, isMissing)
		}
	}
}

// TestRetentionKeepsEveryLaterTime applies each cutoff, and compares the times that can be restored before and after.
func TestRetentionKeepsEveryLaterTime(t *testing.T) {
	suspect := base("suspect", 50, 11)
	suspect.IsTrusted = false
	whole := Archive{
		Streams: []Stream{
			stream("a", 0, nil, batch(0, 20, 5), batch(20, 40, 10), batch(40, 60, 15), batch(60, 90, 20), batch(90, 110, 25)),
			stream("b", 30, []state.WALFork{{Timeline: 1, At: 65}}, batch(60, 80, 35), batch(80, 90, 40)),
		},
		Bases: []Base{base("first", 10, 1), base("second", 40, 9), suspect, base("after the fork", 90, 18)},
	}
	canRestore := func(a Archive, at int) bool {
		return slices.ContainsFunc(a.Windows(), func(w Window) bool { return w.Contains(minute(at)) })
	}
	for cutoff := range 60 {
		retention := whole.Retain(minute(cutoff))
		var pruned Archive
		for _, b := range whole.Bases {
			if slices.Contains(retention.Backups, b.Backup) {
				pruned.Bases = append(pruned.Bases, b)
			}
		}
		for _, s := range whole.Streams {
			kept := *s.WALStream
			for _, expired := range retention.Expired {
				kept.Batches = slices.DeleteFunc(slices.Clone(kept.Batches), func(b state.WALBatch) bool {
					return expired.Stream == s.ID && b.End <= expired.End
				})
			}
			pruned.Streams = append(pruned.Streams, Stream{&kept, s.Repository})
		}
		for at := min(cutoff, 40); at <= 40; at++ {
			if canRestore(whole, at) && !canRestore(pruned, at) {
				t.Errorf("the cutoff %d loses minute %d: %+v", cutoff, at, retention)
			}
		}
		isOldestExpired := !slices.Contains(retention.Backups, "first") && len(retention.Expired) > 0
		if cutoff > 10 && (!isOldestExpired || !slices.Contains(retention.Backups, "second")) {
			t.Errorf("the cutoff %d must replace the first backup with the trusted second one: %+v", cutoff, retention)
		}
	}
}
