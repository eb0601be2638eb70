package engine

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// stop takes the tasks of a service away for good, and reports whether that is a change. One that waits for a restore
// gets none at its end.
func stop(spec *swarm.ServiceSpec) bool {
	if m := spec.Mode.Replicated; m != nil {
		scale, waits := spec.Labels[state.ScaleLabel]
		hasTasks := !resting(spec) || waits && scale != state.ScaleValue(0)
		if m.Replicas = new(uint64); waits {
			spec.Labels[state.ScaleLabel] = state.ScaleValue(0)
		}
		return hasTasks
	}
	if spec.Mode.Global == nil || slices.Contains(placedBy(spec), state.StoppedConstraint) {
		return false
	}
	if spec.TaskTemplate.Placement == nil {
		spec.TaskTemplate.Placement = &swarm.Placement{}
	}
	spec.TaskTemplate.Placement.Constraints = append(slices.Clone(placedBy(spec)), state.StoppedConstraint)
	return true
}

// keepWaiting keeps the tasks away from a service that gets another spec while it waits for a restore. The end of that
// restore gives it the scale of the new spec.
func keepWaiting(spec, now *swarm.ServiceSpec) error {
	restore := now.Labels[state.ScaleWaitsLabel]
	if restore == "" {
		return nil
	}
	if _, err := rest(spec, ""); err != nil {
		return err
	}
	spec.Labels[state.ScaleWaitsLabel] = restore
	return nil
}
