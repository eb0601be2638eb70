package observe

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

func TestWorkerEngineInfoIsReusedOnlyWhileItHolds(t *testing.T) {
	const cached, current = "28.5.2", "29.0.0"
	for _, c := range []struct {
		name, node  string
		allow       func(context.Context) context.Context
		change      func(*fakeMachine)
		wantVersion string
	}{
		{"in a run that changes no host", "w1", host.WithCachedWorkerProbes, func(*fakeMachine) {}, cached},
		{"in another run", "w1", host.WithCachedProbes, func(*fakeMachine) {}, current},
		{"of a manager", "m1", host.WithCachedWorkerProbes, func(*fakeMachine) {}, current},
		{"after a new probe", "w1", host.WithCachedWorkerProbes, func(m *fakeMachine) {
			m.facts.probedAt = observedAt.Add(time.Minute)
		}, current},
		{"after the worker has left", "w1", host.WithCachedWorkerProbes, func(m *fakeMachine) {
			m.engine.info.LocalNodeState = "inactive"
		}, current},
		{"after the engine has stopped", "w1", host.WithCachedWorkerProbes, func(m *fakeMachine) {
			m.dial = errors.New("the socket refuses")
		}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := declare("m1", "w1")
			w, options := healthyWorld(cfg), Options{WorkerEngines: new(WorkerEngineCache)}
			readEngine := func(ctx context.Context) state.Engine {
				s, err := read(ctx, cfg, w.ports(), options)
				if err != nil {
					t.Fatal(err)
				}
				return s.Host(c.node).Engine
			}
			m := w.machines[c.node]
			m.facts.probedAt = observedAt
			readEngine(t.Context())
			m.engine.info.Version = current
			c.change(m)
			got := readEngine(c.allow(t.Context()))
			if hasAnswered := got.Answered == state.Present; got.Version != c.wantVersion || hasAnswered != (c.wantVersion != "") {
				t.Errorf("got %+v, want the version %q", got, c.wantVersion)
			}
		})
	}
}
