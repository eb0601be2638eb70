package state

import "slices"

// PlaceholderContainerOwner identifies on whose behalf requeen runs holder containers, which are idle containers that
// keep docker prune from deleting volumes and images. Exactly one field is set.
type PlaceholderContainerOwner struct {
	TemporarilyStoppedService string // the name of a service that a run has stopped temporarily
	RestoreID                 string // the ID of a restore, a recovery or a move
	// PermanentlyStoppedService and PermanentlyStoppedContainer are the name of a service or container that a run has
	// stopped permanently.
	PermanentlyStoppedService, PermanentlyStoppedContainer string
}

// RecordsOwnerAsStopped reports whether the swarm still records that the service or the restore's workloads that h identifies
// must stay stopped. The old swarm of a finished move stays stopped, so that the move can be undone.
func (s *Swarm) RecordsOwnerAsStopped(h PlaceholderContainerOwner) bool {
	if h.TemporarilyStoppedService != "" {
		service := s.Service(h.TemporarilyStoppedService)
		return service != nil && service.Scale != "" && !service.ScaledBack
	}
	if h.PermanentlyStoppedService != "" {
		a := s.Application(h.PermanentlyStoppedService)
		if a == nil {
			return false
		}
		isScaledToZero := a.Mode == ModeReplicated && a.Replicas == 0
		return isScaledToZero || slices.Contains(a.Constraints, UnsatisfiableStopConstraint)
	}
	if h.PermanentlyStoppedContainer != "" { // only the container's Docker daemon knows its state
		return false
	}
	if slices.ContainsFunc(s.Restores, func(r RestoreRecord) bool { return r.ID == h.RestoreID }) {
		return true
	}
	return s.Move.HasLeft() && s.Move.ID == h.RestoreID
}
