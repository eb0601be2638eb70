package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// AtRest are the services that a run has left without tasks, and that wait for no data.
func (c *Cluster) AtRest() []string {
	return c.servicesThat(func(s state.ServiceScale) bool { return s.Scale != "" && !s.ScaledBack || s.FormerScale != "" })
}

// RestTraces are the services that have their tasks, and are not rid of every trace of a
// rest: docker service rollback would bring it back. Overridden update settings count once the update is over.
func (c *Cluster) RestTraces() []string {
	return c.servicesThat(func(s state.ServiceScale) bool {
		a := c.Application(s.Name)
		hasNeedlessOverride := s.HasUpdateOverride && s.Scale == "" && a != nil && a.HasSettled()
		return (s.ScaledBack || s.FormerAtRest || hasNeedlessOverride) && !c.awaitsHome(&s)
	})
}

// awaitsHome reports whether a service is tied to a node that takes no tasks, or that the swarm does not have.
func (c *Cluster) awaitsHome(s *state.ServiceScale) bool {
	return s.Home != "" && !slices.ContainsFunc(c.Observed.Swarm.Nodes, func(n state.SwarmNode) bool { return s.Home.Is(&n) && n.Ready() && n.TakesTasks() })
}

func (c *Cluster) servicesThat(are func(state.ServiceScale) bool) []string {
	if c.Observed.Swarm == nil {
		return nil
	}
	var names, waiting []string
	for _, r := range c.PendingRestores() {
		waiting = append(waiting, r.Waiting...)
	}
	for _, s := range c.Observed.Swarm.Services {
		if are(s) && s.Waits == "" && !slices.Contains(waiting, s.Name) { // the end of its restore lets it go
			names = append(names, s.Name)
		}
	}
	return names
}

// WaitsForHome reports whether a service has its scale but no task, because the node to which it is tied takes none.
func (c *Cluster) WaitsForHome(name string) bool {
	s := c.Observed.Swarm.Service(name)
	return s != nil && s.ScaledBack && len(s.RunsOn) == 0 && c.awaitsHome(s)
}
