package shape_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestThePlanAfterAKilledRunRestoresUpdateSettings(t *testing.T) {
	for update, want := range map[swarm.UpdateState]bool{swarm.UpdateStateCompleted: true, swarm.UpdateStateUpdating: false} {
		w := recordedOnW1(t)
		w.services[0].Spec.Labels = map[string]string{state.StopFirstOverrideLabel: "order=start-first"}
		w.services[0].UpdateStatus = &swarm.UpdateStatus{State: update}
		restores := func(s document.Step) bool {
			return s.Kind == document.Resume && strings.Contains(s.Reason, "own update settings")
		}
		if got := slices.ContainsFunc(w.plan().Steps, restores); got != want {
			t.Errorf("%s: the plan has the step: %v", update, got)
		}
	}
}
