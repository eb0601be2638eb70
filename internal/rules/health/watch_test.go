package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// watched returns the finding at which a wait for db ends, and after how many seconds. Before that second, it goes on.
func watched(from, limit int, at func(second int) (*state.State, Expected)) (f Finding, second int) {
	var w Watch
	for ; second < limit; second++ {
		st, expected := at(second)
		list := w.Judge(st, expected, began.Add(time.Duration(second)*time.Second))
		if f = list[0]; second >= from && HaveNothingToAwait(list) {
			break
		}
	}
	return f, second
}

func awaited(a state.Application) (*state.State, Expected) {
	return observed(a), Expected{Owed: owing(state.Debt{Replicas: 1, AllPlaced: true, Since: began})}
}

func awaitedContainer(s state.ContainerState) (*state.State, Expected) {
	return observed(), Expected{Owed: owing(state.Debt{Node: "m1"}), ContainerStatesByID: map[string]state.ContainerState{"container.db@m1": s}}
}

func TestHowLongAServiceIsWaitedFor(t *testing.T) {
	pending := []state.PlannedTask{{ID: "t1", Slot: 1}}
	for name, c := range map[string]struct {
		service state.Application
		seconds int
		reason  string // "" of a success
	}{
		"it runs":          {state.Application{Tasks: []state.PlannedTask{running}}, 4, ""},
		"it has finished":  {state.Application{Finished: true, LastTaskAt: began}, 0, ""},
		"the run ended it": {state.Application{Finished: true, RestartCondition: "none", LastTaskAt: began.Add(-time.Hour)}, 4, "its task has exited, and its restart condition prevents a restart"},
		"no node fits":     {state.Application{Tasks: pending, Constraints: []string{"node.id==w9"}}, 4, "no active node satisfies node.id==w9"},
		"its node is down": {state.Application{Tasks: pending, Constraints: []string{"node.id==w2"}}, 30, "it is waiting for w2, which is down"},
		"it is starting":   {state.Application{Tasks: []state.PlannedTask{{ID: "t1", Slot: 1, NodeID: "m1"}}}, 60, "its task is still starting"},
	} {
		c.service.Replicas = 1
		f, seconds := watched(0, 60, func(int) (*state.State, Expected) { return awaited(c.service) })
		if seconds != c.seconds || f.Fails() != (c.reason != "") || f.Fails() && f.Reason() != c.reason {
			t.Errorf("%s: after %d s it fails: %v, because %s", name, seconds, f.Fails(), f.Reason())
		}
	}
}

func TestAProgramThatEndsAfterTwoSecondsDoesNotRun(t *testing.T) {
	service := func(failure string) func(int) (*state.State, Expected) {
		return func(second int) (*state.State, Expected) {
			return awaited(state.Application{Replicas: 1, Failure: failure, Tasks: []state.PlannedTask{{ID: fmt.Sprint(second / 7), Slot: 1, NodeID: "m1", Running: second%7 < 2}}})
		}
	}
	for reason, at := range map[string]func(int) (*state.State, Expected){
		"(non-zero exit). To see why: docker service logs db": service("non-zero exit"),
		"keeps exiting (without an error)":                    service(""),
		"status 1": func(second int) (*state.State, Expected) {
			if second%7 < 2 {
				return awaitedContainer(state.ContainerState{Started: fmt.Sprint(second / 7)})
			}
			return awaitedContainer(state.ContainerState{Restarts: true, Problem: "it ends with status 1"})
		},
	} {
		if f, seconds := watched(0, 300, at); !f.Fails() || seconds < 30 || seconds > 60 || !strings.Contains(f.Reason(), reason) {
			t.Errorf("after %d s: %+v, want the reason %q", seconds, f, reason)
		}
	}
}

func TestAProgramGetsMoreTriesOnceAnotherIsUp(t *testing.T) {
	_, seconds := watched(0, 300, func(second int) (*state.State, Expected) {
		st, expected := awaited(state.Application{Replicas: 1, FailedTask: fmt.Sprint(second / 5), Tasks: []state.PlannedTask{{ID: "next", Slot: 1, NodeID: "m1"}}})
		st.Swarm.Applications = append(st.Swarm.Applications, state.Application{Name: "store", Replicas: 1, Tasks: []state.PlannedTask{{ID: "s", Slot: 1, NodeID: "m1", Running: second >= 20}}})
		expected.Debts = append(expected.Debts, state.Debt{Name: "store"})
		return st, expected
	})
	if seconds < 20+30 || seconds == 300 {
		t.Errorf("it is given up after %d s", seconds)
	}
}

func TestAPendingTaskIsReplacedOnceIfANodeFits(t *testing.T) {
	for node, want := range map[string]int{"m1": 1, "w1": 0} {
		st, expected := awaited(state.Application{Replicas: 1, Constraints: []string{"node.id==" + node}, Tasks: []state.PlannedTask{{ID: "t1", Slot: 1}}})
		w, restarts := &Watch{}, 0
		for waited := time.Duration(0); waited < time.Minute; waited += time.Second {
			if w.Judge(st, expected, began.Add(waited)); w.ClaimRestartIfStuck("db", began.Add(waited)) {
				restarts++
				if waited < stuckTaskTimeout {
					t.Errorf("the scheduler has had only %s", waited)
				}
			}
		}
		if restarts != want {
			t.Errorf("on %s the task is replaced %d times", node, restarts)
		}
	}
}

