package apply

import (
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
		w := &serviceWatch{name: "db", plannedAt: began}
		var waited time.Duration
		for ; waited < limit; waited += time.Second {
			if w.observe(st, began.Add(waited)); w.runs || w.isHopeless(began.Add(waited)) {
				break
			}
		}
		if waited != c.waits || w.runs != (c.reason == "") || !w.runs && w.reason != c.reason {
			t.Errorf("%s: after %s it is a success: %v, because %s", name, waited, w.runs, w.reason)
		}
	}
}
