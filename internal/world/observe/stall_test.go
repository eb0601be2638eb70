package observe

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// TestOnlyASwarmThatCommitsNothingIsStalled has three managers, of which m1 leads with a log that ends at entry 900.
func TestOnlyASwarmThatCommitsNothingIsStalled(t *testing.T) {
	type readings []state.RaftReport // the last one repeats; none: the log can't be read
	at := func(indexes ...uint64) (list readings) {
		for _, index := range indexes {
			list = append(list, state.RaftReport{Index: index, VotedTerm: 2})
		}
		return list
	}
	for name, c := range map[string]struct {
		m2, m3          readings
		inStep, commits bool // by the files' times; by the leader's objects
		stalled         bool
	}{
		"no follower gets the snapshot":    {m2: at(0), m3: at(0), stalled: true},
		"no follower gets the last entry":  {m2: at(899), m3: at(899), stalled: true},
		"the quorum does without one":      {m2: at(0), m3: at(900)},
		"busy":                             {m2: at(910), m3: at(905)},
		"a follower catches up":            {m2: at(0), m3: at(100, 300)},
		"a log can't be read":              {m2: at(0)},
		"another one was elected":          {m2: at(0), m3: readings{{Index: 899, VotedTerm: 3}}},
		"it commits, whatever disks say":   {m2: at(5), m3: at(5), commits: true},
		"without a hint no log is touched": {m2: at(0), m3: at(0), inStep: true},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := declare("m1", "m2", "m3")
			w := healthyWorld(cfg)
			for name, m := range w.machines {
				m.facts.host.SwarmDir.RaftChangedAt = observedAt
				if name != "m1" && !c.inStep {
					m.facts.host.SwarmDir.RaftChangedAt = observedAt.Add(-time.Minute)
				}
				if m.engine.swarm.VersionIndex = 899; c.commits {
					m.engine.swarm.VersionIndex = 901
				}
			}
			var mu sync.Mutex
			logs := map[string]readings{"m1": at(900), "m2": c.m2, "m3": c.m3}
			p := w.ports()
			p.survey = func(_ context.Context, m machine, _ string, _ []byte) (surveyedLog, error) {
				mu.Lock()
				defer mu.Unlock()
				name := m.(heardMachine).machine.(*fakeMachine).name
				if c.inStep {
					t.Errorf("the log of %s is read", name)
				}
				list := logs[name]
				if len(list) == 0 {
					return surveyedLog{}, errors.New("no room")
				}
				logs[name] = list[min(1, len(list)-1):]
				return surveyedLog{report: list[0]}, nil
			}
			s, err := read(t.Context(), cfg, p, Options{StallTime: time.Millisecond})
			if err != nil {
				t.Fatal(err)
			}
			if (s.Stall != nil) != c.stalled || (s.Swarm == nil) != c.stalled || (s.Host("m1").SwarmDir.Raft != nil) != c.stalled {
				t.Errorf("stall %+v, problem %+v, the leader's log %+v", s.Stall, s.SwarmProblem, s.Host("m1").SwarmDir.Raft)
			}
		})
	}
}
