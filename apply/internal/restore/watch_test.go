package restore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestHowLongAServiceIsWaitedFor(t *testing.T) {
	pending := []state.PlannedTask{{ID: "t1", Slot: 1}}
	nodes := []state.SwarmNode{{ID: "m1", Role: state.RoleManager, Status: "ready"}, {ID: "w1", Role: state.RoleWorker, Status: "down"}}
	const limit = time.Minute
	began := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		service state.Application
		waits   time.Duration
		reason  string // "" of a success
	}{
		"it has finished": {service: state.Application{Finished: true, LastTaskAt: began}},
		"the run ended it": {state.Application{Finished: true, LastTaskAt: began.Add(-time.Hour)}, 0,
			"its task has ended, and its restart condition starts no other. To start one: docker service update --force db"},
		"no node fits":     {state.Application{Tasks: pending, Constraints: []string{"node.id==w2"}}, steadyTime, "no node that takes tasks fulfils node.id==w2"},
		"its node is down": {state.Application{Tasks: pending, Constraints: []string{"node.id==w1"}}, unplacedTime, "no node that takes tasks fulfils node.id==w1"},
		"it is starting":   {state.Application{Tasks: pending, Constraints: []string{"node.id==m1"}}, limit, "its task is still starting, or its node is down"},
	} {
		c.service.Name, c.service.Mode, c.service.Replicas = "db", state.ModeReplicated, 1
		st := &state.State{Swarm: &state.Swarm{Nodes: nodes, Applications: []state.Application{c.service}}}
		w := &Watch{Name: "db", PlannedAt: began}
		var waited time.Duration
		for ; waited < limit; waited += time.Second {
			if w.ObserveService(st, began.Add(waited)); w.Runs || w.IsHopeless(began.Add(waited)) {
				break
			}
		}
		if waited != c.waits || w.Runs != (c.reason == "") || !w.Runs && w.Reason != c.reason {
			t.Errorf("%s: after %s it is a success: %v, because %s", name, waited, w.Runs, w.Reason)
		}
	}
}

func TestAProgramThatEndsAfterTwoSecondsDoesNotRun(t *testing.T) {
	began := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	service := func(failure string) func(*Watch, int, bool, time.Time) {
		return func(w *Watch, start int, isUp bool, now time.Time) {
			a := state.Application{Name: "db", Replicas: 1, Failure: failure, Tasks: []state.PlannedTask{{ID: fmt.Sprint(start), NodeID: "m1", Running: isUp}}}
			w.ObserveService(&state.State{Swarm: &state.Swarm{Nodes: []state.SwarmNode{{ID: "m1", Status: "ready"}}, Applications: []state.Application{a}}}, now)
		}
	}
	for reason, observe := range map[string]func(w *Watch, start int, isUp bool, now time.Time){
		"(non-zero exit). To see why: docker service logs db": service("non-zero exit"),
		"ends again and again (without an error)":             service(""),
		"status 1": func(w *Watch, start int, isUp bool, now time.Time) {
			s := state.ContainerState{Restarts: true, Problem: "it ends with status 1"}
			if isUp {
				s = state.ContainerState{Started: fmt.Sprint(start)}
			}
			w.ObserveContainer(s, false, now)
		},
	} {
		w, now := &Watch{Name: "db"}, began
		for second := 0; second < 300 && !w.Runs && !w.IsHopeless(now); second++ {
			now = began.Add(time.Duration(second) * time.Second)
			observe(w, second/7, second%7 < 2, now)
		}
		if waited := now.Sub(began); w.Runs || waited < crashTime || waited > time.Minute || !strings.Contains(w.Reason, reason) {
			t.Errorf("after %s: %+v, want the reason %q", waited, w, reason)
		}
		if w.ForgetCrashes(); w.IsHopeless(now) {
			t.Errorf("%s: it gets no further try once its database is up", reason)
		}
	}
}

