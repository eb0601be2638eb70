package simulation

import (
	"fmt"

	"github.com/requeen/requeen/plan/document"
)

// maintenance simulates a step of a reboot or an upgrade. It returns an error if two nodes would be in maintenance at
// once, or if the step would lose a quorum that the other managers could keep.
func (s *Simulation) maintenance(step document.Step) error {
	if step.Kind == document.Preflight {
		return nil
	}
	if s.nodeInMaintenance != "" && s.nodeInMaintenance != step.Node {
		return fmt.Errorf("step %d: %s is maintained while %s is", step.ID, step.Node, s.nodeInMaintenance)
	}
	s.nodeInMaintenance = step.Node
	switch id := step.NodeID; {
	case step.Kind == document.LeaveMaintenance:
		s.nodeInMaintenance = ""
	case !s.Votes(id):
	case step.Kind.Effect() == document.EngineStops:
		s.up[id], s.leader[id], s.stopped[id] = false, false, step.ID
		if m := s.Margin(); m.Spare < 0 && m.Up < m.Managers-1 {
			return fmt.Errorf("step %d: %s restarts while another manager is down", step.ID, step.Node)
		}
	case step.Kind == document.Unlock, step.Kind == document.Start && !s.locks[id]:
		s.up[id] = true
		delete(s.stopped, id)
	}
	return nil
}
