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
	// unplacedTime is how long the swarm may find no node for a service, and refusals how often nodes may
	// refuse its tasks, until no more waiting helps.
	unplacedTime = 30 * time.Second
	refusals     = 4
	// stuckTime is how long a task may stay pending while a node fits.
	stuckTime = 5 * time.Second
	// A program has failed once it has ended crashLimit times, over at least crashTime.
	crashLimit = 4
	crashTime  = 30 * time.Second
	// longestPause lies between two rounds of Poll.
	longestPause = 10 * time.Second
)

// Clock is time as it passes.
type Clock interface {
	Now() time.Time
	After(d time.Duration) <-chan time.Time
}

// Poll repeats a round until that reports that its findings are steady, or until the deadline. Rounds are at least
// pause apart, and further after a slow one: the starting tasks need the processors.
func Poll(ctx context.Context, clock Clock, deadline time.Time, pause time.Duration, round func() (isSteady bool, err error)) error {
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

// Watch judges a series of observations. A task or container that is owed has to stay up for steadyTime, and pass its
// health check. The swarm reports a task as running only once that check has passed. A program that has crashed later
// than that has to outlast that try as well. The zero value is ready for use.
type Watch struct {
	histories   map[string]*history // by the ID of a service or container
	mostRunning int
}

// history is what a Watch has seen of one workload.
type history struct {
	running    map[string]time.Time // since when, by the ID of a task
	refused    []string             // the IDs of tasks that their nodes refused
	ended      []string             // the IDs of tasks that have ended
	crashes    []time.Time          // when an end was observed
	unchanged  time.Time            // since when it has lacked a node, or had no task
	stuck      time.Time            // since when no task has a node, although one fits
	crashedAt  time.Time            // of the service, by its node's clock
	longestTry time.Duration        // of those that have crashed after steadyTime, up to crashTime

	isTrusted    bool // the tasks of the next observation have stayed up already
	wasRestarted bool
	wasForced    bool
	wasSteady    bool // a container has counted as running
	cycles       bool // a container ends well and starts again, which is its way to run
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

// Trust lets the tasks of a service or container, given by its ID, count at once that run in the next observation.
func (w *Watch) Trust(id string) { w.history(id).isTrusted = true }

// Forget begins the history of a service anew.
func (w *Watch) Forget(name string) { delete(w.histories, serviceID(name)) }

func serviceID(name string) string { return state.Debt{Name: name}.ID() }

// Judge adds an observation, and returns its findings.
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
	if running := lists.Count(list, func(f Finding) bool { return f.IsUp() && j.debts[f.ID()] != nil }); running > w.mostRunning { // a program may have ended only because another one was not up yet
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
	h.stuck = sinceWhen(h.stuck, j.mayStart(a) && (isPending(a) && !isStillTried || isDelayedByHost(a)), now)
}

// isDelayedByHost reports whether a service runs nowhere, and waits out a long restart delay although its program has
// not failed. That happens when a new host gets a task before the image, or lacks the container of a restored task.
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
	if s.Restarts { // it may end too quickly to be observed running
		h.crashes = append(h.crashes, now)
	}
}

// since returns since when a task that runs now has been seen to.
func (h *history) since(id string, now time.Time) time.Time {
	if h.isTrusted {
		return now.Add(-steadyTime)
	}
	return cmp.Or(h.running[id], now)
}

// sinceWhen returns since when a condition has held, and zero if it does not hold now.
func sinceWhen(since time.Time, holds bool, now time.Time) time.Time {
	if !holds {
		return time.Time{}
	}
	return cmp.Or(since, now)
}

// measureTries records for how long those tasks may have run that do not any more.
func (h *history) measureTries(running map[string]time.Time, now time.Time) {
	for id, since := range h.running {
		if _, runs := running[id]; !runs && now.Sub(since) >= steadyTime {
			h.longestTry = max(h.longestTry, min(now.Sub(since), crashTime))
		}
	}
}

// setRunning records the tasks that run now, and counts those that have ended. failed is the ID of one that may never
// have been observed running.
func (h *history) setRunning(running map[string]time.Time, failed string, now time.Time) {
	for _, id := range append(slices.Collect(maps.Keys(h.running)), failed) {
		if _, runs := running[id]; id != "" && !runs && !slices.Contains(h.ended, id) {
			h.ended, h.crashes = append(h.ended, id), append(h.crashes, now)
		}
	}
	h.running, h.isTrusted = running, false
}

// conclude adds to a finding what only the history shows.
func (h *history) conclude(f *Finding, j *judge, now time.Time) {
	h.wasSteady = h.wasSteady || f.IsUp()
	if f.Node != "" && f.State == Short { // nothing starts it again
		f.IsFinal = true
		return
	}
	patience, isWithoutTask := unplacedTime, f.Unplaced > 0 || f.State == Stopped || f.State == GivenUp
	if a := j.swarm.Application(f.Name); f.Node == "" {
		isWithoutTask = isWithoutTask || len(a.Tasks) == 0
		mayTakeTasks := func(n *state.SwarmNode) bool { return !isHeld(n.Availability) }
		if f.State == GivenUp || f.State == Stopped || f.awaitsHeldNode || !slices.ContainsFunc(j.fitting(a), mayTakeTasks) {
			patience = steadyTime // a node that has just joined reports its hostname within moments
		}
	}
	isStarting := len(h.running) > f.Running
	h.unchanged = sinceWhen(h.unchanged, isWithoutTask && !isStarting && !f.IsInOtherHands, now)
	if hasEndedOften := len(h.ended) > 1 && !isWithoutTask && f.Lack == ""; hasEndedOften && f.Node == "" && (f.State == Starting || f.State == Crashes) {
		if f.State, f.Cause = Crashes, "it ends again and again"; ending.MatchString(f.Failure) {
			f.Cause += " (" + ending.FindString(f.Failure) + ")"
		}
		if !j.swarm.Application(f.Name).IsUpdatePaused() {
			f.Remedy = "To see why, on a manager: docker service logs " + f.Name
		}
	}
	getsNoTask := !isStarting && (len(h.refused) >= refusals || !h.unchanged.IsZero() && now.Sub(h.unchanged) >= patience)
	keepsCrashing := len(h.crashes) >= crashLimit && h.crashes[len(h.crashes)-1].Sub(h.crashes[0]) >= crashTime
	f.IsFinal = f.IsFinal || getsNoTask || keepsCrashing || f.State == WithoutData && f.IsUp()
}

// NeedsRestart reports, once, that a service's tasks have been pending for long although a node fits. The swarm's
// scheduler forgets a pending task once its service has been updated, even in a label. See also isDelayedByHost.
func (w *Watch) NeedsRestart(name string, now time.Time) bool {
	h := w.history(serviceID(name))
	if h.wasRestarted || h.stuck.IsZero() || now.Sub(h.stuck) < stuckTime {
		return false
	}
	h.wasRestarted, h.unchanged = true, time.Time{}
	return true
}

// NeedsForce reports, once, that the swarm has given up a service which is owed its replicas. An unfinished update would
// go on with the replaced tasks, so its service is left alone.
func (w *Watch) NeedsForce(st *state.State, f Finding) bool {
	h, a := w.history(f.ID()), st.Swarm.Application(f.Name)
	if h.wasForced || f.Node != "" || f.State != GivenUp || f.Debt == nil || a.Update != "" {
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

// AreSteady reports whether waiting changes nothing that is owed.
func AreSteady(list []Finding) bool {
	return !slices.ContainsFunc(list, func(f Finding) bool { return f.Debt != nil && !f.IsFinal && f.Blame() != Planned })
}

// Tally says how many are as they are owed.
func Tally(list []Finding) string {
	services := lists.Filter(list, func(f Finding) bool { return f.Node == "" })
	containers := lists.Filter(list, func(f Finding) bool { return f.Node != "" })
	count := func(list []Finding, one, many string) string {
		return fmt.Sprintf("%d of %s", lists.Count(list, func(f Finding) bool { return f.Debt == nil || f.IsUp() }), words.Count(len(list), one, many))
	}
	switch {
	case len(containers) == 0:
		return count(services, "service runs", "services run")
	case len(services) == 0:
		return count(containers, "container runs", "containers run")
	}
	return count(services, "service", "services") + " and " + count(containers, "container", "containers") + " run"
}

// Progress returns the tally, and the first error of something that does not run.
func Progress(list []Finding) string {
	for _, f := range Failing(list) {
		if f.Failure != "" || f.Lack != "" {
			return Tally(list) + "; " + f.Name + ": " + f.Reason()
		}
	}
	return Tally(list)
}
