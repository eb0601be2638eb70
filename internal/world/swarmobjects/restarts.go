package swarmobjects

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// SameButPlacement reports whether two tasks are made alike. A task stays where it is when no more than the placement of
// others has changed. An engine reports the runtime of a service, and none of its tasks.
func SameButPlacement(a, b swarm.TaskSpec) bool {
	a.Placement, b.Placement = nil, nil
	a.Runtime, b.Runtime = "", ""
	return reflect.DeepEqual(a, b)
}

// specOf returns a task's spec. One from a raft log is listed without it, and has that of its service.
func specOf(t *swarm.Task, s *swarm.Service) *swarm.TaskSpec {
	if t.Spec.ContainerSpec == nil {
		return &s.Spec.TaskTemplate
	}
	return &t.Spec
}

// restartLimit returns the limit of a task, given the earlier tasks of its replica with the newest first. The leader keeps
// the count in memory, and a new leader takes it from those tasks, too.
func restartLimit(s *swarm.Service, t *swarm.Task, earlier []swarm.Task) (l state.RestartLimit) {
	policy := specOf(t, s).RestartPolicy
	if policy == nil {
		return l
	}
	if policy.Condition != swarm.RestartPolicyConditionAny {
		l.Condition = string(policy.Condition)
	}
	if policy.MaxAttempts == nil || *policy.MaxAttempts == 0 {
		return l
	}
	l.MaxAttempts, l.HasWindow = int(*policy.MaxAttempts), policy.Window != nil && *policy.Window > 0
	for restarted := t; l.Attempts < min(len(earlier), l.MaxAttempts); l.Attempts++ {
		hasExpired := l.HasWindow && t.Status.Timestamp.Sub(restarted.CreatedAt) >= *policy.Window
		if hasExpired {
			break
		}
		before := &earlier[l.Attempts]
		if !SameButPlacement(*specOf(before, s), *specOf(t, s)) { // an update has made the task, or a restart after an update
			l.MayBeFewer = true
			l.Attempts++
			break
		}
		l.MayBeFewer = l.MayBeFewer || s.PreviousSpec != nil && s.UpdatedAt.After(before.CreatedAt)
		restarted = before
	}
	return l
}

// mayPrecedeUpdate reports whether a task without a node may be of an earlier revision of its service. After two updates
// in quick succession, the swarm can make such a task after the second. The scheduler then gives it no error.
func mayPrecedeUpdate(s *swarm.Service, t *swarm.Task) bool {
	isUntried := t.Status.State == swarm.TaskStatePending && t.Status.Err == ""
	followsAtOnce := t.CreatedAt.Sub(s.UpdatedAt) < time.Second
	return s.PreviousSpec != nil && (s.UpdatedAt.After(t.CreatedAt) || isUntried && followsAtOnce)
}

// addRestarts adds the restart limits of a service's tasks, and the tasks for which the swarm has made no next one.
func addRestarts(a *state.Application, s *swarm.Service, tasks []swarm.Task) {
	for _, history := range slotHistories(tasks) {
		for i := range history {
			if planned := lists.Pointer(a.Tasks, func(p *state.PlannedTask) bool { return p.ID == history[i].ID }); planned != nil {
				planned.Restart = restartLimit(s, &history[i], history[i+1:])
				planned.MayBeForgotten = planned.NodeID == "" && mayPrecedeUpdate(s, &history[i])
			}
		}
		last := &history[0]
		isOver := !slices.ContainsFunc(history, func(t swarm.Task) bool { return t.DesiredState != swarm.TaskStateShutdown })
		limit := restartLimit(s, last, history[1:])
		isLeftOnNode := limit.IsReached() || limit.Condition != "" && last.Status.State == swarm.TaskStateComplete
		if isLeftInSlot := last.Slot > 0 && limit != (state.RestartLimit{}); isOver && (isLeftOnNode || isLeftInSlot) {
			a.EndedTasks = append(a.EndedTasks, state.PlannedTask{ID: last.ID, Slot: last.Slot, NodeID: last.NodeID, Restart: limit,
				IsComplete: last.Status.State == swarm.TaskStateComplete, Outdated: !SameButPlacement(*specOf(last, s), s.Spec.TaskTemplate)})
		}
	}
	slices.SortFunc(a.EndedTasks, bySlot)
}

func bySlot(a, b state.PlannedTask) int {
	return cmp.Or(a.Slot-b.Slot, cmp.Compare(a.NodeID, b.NodeID), cmp.Compare(a.ID, b.ID))
}

// jobTasks returns the tasks of a job's last run that are under way or complete.
func jobTasks(s *swarm.Service, tasks []swarm.Task) (list []state.PlannedTask) {
	if s.JobStatus == nil {
		return nil
	}
	current := lists.Filter(tasks, func(t swarm.Task) bool { return t.JobIteration != nil && *t.JobIteration == s.JobStatus.JobIteration })
	slices.SortFunc(current, func(a, b swarm.Task) int { return b.CreatedAt.Compare(a.CreatedAt) })
	for i := range current {
		t := &current[i]
		if t.DesiredState == swarm.TaskStateShutdown || t.DesiredState == swarm.TaskStateRemove {
			continue
		}
		earlier := lists.Filter(current[i+1:], func(o swarm.Task) bool {
			return o.Slot == t.Slot && (s.Spec.Mode.GlobalJob == nil || o.NodeID == t.NodeID)
		})
		list = append(list, state.PlannedTask{ID: t.ID, Slot: t.Slot, NodeID: t.NodeID, Running: t.Status.State == swarm.TaskStateRunning, IsPending: isPending(t),
			IsComplete: t.Status.State == swarm.TaskStateComplete, Restart: restartLimit(s, t, earlier)})
	}
	slices.SortFunc(list, bySlot)
	return list
}

// isPending reports whether a task of a global service waits for its node to suit it.
func isPending(t *swarm.Task) bool { return t.NodeID != "" && t.Status.State == swarm.TaskStatePending }
