package restore

import (
	"slices"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

func ContainerNames(list []plan.ContainerWork) []string {
	return lists.Map(list, func(c plan.ContainerWork) string { return c.Name })
}

// StoppedContainers returns the IDs of the containers that a restore stops, and has to start again.
func StoppedContainers(p *plan.Plan, restore string) (ids []string) {
	for _, s := range p.Steps {
		for _, c := range s.Containers {
			if s.Kind == plan.StopContainers && s.DataRestore.ID == restore && c.Start {
				ids = append(ids, state.ContainerID(c.Name, s.Node))
			}
		}
	}
	return ids
}

func LeavesStopped(s plan.Step, name, node string) bool {
	isListed := slices.ContainsFunc(s.Containers, func(c plan.ContainerWork) bool { return c.Name == name && !c.Start })
	return s.Kind == plan.StopContainers && s.Node == node && isListed
}

// StartedAlong returns the containers that a rollback has only stopped, and that start with those which a step
// restores. Those may depend on them.
func StartedAlong(p *plan.Plan, s plan.Step) (names []string) {
	if p.Rollback == nil {
		return nil
	}
	for _, id := range StoppedContainers(p, s.DataRestore.ID) {
		name, node := state.SplitContainerID(id)
		isAdded := slices.ContainsFunc(p.Steps, func(o plan.Step) bool { return LeavesStopped(o, name, node) })
		if node == s.Node && !isAdded && !slices.Contains(ContainerNames(s.Containers), name) {
			names = append(names, name)
		}
	}
	return names
}
