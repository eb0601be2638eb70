package restore_test

import (
	"context"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// sandbox records each call of a drill, with the containers at that time.
type sandbox struct {
	w     *applytest.World
	calls []string
}

func (s *sandbox) record(call string) { s.calls = append(s.calls, call+": "+containersNow(s.w)) }

func (s *sandbox) HoldClients(context.Context) error { s.record("hold"); return nil }

func (s *sandbox) CheckRows(context.Context) { s.record("check") }

func (s *sandbox) StartClients(context.Context) error {
	s.w.Containers[edge].Running = true
	s.record("start")
	return nil
}

func TestADrillChecksRowsBeforeTheClientsStart(t *testing.T) {
	w, restore := withContainers()
	p, containers := restore.WithRowCheck([]string{"edge", "web"})
	if !slices.Equal(containers, []string{"edge"}) || !restore.Steps[4].Containers[0].Start {
		t.Errorf("the check starts %q, and the plain restore has %+v", containers, restore.Steps[4].Containers)
	}
	q := runtest.Request(p, t.TempDir())
	if _, err, _ := runtest.Start(w.Process(), q); err == nil || w.Calls() > 0 {
		t.Fatalf("without a sandbox the run makes %d calls, and ends with: %v", w.Calls(), err)
	}
	drill := &sandbox{w: w}
	q.Drill = drill
	if _, err, _ := runtest.Start(w.Process(), q); err != nil || len(runtest.RestoreEnds(w)) > 0 {
		t.Fatalf("%v; %q", err, runtest.RestoreEnds(w))
	}
	want := []string{"hold: adminer runs, edge runs", "check: adminer runs, edge-before-20260301T030000Z-aaaaaa, edge, job", "start: " + containersRestored}
	if !slices.Equal(drill.calls, want) {
		t.Errorf("the calls are %q, want %q", drill.calls, want)
	}
}
