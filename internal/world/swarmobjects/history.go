package swarmobjects

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// maxFailedStartLifetime is the task lifetime below which a failure counts as a failed start.
const maxFailedStartLifetime = 2 * time.Minute

// maxNeverHealthyLifetime is the task lifetime below which a task that the swarm stops as unhealthy counts as a failed
// start.
const maxNeverHealthyLifetime = 30 * time.Minute

// addUpdateAndRestartHistory sets the fields of a that describe the service's update state, its restart policy, and the
// crashes and restarts that its earlier tasks show.
func addUpdateAndRestartHistory(a *state.Application, s *swarm.Service, tasks []swarm.Task) {
	if u := s.UpdateStatus; u != nil && !isUpdateOrRollbackCompleted(u.State) {
		a.Update = string(u.State)
	}
	if former := s.PreviousSpec; a.IsUpdatePaused() && former != nil {
		if placement := former.TaskTemplate.Placement; placement != nil {
			a.RollbackConstraints = placement.Constraints
		}
	}
	if p := s.Spec.TaskTemplate.RestartPolicy; p != nil && p.MaxAttempts != nil {
		a.MaxAttempts = *p.MaxAttempts
	}
	if a.IsJob() {
		a.JobTasks = tasksOfLatestJobIteration(s, tasks)
		return
	}
	addRestartLimits(a, s, tasks)
	if staysStoppedAfterExitZero(s) {
		a.RestartCondition = string(s.Spec.TaskTemplate.RestartPolicy.Condition)
		a.Completed = CountCompletedReplicas(tasks)
	}
	// Replicas that run now are tracked separately, because their failed starts may have been long ago.
	var sinceOfRunning time.Time
	for _, history := range tasksByReplica(tasks) {
		for i, t := range history {
			planned := lists.FindPointer(a.Tasks, func(p *state.PlannedTask) bool { return p.ID == t.ID })
			if planned == nil {
				continue
			}
			planned.Outdated = a.Update != "" && !EqualExceptPlacementAndRuntime(t.Spec, s.Spec.TaskTemplate)
			if reserved := reservedResources(taskSpecOrTemplate(&t, s)); planned.Outdated && !reserved.IsZero() {
				planned.Reserved = &reserved
			}
			planned.Crashes, planned.OutlastsAt = countPrecedingFailedStarts(t, history[i+1:])
			addRestartDelay(planned, s, t, history[i+1:])
		}
		earliest := &a.ShortSince
		if isUp(history[0]) {
			earliest = &sinceOfRunning
		}
		since := replicaDownSince(s, history)
		if since.IsZero() {
			continue
		}
		if earliest.IsZero() || since.Before(*earliest) {
			*earliest = since
		}
	}
	if a.ShortSince.IsZero() && slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.Crashes > 1 }) {
		a.ShortSince = sinceOfRunning
	}
}

// isUpdateOrRollbackCompleted reports whether an update, or its rollback, has completed.
func isUpdateOrRollbackCompleted(update swarm.UpdateState) bool {
	return update == swarm.UpdateStateCompleted || update == swarm.UpdateStateRollbackCompleted
}

func isUp(t swarm.Task) bool {
	return t.DesiredState == swarm.TaskStateRunning && t.Status.State == swarm.TaskStateRunning
}

// replicaKey identifies one replica of a service: by its slot number, or by its node for a global service.
type replicaKey struct {
	slot int
	node string
}

// tasksByReplica groups a service's tasks by replica, newest first. It omits tasks that are marked for removal. A
// global service has one replica on each node.
func tasksByReplica(tasks []swarm.Task) map[replicaKey][]swarm.Task {
	slots := map[replicaKey][]swarm.Task{}
	for _, t := range tasks {
		slot := replicaKey{slot: t.Slot}
		if t.Slot == 0 {
			slot.node = t.NodeID
		}
		if t.DesiredState != swarm.TaskStateRemove {
			slots[slot] = append(slots[slot], t)
		}
	}
	for _, history := range slots {
		slices.SortFunc(history, func(a, b swarm.Task) int { return b.CreatedAt.Compare(a.CreatedAt) })
	}
	return slots
}

