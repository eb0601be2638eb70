package restore_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// timelineStarter gives the same result for every server.
type timelineStarter struct {
	*applytest.Process
	result ports.StartedTimeline
}

func (s timelineStarter) StartTimeline(context.Context, ports.DataRestore, ports.RestoredServer) (ports.StartedTimeline, error) {
	return s.result, nil
}

func TestARestoreReportsTheTimelineOfEachPrimary(t *testing.T) {
	const continues = "PostgreSQL of db continues on timeline 2"
	corrupt := &state.PageCheck{CorruptFiles: []state.CorruptFile{{Path: "base/5/16384"}}}
	for name, c := range map[string]struct {
		method     string
		pages      *state.PageCheck
		unsearched []ports.UnsearchedMount
		notes      []string
	}{
		"corrupt pages":     {method: state.ByBaseBackup, pages: corrupt, notes: []string{continues}},
		"read while it ran": {method: state.ByReading, notes: []string{"stays on its old timeline, because its files were read"}},
		"a share that hangs": {
			method: state.ByPause, unsearched: []ports.UnsearchedMount{{Source: "/mnt/wal", Cause: "timed out"}},
			notes: []string{continues, "/mnt/wal could not be searched for earlier timelines of PostgreSQL of db: timed out"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := runtest.WithPlaces()
			for _, b := range w.Kept()["offsite"] {
				if d := b.Source("volume.pgdata"); d != nil {
					d.Databases = []state.Database{{Kind: state.PostgreSQL, Name: "db", Directory: ".", Method: c.method, Pages: c.pages}}
				}
			}
			process := w.Process()
			all := process.Ports()
			all.Recoverer = timelineStarter{process, ports.StartedTimeline{Number: 2, Unsearched: c.unsearched}}
			if _, err := apply.Start(t.Context(), all, runtest.Request(runtest.RestorePlan(w, true), t.TempDir())); err != nil {
				t.Fatal(err)
			}
			notes := lists.Filter(process.Events, func(e ports.Event) bool { return strings.Contains(e.Text, "timeline") })
			if !slices.EqualFunc(notes, c.notes, func(e ports.Event, want string) bool { return strings.Contains(e.Text, want) }) {
				t.Errorf("the notes are %+v, want %q", notes, c.notes)
			}
		})
	}
}

// slowReplays takes a minute for each replay, and fails that of volume b while another one runs.
type slowReplays struct {
	*applytest.Process
	mu      sync.Mutex
	startAt map[string][]time.Duration
	began   time.Time
}

func (s *slowReplays) StartTimeline(_ context.Context, d ports.DataRestore, _ ports.RestoredServer) (ports.StartedTimeline, error) {
	at := time.Since(s.began).Truncate(time.Minute)
	s.mu.Lock()
	s.startAt[d.Name] = append(s.startAt[d.Name], at)
	s.mu.Unlock()
	<-time.After(time.Minute)
	if d.Name == "b" && at == 0 {
		return ports.StartedTimeline{}, &ports.TimelineError{Cause: "out of memory"}
	}
	return ports.StartedTimeline{Number: 2}, nil
}

func TestTheServersOfABatchReplayTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p := withWave()
		for _, b := range w.Kept()["offsite"] {
			for _, name := range waveVolumes {
				if d := b.Source("volume." + name); d != nil {
					d.Databases = []state.Database{{Kind: state.PostgreSQL, Name: name, Directory: ".", Method: state.ByPause}}
				}
			}
		}
		replays := &slowReplays{Process: w.Process(), startAt: map[string][]time.Duration{}, began: time.Now()}
		all := replays.Ports()
		all.Recoverer = replays
		if _, err := apply.Start(t.Context(), all, runtest.Request(p, t.TempDir())); err != nil {
			t.Fatal(err)
		}
		if got, want := fmt.Sprint(replays.startAt), "map[a:[0s] b:[0s 1m0s] c:[0s] d:[2m0s]]"; got != want {
			t.Errorf("the replays began at %s, want %s", got, want)
		}
		isNewTimeline := func(e ports.Event) bool { return strings.Contains(e.Text, "continues on timeline 2") }
		if notes := lists.Count(replays.Events, isNewTimeline); notes != len(waveVolumes) {
			t.Errorf("%d servers are reported on a new timeline, want all", notes)
		}
	})
}
