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

// EqualExceptPlacementAndRuntime reports whether two task specs are equal apart from placement and runtime. The
// placement is ignored because the swarm keeps a task if only the placement changes. The runtime is ignored because an
// engine reports it for a service, but not for its tasks.
func EqualExceptPlacementAndRuntime(a, b swarm.TaskSpec) bool {
	a.Placement, b.Placement = nil, nil
	a.Runtime, b.Runtime = "", ""
	return reflect.DeepEqual(a, b)
}

// taskSpecOrTemplate returns the spec of the task t. A task from a raft log is listed without a spec, so its service's
// template is returned instead.
func taskSpecOrTemplate(t *swarm.Task, s *swarm.Service) *swarm.TaskSpec {
	if t.Spec.ContainerSpec == nil {
		return &s.Spec.TaskTemplate
	}
	return &t.Spec
}

// restartLimit returns the restart policy that applies to t, and how many restart attempts its replica has used.
// earlier holds the replica's earlier tasks, newest first. The swarm's leader keeps the count only in memory, and a new
// leader also derives it from those tasks.
func restartLimit(s *swarm.Service, t *swarm.Task, earlier []swarm.Task) (l state.RestartLimit) {
	policy := taskSpecOrTemplate(t, s).RestartPolicy
	if policy == nil {
		return l
	}
	if policy.Condition != swarm.RestartPolicyConditionAny {
		l.Condition = string(policy.Condition)
	}
	if policy.MaxAttempts == nil || *policy.MaxAttempts == 0 {
		return l
	}
	l.MaxAttempts = int(*policy.MaxAttempts)
	l.HasWindow = policy.Window != nil && *policy.Window > 0
	for restarted := t; l.Attempts < min(len(earlier), l.MaxAttempts); l.Attempts++ {
		hasExpired := l.HasWindow && t.Status.Timestamp.Sub(restarted.CreatedAt) >= *policy.Window
		if hasExpired {
			break
		}
		before := &earlier[l.Attempts]
		// The spec has changed, so the task comes either from the update or from a restart after the update.
		if !EqualExceptPlacementAndRuntime(*taskSpecOrTemplate(before, s), *taskSpecOrTemplate(t, s)) {
			l.MayBeFewer = true
			l.Attempts++
			break
		}
		if s.PreviousSpec != nil && s.UpdatedAt.After(before.CreatedAt) {
			l.MayBeFewer = true
		}
		restarted = before
	}
	return l
}

// mayBelongToOlderServiceVersion reports whether t, a task without a node, may belong to an earlier version of its
// service. After two updates in quick succession, the swarm can create such a task even after the second update. The
// scheduler then sets no error on the task.
func mayBelongToOlderServiceVersion(s *swarm.Service, t *swarm.Task) bool {
	if s.PreviousSpec == nil {
		return false
	}
	if s.UpdatedAt.After(t.CreatedAt) {
		return true
	}
	isUntried := t.Status.State == swarm.TaskStatePending && t.Status.Err == ""
	followsAtOnce := t.CreatedAt.Sub(s.UpdatedAt) < time.Second
	return isUntried && followsAtOnce
}

// addRestartLimits sets the restart limits of a.Tasks, and lists in a.EndedTasks the ended tasks that the swarm has not
// replaced because of the restart policy.
func addRestartLimits(a *state.Application, s *swarm.Service, tasks []swarm.Task) {
	for _, history := range tasksByReplica(tasks) {
		for i := range history {
			planned := lists.FindPointer(a.Tasks, func(p *state.PlannedTask) bool { return p.ID == history[i].ID })
			if planned != nil {
				planned.Restart = restartLimit(s, &history[i], history[i+1:])
				planned.MayBeForgotten = planned.NodeID == "" && mayBelongToOlderServiceVersion(s, &history[i])
			}
		}
		if slices.ContainsFunc(history, func(t swarm.Task) bool { return t.DesiredState != swarm.TaskStateShutdown }) {
			continue
		}
		last := &history[0]
		if limit := restartLimit(s, last, history[1:]); mayBeEndedByRestartPolicy(last, limit) {
			a.EndedTasks = append(a.EndedTasks, state.PlannedTask{
				ID: last.ID, Slot: last.Slot, NodeID: last.NodeID, Restart: limit,
				IsComplete: last.Status.State == swarm.TaskStateComplete,
				Outdated:   !EqualExceptPlacementAndRuntime(*taskSpecOrTemplate(last, s), s.Spec.TaskTemplate),
			})
		}
	}
	slices.SortFunc(a.EndedTasks, compareBySlot)
}

// mayBeEndedByRestartPolicy reports whether limit may be the reason why the swarm has not replaced last, the newest task
// of a replica whose tasks are all shut down.
func mayBeEndedByRestartPolicy(last *swarm.Task, limit state.RestartLimit) bool {
	switch {
	case limit.IsReached():
		return true
	case limit.Condition != "" && last.Status.State == swarm.TaskStateComplete:
		return true
	}
	return last.Slot > 0 && limit != (state.RestartLimit{})
}

func compareBySlot(a, b state.PlannedTask) int {
	return cmp.Or(a.Slot-b.Slot, cmp.Compare(a.NodeID, b.NodeID), cmp.Compare(a.ID, b.ID))
}

// tasksOfLatestJobIteration returns the tasks of a job's latest iteration that are in progress or complete, sorted by slot.
func tasksOfLatestJobIteration(s *swarm.Service, tasks []swarm.Task) (list []state.PlannedTask) {
	if s.JobStatus == nil {
		return nil
	}
	current := lists.Filter(tasks, func(t swarm.Task) bool {
		return t.JobIteration != nil && *t.JobIteration == s.JobStatus.JobIteration
	})
	slices.SortFunc(current, func(a, b swarm.Task) int { return b.CreatedAt.Compare(a.CreatedAt) })
	for i := range current {
		t := &current[i]
		if t.DesiredState == swarm.TaskStateShutdown || t.DesiredState == swarm.TaskStateRemove {
			continue
		}
		earlier := lists.Filter(current[i+1:], func(o swarm.Task) bool {
			return o.Slot == t.Slot && (s.Spec.Mode.GlobalJob == nil || o.NodeID == t.NodeID)
		})
		list = append(list, state.PlannedTask{
			ID: t.ID, Slot: t.Slot, NodeID: t.NodeID, Running: t.Status.State == swarm.TaskStateRunning,
			IsPending: isPendingOnNode(t), IsComplete: t.Status.State == swarm.TaskStateComplete,
			Restart: restartLimit(s, t, earlier),
		})
	}
	slices.SortFunc(list, compareBySlot)
	return list
}

// isPendingOnNode reports whether t is pending although it has a node. That happens to a global service's task while
// its node does not meet the task's requirements.
func isPendingOnNode(t *swarm.Task) bool {
	return t.NodeID != "" && t.Status.State == swarm.TaskStatePending
}
