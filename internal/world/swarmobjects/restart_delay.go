package swarmobjects

import (
	"time"

	"github.com/docker/docker/api/types/swarm"
)

const (
	// minTimerDelay is the shortest restart delay that counts as a timer. A program that keeps ending with status 0
	// under a shorter delay, such as the default of five seconds, is a server that does not stay up.
	minTimerDelay = time.Minute
	// maxServerDelay is the longest restart delay after which a server is still expected back within a run's wait.
	maxServerDelay = 3 * time.Minute
)

// restartDelay returns the restart delay in the spec of a task, or 0.
func restartDelay(s *swarm.Service, t *swarm.Task) time.Duration {
	if policy := specOf(t, s).RestartPolicy; policy != nil && policy.Delay != nil {
		return *policy.Delay
	}
	return 0
}

// isDelayed reports whether the swarm holds a task back for a long restart delay. earlier are the tasks before it in
// its replica, the newest first. A task of an update is also held back, but only until its predecessor has stopped.
func isDelayed(s *swarm.Service, t swarm.Task, earlier []swarm.Task) bool {
	isHeldBack := t.DesiredState == swarm.TaskStateReady && restartDelay(s, &t) >= minTimerDelay
	return isHeldBack && (len(earlier) == 0 || earlier[0].Status.State != swarm.TaskStateRunning)
}

// isBetweenRuns reports whether a task waits out its restart delay after a successful run, as in place of a cron job.
func isBetweenRuns(s *swarm.Service, t swarm.Task, earlier []swarm.Task) bool {
	hasCompleted := len(earlier) > 0 && earlier[0].Status.State == swarm.TaskStateComplete
	isRefused := t.Status.State == swarm.TaskStateRejected || t.Status.State == swarm.TaskStateFailed || t.Status.Err != ""
	if !hasCompleted || isRefused || !isDelayed(s, t, earlier) {
		return false
	}
	// A server may also end with status 0, when its engine stops. The life of its task includes at most one delay.
	delay := restartDelay(s, &t)
	isStoppedServer := delay <= maxServerDelay && t.CreatedAt.Sub(earlier[0].CreatedAt) > 2*delay
	return !isStoppedServer
}
