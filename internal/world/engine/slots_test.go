package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func tasksOn(nodes ...string) answer {
	var tasks []string
	for _, node := range nodes {
		tasks = append(tasks, fmt.Sprintf(`{"NodeID": %q, "DesiredState": "running", "Status": {"State": "running"}}`, node))
	}
	return answer{body: "[" + strings.Join(tasks, ",") + "]"}
}

// TestAnInterruptedPlacementOfSlotsEndsAtTheWholeScale ends the first run while the second slot has no node yet.
func TestAnInterruptedPlacementOfSlotsEndsAtTheWholeScale(t *testing.T) {
	l := livingOf(t, databaseService(`"Replicated": {"Replicas": 3}`, `"Placement": {},`))
	const ready = `"Status": {"State": "ready"}, "Spec": {"Availability": "active"}`
	l.answers["GET /tasks"] = tasksOn("m3", "m1", "m2")
	l.answers["GET /nodes"] = answer{body: `[{"ID": "m1", ` + ready + `}, {"ID": "m2", ` + ready + `}, {"ID": "m3", ` + ready + `}]`}
	c := l.client()
	if _, err := c.QuiesceService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	l.answers["GET /tasks"] = tasksOn("m3")
	interrupted, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if c.StartReplicasOnDataNodes(interrupted, "web", "", []state.Home{"m3", "m1", "m2"}) == nil {
		t.Fatal("the second slot has no node, and the third has started")
	}
	last := l.specs[len(l.specs)-1]
	if have, want := constraintsOf(last), state.WithoutNodes(nil, []string{"m2"}); at(last, "Mode.Replicated.Replicas") != 2.0 || !slices.Equal(have, want) {
		t.Errorf("two slots are to run with %v: %v", want, last)
	}
	if s, err := c.ServiceScale(t.Context(), "web"); err != nil || s.ScaledBack || s.Scale != "3" {
		t.Errorf("the next plan has to find it: %+v, %v", s, err)
	}
	if scale, err := c.QuiesceService(t.Context(), "web", ""); err != nil || scale != "3" {
		t.Errorf("another stop records the scale %s: %v", scale, err)
	}
	if err := c.ResumeService(t.Context(), "web", ""); err != nil {
		t.Fatal(err)
	}
	if last = l.specs[len(l.specs)-1]; at(last, "Mode.Replicated.Replicas") != 3.0 || constraintsOf(last) != nil {
		t.Errorf("it is not what it was: %v", last)
	}
}
