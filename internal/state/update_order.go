package state

import "slices"

// StopFirstOverrideLabel is the label of a service whose update settings requeen has overridden, so that an old task stops
// before its replacement starts. Its value lists the original settings: order=start-first, failure-action=rollback, or
// both.
const StopFirstOverrideLabel = "io.requeen.stop-first"

// IsUpdating reports whether Swarm is still replacing or monitoring the tasks of an update or a rollback.
func (a *Application) IsUpdating() bool { return a.Update != "" && !a.IsUpdatePaused() }

// HasSettled reports whether no update is in progress, no task has an outdated spec, and every task that is assigned to
// a node is running.
func (a *Application) HasSettled() bool {
	return !a.IsUpdating() && !slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool {
		hasNode := t.NodeID != "" && !t.IsPending
		return t.Outdated || hasNode && !t.Running
	})
}
