package scaling

import (
	"errors"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// TestQuiesced: a service is at rest once no task can write, and one that somebody has given
// tasks again is told apart from one whose tasks are still to end.
func TestQuiesced(t *testing.T) {
	at := func(scale string, back bool) state.ServiceScale {
		return state.ServiceScale{Name: "web", Scale: scale, ScaledBack: back}
	}
	for name, test := range map[string]struct {
		standing engine.Standing
		done     bool
		seen     string
		awake    bool
	}{
		"tasks that end":        {engine.Standing{ServiceScale: at("3", false), Alive: 2}, false, "web has tasks that have not ended: 2", false},
		"none left":             {engine.Standing{ServiceScale: at("3", false)}, true, "", false},
		"some on a dead node":   {engine.Standing{ServiceScale: at("3", false), Gone: []string{"w2", "w3"}}, true, "the swarm sees w2 and w3 as down, so the tasks of web there are not waited for", false},
		"scaled up by somebody": {engine.Standing{ServiceScale: at("3", true), Alive: 2}, false, "", true},
		"deployed by somebody":  {engine.Standing{ServiceScale: at("", false), Alive: 2}, false, "", true},
	} {
		done, seen, err := checkQuiesced(test.standing)
		var awake *ports.NotAtRestError
		if done != test.done || seen != test.seen || errors.As(err, &awake) != test.awake {
			t.Errorf("%s: %v, %q, %v", name, done, seen, err)
		}
	}
}

// TestResumed: a service is waited for until it has all tasks that a node can have.
func TestResumed(t *testing.T) {
	back, runs := state.ServiceScale{Name: "web"}, state.PlannedTask{Slot: 1, NodeID: "m1", Running: true}
	begins, pending := []state.PlannedTask{runs, {Slot: 2, NodeID: "m1"}}, []state.PlannedTask{runs, {Slot: 2}}
	for name, test := range map[string]struct {
		scale   state.ServiceScale
		service state.Application
		done    bool
		seen    string
	}{
		"all run":               {back, state.Application{Replicas: 1, Tasks: begins[:1]}, true, ""},
		"one begins":            {back, state.Application{Replicas: 2, Tasks: begins}, false, "web runs 1 of 2 tasks"},
		"no node for one":       {back, state.Application{Replicas: 2, Tasks: pending, Failure: "no suitable node (max replicas per node limit exceed)"}, true, "web runs 1 of 2 tasks: the swarm reports no suitable node (max replicas per node limit exceed)"},
		"its node is down":      {state.ServiceScale{Name: "web", Home: "m2"}, state.Application{Replicas: 1, Tasks: pending[1:], Constraints: state.WithHome(nil, "m2"), Failure: "no suitable node"}, false, "web runs 0 of 1 tasks: it is waiting for m2, which is down"},
		"one prepares and ends": {back, state.Application{Replicas: 1, Finished: true}, true, ""},
		"an update stopped":     {back, state.Application{Replicas: 2, Tasks: begins, Update: "paused"}, true, "web runs 1 of 2 tasks"},
		"at rest still":         {state.ServiceScale{Name: "web", Scale: "3"}, state.Application{}, false, "web runs 0 of 0 tasks: an interrupted run has left it at 0 replicas"},
		"scaled up by a deploy": {state.ServiceScale{Name: "web", Scale: "3", ScaledBack: true}, state.Application{Replicas: 1, Tasks: begins[:1]}, true, ""},
	} {
		test.service.Name, test.service.Mode = "web", state.ModeReplicated
		swarm := &state.Swarm{Services: []state.ServiceScale{test.scale}, Applications: []state.Application{test.service}, Nodes: []state.SwarmNode{{ID: "m1", Status: "ready"}}}
		if test.scale.Home != "" {
			swarm.Nodes = append(swarm.Nodes, state.SwarmNode{ID: "m2", Status: "down"})
		}
		if done, seen := checkResumed(engine.Standing{ServiceScale: test.scale, Observed: &state.State{Swarm: swarm}}); done != test.done || seen != test.seen {
			t.Errorf("%s: %v, %q", name, done, seen)
		}
	}
}
