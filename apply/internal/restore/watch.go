package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

const (
	// steadyTime is how long a task has to run until it counts. A restored swarm lists the tasks of the
	// backup's time as running until their nodes report, and a program that can't start ends at once.
	steadyTime = 4 * time.Second
	// unplacedTime is how long the swarm may find no node for a service, and refusals how often nodes may
	// refuse its tasks, until no more waiting helps.
	unplacedTime = 30 * time.Second
	refusals     = 4
	// stuckTime is how long all tasks of a service may stay pending while a node fits.
	stuckTime = 5 * time.Second
	// A program has failed once it has ended crashLimit times, over at least crashTime.
	crashLimit = 4
	crashTime  = 30 * time.Second
)

// Watch judges whether one service, or one container outside the swarm, runs: it has to stay up for steadyTime, and
// pass its health check. The swarm reports a task as running only once that check has passed. A program that has
// crashed later than that has to outlast that try as well.
type Watch struct {
	Name      string
	Node      string    // of a container
	PlannedAt time.Time // an older task that completes was ended by the run, and is no success

	Runs     bool   // or it has finished
	HasEnded bool   // nothing starts it again
	Dropped  bool   // it is a job, or somebody has removed it or scaled it to 0
	Reason   string // why it does not run
	Failure  string // the engine's latest error, "" for none

	running      map[string]time.Time // since when, by the ID of a task
	refused      []string             // the IDs of tasks that their nodes refused
	ended        []string             // the IDs of tasks that have ended
	crashes      []time.Time          // when an end was observed
	unplaced     time.Time            // since when the swarm finds no node
	fitsNoNode   bool                 // no node of the swarm fulfils its constraints
	stuck        time.Time            // since when no task has a node, although one fits
	crashedAt    time.Time            // of the service, by its node's clock
	longestTry   time.Duration        // of those that have crashed after steadyTime, up to crashTime
	wasRestarted bool
	wasSteady    bool // a container has counted as running
	lacksTasks   bool // fewer tasks run than it needs
}

// ObserveService adds an observation in which the swarm has answered.
func (w *Watch) ObserveService(st *state.State, now time.Time) {
	a := state.FindApplication(st.Swarm.Applications, w.Name)
	scale := st.Swarm.Service(w.Name)
	isAtRest := scale != nil && (scale.Scale != "" || scale.Waits != "")
	isScaledDown := a != nil && a.Mode == state.ModeReplicated && a.Replicas == 0 && !isAtRest
	if w.Dropped = a == nil || a.IsJob() || isScaledDown; w.Dropped {
		return
	}
	running := map[string]time.Time{}
	w.HasEnded = a.Finished && a.LastTaskAt.Before(w.PlannedAt)
	steady := 0
	for _, task := range a.Tasks {
		if task.Running && isOnReadyNode(st, task) {
			since, known := w.running[task.ID]
			if !known {
				since = now
			}
			if running[task.ID] = since; now.Sub(since) >= steadyTime+w.longestTry {
				steady++
			}
		}
	}
	needed := neededTasks(st, a)
	w.Runs, w.lacksTasks = a.Finished && !w.HasEnded || steady >= needed, len(running) < needed
	if hasCrashed := !a.CrashedAt.IsZero() && !a.CrashedAt.Equal(w.crashedAt); hasCrashed {
		w.measureTries(running, now)
	}
	w.crashedAt = a.CrashedAt
	w.setRunning(running, a.FailedTask, now)
	w.Reason, w.fitsNoNode = a.Failure, len(a.UnmetConstraints(st.Swarm.Nodes)) > 0
	unmet := a.UnmetConstraints(lists.Filter(st.Swarm.Nodes, func(n state.SwarmNode) bool { return n.TakesTasks() }))
	if len(unmet) > 0 {
		w.Reason = "no node that takes tasks fulfils " + words.List(unmet)
	}
	hasNode := !a.IsUnplaced() && len(unmet) == 0 && len(a.Tasks) > 0
	switch {
	case !w.lacksTasks || hasNode:
		w.unplaced = time.Time{}
	case w.unplaced.IsZero():
		w.unplaced = now
	}
	isPending := len(a.Tasks) > 0 && !slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.NodeID != "" })
	fits := func(n state.SwarmNode) bool {
		return n.Ready() && n.TakesTasks() && len(state.Unfulfilled(&n, a.Constraints)) == 0
	}
	if !isPending || !slices.ContainsFunc(st.Swarm.Nodes, fits) {
		w.stuck = time.Time{}
	} else if w.stuck.IsZero() {
		w.stuck = now
	}
	if a.IsRefused() {
		w.refused = lists.AppendNew(w.refused, a.FailedTask)
	}
	w.Failure = w.Reason
	getsTasks := len(a.Tasks) > 0 && !a.IsRefused() && w.unplaced.IsZero()
	switch {
	case getsTasks && len(w.ended) > 1:
		w.Reason = "it ends again and again (" + cmp.Or(a.Failure, "without an error") + "). To see why: docker service logs " + a.Name
	case w.Reason == "":
		w.Reason = noFailure(a, isAtRest)
	}
	if len(running) > 0 && w.lacksTasks {
		w.Reason = fmt.Sprintf("it has %d of its %d tasks. Of another one: %s", len(running), needed, w.Reason)
	}
}

func isOnReadyNode(st *state.State, task state.PlannedTask) bool {
	return slices.ContainsFunc(st.Swarm.Nodes, func(n state.SwarmNode) bool { return n.ID == task.NodeID && n.Ready() })
}

