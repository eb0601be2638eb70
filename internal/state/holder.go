package state

import "slices"

// HolderOwner identifies on whose behalf requeen runs holder containers, which are idle containers that keep docker prune
// from deleting volumes and images. Exactly one field is set.
type HolderOwner struct {
	Service string // the name of a service that a run has stopped temporarily
	Restore string // the ID of a restore, a recovery or a move
	// StoppedService and StoppedContainer are the name of a service or container that a run has stopped permanently.
	StoppedService, StoppedContainer string
}

// KeepsStopped reports whether the swarm still records that the service or the restore's workloads that h identifies
// must stay stopped. The old swarm of a finished move stays stopped, so that the move can be undone.
func (s *Swarm) KeepsStopped(h HolderOwner) bool {
	if h.Service != "" {
		service := s.Service(h.Service)
		return service != nil && service.Scale != "" && !service.ScaledBack
	}
	if h.StoppedService != "" {
		a := s.Application(h.StoppedService)
		if a == nil {
			return false
		}
		isScaledToZero := a.Mode == ModeReplicated && a.Replicas == 0
		return isScaledToZero || slices.Contains(a.Constraints, StoppedConstraint)
	}
	if h.StoppedContainer != "" { // only the container's Docker daemon knows its state
		return false
	}
	if slices.ContainsFunc(s.Restores, func(r RestoreRecord) bool { return r.ID == h.Restore }) {
		return true
	}
	return s.Move.HasLeft() && s.Move.ID == h.Restore
}
