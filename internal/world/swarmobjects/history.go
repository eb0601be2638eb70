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

// longestTry is the life of a task up to which its end counts as a failed start.
const longestTry = 2 * time.Minute

// longestHealthCheck is the same for a task that the swarm ends as unhealthy.
const longestHealthCheck = 30 * time.Minute

// addHistory adds the service's update and restart policy, and the facts that its earlier tasks show.
func addHistory(a *state.Application, s *swarm.Service, tasks []swarm.Task) {
	if u := s.UpdateStatus; u != nil && u.State != swarm.UpdateStateCompleted && u.State != swarm.UpdateStateRollbackCompleted {
		a.Update = string(u.State)
	}
	if former := s.PreviousSpec; a.IsUpdatePaused() && former != nil && former.TaskTemplate.Placement != nil {
		a.RollbackConstraints = former.TaskTemplate.Placement.Constraints
	}
	if p := s.Spec.TaskTemplate.RestartPolicy; p != nil && p.MaxAttempts != nil {
		a.MaxAttempts = *p.MaxAttempts
	}
	if a.IsJob() {
		a.JobTasks = jobTasks(s, tasks)
		return
	}
	addRestarts(a, s, tasks)
	if mayFinish(s) {
		a.RestartCondition, a.Completed = string(s.Spec.TaskTemplate.RestartPolicy.Condition), WorkDone(tasks)
	}
	var sinceOfRunning time.Time // a replica that runs now may have had its failed starts long ago
	for _, history := range slotHistories(tasks) {
		for i, t := range history {
			if planned := lists.Pointer(a.Tasks, func(p *state.PlannedTask) bool { return p.ID == t.ID }); planned != nil {
				planned.Outdated = a.Update != "" && !SameButPlacement(t.Spec, s.Spec.TaskTemplate)
				if reserved := reservedBy(specOf(&t, s)); planned.Outdated && !reserved.IsZero() {
					planned.Reserved = &reserved
				}
				planned.Crashes, planned.OutlastsAt = failedStarts(t, history[i+1:])
				addRestartDelay(planned, s, t, history[i+1:])
			}
		}
		earliest := &a.ShortSince
		if isUp(history[0]) {
			earliest = &sinceOfRunning
		}
		if since := shortSince(s, history); !since.IsZero() && (earliest.IsZero() || since.Before(*earliest)) {
			*earliest = since
		}
	}
	if a.ShortSince.IsZero() && slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.Crashes > 1 }) {
		a.ShortSince = sinceOfRunning
	}
}

func isUp(t swarm.Task) bool {
	return t.DesiredState == swarm.TaskStateRunning && t.Status.State == swarm.TaskStateRunning
}

// replica is a slot, or the node of a global service's task.
type replica struct {
	slot int
	node string
}

// slotHistories returns the tasks of each replica, the newest first. A global service has a replica on each node.
func slotHistories(tasks []swarm.Task) map[replica][]swarm.Task {
	slots := map[replica][]swarm.Task{}
	for _, t := range tasks {
		slot := replica{slot: t.Slot}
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
	return hasFailed && t.Status.Timestamp.Sub(t.CreatedAt) < longestTry
}

// wasNeverHealthy reports whether a task has failed its health check so early that it may never have passed it.
func wasNeverHealthy(t swarm.Task) bool {
	return strings.Contains(t.Status.Err, "unhealthy container") && t.Status.Timestamp.Sub(t.CreatedAt) < longestHealthCheck
}

// failedStarts counts the failed starts of a task's spec that came right before it, and returns when it outlasts the
// usual one. The longest may be a healthy task that a stop of its engine has ended.
func failedStarts(t swarm.Task, earlier []swarm.Task) (n int, outlastsAt time.Time) {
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

// shortSince returns since when a replica has had no task that stayed up, and zero if it has one. The swarm remembers
// only a few tasks. If all of those are failed starts, the replica counts as short since the service's last update.
func shortSince(s *swarm.Service, history []swarm.Task) time.Time {
	newest, earlier := history[0], history[1:]
	failed := slices.IndexFunc(earlier, func(t swarm.Task) bool { return !hasFailedAtStart(t) && !wasNeverHealthy(t) })
	isLeftByGlobal := newest.Slot == 0 && newest.DesiredState == swarm.TaskStateShutdown && newest.Status.State != swarm.TaskStateFailed
	isNextRunStarting := newest.DesiredState == swarm.TaskStateRunning && restartDelay(s, &newest) >= minTimerDelay &&
		len(earlier) > 0 && earlier[0].Status.State == swarm.TaskStateComplete
	switch {
	case isLeftByGlobal, slices.ContainsFunc(earlier, isUp), isUp(newest) && (len(earlier) == 0 || !hasFailedAtStart(earlier[0])):
		return time.Time{}
	case newest.DesiredState == swarm.TaskStateShutdown:
		return newest.Status.Timestamp
	case isNextRunStarting:
		return newest.CreatedAt.Add(restartDelay(s, &newest))
	case failed >= 0:
		return history[failed].CreatedAt
	case len(earlier) > 0 && s.UpdatedAt.Before(earlier[len(earlier)-1].CreatedAt):
		return s.UpdatedAt
	}
	return history[len(history)-1].CreatedAt
}
