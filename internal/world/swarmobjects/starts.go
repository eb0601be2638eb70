package swarmobjects

import (
	"reflect"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// maxTaskReplacementDelay is the time within which Swarm creates the successor of a failed task. A longer gap in a
// slot's history means that the slot was scaled away in between, because Swarm forgets the task that it removed.
const maxTaskReplacementDelay = 30 * time.Second

// ReplicaStartsOnNode returns the current attempt and the recent failures of each of a service's replicas on a node, by slot. An
// empty nodeID selects all nodes. The result omits the replicas that are not meant to run, that no node can take, or
// that their node refuses to start. now is the time on the manager that listed the tasks.
func ReplicaStartsOnNode(s *swarm.Service, tasks []swarm.Task, nodeID string, now time.Time) map[int]state.StartHistory {
	starts := map[int]state.StartHistory{}
	for replica, history := range tasksByReplica(tasks) {
		newest := history[0]
		isOnOtherNode := newest.NodeID != "" && newest.NodeID != nodeID
		if nodeID != "" && isOnOtherNode {
			continue
		}
		isUnplaced := newest.NodeID == "" && newest.Status.Err != "" // A new task lacks a node only for a moment.
		if isUnplaced || isRejectedByNode(history) {
			continue
		}
		switch {
		case isMeantToRun(newest):
			current := state.StartHistory{
				CurrentAttemptID: newest.ID, IsRunning: isUp(newest),
				FailedAttemptLifetimes: precedingFailedTaskLifetimes(s, history),
			}
			if current.IsRunning {
				current.Uptime = now.Sub(newest.UpdatedAt)
			}
			starts[replica.slot] = current
		case newest.Status.State == swarm.TaskStateFailed && mayHaveStoppedRestarting(s, tasks):
			failures := append([]time.Duration{lifetime(newest)}, precedingFailedTaskLifetimes(s, history)...)
			starts[replica.slot] = state.StartHistory{FailedAttemptLifetimes: failures}
		}
	}
	return starts
}

// isRejectedByNode reports whether a replica is down because its node rejected the last task, for example because the
// image is missing. The program has not run in that case. history holds the replica's tasks, newest first.
func isRejectedByNode(history []swarm.Task) bool {
	isRejected := func(t swarm.Task) bool { return t.Status.State == swarm.TaskStateRejected }
	if isUp(history[0]) {
		return false
	}
	followsRejected := len(history) > 1 && isRejected(history[1])
	return isRejected(history[0]) || followsRejected
}

func lifetime(ended swarm.Task) time.Duration { return ended.Status.Timestamp.Sub(ended.CreatedAt) }

func isMeantToRun(t swarm.Task) bool {
	return t.DesiredState == swarm.TaskStateRunning || t.DesiredState == swarm.TaskStateReady
}

// mayHaveStoppedRestarting reports whether the swarm may have stopped restarting one of the service's replicas because
// of the restart policy. If not, a slot that has only failed tasks was scaled away: Swarm keeps the failed tasks of
// such a slot.
func mayHaveStoppedRestarting(s *swarm.Service, tasks []swarm.Task) bool {
	if mode := s.Spec.Mode.Replicated; mode != nil && mode.Replicas != nil {
		return uint64(lists.Count(tasks, isMeantToRun)) < *mode.Replicas
	}
	policy := s.Spec.TaskTemplate.RestartPolicy
	if policy == nil {
		return false
	}
	hasMaxAttempts := policy.MaxAttempts != nil && *policy.MaxAttempts > 0
	return policy.Condition == swarm.RestartPolicyConditionNone || hasMaxAttempts
}

// precedingFailedTaskLifetimes returns the lifetimes of the tasks that failed in a row right before the newest task of
// history, with the same container spec. Both history and the result are ordered newest first. An exit with status 0
// counts as a failure, unless the service is meant to finish or to run periodically.
func precedingFailedTaskLifetimes(s *swarm.Service, history []swarm.Task) (lifetimes []time.Duration) {
	for i, t := range history[1:] {
		successor := history[i]
		mustKeepRunning := !staysStoppedAfterExitZero(s) && restartDelay(s, &t) < minPeriodicJobRestartDelay
		hasExitedEarly := t.Status.State == swarm.TaskStateComplete && mustKeepRunning
		if t.Status.State != swarm.TaskStateFailed && !hasExitedEarly {
			break
		}
		isReplacement := successor.CreatedAt.Sub(t.UpdatedAt) < maxTaskReplacementDelay
		if !isReplacement || !reflect.DeepEqual(t.Spec.ContainerSpec, successor.Spec.ContainerSpec) {
			break
		}
		lifetimes = append(lifetimes, lifetime(t))
	}
	return lifetimes
}
