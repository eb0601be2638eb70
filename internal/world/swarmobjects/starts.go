package swarmobjects

import (
	"reflect"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// replacementTime is how soon Swarm creates the successor of a failed task. A longer gap in a slot's history is left
// by a task that was scaled away, which Swarm forgets.
const replacementTime = 30 * time.Second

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
		switch {
		case isMeantToRun(newest):
			current := state.Starts{Attempt: newest.ID, IsRunning: isUp(newest), Failures: failuresBefore(s, history)}
			if current.IsRunning {
				current.Uptime = now.Sub(newest.UpdatedAt)
			}
			starts[replica.slot] = current
		case newest.Status.State == swarm.TaskStateFailed && mayHaveGivenUp(s, tasks):
			failures := append([]time.Duration{lifetime(newest)}, failuresBefore(s, history)...)
			starts[replica.slot] = state.Starts{Failures: failures}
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

func lifetime(ended swarm.Task) time.Duration { return ended.Status.Timestamp.Sub(ended.CreatedAt) }

func isMeantToRun(t swarm.Task) bool {
	return t.DesiredState == swarm.TaskStateRunning || t.DesiredState == swarm.TaskStateReady
}

// mayHaveGivenUp reports whether a service may lack a replica because of its restart policy. Otherwise a slot without
// a task was scaled away: Swarm keeps the failed tasks of such a slot.
func mayHaveGivenUp(s *swarm.Service, tasks []swarm.Task) bool {
	if mode := s.Spec.Mode.Replicated; mode != nil && mode.Replicas != nil {
		return uint64(lists.Count(tasks, isMeantToRun)) < *mode.Replicas
	}
	policy := s.Spec.TaskTemplate.RestartPolicy
	if policy == nil {
		return false
	}
	return policy.Condition == swarm.RestartPolicyConditionNone || policy.MaxAttempts != nil && *policy.MaxAttempts > 0
}

// failuresBefore returns the lifetimes of the tasks that ended by themselves right before the newest of a history, and
// ran the same container. Status 0 is a failure too, unless the service is meant to finish or to run periodically.
func failuresBefore(s *swarm.Service, history []swarm.Task) (lifetimes []time.Duration) {
	for i, t := range history[1:] {
		successor := history[i]
		mustKeepRunning := !mayFinish(s) && restartDelay(s, &t) < minTimerDelay
		hasFailed := t.Status.State == swarm.TaskStateFailed || t.Status.State == swarm.TaskStateComplete && mustKeepRunning
		isReplacement := successor.CreatedAt.Sub(t.UpdatedAt) < replacementTime
		if !hasFailed || !isReplacement || !reflect.DeepEqual(t.Spec.ContainerSpec, successor.Spec.ContainerSpec) {
			break
		}
		lifetimes = append(lifetimes, lifetime(t))
	}
	return lifetimes
}
