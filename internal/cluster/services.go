package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// ServicesLeftStopped returns the services that a run has left without tasks, and that wait for no data.
func ServicesLeftStopped(st *state.State) []string {
	return servicesMatching(st, func(s state.ServiceScale) bool {
		return s.Scale != "" && !s.ScaledBack || s.FormerScale != ""
	})
}

// ServicesWithStopTraces returns the services that have their tasks again, but whose specs still show that a run had
// stopped them, so that docker service rollback would stop them again. Overridden update settings count once the update
// is over.
func (w *Workloads) ServicesWithStopTraces() []string {
	return servicesMatching(w.Observed, func(s state.ServiceScale) bool {
		a := w.ServiceByName(s.Name)
		hasNeedlessOverride := s.HasUpdateOverride && s.Scale == "" && a != nil && a.HasSettled()
		return (s.ScaledBack || s.FormerAtRest || hasNeedlessOverride) && !isPinnedToUnavailableNode(w.Observed, &s)
	})
}

// isPinnedToUnavailableNode reports whether a service is constrained to a node that takes no tasks, or that the swarm
// does not have.
func isPinnedToUnavailableNode(st *state.State, s *state.ServiceScale) bool {
	return s.Home != "" && !slices.ContainsFunc(st.Swarm.Nodes, func(n state.SwarmNode) bool {
		return s.Home.Is(&n) && n.Ready() && n.TakesTasks()
	})
}

func servicesMatching(st *state.State, are func(state.ServiceScale) bool) []string {
	if st.Swarm == nil {
		return nil
	}
	var names, waiting []string
	for _, r := range PendingRestores(st) {
		waiting = append(waiting, r.Waiting...)
	}
	for _, s := range st.Swarm.Services {
		if are(s) && s.Waits == "" && !slices.Contains(waiting, s.Name) { // the end of its restore lets it go
			names = append(names, s.Name)
		}
	}
	return names
}

// WaitsForHome reports whether a service has its scale but no task, because the node to which it is tied takes none.
func WaitsForHome(st *state.State, name string) bool {
	s := st.Swarm.Service(name)
	return s != nil && s.ScaledBack && len(s.RunsOn) == 0 && isPinnedToUnavailableNode(st, s)
}
