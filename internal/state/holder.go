package state

import "slices"

// Holder names the owner of holders, which are idle containers that protect volumes and images from a prune.
// One field is set.
type Holder struct {
	Service string // the name of a stopped service
	Restore string // the ID of a restore, a recovery or a move
	// StoppedService and StoppedContainer name a workload that a run has left stopped for good.
	StoppedService, StoppedContainer string
}

// KeepsStopped reports whether the swarm records that a service, or the workloads of a restore, are to stay stopped.
// The old swarm of a finished move stays stopped for a return.
func (s *Swarm) KeepsStopped(h Holder) bool {
	if h.Service != "" {
		service := s.Service(h.Service)
		return service != nil && service.Scale != "" && !service.ScaledBack
	}
	if h.StoppedService != "" {
		a := s.Application(h.StoppedService)
		return a != nil && (a.Mode == ModeReplicated && a.Replicas == 0 || slices.Contains(a.Constraints, StoppedConstraint))
	}
	if h.StoppedContainer != "" { // only its engine knows
		return false
	}
	isPending := slices.ContainsFunc(s.Restores, func(r RestoreRecord) bool { return r.ID == h.Restore })
	return isPending || s.Move.HasLeft() && s.Move.ID == h.Restore
}