// neededTasks returns how many tasks of a service have to run. A replica that can write to a mount may have data of its
// own, so each counts that has a node. One with a volume for its slot counts also without a node.
func neededTasks(st *state.State, a *state.Application) int {
	hasData := slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool { return !m.ReadOnly && !m.Shared })
	hasSlots := slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool { return strings.Contains(m.Source, ".Task.Slot") })
	if a.Mode != state.ModeReplicated || !hasData {
		return 1
	}
	return max(1, lists.Count(a.Tasks, func(task state.PlannedTask) bool { return hasSlots || isOnReadyNode(st, task) }))
}

// NeedsRestart reports, once, that the service's tasks have been pending for long although a node fits.
func (w *Watch) NeedsRestart(now time.Time) bool {
	if w.wasRestarted || w.stuck.IsZero() || now.Sub(w.stuck) < stuckTime {
		return false
	}
	w.wasRestarted, w.unplaced = true, time.Time{}
	return true
}

// ObserveContainer adds an observation of a container.
func (w *Watch) ObserveContainer(s state.ContainerState, mayBeUnhealthy bool, now time.Time) {
	if s.Cycles && w.wasSteady { // it ends well and starts again, which is its way to run
		w.Runs, w.HasEnded, w.running = true, false, nil
		return
	}
	since, isKnown := w.running[s.Started]
	if !isKnown {
		since = now
	}
	running := map[string]time.Time{}
	if s.Started != "" {
		running[s.Started] = since
	}
	if !s.Cycles {
		w.measureTries(running, now)
	}
	w.setRunning(running, "", now)
	if s.Restarts { // it may end too quickly to be observed running
		w.crashes, w.Failure = append(w.crashes, now), s.Problem
	}
	isSteady := s.Started != "" && now.Sub(since) >= steadyTime+w.longestTry
	isAsHealthyAsBefore := !s.Unhealthy || mayBeUnhealthy
	w.Runs = s.Completed || isSteady && isAsHealthyAsBefore
	w.wasSteady = w.wasSteady || w.Runs
	w.HasEnded = s.Started == "" && !s.Restarts
	if w.Reason = s.Problem; s.Problem == "" {
		w.Reason = "it is not there"
	}
}

// noFailure says why a service does not run where the engine has no reason.
func noFailure(a *state.Application, isAtRest bool) string {
	switch {
	case a.Finished:
		return "its task has ended, and its restart condition starts no other. To start one: docker service update --force " + a.Name
	case isAtRest && len(a.Tasks) == 0:
		return "an interrupted run keeps it at 0"
	case len(a.Tasks) == 0:
		return "the swarm has no task for it"
	}
	return "its task is still starting, or its node is down"
}

// IsHopeless reports whether the swarm has given the same answer for long enough.
func (w *Watch) IsHopeless(now time.Time) bool {
	patience := unplacedTime
	if w.fitsNoNode { // a node that has just joined reports its hostname within moments
		patience = steadyTime
	}
	findsNoNode := !w.unplaced.IsZero() && now.Sub(w.unplaced) >= patience
	needsTask := len(w.running) == 0 || w.lacksTasks
	getsNoTask := needsTask && (len(w.refused) >= refusals || findsNoNode)
	keepsCrashing := len(w.crashes) >= crashLimit && w.crashes[len(w.crashes)-1].Sub(w.crashes[0]) >= crashTime
	return w.HasEnded || getsNoTask || keepsCrashing
}

// Tally says how many run.
func Tally(list []*Watch) string {
	services := lists.Filter(list, func(w *Watch) bool { return w.Node == "" })
	containers := lists.Filter(list, func(w *Watch) bool { return w.Node != "" })
	count := func(list []*Watch, one, many string) string {
		return fmt.Sprintf("%d of %s", len(lists.Filter(list, func(w *Watch) bool { return w.Runs })), words.Count(len(list), one, many))
	}
	switch {
	case len(containers) == 0:
		return count(services, "service runs", "services run")
	case len(services) == 0:
		return count(containers, "container runs", "containers run")
	}
	return count(services, "service", "services") + " and " + count(containers, "container", "containers") + " run"
}

// measureTries records for how long those tasks may have run that do not any more.
func (w *Watch) measureTries(running map[string]time.Time, now time.Time) {
	for id, since := range w.running {
		if _, runs := running[id]; !runs && now.Sub(since) >= steadyTime {
			w.longestTry = max(w.longestTry, min(now.Sub(since), crashTime))
		}
	}
}

// setRunning records the tasks that run now, and counts those that have ended. failed is the ID of one that may never
// have been observed running.
func (w *Watch) setRunning(running map[string]time.Time, failed string, now time.Time) {
	for _, id := range append(slices.Collect(maps.Keys(w.running)), failed) {
		if _, runs := running[id]; id != "" && !runs && !slices.Contains(w.ended, id) {
			w.ended, w.crashes = append(w.ended, id), append(w.crashes, now)
		}
	}
	w.running = running
}

// ForgetCrashes counts anew. A program may have ended only because another one was not up yet.
func (w *Watch) ForgetCrashes() { w.crashes = nil }

// Progress returns the tally, and the first error of something that does not run.
func Progress(list []*Watch) string {
	for _, w := range list {
		if !w.Runs && w.Failure != "" {
			return Tally(list) + "; " + w.Name + ": " + w.Failure
		}
	}
	return Tally(list)
}

// Unawaited returns the services that a restore into a living swarm starts, and for which no step waits. Older plans
// have such services.
func Unawaited(p *plan.Plan, resume plan.Step) []string {
	if p.Recovery != nil || p.Rollback != nil || resume.Kind != plan.Resume || !resume.RestoresData() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(resume.DataRestore.Services), func(name string) bool {
		return slices.ContainsFunc(p.Steps, func(s plan.Step) bool {
			return s.Await != nil && (s.Await.All || slices.Contains(s.Await.Services, name))
		})
	})
}