func hasFailedAtStart(t swarm.Task) bool {
	hasFailed := t.Status.State == swarm.TaskStateFailed || t.Status.State == swarm.TaskStateRejected
	return hasFailed && t.Status.Timestamp.Sub(t.CreatedAt) < maxFailedStartLifetime
}

// wasStoppedEarlyAsUnhealthy reports whether the swarm stopped a task as unhealthy so early that the task may never have passed
// its health check.
func wasStoppedEarlyAsUnhealthy(t swarm.Task) bool {
	return strings.Contains(t.Status.Err, "unhealthy container") &&
		t.Status.Timestamp.Sub(t.CreatedAt) < maxNeverHealthyLifetime
}

// countPrecedingFailedStarts counts the consecutive failed starts with the same container spec that came right before t. earlier
// holds the replica's earlier tasks, newest first. outlastsAt is the time at which t will have outlived the median of
// those starts. The maximum is not used, because it may belong to a healthy task that was ended by an engine stop.
func countPrecedingFailedStarts(t swarm.Task, earlier []swarm.Task) (n int, outlastsAt time.Time) {
	var lives []time.Duration
	for _, o := range earlier {
		if !hasFailedAtStart(o) || !reflect.DeepEqual(o.Spec.ContainerSpec, t.Spec.ContainerSpec) {
			break
		}
		lives = append(lives, o.Status.Timestamp.Sub(o.CreatedAt))
	}
	if len(lives) == 0 {
		return 0, time.Time{}
	}
	slices.Sort(lives)
	return len(lives), t.CreatedAt.Add(lives[(len(lives)-1)/2])
}

// replicaDownSince returns the time since which a replica has had no task that stayed up, or the zero time if it has
// one. history holds the replica's tasks, newest first. The swarm remembers only a few tasks. If all of them are failed
// starts, the replica counts as down since the service's last update.
func replicaDownSince(s *swarm.Service, history []swarm.Task) time.Time {
	newest, earlier := history[0], history[1:]
	failed := slices.IndexFunc(earlier, func(t swarm.Task) bool { return !hasFailedAtStart(t) && !wasStoppedEarlyAsUnhealthy(t) })
	followsFailedStart := len(earlier) > 0 && hasFailedAtStart(earlier[0])
	switch {
	case isGlobalTaskShutDownCleanly(newest), slices.ContainsFunc(earlier, isUp), isUp(newest) && !followsFailedStart:
		return time.Time{}
	case newest.DesiredState == swarm.TaskStateShutdown:
		return newest.Status.Timestamp
	case isPeriodicRunStarting(s, newest, earlier):
		return newest.CreatedAt.Add(restartDelay(s, &newest))
	case failed >= 0:
		return history[failed].CreatedAt
	case len(earlier) > 0 && s.UpdatedAt.Before(earlier[len(earlier)-1].CreatedAt):
		return s.UpdatedAt
	}
	return history[len(history)-1].CreatedAt
}

// isGlobalTaskShutDownCleanly reports whether t belongs to a global service, and was shut down although it has not
// failed.
func isGlobalTaskShutDownCleanly(t swarm.Task) bool {
	isGlobal := t.Slot == 0
	return isGlobal && t.DesiredState == swarm.TaskStateShutdown && t.Status.State != swarm.TaskStateFailed
}

// isPeriodicRunStarting reports whether t is the next run of a periodic service, and is due after a successful run and
// a long restart delay. earlier holds the replica's earlier tasks, newest first.
func isPeriodicRunStarting(s *swarm.Service, t swarm.Task, earlier []swarm.Task) bool {
	if t.DesiredState != swarm.TaskStateRunning || restartDelay(s, &t) < minPeriodicJobRestartDelay {
		return false
	}
	return len(earlier) > 0 && earlier[0].Status.State == swarm.TaskStateComplete
}
