package apply

import (
	"slices"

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
		isListed := slices.ContainsFunc(s.Containers, func(c plan.ContainerWork) bool { return c.Name == name && !c.Start })
		return s.Kind == plan.StopContainers && s.Node == node && isListed && r.journal.Done(s.ID)
	})
}
