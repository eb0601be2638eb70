package swarmobjects

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

const (
	// minPeriodicJobRestartDelay is the shortest restart delay with which a service counts as a periodic job. A program that
	// keeps exiting with status 0 under a shorter delay, such as the default of five seconds, is a server that does not
	// stay up.
	minPeriodicJobRestartDelay = time.Minute
	// maxAwaitedServerRestartDelay is the longest restart delay for which requeen still waits for a server to come back.
	maxAwaitedServerRestartDelay = 3 * time.Minute
	// certainPeriodicJobDelay is the shortest restart delay with which a service counts as a periodic job even if the
	// swarm remembers no earlier run of it.
	certainPeriodicJobDelay = time.Hour
)

// restartDelay returns the restart delay in a task's spec, or 0 if the spec sets none.
func restartDelay(s *swarm.Service, t *swarm.Task) time.Duration {
	if policy := taskSpecOrTemplate(t, s).RestartPolicy; policy != nil && policy.Delay != nil {
		return *policy.Delay
	}
	return 0
}

// addRestartDelay sets the fields of planned that depend on the restart delay of its task t. earlier holds the
// replica's earlier tasks, newest first.
func addRestartDelay(planned *state.PlannedTask, s *swarm.Service, t swarm.Task, earlier []swarm.Task) {
	planned.IsDelayed = isInLongRestartDelay(s, t, earlier)
	planned.IsBetweenRuns = isBetweenPeriodicRuns(s, t, earlier)
	planned.HasLongRestartDelay = restartDelay(s, &t) > maxAwaitedServerRestartDelay && !staysStoppedAfterExitZero(s)
	if planned.HasLongRestartDelay {
		planned.CreatedAt = t.CreatedAt
		planned.LastRunAt = lists.Find(earlier, hasRunResult).CreatedAt
	}
}

// isInLongRestartDelay reports whether the swarm holds t back for a long restart delay. earlier holds the replica's
// earlier tasks, newest first. A task that an update holds back until its predecessor has stopped does not count.
func isInLongRestartDelay(s *swarm.Service, t swarm.Task, earlier []swarm.Task) bool {
	isHeldBack := t.DesiredState == swarm.TaskStateReady && restartDelay(s, &t) >= minPeriodicJobRestartDelay
	followsRunningTask := len(earlier) > 0 && earlier[0].Status.State == swarm.TaskStateRunning
	return isHeldBack && !followsRunningTask
}

// isBetweenPeriodicRuns reports whether t is waiting out its restart delay after a successful run, as in a service that
// is used like a cron job. earlier holds the replica's earlier tasks, newest first.
func isBetweenPeriodicRuns(s *swarm.Service, t swarm.Task, earlier []swarm.Task) bool {
	hasFailed := t.Status.State == swarm.TaskStateRejected || t.Status.State == swarm.TaskStateFailed
	if hasFailed || t.Status.Err != "" {
		return false
	}
	if !isInLongRestartDelay(s, t, earlier) {
		return false
	}
	delay := restartDelay(s, &t)
	last := slices.IndexFunc(earlier, hasRunResult)
	if last < 0 { // The swarm forgets the runs on a removed node.
		followsFailure := taskSpecOrTemplate(&t, s).RestartPolicy.Condition == swarm.RestartPolicyConditionOnFailure
		return delay >= certainPeriodicJobDelay && !followsFailure
	}
	// A server may also exit with status 0, when its engine stops. Its task is recognised by its long life: that of a
	// periodic run includes at most one delay.
	isStoppedServer := delay <= maxAwaitedServerRestartDelay && t.CreatedAt.Sub(earlier[last].CreatedAt) > 2*delay
	return earlier[last].Status.State == swarm.TaskStateComplete && !isStoppedServer
}

// hasRunResult reports whether the state of t shows the result of a run. It returns false for a task that the swarm
// replaced while the task was still waiting, and for one whose node was removed.
func hasRunResult(t swarm.Task) bool {
	withoutResult := []swarm.TaskState{swarm.TaskStateAssigned, swarm.TaskStateReady, swarm.TaskStateOrphaned}
	return !slices.Contains(withoutResult, t.Status.State)
}