func TestEachReplicaWithANodeHasToRun(t *testing.T) {
	for name, c := range map[string]struct {
		volume string
		second state.PlannedTask
		fails  bool
	}{
		"a replica does not start":           {"kv", state.PlannedTask{ID: "t2", Slot: 2, NodeID: "m1"}, true},
		"there are more replicas than nodes": {"kv", state.PlannedTask{ID: "t2", Slot: 2}, false},
		"a slot has no node":                 {"kv-{{.Task.Slot}}", state.PlannedTask{ID: "t2", Slot: 2}, true},
	} {
		f, _ := watched(0, 60, func(int) (*state.State, Expected) {
			return awaited(state.Application{Replicas: 2, Mounts: []state.DataMount{{Source: c.volume}}, Tasks: []state.PlannedTask{running, c.second}})
		})
		if f.Fails() != c.fails || c.fails && !strings.Contains(f.Reason(), "1 of its 2 tasks") {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func TestAProgramHasToOutlastItsLateCrash(t *testing.T) {
	service := func(crashes bool) func(int) (*state.State, Expected) {
		return func(try int) (*state.State, Expected) {
			a := state.Application{Replicas: 1, Tasks: []state.PlannedTask{{ID: fmt.Sprint(try), Slot: 1, NodeID: "m1", Running: true}}}
			if crashes && try > 0 {
				a.CrashedAt = began.Add(time.Duration(try))
			}
			return awaited(a)
		}
	}
	container := func(cycles bool) func(int) (*state.State, Expected) {
		return func(try int) (*state.State, Expected) {
			return awaitedContainer(state.ContainerState{Started: fmt.Sprint(try), Cycles: cycles && try > 0})
		}
	}
	const life = 10 // seconds
	for name, c := range map[string]struct {
		at     func(try int) (*state.State, Expected)
		ends   int
		runsAt int // the first second after its first end, 0 for never
	}{
		"a service keeps crashing":    {service(true), 99, 0},
		"a service crashes once":      {service(true), 1, 2*life + 4},
		"a service ends with success": {service(false), 99, life + 4},
		"a container keeps crashing":  {container(false), 99, 0},
		"a container cycles":          {container(true), 99, life},
		"a container crashes once":    {container(false), 1, 2*life + 4},
	} {
		f, second := watched(life, 100, func(second int) (*state.State, Expected) { return c.at(min(second/life, c.ends)) })
		if f.Fails() != (c.runsAt == 0) || second == 100 || c.runsAt > 0 && second != c.runsAt {
			t.Errorf("%s: the wait ends at %d, want %d: %+v", name, second, c.runsAt, f)
		}
	}
}

func TestOnlyAServiceThatCanRunIsAboutToStart(t *testing.T) {
	assigned, pending := []state.PlannedTask{{ID: "t1", Slot: 1, NodeID: "m1"}}, []state.PlannedTask{{ID: "t1", Slot: 1}}
	delayed := []state.PlannedTask{{ID: "t1", Slot: 1, NodeID: "m1", IsDelayed: true, HasLongRestartDelay: true}}
	for name, c := range map[string]struct {
		service state.Application
		seconds int
	}{
		"it runs":                {state.Application{Tasks: []state.PlannedTask{running}}, 0},
		"its task is starting":   {state.Application{Tasks: assigned}, 60},
		"a node has just opened": {state.Application{Tasks: pending, Failure: "no suitable node (1 node not available for new tasks)"}, 5},
		"no node has room":       {state.Application{Tasks: pending, Failure: "no suitable node (insufficient resources on 1 node)"}, 0},
		"its node is drained":    {onlyOnW1, 0},
		"its node is down":       {state.Application{Tasks: pending, Constraints: []string{"node.id==w2"}}, 0},
		"its image is missing":   {state.Application{Tasks: assigned, Failure: "No such image: db"}, 0},
		"it keeps exiting":       {crashing(time.Hour, false), 0},
		"its restart is delayed": {state.Application{Tasks: delayed}, 0},
	} {
		c.service.Replicas = 1
		var w Watch
		st, seconds := observed(c.service), 0
		for now := began; seconds < 60 && w.IsAboutToStart(st, w.Judge(st, Expected{}, now)[0], now); seconds++ {
			now = now.Add(time.Second)
		}
		if seconds != c.seconds {
			t.Errorf("%s: it is about to start for %d s, want %d s", name, seconds, c.seconds)
		}
	}
}

func TestATaskOfANewClusterIsConfirmedByStayingUp(t *testing.T) {
	var w Watch
	st := observed(state.Application{Replicas: 1, Tasks: []state.PlannedTask{running}})
	for _, uptime := range []time.Duration{0, minStableUptime} {
		now := began.Add(uptime)
		if got := w.HasUnconfirmedTask(st, w.Judge(st, Expected{}, now)[0], now); got != (uptime == 0) {
			t.Errorf("after %s it is unconfirmed: %t", uptime, got)
		}
	}
}
