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
	// unplacedTime is how long the swarm may fail to find a node for a service before a Watch stops waiting.
	unplacedTime = 30 * time.Second
	// refusals is how many of a service's tasks the nodes may reject before a Watch stops waiting.
	refusals = 4
	// stuckTime is how long a task may stay pending although a node fits, before it counts as stuck.
	stuckTime = 5 * time.Second
	// A Watch stops waiting for a program that has exited crashLimit times over a period of at least crashTime.
	crashLimit = 4
	crashTime  = 30 * time.Second
	// longestPause is the maximum interval between two rounds of Poll.
	longestPause = 10 * time.Second
)

// Clock provides the current time and timers, so that tests can replace them.
type Clock interface {
	Now() time.Time
	After(d time.Duration) <-chan time.Time
}

// Poll calls round until it reports steady findings or an error, or until the deadline has passed, which is no error.
// Rounds are at least pause apart. After a slow round Poll waits longer, because the starting tasks need the CPU.
func Poll(
	ctx context.Context, clock Clock, deadline time.Time, pause time.Duration, round func() (isSteady bool, err error),
) error {
	for {
		began := clock.Now()
		if isSteady, err := round(); isSteady || err != nil || !clock.Now().Before(deadline) {
			return err
		}
		select {
		case <-ctx.Done():
		case <-clock.After(min(max(pause, 2*clock.Now().Sub(began)), longestPause)):
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// Watch evaluates the health of services and containers over a series of observations. A workload with a pending check
// must stay up for steadyTime and pass its health check; the swarm reports a task as running only once that check has
// passed. If a program has crashed after more than steadyTime, its next start must also outlast that attempt. The zero
// value is ready for use.
type Watch struct {
	histories   map[string]*history // keyed by the ID of a service or container
	mostRunning int
}

// history holds what a Watch has observed of one service or container.
type history struct {
	running    map[string]time.Time // when each running task was first seen, keyed by task ID
	refused    []string             // the IDs of the tasks that their nodes rejected
	ended      []string             // the IDs of the tasks that have exited
	crashes    []time.Time          // when each exit was observed
	unchanged  time.Time            // since when the workload has had no node or no task
	stuck      time.Time            // since when the tasks have not started although a node fits
	crashedAt  time.Time            // when the service last crashed, by its node's clock
	longestTry time.Duration        // the longest uptime of a task that crashed after steadyTime, at most crashTime

	isTrusted    bool // tasks that run in the next observation count without waiting for steadyTime
	wasRestarted bool
	wasForced    bool
	wasSteady    bool // the workload has counted as running at least once
	cycles       bool // the container exits successfully and is restarted, which is its normal operation
}

func (w *Watch) history(key string) *history {
	if w.histories == nil {
		w.histories = map[string]*history{}
	}
	if w.histories[key] == nil {
		w.histories[key] = &history{}
	}
	return w.histories[key]
}

// Trust makes the tasks of a service or container that are running in the next observation count as up at once, without
// the usual waiting time. id is the workload's Finding.ID.
func (w *Watch) Trust(id string) { w.history(id).isTrusted = true }

// Forget discards everything that the watch has observed of the named service.
func (w *Watch) Forget(name string) { delete(w.histories, serviceID(name)) }

func serviceID(name string) string { return state.Debt{Name: name}.ID() }

// Judge adds an observation to the watch, and returns the findings in the light of all observations so far. The result
// is nil if the swarm did not answer.
func (w *Watch) Judge(st *state.State, expected Expected, now time.Time) []Finding {
	j := newJudge(st, expected)
	if st.Swarm == nil {
		return nil
	}
	j.Containers = maps.Clone(j.Containers)
	for i := range st.Swarm.Applications {
		a := &st.Swarm.Applications[i]
		w.history(serviceID(a.Name)).addService(j, a, now)
	}
	for i, d := range expected.Debts {
		if d.Node == "" || st.Host(d.Node) == nil {
			continue
		}
		h := w.history(d.ID())
		if h.addContainer(j.containerState(&expected.Debts[i]), now); h.cycles {
			j.Containers[d.ID()] = state.ContainerState{Completed: true}
		}
	}
	j.hasStayedUp = func(workload, run string) bool {
		h := w.history(workload)
		since, runs := h.running[run]
		return j.debts[workload] == nil || runs && now.Sub(since) >= steadyTime+h.longestTry
	}
	list := j.all()
	running := lists.Count(list, func(f Finding) bool { return f.IsUp() && j.debts[f.ID()] != nil })
	if running > w.mostRunning { // a program may have crashed only because another one was not up yet
		w.mostRunning = running
		for _, h := range w.histories {
			h.crashes = nil
		}
	}
	for i := range list {
		if h := w.histories[list[i].ID()]; h != nil {
			h.conclude(&list[i], j, now)
		}
	}
	return list
}

func (h *history) addService(j *judge, a *state.Application, now time.Time) {
	running := map[string]time.Time{}
	for _, t := range a.Tasks {
		if n := j.nodes[t.NodeID]; t.Running && n != nil && n.Ready() {
			running[t.ID] = h.since(t.ID, now)
		}
	}
	if hasCrashed := !a.CrashedAt.IsZero() && !a.CrashedAt.Equal(h.crashedAt); hasCrashed {
		h.measureTries(running, now)
	}
	h.crashedAt = a.CrashedAt
	h.setRunning(running, a.FailedTask, now)
	if a.IsRefused() {
		h.refused = lists.AppendNew(h.refused, a.FailedTask)
	}
	isStillTried := unsuited.MatchString(a.Failure) && !mayBeForgotten(a)
	isStuck := j.mayStart(a) && (isPending(a) && !isStillTried || isDelayedByHost(a))
	h.stuck = sinceWhen(h.stuck, isStuck, now)
}

// isDelayedByHost reports whether a service has no running task and is waiting for a long restart delay, although its
// program has not failed. That happens when a new host gets a task before the image, or lacks the container of a
// restored task.
func isDelayedByHost(a *state.Application) bool {
	isRetry := func(t state.PlannedTask) bool { return t.IsDelayed && !t.IsBetweenRuns }
	isRunning := func(t state.PlannedTask) bool { return t.Running }
	isHostAtFault := a.Failure != "" && !ending.MatchString(a.Failure) && !a.IsUnplaced()
	return isHostAtFault && slices.ContainsFunc(a.Tasks, isRetry) && !slices.ContainsFunc(a.Tasks, isRunning)
}

func (h *history) addContainer(s state.ContainerState, now time.Time) {
	if h.cycles = s.Cycles && h.wasSteady; h.cycles {
		h.running = nil
		return
	}
	running := map[string]time.Time{}
	if s.Started != "" {
		running[s.Started] = h.since(s.Started, now)
	}
	if !s.Cycles {
		h.measureTries(running, now)
	}
	h.setRunning(running, "", now)
	if s.Restarts { // the container may exit too quickly to be observed running
		h.crashes = append(h.crashes, now)
	}
}

// since returns when the watch first saw a task running, or now if the task is new. A trusted task counts as having run
// for steadyTime.
func (h *history) since(id string, now time.Time) time.Time {
	if h.isTrusted {
		return now.Add(-steadyTime)
	}
	return cmp.Or(h.running[id], now)
}

// sinceWhen updates the time since which a condition has held. It returns the zero time if the condition does not hold
// now.
func sinceWhen(since time.Time, holds bool, now time.Time) time.Time {
	if !holds {
		return time.Time{}
	}
	return cmp.Or(since, now)
}

// measureTries updates longestTry with the uptimes of the tasks that were running earlier and are no longer in running.
func (h *history) measureTries(running map[string]time.Time, now time.Time) {
	for id, since := range h.running {
		if _, runs := running[id]; !runs && now.Sub(since) >= steadyTime {
			h.longestTry = max(h.longestTry, min(now.Sub(since), crashTime))
		}
	}
}

// setRunning records the tasks that are running now, and counts those that have exited. failed is the ID of a failed
// task that may never have been observed running, or "".
func (h *history) setRunning(running map[string]time.Time, failed string, now time.Time) {
	for _, id := range append(slices.Collect(maps.Keys(h.running)), failed) {
		if _, runs := running[id]; id != "" && !runs && !slices.Contains(h.ended, id) {
			h.ended, h.crashes = append(h.ended, id), append(h.crashes, now)
		}
	}
	h.running, h.isTrusted = running, false
}

// conclude updates a finding with what only a series of observations shows: whether the workload keeps crashing, and
// whether waiting is pointless.
func (h *history) conclude(f *Finding, j *judge, now time.Time) {
	h.wasSteady = h.wasSteady || f.IsUp()
	if f.Node != "" && f.State == Short { // nothing restarts a stopped container
		f.IsFinal = true
		return
	}
	patience := unplacedTime
	isHalted := f.State == Stopped || f.State == GivenUp
	isWithoutTask := f.Unplaced > 0 || isHalted
	if a := j.swarm.Application(f.Name); f.Node == "" {
		isWithoutTask = isWithoutTask || len(a.Tasks) == 0
		mayTakeTasks := func(n *state.SwarmNode) bool { return !isHeld(n.Availability) }
		if isHalted || f.awaitsHeldNode || !slices.ContainsFunc(j.fitting(a), mayTakeTasks) {
			patience = steadyTime // a node that has just joined reports its hostname within moments
		}
	}
	isStarting := len(h.running) > f.Running
	h.unchanged = sinceWhen(h.unchanged, isWithoutTask && !isStarting && !f.IsInOtherHands, now)
	hasEndedOften := len(h.ended) > 1 && !isWithoutTask && f.Lack == ""
	isServiceRetrying := f.Node == "" && (f.State == Starting || f.State == Crashes)
	if hasEndedOften && isServiceRetrying {
		f.State, f.Cause = Crashes, "it ends again and again"
		if ending.MatchString(f.Failure) {
			f.Cause += " (" + ending.FindString(f.Failure) + ")"
		}
		if !j.swarm.Application(f.Name).IsUpdatePaused() {
			f.Remedy = "To see why, on a manager: docker service logs " + f.Name
		}
	}
	hasWaitedLong := !h.unchanged.IsZero() && now.Sub(h.unchanged) >= patience
	getsNoTask := !isStarting && (len(h.refused) >= refusals || hasWaitedLong)
	keepsCrashing := len(h.crashes) >= crashLimit && h.crashes[len(h.crashes)-1].Sub(h.crashes[0]) >= crashTime
	runsWithoutData := f.State == WithoutData && f.IsUp()
	if getsNoTask || keepsCrashing || runsWithoutData {
		f.IsFinal = true
	}
}

// NeedsRestart reports whether the named service should be restarted, because its tasks have not started for a while
// although a node fits. It returns true at most once per service. The swarm's scheduler forgets a pending task once its
// service has been updated, even if only a label changed; isDelayedByHost describes the other cause.
func (w *Watch) NeedsRestart(name string, now time.Time) bool {
	h := w.history(serviceID(name))
	if h.wasRestarted || h.stuck.IsZero() || now.Sub(h.stuck) < stuckTime {
		return false
	}
	h.wasRestarted, h.unchanged = true, time.Time{}
	return true
}

// NeedsForce reports whether a service with a pending check needs a forced update, because the swarm has stopped
// restarting it. It returns true at most once per service. A service with an unfinished update is left alone, because
// that update would continue with the replaced tasks.
func (w *Watch) NeedsForce(st *state.State, f Finding) bool {
	h, a := w.history(f.ID()), st.Swarm.Application(f.Name)
	if h.wasForced || f.Node != "" {
		return false
	}
	if f.State != GivenUp || f.Debt == nil || a.Update != "" {
		return false
	}
	wasEndedByStep := func(t state.PlannedTask) bool { return !t.IsComplete || f.Debt.MustStay }
	isDelayedByStep := func(t state.PlannedTask) bool { return isDelayedByRun(t, f.Debt) }
	if !slices.ContainsFunc(a.EndedTasks, wasEndedByStep) && !slices.ContainsFunc(a.Tasks, isDelayedByStep) {
		return false
	}
	*h = history{wasForced: true}
	return true
}

// AreSteady reports whether there is nothing left to wait for: every pending check has passed, has failed for good, or
// waits as planned.
func AreSteady(list []Finding) bool {
	return !slices.ContainsFunc(list, func(f Finding) bool { return f.Debt != nil && !f.IsFinal && f.Blame() != Planned })
}

// Tally returns a phrase that counts the workloads that are up or have no pending check, such as "3 of 5 services run".
func Tally(list []Finding) string {
	services := lists.Filter(list, func(f Finding) bool { return f.Node == "" })
	containers := lists.Filter(list, func(f Finding) bool { return f.Node != "" })
	count := func(list []Finding, one, many string) string {
		up := lists.Count(list, func(f Finding) bool { return f.Debt == nil || f.IsUp() })
		return fmt.Sprintf("%d of %s", up, words.Count(len(list), one, many))
	}
	switch {
	case len(containers) == 0:
		return count(services, "service runs", "services run")
	case len(services) == 0:
		return count(containers, "container runs", "containers run")
	}
	return count(services, "service", "services") + " and " + count(containers, "container", "containers") + " run"
}

// Progress returns a progress line: how many workloads are running, and the error of the first failing workload that
// has one.
func Progress(list []Finding) string {
	for _, f := range Failing(list) {
		if f.Failure != "" || f.Lack != "" {
			return Tally(list) + "; " + f.Name + ": " + f.Reason()
		}
	}
	return Tally(list)
}
