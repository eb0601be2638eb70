package swarmobjects

import (
	"reflect"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// StartsOn returns the starts of a service's replicas on a node, by slot. An empty nodeID selects all nodes. The
// result leaves out the replicas that are not meant to run, and those that their node refuses to start. now is the
// time of the manager that listed the tasks.
func StartsOn(s *swarm.Service, tasks []swarm.Task, nodeID string, now time.Time) map[int]state.Starts {
	starts := map[int]state.Starts{}
	for replica, history := range slotHistories(tasks) {
		newest := history[0]
		isElsewhere := nodeID != "" && newest.NodeID != "" && newest.NodeID != nodeID
		isUnplaced := newest.NodeID == "" && newest.Status.Err != "" // a new task lacks a node only for a moment
		if isElsewhere || isUnplaced || isRefused(history) {
			continue
		}
		failures := failuresInARow(s, history[1:], newest)
		switch {
		case newest.DesiredState == swarm.TaskStateRunning, newest.DesiredState == swarm.TaskStateReady:
			current := state.Starts{Attempt: newest.ID, IsRunning: isUp(newest), Failures: failures}
			if current.IsRunning {
				current.Uptime = now.Sub(newest.UpdatedAt)
			}
			starts[replica.slot] = current
		case newest.Status.State == swarm.TaskStateFailed: // the restart policy has given up
			starts[replica.slot] = state.Starts{Failures: failuresInARow(s, history, newest)}
		}
	}
	return starts
}

// isRefused reports whether a replica is down because its node rejected the last task, as for a missing image.
// The program has not run then.
func isRefused(history []swarm.Task) bool {
	isRejected := func(t swarm.Task) bool { return t.Status.State == swarm.TaskStateRejected }
	if isUp(history[0]) {
		return false
	}
	return isRejected(history[0]) || len(history) > 1 && isRejected(history[1])
}

// failuresInARow returns the lifetimes of the leading tasks that ran the current task's container and ended by
// themselves. Status 0 is a failure too, unless the service is meant to finish or to run periodically.
func failuresInARow(s *swarm.Service, tasks []swarm.Task, current swarm.Task) (lifetimes []time.Duration) {
	for _, t := range tasks {
		mustKeepRunning := !mayFinish(s) && restartDelay(s, &t) < minTimerDelay
		hasFailed := t.Status.State == swarm.TaskStateFailed || t.Status.State == swarm.TaskStateComplete && mustKeepRunning
		if !hasFailed || !reflect.DeepEqual(t.Spec.ContainerSpec, current.Spec.ContainerSpec) {
			break
		}
		lifetimes = append(lifetimes, t.Status.Timestamp.Sub(t.CreatedAt))
	}
	return lifetimes
}
