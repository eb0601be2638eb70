package operation

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/plan/document"
)

// aRestore is a cut run of a plan that replaces a directory in its third step.
func aRestore(id string, intended ...int) abandonedRun {
	return abandonedRun{InterruptedRun: workspace.InterruptedRun{Journal: apply.Journal{BeganAt: time.Date(2025, 3, 10, 3, 0, 0, 0, time.UTC), Intended: intended},
		Plan: &document.Plan{Summary: "1 recovery", Recovery: &document.Recovery{ID: id, Rung: document.RungRestore}, Hazards: []document.Hazard{{Code: "RQ125", Step: 3}},
			Steps: []document.Step{{ID: 1, Kind: document.Prepare, Recovery: id}, {ID: 2, Kind: document.Hold, Recovery: id}, {ID: 3, Kind: document.Restore, Recovery: id, Risk: document.Destructive}}}}}
}

// TestUnwanted: journals and hosts tell of one recovery once, and what has gone too far is
// named with the reason.
func TestUnwanted(t *testing.T) {
	left := []cluster.LeftRecovery{{ID: "a", Nodes: []string{"m1"}}, {ID: "b", Nodes: []string{"m2"}, Stuck: "It has set aside what m2 held"},
		{ID: "c", Nodes: []string{"m3"}, Held: []string{"m3"}, Unseen: "m1 can't be looked at"}, {ID: "d", Nodes: []string{"m3"}}}
	u, err := findAbandonable([]abandonedRun{aRestore("a", 1, 2), aRestore("e", 1, 2, 3)}, left)
	if err != nil || len(u.runs) != 1 || u.runs[0].Plan.Recovery.ID != "a" || len(u.recoveries) != 1 || u.recoveries[0].ID != "d" {
		t.Fatalf("%+v, %v", u, err)
	}
	for i, want := range []string{"started to replace", "set aside what m2 held", "on the machine where it was started"} {
		if len(u.obstacles) != 3 || !strings.Contains(u.obstacles[i], want) {
			t.Errorf("%q does not say %q", u.obstacles, want)
		}
	}
	stands := aRestore("b", 1, 2, 3)
	stands.oldSwarmRuns = true
	if u, _ := findAbandonable([]abandonedRun{stands}, left[1:2]); len(u.runs) != 1 || len(u.obstacles) > 0 {
		t.Errorf("the swarm that it was to replace answers, and it can't be given up: %+v", u)
	}
	running := aRestore("a", 1)
	running.Running = true
	var busy *journal.BusyError
	if _, err := findAbandonable([]abandonedRun{running}, nil); !errors.As(err, &busy) {
		t.Errorf("a run that is at work: %v", err)
	}
	unseen := []cluster.LeftRecovery{{ID: "a", Held: []string{"m1"}, Unseen: "m2 can't be looked at"}}
	if u, _ := findAbandonable([]abandonedRun{aRestore("a", 1, 2)}, unseen); len(u.runs) != 1 {
		t.Error("the journal tells that nothing was replaced, and is not believed")
	}
}