func TestAPendingTaskIsReplacedOnceIfANodeFits(t *testing.T) {
	began := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for availability, want := range map[string]int{"active": 1, "drain": 0} {
		st := &state.State{Swarm: &state.Swarm{Nodes: []state.SwarmNode{{ID: "w1", Status: "ready", Availability: availability}},
			Applications: []state.Application{{Name: "db", Mode: state.ModeReplicated, Replicas: 1, Tasks: []state.PlannedTask{{ID: "t1", Slot: 1}}}}}}
		w, restarts := &Watch{Name: "db"}, 0
		for waited := time.Duration(0); waited < time.Minute; waited += time.Second {
			if w.ObserveService(st, began.Add(waited)); w.NeedsRestart(began.Add(waited)) {
				restarts++
				if waited < stuckTime {
					t.Errorf("the scheduler has had only %s", waited)
				}
			}
		}
		if restarts != want {
			t.Errorf("with a node that is %s, the task is replaced %d times", availability, restarts)
		}
	}
}

func TestEachReplicaWithDataHasToRun(t *testing.T) {
	began := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	crashing, pending := state.PlannedTask{ID: "t2", Slot: 2, NodeID: "m1"}, state.PlannedTask{ID: "t2", Slot: 2}
	for name, c := range map[string]struct {
		mounts []state.DataMount
		second state.PlannedTask
		runs   bool
	}{
		"without data, one task serves":      {nil, crashing, true},
		"a replica with a volume crashes":    {[]state.DataMount{{Source: "kv"}}, crashing, false},
		"there are more replicas than nodes": {[]state.DataMount{{Source: "kv"}}, pending, true},
		"a slot has no node":                 {[]state.DataMount{{Source: "kv-{{.Task.Slot}}"}}, pending, false},
	} {
		a := state.Application{Name: "kv", Mode: state.ModeReplicated, Replicas: 2, Mounts: c.mounts, Tasks: []state.PlannedTask{{ID: "t1", Slot: 1, NodeID: "m1", Running: true}, c.second}}
		st := &state.State{Swarm: &state.Swarm{Nodes: []state.SwarmNode{{ID: "m1", Status: "ready"}}, Applications: []state.Application{a}}}
		w := &Watch{Name: "kv"}
		w.ObserveService(st, began)
		if w.ObserveService(st, began.Add(steadyTime)); w.Runs != c.runs || !c.runs && !strings.Contains(w.Reason, "1 of its 2 tasks") {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func TestAProgramHasToOutlastItsLateCrash(t *testing.T) {
	began := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	service := func(crashes bool) func(*Watch, int, time.Time) {
		return func(w *Watch, try int, now time.Time) {
			a := state.Application{Name: "db", Replicas: 1, Tasks: []state.PlannedTask{{ID: fmt.Sprint(try), NodeID: "m1", Running: true}}}
			if crashes && try > 0 {
				a.CrashedAt = began.Add(time.Duration(try))
			}
			w.ObserveService(&state.State{Swarm: &state.Swarm{Nodes: []state.SwarmNode{{ID: "m1", Status: "ready"}}, Applications: []state.Application{a}}}, now)
		}
	}
	container := func(w *Watch, try int, now time.Time) {
		w.ObserveContainer(state.ContainerState{Started: fmt.Sprint(try)}, false, now)
	}
	cycling := func(w *Watch, try int, now time.Time) {
		w.ObserveContainer(state.ContainerState{Started: fmt.Sprint(try), Cycles: try > 0}, false, now)
	}
	const life = 10 // seconds
	for name, c := range map[string]struct {
		observe func(w *Watch, try int, now time.Time)
		ends    int
		runsAt  int // the first second after its first end, 0 for never
	}{
		"a service keeps crashing":    {service(true), 99, 0},
		"a service crashes once":      {service(true), 1, 2*life + 4},
		"a service ends with success": {service(false), 99, life + 4},
		"a container keeps crashing":  {container, 99, 0},
		"a container cycles":          {cycling, 99, life},
		"a container crashes once":    {container, 1, 2*life + 4},
	} {
		w, runsAt, now := &Watch{Name: "db"}, 0, began
		for second := 0; second < 100 && runsAt == 0; second++ {
			now = began.Add(time.Duration(second) * time.Second)
			if c.observe(w, min(second/life, c.ends), now); w.Runs && second >= life {
				runsAt = second
			}
		}
		if runsAt != c.runsAt || runsAt == 0 && !w.IsHopeless(now) {
			t.Errorf("%s: it runs at %d, want %d: %+v", name, runsAt, c.runsAt, w)
		}
	}
}
