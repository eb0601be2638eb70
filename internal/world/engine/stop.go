package engine

import (
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// stopServicePermanently changes a service's spec so that the service permanently has no tasks, and reports whether
// that is a change. A service that is waiting for a restore also gets no tasks when the restore ends.
func stopServicePermanently(spec *swarm.ServiceSpec) bool {
	if m := spec.Mode.Replicated; m != nil {
		scale, waits := spec.Labels[state.ScaleLabel]
		getsTasksAfterRestore := waits && scale != state.ScaleValue(0)
		hasTasks := !resting(spec) || getsTasksAfterRestore
		m.Replicas = new(uint64)
		if waits {
			spec.Labels[state.ScaleLabel] = state.ScaleValue(0)
		}
		return hasTasks
	}
	if spec.Mode.Global == nil || slices.Contains(placedBy(spec), state.UnsatisfiableStopConstraint) {
		return false
	}
	if spec.TaskTemplate.Placement == nil {
		spec.TaskTemplate.Placement = &swarm.Placement{}
	}
	spec.TaskTemplate.Placement.Constraints = append(slices.Clone(placedBy(spec)), state.UnsatisfiableStopConstraint)
	return true
}

// keepStoppedIfAwaitingRestore changes spec, a service's new spec, to keep the service stopped if its current spec shows that
// it is waiting for a restore. When that restore ends, the service gets the scale of the new spec.
func keepStoppedIfAwaitingRestore(spec, current *swarm.ServiceSpec) error {
	restore := current.Labels[state.ScaleWaitsLabel]
	if restore == "" {
		return nil
	}
	if _, err := rest(spec, ""); err != nil {
		return err
	}
	spec.Labels[state.ScaleWaitsLabel] = restore
	return nil
}
