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
	// InterruptedContainer is the name of a container that goes down with its Docker daemon, and is to run again.
	InterruptedContainer string
	// AbandonedMoveID is the ID of a move whose applications have run on this node, and have returned to their old ones.
	AbandonedMoveID string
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
	if h.RestoreID == "" { // only the holder's Docker daemon knows whether it is needed
		return false
	}
	if slices.ContainsFunc(s.Restores, func(r RestoreRecord) bool { return r.ID == h.RestoreID }) {
		return true
	}
	return s.Move.HasLeft() && s.Move.ID == h.RestoreID
}

// NodeNeedsHolder reports whether a workload's holder must stay on a node, even if the workload runs all the tasks that
// it can. That is so during the node's maintenance, and while a service that has left the node waits for its data there.
func (s *State) NodeNeedsHolder(node string, h PlaceholderContainerOwner) bool {
	if current := s.NodeInMaintenance(); current != nil && current.Name == node {
		return h.RestoreID == ""
	}
	host := s.Host(node)
	if s.Swarm == nil || host == nil {
		return false
	}
	a := s.Swarm.Application(h.TemporarilyStoppedService)
	entry := slices.IndexFunc(s.Swarm.Nodes, func(n SwarmNode) bool { return host.IsNode(n.ID) })
	isHere := func(home HomeHost) bool { return home.Name == node }
	switch {
	case a == nil || entry < 0:
		return false
	case slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool { return t.Running && host.IsNode(t.NodeID) }):
		return false
	case slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool { return t.NodeID == "" }):
		return true
	case s.Swarm.Nodes[entry].TakesTasks() || !a.HasVolume():
		return false
	}
	return a.Mode == ModeGlobal || slices.ContainsFunc(s.Swarm.Homes, func(home DataHome) bool {
		return home.Service == a.Name && slices.ContainsFunc(home.Hosts, isHere)
	})
}

// HasVolume reports whether the service mounts a named volume.
func (a *Application) HasVolume() bool {
	return slices.ContainsFunc(a.Mounts, func(m DataMount) bool { return m.Type == MountVolume })
}

// ServicesWithVolumesOn returns the services that mount a named volume and run a task on a node.
func (s *Swarm) ServicesWithVolumesOn(nodeID string) (names []string) {
	for i := range s.Applications {
		a := &s.Applications[i]
		if a.HasVolume() && slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool { return t.Running && t.NodeID == nodeID }) {
			names = append(names, a.Name)
		}
	}
	return names
}
