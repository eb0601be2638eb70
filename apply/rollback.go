package apply

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// isHalfRolledBack reports whether a rollback has changed an image, data or a spec, in this run or in one whose place
// it takes. Its applications must not run again before all of that is back.
func (r *runner) isHalfRolledBack() bool {
	if r.plan.Rollback == nil {
		return false
	}
	return !r.plan.Opened(r.plan.Rollback.ID) || slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		changes := s.Replaces() || s.Kind == plan.Adapt || s.Kind == plan.RestoreContainers || s.BringsObjects()
		return changes && r.journal.Effective(s.ID)
	})
}

// staysStopped reports whether a rollback has stopped a container for good.
func (r *runner) staysStopped(name, node string) bool {
	return r.plan.Rollback != nil && slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		return leavesStopped(s, name, node) && r.journal.Done(s.ID)
	})
}

func leavesStopped(s plan.Step, name, node string) bool {
	isListed := slices.ContainsFunc(s.Containers, func(c plan.ContainerWork) bool { return c.Name == name && !c.Start })
	return s.Kind == plan.StopContainers && s.Node == node && isListed
}

// startedAlong returns the containers that a rollback has only stopped, and that start with those which a step
// restores. Those may depend on them.
func startedAlong(p *plan.Plan, s plan.Step) (names []string) {
	if p.Rollback == nil {
		return nil
	}
	for _, id := range stoppedContainers(p, s.DataRestore.ID) {
		name, node := state.SplitContainerID(id)
		isAdded := slices.ContainsFunc(p.Steps, func(o plan.Step) bool { return leavesStopped(o, name, node) })
		if node == s.Node && !isAdded && !slices.Contains(containerNames(s.Containers), name) {
			names = append(names, name)
		}
	}
	return names
}

// updatedServices returns the services whose specs a plan restores, as -only names them, and the repository of those.
// The swarm's record of a rollback needs them where that brings nothing else.
func updatedServices(p *plan.Plan) (repository string, parts []string) {
	for _, s := range p.Steps {
		if s.Kind == plan.UpdateService {
			repository, parts = s.Repository, append(parts, s.Objects.Kind+"."+s.Objects.Objects[0].Name)
		}
	}
	return repository, parts
}
