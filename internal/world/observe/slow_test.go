package observe

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// TestSlowIsNotGone: a host that has answered is waited for beyond the time in which one that
// says nothing is given up, and somebody is told.
func TestSlowIsNotGone(t *testing.T) {
	for name, answers := range map[string]bool{"answers": true, "says nothing": false} {
		t.Run(name, func(t *testing.T) {
			cfg := declare("m1")
			w := healthyWorld(cfg)
			m := w.machines["m1"]
			m.answers, m.patience = answers, time.Minute
			var told atomic.Bool
			m.connect = func(ctx context.Context) error {
				for !told.Load() { // the login ends once somebody was told
					select {
					case <-ctx.Done():
						return context.Cause(ctx)
					case <-time.After(time.Millisecond):
					}
				}
				return nil
			}
			s, err := read(t.Context(), cfg, w.ports(), Options{HostTimeout: 50 * time.Millisecond,
				Slow: func(node string, patience time.Duration) { told.Store(node == "m1" && patience == time.Minute) }})
			if err != nil {
				t.Fatal(err)
			}
			if looked := s.Host("m1").Looked == state.Present; looked != answers || told.Load() != answers {
				t.Errorf("looked %v, told %v: %+v", looked, told.Load(), s.Host("m1").Problem)
			}
		})
	}
}

// TestWhoRefusesTheLoginIsAlive: no new cluster is made around such a host as if it were gone.
func TestWhoRefusesTheLoginIsAlive(t *testing.T) {
	for kind, alive := range map[error]bool{ssh.ErrAuth: true, ssh.ErrNothingRan: true, ssh.ErrSlow: true, ssh.ErrHostKeyChanged: true, ssh.ErrHostKeyUnknown: true, ssh.ErrUnreachable: false} {
		cfg := declare("m1")
		w := healthyWorld(cfg)
		w.machines["m1"].connect = fails(said(kind, "RQ301"))
		if h := observe(t, cfg, w).Host("m1"); h.Answers != alive {
			t.Errorf("%v: answers %v", kind, h.Answers)
		}
	}
}

// TestTheHelperHasItsTime: where a login has to become root, the helper is put on the host before
// the engine can be asked. A slow line carries it for minutes, and its engine answers all the same.
func TestTheHelperHasItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := declare("m1", "m2")
		w := healthyWorld(cfg)
		for _, m := range w.machines {
			m.line, m.patience = 5*time.Minute, 2*time.Minute
		}
		if s := observe(t, cfg, w); s.Swarm == nil || s.Host("m2").Engine.Answered != state.Present {
			t.Errorf("%+v, %+v", s.SwarmProblem, s.Host("m2").Engine.Problem)
		}
	})
}

// TestSlowEnginesOfAQuorumAreWaitedFor: m3 is gone, and the other two are slow: they may be the
// swarm.
func TestSlowEnginesOfAQuorumAreWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := declare("m1", "m2", "m3")
		w := healthyWorld(cfg)
		w.machines["m3"].connect = hangs
		for _, name := range []string{"m1", "m2"} {
			w.machines[name].engine.onInfo = func(ctx context.Context) error {
				select {
				case <-time.After(4 * time.Second):
					return nil
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			}
		}
		if s := observe(t, cfg, w); s.Swarm == nil {
			t.Errorf("%+v", s.SwarmProblem)
		}
	})
}

// TestASlowEngineTellsWhereItsDataIs: the swarm directory was looked for elsewhere before it
// answered.
func TestASlowEngineTellsWhereItsDataIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := declare("m1")
		w := healthyWorld(cfg)
		m := w.machines["m1"]
		there := m.facts
		there.dataRoot, there.host.SwarmDir.Path = "/data/docker", "/data/docker/swarm"
		m.facts.host.SwarmDir, m.facts.certificate = state.SwarmDir{Presence: state.Absent}, nil
		m.probe = func(_ context.Context, what probe) (facts, error) {
			if what.engineRoot == "/data/docker" {
				return there, nil
			}
			return m.facts, nil
		}
		m.engine.info.DataRoot = "/data/docker"
		m.engine.onInfo = func(ctx context.Context) error {
			select {
			case <-time.After(4 * time.Second):
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		if s := observe(t, cfg, w); !s.Host("m1").SwarmDir.Complete() {
			t.Errorf("%+v", s.Host("m1").SwarmDir)
		}
	})
}

// TestALoadedManagerIsWaitedFor: where no manager has told the swarm, one whose engine takes longer
// than a look at its host is waited for as long as its host is, and somebody is told. A deaf one
// costs a run that time once, and none where the others tell the swarm.
func TestALoadedManagerIsWaitedFor(t *testing.T) {
	slow := func(after time.Duration) func(context.Context) error {
		return func(ctx context.Context) error {
			select {
			case <-time.After(after):
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
	for name, c := range map[string]struct {
		m1, m2, m3 time.Duration // until each engine answers
		first      time.Duration // that the look takes
		second     time.Duration
		seen       bool
	}{
		"all are loaded":              {40 * time.Second, 50 * time.Second, 50 * time.Second, 52 * time.Second, 52 * time.Second, true},
		"one is deaf":                 {0, time.Hour, 0, DefaultHostTimeout, DefaultHostTimeout, true},
		"one is deaf, two are loaded": {time.Hour, 40 * time.Second, 50 * time.Second, 57 * time.Second, 57 * time.Second, true},
		"all are deaf":                {time.Hour, time.Hour, time.Hour, 2*time.Minute + DefaultSilentTimeout, DefaultHostTimeout, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := declare("m1", "m2", "m3")
				w := healthyWorld(cfg)
				for node, after := range map[string]time.Duration{"m1": c.m1, "m2": c.m2, "m3": c.m3} {
					w.machines[node].patience, w.machines[node].engine.onInfo = 2*time.Minute, slow(after)
				}
				var deaf sync.Map
				for _, want := range []time.Duration{c.first, c.second} {
					began := time.Now()
					s, err := read(t.Context(), cfg, w.ports(), Options{Deaf: &deaf})
					if took := time.Since(began); took != want || err != nil || (s.Swarm != nil) != c.seen {
						t.Errorf("took %s, want %s; %+v, %v", took, want, s.SwarmProblem, err)
					}
				}
			})
		})
	}
}

// TestALargeLogOverASlowLine: a raft log is waited for as long as it comes.
func TestALargeLogOverASlowLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := declare("m1")
		w := healthyWorld(cfg)
		leaderless(w)
		w.machines["m1"].log = 10 * time.Minute
		p := w.ports()
		p.survey = func(ctx context.Context, m machine, dir string, _ []byte) (surveyedLog, error) {
			stream, err := m.OpenLive(ctx, dir)
			if err != nil {
				return surveyedLog{}, err
			}
			for err == nil && ctx.Err() == nil {
				_, err = stream.Read(make([]byte, 1))
			}
			return surveyedLog{report: state.RaftReport{Index: 7}}, context.Cause(ctx)
		}
		s, err := read(t.Context(), cfg, p, Options{})
		if d := s.Host("m1").SwarmDir; err != nil || d.Raft == nil {
			t.Errorf("%+v, %v", d.RaftProblem, err)
		}
	})
}

// TestALargeSwarmOverASlowLine: what a manager tells is waited for as long as it comes.
func TestALargeSwarmOverASlowLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := declare("m1", "m2")
		w := healthyWorld(cfg)
		for _, m := range w.machines {
			m.engine.arrives = time.Minute
		}
		if s := observe(t, cfg, w); s.Swarm == nil {
			t.Errorf("%+v", s.SwarmProblem)
		}
	})
}
