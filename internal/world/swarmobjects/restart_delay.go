package swarmobjects

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

const (
	// minTimerDelay is the shortest restart delay with which a service counts as a periodic job. A program that keeps
	// exiting with status 0 under a shorter delay, such as the default of five seconds, is a server that does not stay
	// up.
	minTimerDelay = time.Minute
	// maxServerDelay is the longest restart delay for which requeen still waits for a server to come back.
	maxServerDelay = 3 * time.Minute
	// certainTimerDelay is the shortest restart delay with which a service counts as a periodic job even if the swarm
	// remembers no earlier run of it.
	certainTimerDelay = time.Hour
)

// restartDelay returns the restart delay in a task's spec, or 0 if the spec sets none.
func restartDelay(s *swarm.Service, t *swarm.Task) time.Duration {
	if policy := specOf(t, s).RestartPolicy; policy != nil && policy.Delay != nil {
		return *policy.Delay
	}
	return 0
}

// addRestartDelay sets the fields of planned that depend on the restart delay of its task t. earlier holds the
// replica's earlier tasks, newest first.
func addRestartDelay(planned *state.PlannedTask, s *swarm.Service, t swarm.Task, earlier []swarm.Task) {
	planned.IsDelayed = isDelayed(s, t, earlier)
	planned.IsBetweenRuns = isBetweenRuns(s, t, earlier)
	planned.HasLongRestartDelay = restartDelay(s, &t) > maxServerDelay && !mayFinish(s)
	if planned.HasLongRestartDelay {
		planned.CreatedAt = t.CreatedAt
		planned.LastRunAt = lists.Find(earlier, tellsOfRun).CreatedAt
	}
}

// isDelayed reports whether the swarm holds t back for a long restart delay. earlier holds the replica's earlier tasks,
// newest first. A task that an update holds back until its predecessor has stopped does not count.
func isDelayed(s *swarm.Service, t swarm.Task, earlier []swarm.Task) bool {
	isHeldBack := t.DesiredState == swarm.TaskStateReady && restartDelay(s, &t) >= minTimerDelay
	followsRunningTask := len(earlier) > 0 && earlier[0].Status.State == swarm.TaskStateRunning
	return isHeldBack && !followsRunningTask
}

// isBetweenRuns reports whether t is waiting out its restart delay after a successful run, as in a service that is used
// like a cron job. earlier holds the replica's earlier tasks, newest first.
func isBetweenRuns(s *swarm.Service, t swarm.Task, earlier []swarm.Task) bool {
	hasFailed := t.Status.State == swarm.TaskStateRejected || t.Status.State == swarm.TaskStateFailed
	if hasFailed || t.Status.Err != "" {
		return false
	}
	if !isDelayed(s, t, earlier) {
		return false
	}
	delay := restartDelay(s, &t)
	last := slices.IndexFunc(earlier, tellsOfRun)
	if last < 0 { // The swarm forgets the runs on a removed node.
		followsFailure := specOf(&t, s).RestartPolicy.Condition == swarm.RestartPolicyConditionOnFailure
		return delay >= certainTimerDelay && !followsFailure
	}
	// A server may also exit with status 0, when its engine stops. Its task is recognised by its long life: that of a
	// periodic run includes at most one delay.
	isStoppedServer := delay <= maxServerDelay && t.CreatedAt.Sub(earlier[last].CreatedAt) > 2*delay
	return earlier[last].Status.State == swarm.TaskStateComplete && !isStoppedServer
}

// tellsOfRun reports whether the state of t shows the result of a run. It returns false for a task that the swarm
// replaced while the task was still waiting, and for one whose node was removed.
func tellsOfRun(t swarm.Task) bool {
	withoutResult := []swarm.TaskState{swarm.TaskStateAssigned, swarm.TaskStateReady, swarm.TaskStateOrphaned}
	return !slices.Contains(withoutResult, t.Status.State)
}
