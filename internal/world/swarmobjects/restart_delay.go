package swarmobjects

import (
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

const (
	// minTimerDelay is the shortest restart delay that counts as a timer. A program that keeps ending with status 0
	// under a shorter delay, such as the default of five seconds, is a server that does not stay up.
	minTimerDelay = time.Minute
	// maxServerDelay is the longest restart delay after which a server is still expected back within a run's wait.
	maxServerDelay = 3 * time.Minute
	// certainTimerDelay is the shortest restart delay that counts as a timer although no run is on record.
	certainTimerDelay = time.Hour
)

// restartDelay returns the restart delay in the spec of a task, or 0.
func restartDelay(s *swarm.Service, t *swarm.Task) time.Duration {
	if policy := specOf(t, s).RestartPolicy; policy != nil && policy.Delay != nil {
		return *policy.Delay
	}
	return 0
}

// addRestartDelay adds to a planned task what its restart delay means for it. earlier is as for isDelayed.
func addRestartDelay(planned *state.PlannedTask, s *swarm.Service, t swarm.Task, earlier []swarm.Task) {
	planned.IsDelayed, planned.IsBetweenRuns = isDelayed(s, t, earlier), isBetweenRuns(s, t, earlier)
	if planned.HasLongRestartDelay = restartDelay(s, &t) > maxServerDelay && !mayFinish(s); planned.HasLongRestartDelay {
		planned.CreatedAt, planned.LastRunAt = t.CreatedAt, lists.Find(earlier, tellsOfRun).CreatedAt
	}
}

// isDelayed reports whether the swarm holds a task back for a long restart delay. earlier are the tasks before it in
// its replica, the newest first. A task of an update is also held back, but only until its predecessor has stopped.
func isDelayed(s *swarm.Service, t swarm.Task, earlier []swarm.Task) bool {
	isHeldBack := t.DesiredState == swarm.TaskStateReady && restartDelay(s, &t) >= minTimerDelay
	return isHeldBack && (len(earlier) == 0 || earlier[0].Status.State != swarm.TaskStateRunning)
}

// isBetweenRuns reports whether a task waits out its restart delay after a successful run, as in place of a cron job.
func isBetweenRuns(s *swarm.Service, t swarm.Task, earlier []swarm.Task) bool {
	isRefused := t.Status.State == swarm.TaskStateRejected || t.Status.State == swarm.TaskStateFailed || t.Status.Err != ""
	if isRefused || !isDelayed(s, t, earlier) {
		return false
	}
	delay, last := restartDelay(s, &t), slices.IndexFunc(earlier, tellsOfRun)
	if last < 0 { // the swarm forgets the runs on a removed node
		followsFailure := specOf(&t, s).RestartPolicy.Condition == swarm.RestartPolicyConditionOnFailure
		return delay >= certainTimerDelay && !followsFailure
	}
	// A server may also end with status 0, when its engine stops. The life of its task includes at most one delay.
	isStoppedServer := delay <= maxServerDelay && t.CreatedAt.Sub(earlier[last].CreatedAt) > 2*delay
	return earlier[last].Status.State == swarm.TaskStateComplete && !isStoppedServer
}

// tellsOfRun is false for a task that the swarm has replaced while the task waited, or whose node was removed.
func tellsOfRun(t swarm.Task) bool {
	withoutResult := []swarm.TaskState{swarm.TaskStateAssigned, swarm.TaskStateReady, swarm.TaskStateOrphaned}
	return !slices.Contains(withoutResult, t.Status.State)
}
