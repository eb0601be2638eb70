package health

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

const (
	// unplacedTimeout is how long the swarm may fail to find a node for a service before a Watch stops waiting.
	unplacedTimeout = 30 * time.Second
	// maxRejectedTasks is how many of a service's tasks the nodes may reject before a Watch stops waiting.
	maxRejectedTasks = 4
	// stuckTaskTimeout is how long a task may stay pending although a node fits, before it counts as stuck.
	stuckTaskTimeout = 5 * time.Second
	// A Watch stops waiting for a program that has exited maxCrashesBeforeGivingUp times over a period of at least
	// minCrashLoopDuration.
	maxCrashesBeforeGivingUp = 4
	minCrashLoopDuration     = 30 * time.Second
	// maxPollInterval is the maximum interval between two rounds of Poll.
	maxPollInterval = 10 * time.Second
)

// Clock provides the current time and timers, so that tests can replace them.
type Clock interface {
	Now() time.Time
	After(d time.Duration) <-chan time.Time
}

// PollUntilSteady calls round until it reports steady findings or an error, or until the deadline has passed, which is no error.
// Rounds are at least pause apart. After a slow round PollUntilSteady waits longer, because the starting tasks need the CPU.
func PollUntilSteady(
	ctx context.Context, clock Clock, deadline time.Time, pause time.Duration, round func() (isSteady bool, err error),
) error {
	for {
		began := clock.Now()
		if isSteady, err := round(); isSteady || err != nil || !clock.Now().Before(deadline) {
			return err
		}
		select {
		case <-ctx.Done():
		case <-clock.After(min(max(pause, 2*clock.Now().Sub(began)), maxPollInterval)):
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// Watch evaluates the health of services and containers over a series of observations. A workload with a pending check
// must stay up for minStableUptime and pass its health check; the swarm reports a task as running only once that check
// has passed. If a program has crashed after more than minStableUptime, its next start must also outlast that attempt.
// The zero value is ready for use.
type Watch struct {
	historyByWorkloadID map[string]*workloadHistory // keyed by the ID of a service or container
	peakRunningCount    int
}

// workloadHistory holds what a Watch has observed of one service or container.
type workloadHistory struct {
	runningSinceByTaskID map[string]time.Time // when each running task was first seen, keyed by task ID
	rejectedTaskIDs      []string             // the IDs of the tasks that their nodes rejected
	exitedTaskIDs        []string             // the IDs of the tasks that have exited
	crashTimes           []time.Time          // when each exit was observed
	withoutTaskSince     time.Time            // since when the workload has had no node or no task
	stuckSince           time.Time            // since when the tasks have not started although a node fits
	crashedAt            time.Time            // when the service last crashed, by its node's clock
	// longestFailedUptime is the longest uptime of a task that crashed after minStableUptime, capped at
	// minCrashLoopDuration.
	longestFailedUptime time.Duration

	skipsUptimeWait  bool // tasks that run in the next observation count without waiting for minStableUptime
	wasRestarted     bool
	wasForceUpdated  bool
	wasEverUp        bool // the workload has counted as running at least once
	runsPeriodically bool // the container exits successfully and is restarted, which is its normal operation
}

func (w *Watch) historyOf(key string) *workloadHistory {
	if w.historyByWorkloadID == nil {
		w.historyByWorkloadID = map[string]*workloadHistory{}
	}
	if w.historyByWorkloadID[key] == nil {
		w.historyByWorkloadID[key] = &workloadHistory{}
	}
	return w.historyByWorkloadID[key]
}

// SkipUptimeWait makes the tasks of a service or container that are running in the next observation count as up at once, without
// the usual waiting time. id is the workload's Finding.ID.
func (w *Watch) SkipUptimeWait(id string) { w.historyOf(id).skipsUptimeWait = true }

// ForgetService discards everything that the watch has observed of the named service.
func (w *Watch) ForgetService(name string) { delete(w.historyByWorkloadID, serviceID(name)) }

func serviceID(name string) string { return state.Debt{Name: name}.ID() }

// Judge adds an observation to the watch, and returns the findings in the light of all observations so far. The result
// is nil if the swarm did not answer.
func (w *Watch) Judge(st *state.State, expected Expected, now time.Time) []Finding {
	j := newJudge(st, expected)
	if st.Swarm == nil {
		return nil
	}
	j.ContainerStatesByID = maps.Clone(j.ContainerStatesByID)
	for i := range st.Swarm.Applications {
		a := &st.Swarm.Applications[i]
		w.historyOf(serviceID(a.Name)).observeService(j, a, now)
	}
	for i, d := range expected.Debts {
		if d.Node == "" || st.Host(d.Node) == nil {
			continue
		}
		h := w.historyOf(d.ID())
		if h.observeContainer(j.containerState(&expected.Debts[i]), now); h.runsPeriodically {
			j.ContainerStatesByID[d.ID()] = state.ContainerState{Completed: true}
		}
	}
	j.hasStayedUp = func(workload, run string) bool {
		h := w.historyOf(workload)
		since, runs := h.runningSinceByTaskID[run]
		return j.pendingCheckByWorkloadID[workload] == nil || runs && now.Sub(since) >= minStableUptime+h.longestFailedUptime
	}
	list := j.allFindings()
	running := lists.Count(list, func(f Finding) bool { return f.IsUp() && j.pendingCheckByWorkloadID[f.ID()] != nil })
	if running > w.peakRunningCount { // a program may have crashed only because another one was not up yet
		w.peakRunningCount = running
		for _, h := range w.historyByWorkloadID {
			h.crashTimes = nil
		}
	}
	for i := range list {
		if h := w.historyByWorkloadID[list[i].ID()]; h != nil {
			h.refineFinding(&list[i], j, now)
		}
	}
	return list
}

func (h *workloadHistory) observeService(j *judge, a *state.Application, now time.Time) {
	running := map[string]time.Time{}
	for _, t := range a.Tasks {
		if n := j.nodes[t.NodeID]; t.Running && n != nil && n.Ready() {
			running[t.ID] = h.firstSeenRunningAt(t.ID, now)
		}
	}
	if hasCrashed := !a.CrashedAt.IsZero() && !a.CrashedAt.Equal(h.crashedAt); hasCrashed {
		h.recordFailedUptimes(running, now)
	}
	h.crashedAt = a.CrashedAt
	h.recordRunningAndExitedTasks(running, a.FailedTask, now)
	if a.IsRefused() {
		h.rejectedTaskIDs = lists.AppendIfAbsent(h.rejectedTaskIDs, a.FailedTask)
	}
	isStillTried := unsuitableNodePattern.MatchString(a.Failure) && !hasPossiblyForgottenTask(a)
	isStuck := j.hasEligibleNode(a) && (areAllTasksUnassigned(a) && !isStillTried || isDelayedByHostFailure(a))
	h.stuckSince = updateTrueSince(h.stuckSince, isStuck, now)
}

// isDelayedByHostFailure reports whether a service has no running task and is waiting for a long restart delay,
// although its program has not failed. That happens when a new host gets a task before the image, or lacks the
// container of a restored task.
func isDelayedByHostFailure(a *state.Application) bool {
	isRetry := func(t state.PlannedTask) bool { return t.IsDelayed && !t.IsBetweenRuns }
	isRunning := func(t state.PlannedTask) bool { return t.Running }
	isHostAtFault := a.Failure != "" && !taskExitPattern.MatchString(a.Failure) && !a.IsUnplaced()
	return isHostAtFault && slices.ContainsFunc(a.Tasks, isRetry) && !slices.ContainsFunc(a.Tasks, isRunning)
}

func (h *workloadHistory) observeContainer(s state.ContainerState, now time.Time) {
	if h.runsPeriodically = s.Cycles && h.wasEverUp; h.runsPeriodically {
		h.runningSinceByTaskID = nil
		return
	}
	running := map[string]time.Time{}
	if s.Started != "" {
		running[s.Started] = h.firstSeenRunningAt(s.Started, now)
	}
	if !s.Cycles {
		h.recordFailedUptimes(running, now)
	}
	h.recordRunningAndExitedTasks(running, "", now)
	if s.Restarts { // the container may exit too quickly to be observed running
		h.crashTimes = append(h.crashTimes, now)
	}
}

// firstSeenRunningAt returns when the watch first saw a task running, or now if the task is new. If skipsUptimeWait is
// set, the task counts as having run for minStableUptime.
func (h *workloadHistory) firstSeenRunningAt(id string, now time.Time) time.Time {
	if h.skipsUptimeWait {
		return now.Add(-minStableUptime)
	}
	return cmp.Or(h.runningSinceByTaskID[id], now)
}

// updateTrueSince updates the time since which a condition has held. It returns the zero time if the condition does not
// hold now.
func updateTrueSince(since time.Time, holds bool, now time.Time) time.Time {
	if !holds {
		return time.Time{}
	}
	return cmp.Or(since, now)
}

// recordFailedUptimes updates longestFailedUptime with the uptimes of the tasks that were running earlier and are no
// longer in running.
func (h *workloadHistory) recordFailedUptimes(running map[string]time.Time, now time.Time) {
	for id, since := range h.runningSinceByTaskID {
		if _, runs := running[id]; !runs && now.Sub(since) >= minStableUptime {
			h.longestFailedUptime = max(h.longestFailedUptime, min(now.Sub(since), minCrashLoopDuration))
		}
	}
}

// recordRunningAndExitedTasks records the tasks that are running now, and counts those that have exited. failed is the
// ID of a failed task that may never have been observed running, or "".
func (h *workloadHistory) recordRunningAndExitedTasks(running map[string]time.Time, failed string, now time.Time) {
	for _, id := range append(slices.Collect(maps.Keys(h.runningSinceByTaskID)), failed) {
		if _, runs := running[id]; id != "" && !runs && !slices.Contains(h.exitedTaskIDs, id) {
			h.exitedTaskIDs, h.crashTimes = append(h.exitedTaskIDs, id), append(h.crashTimes, now)
		}
	}
	h.runningSinceByTaskID, h.skipsUptimeWait = running, false
}

// refineFinding updates a finding with what only a series of observations shows: whether the workload keeps crashing,
// and whether waiting is pointless.
func (h *workloadHistory) refineFinding(f *Finding, j *judge, now time.Time) {
	h.wasEverUp = h.wasEverUp || f.IsUp()
	if f.Node != "" && f.State == Short { // nothing restarts a stopped container
		f.IsFinal = true
		return
	}
	patience := unplacedTimeout
	isHalted := f.State == Stopped || f.State == GivenUp
	isWithoutTask := f.Unplaced > 0 || isHalted
	if a := j.swarm.Application(f.Name); f.Node == "" {
		isWithoutTask = isWithoutTask || len(a.Tasks) == 0
		mayTakeTasks := func(n *state.SwarmNode) bool { return !isDrainedOrPaused(n.Availability) }
		if isHalted || f.awaitsDrainedOrPausedNode || !slices.ContainsFunc(j.nodesMatchingConstraints(a), mayTakeTasks) {
			patience = minStableUptime // a node that has just joined reports its hostname within moments
		}
	}
	isStarting := len(h.runningSinceByTaskID) > f.Running
	h.withoutTaskSince = updateTrueSince(h.withoutTaskSince, isWithoutTask && !isStarting && !f.IsInOtherHands, now)
	hasEndedOften := len(h.exitedTaskIDs) > 1 && !isWithoutTask && f.Lack == ""
	isServiceRetrying := f.Node == "" && (f.State == Starting || f.State == Crashes)
	if hasEndedOften && isServiceRetrying {
		f.State, f.Cause = Crashes, "it keeps exiting"
		if taskExitPattern.MatchString(f.Failure) {
			f.Cause += " (" + taskExitPattern.FindString(f.Failure) + ")"
		}
		if !j.swarm.Application(f.Name).IsUpdatePaused() {
			f.Remedy = "To see why, on a manager: docker service logs " + f.Name
		}
	}
	hasWaitedLong := !h.withoutTaskSince.IsZero() && now.Sub(h.withoutTaskSince) >= patience
	getsNoTask := !isStarting && (len(h.rejectedTaskIDs) >= maxRejectedTasks || hasWaitedLong)
	keepsCrashing := len(h.crashTimes) >= maxCrashesBeforeGivingUp &&
		h.crashTimes[len(h.crashTimes)-1].Sub(h.crashTimes[0]) >= minCrashLoopDuration
	runsWithoutData := f.State == WithoutData && f.IsUp()
	if getsNoTask || keepsCrashing || runsWithoutData {
		f.IsFinal = true
	}
}

// IsAboutToStart reports whether the swarm is about to start a task of a service, so that the service's finding may still
// change. It is false for a service that has no node, keeps failing, or waits for a long restart delay. f must be the
// result of the last call to Judge.
func (w *Watch) IsAboutToStart(st *state.State, f Finding, now time.Time) bool {
	a, h := st.Swarm.Application(f.Name), w.historyOf(f.ID())
	if f.Node != "" || a == nil || f.IsUp() || f.IsFinal || slices.ContainsFunc(a.Tasks, state.PlannedTask.WaitsLong) {
		return false
	}
	if !h.stuckSince.IsZero() { // A node fits, and the scheduler has yet to notice that.
		return now.Sub(h.stuckSince) < stuckTaskTimeout
	}
	return f.State == Starting
}

// HasUnconfirmedTask reports whether a service has a task that the swarm lists as running, but that may have ended. A
// new cluster lists the tasks of its old state as running until their nodes report. Tasks on hosts that can't report
// do not count.
func (w *Watch) HasUnconfirmedTask(st *state.State, f Finding, now time.Time) bool {
	a := st.Swarm.Application(f.Name)
	if f.Node != "" || a == nil || f.State != Runs {
		return false
	}
	return slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
		if since, runs := w.historyOf(f.ID()).runningSinceByTaskID[t.ID]; runs {
			return now.Sub(since) < minStableUptime
		}
		return t.Running && slices.ContainsFunc(st.Hosts, func(h state.Host) bool { return h.Engine.NodeID == t.NodeID })
	})
}

// ClaimRestartIfStuck reports whether the named service should be restarted, because its tasks have not started for a while
// although a node fits. It returns true at most once per service. The swarm's scheduler forgets a pending task once its
// service has been updated, even if only a label changed; isDelayedByHostFailure describes the other cause.
func (w *Watch) ClaimRestartIfStuck(name string, now time.Time) bool {
	h := w.historyOf(serviceID(name))
	if h.wasRestarted || h.stuckSince.IsZero() || now.Sub(h.stuckSince) < stuckTaskTimeout {
		return false
	}
	h.wasRestarted, h.withoutTaskSince = true, time.Time{}
	return true
}

// ClaimForcedUpdateIfNeeded reports whether a service with a pending check needs a forced update, because the swarm has stopped
// restarting it. It returns true at most once per service. A service with an unfinished update is left alone, because
// that update would continue with the replaced tasks.
func (w *Watch) ClaimForcedUpdateIfNeeded(st *state.State, f Finding) bool {
	h, a := w.historyOf(f.ID()), st.Swarm.Application(f.Name)
	if h.wasForceUpdated || f.Node != "" {
		return false
	}
	if f.State != GivenUp || f.Debt == nil || a.Update != "" {
		return false
	}
	wasEndedByStep := func(t state.PlannedTask) bool { return !t.IsComplete || f.Debt.MustStay }
	isDelayedByStep := func(t state.PlannedTask) bool { return awaitsRestartDelayAfterRun(t, f.Debt) }
	if !slices.ContainsFunc(a.EndedTasks, wasEndedByStep) && !slices.ContainsFunc(a.Tasks, isDelayedByStep) {
		return false
	}
	*h = workloadHistory{wasForceUpdated: true}
	return true
}

// HaveNothingToAwait reports whether there is nothing left to wait for: every pending check has passed, has failed for good, or
// waits as planned.
func HaveNothingToAwait(list []Finding) bool {
	return !slices.ContainsFunc(list, func(f Finding) bool { return f.Debt != nil && !f.IsFinal && f.Blame() != Planned })
}

// DescribeRunningCount returns a phrase that counts the workloads that are up or have no pending check, such as
// "3 of 5 services are running".
func DescribeRunningCount(list []Finding) string {
	services := lists.Filter(list, func(f Finding) bool { return f.Node == "" })
	containers := lists.Filter(list, func(f Finding) bool { return f.Node != "" })
	count := func(list []Finding, one, many string) string {
		up := lists.Count(list, func(f Finding) bool { return f.Debt == nil || f.IsUp() })
		return fmt.Sprintf("%d of %s", up, words.Count(len(list), one, many))
	}
	switch {
	case len(containers) == 0:
		return count(services, "service is running", "services are running")
	case len(services) == 0:
		return count(containers, "container is running", "containers are running")
	}
	return count(services, "service", "services") + " and " + count(containers, "container", "containers") + " are running"
}

// ProgressLine returns a progress line: how many workloads are running, and the error of the first failing workload that
// has one.
func ProgressLine(list []Finding) string {
	for _, f := range FindingsThatFailApply(list) {
		if f.Failure != "" || f.Lack != "" {
			return DescribeRunningCount(list) + "; " + f.Name + ": " + f.Reason()
		}
	}
	return DescribeRunningCount(list)
}
