package health

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

const (
	// minStableUptime is how long a task must run before a Watch counts it. A restored swarm lists the tasks from the
	// backup as running until their nodes report, and a program that can't start exits within moments.
	minStableUptime = 4 * time.Second
	// FailedStartsBeforeLongerWait is the number of consecutive failed starts after which a task counts as running only
	// once it has run longer than they did.
	FailedStartsBeforeLongerWait = 3
	// recentCrashWindow is how long after a crash the service still counts as crashed, even if a new task is running.
	recentCrashWindow = 2 * time.Minute
)

// replicaKey identifies a replica by its slot or, for a global service, by its node.
type replicaKey struct {
	slot int
	node string
}

// replicaCounts holds the replica counts of a service, from which its finding is derived.
type replicaCounts struct {
	running, wanted int
	// the tasks without a usable node; one zero task for a global service that has no node
	unplacedTasks              []state.PlannedTask
	withoutTask                int // the number of replicas that have no task at all
	isCrashing                 bool
	awaitsRestartDelayAfterRun bool // a replica is waiting for its restart delay, because a requeen run stopped its task
}

func (j *judge) serviceFinding(a *state.Application) Finding {
	f := Finding{Name: a.Name, State: Runs, GiveUp: j.stopServiceCommand(a), Failure: a.Failure}
	debt := j.pendingCheckByWorkloadID[f.ID()]
	f.HasCrashed = a.IsToRun() && !a.CrashedAt.IsZero() &&
		(!a.Ran() || j.observedAtBySwarmClock.Sub(a.CrashedAt) < recentCrashWindow)
	wasEndedByRun := false
	if debt != nil {
		isLastTaskOlder := !a.LastTaskAt.IsZero() && a.LastTaskAt.Before(debt.Since)
		wasEndedByRun = debt.MustStay || isLastTaskOlder
	}
	switch cause, remedy := j.describeStopByRun(a); {
	case a.IsJob():
		f.State = Finished
	case cause != "":
		f.State, f.Cause, f.Remedy, f.GiveUp = Stopped, cause, remedy, ""
		f.Debt = cmp.Or(debt, &state.Debt{Name: a.Name, Action: state.ActionStopped, Run: j.ActiveRunDigest})
	case a.Mode != state.ModeGlobal && a.Replicas == 0, slices.Contains(a.Constraints, state.UnsatisfiableStopConstraint):
		if f.State = Idle; j.MisplacedByService[a.Name].DirectoryFault != "" {
			j.markIfWithoutData(&f, a, debt)
		}
	case a.Finished && !wasEndedByRun:
		f.State = Finished
	default:
		if debt == nil && state.HomeIn(a.Constraints) != "" {
			debt = &state.Debt{Name: a.Name, Action: state.ActionStopped, Run: j.ActiveRunDigest, Replicas: 1, MayWait: true}
		}
		j.setReplicaCountsAndState(&f, a, j.countReplicas(a, wasEndedByRun, debt))
		j.markIfWithoutData(&f, a, debt)
		if debt != nil && !passesPendingCheck(f, a, debt) {
			f.Debt = debt
		}
		running := lists.Filter(a.Tasks, func(t state.PlannedTask) bool { return t.Running })
		f.runningTaskOrStartIDs = lists.Map(running, func(t state.PlannedTask) string { return t.ID })
		f.markIfDiffersFromBackup(debt, j.Advisor)
	}
	isAwaitedByRun := j.belongsToActiveRun(f.Debt) && f.State != Waits
	isStoppedByRun := f.State == Stopped && j.ActiveRunDigest != ""
	f.IsInOtherHands = isAwaitedByRun || isStoppedByRun
	return f
}

// passesPendingCheck reports whether a service passes a pending check. A service that waits for a drained node as
// planned does not pass yet, because it still has to start.
func passesPendingCheck(f Finding, a *state.Application, debt *state.Debt) bool {
	if f.State == WithoutData || f.State == Waits && debt.MayWait {
		return false
	}
	hasSlots := slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool { return strings.Contains(m.Source, ".Task.Slot") })
	placed := f.Wanted - f.Unplaced
	if hasSlots { // each slot has its own data, so every replica must run
		placed = f.Wanted
	}
	return f.Running >= min(max(debt.Replicas, 1), f.Wanted) && (!debt.AllPlaced || f.Running >= placed)
}

// describeStopByRun returns why a requeen run keeps a service stopped, and how to continue that run. Both results are
// "" if no run does.
func (j *judge) describeStopByRun(a *state.Application) (cause, remedy string) {
	s := j.swarm.Service(a.Name)
	hasSavedScale := s != nil && (s.Scale != "" && s.Scale != "0" || s.FormerScale != "")
	isKeptAway := a.Mode == state.ModeReplicated && a.Replicas == 0 || slices.Contains(a.Constraints, state.ScaleConstraint)
	isMoveUndecided := j.swarm.Move.IsOpen() && !j.swarm.Move.IsDecided()
	isMoving := isMoveUndecided && slices.ContainsFunc(j.swarm.Move.Stopped(), func(m state.MovedService) bool {
		return m.Name == a.Name && m.Ran
	})
	switch {
	case isMoving && !a.Ran():
		return "an unfinished cut-over has stopped it",
			"To return to the source cluster: requeen abandon. To continue: requeen apply -cut-over"
	case !isKeptAway:
		return "", ""
	case j.waitsForExcludedData(a):
		return "its data was excluded from a restore", "To see how to restore that data, or to give it up: requeen status"
	case j.waitsForRestore(a):
		return "it is waiting for an unfinished restore", "To continue: requeen apply"
	case hasSavedScale:
		return "an interrupted run has left it at 0 replicas", "To start it again: requeen apply"
	}
	return "", ""
}

func (j *judge) waitsForExcludedData(a *state.Application) bool {
	return slices.ContainsFunc(j.swarm.Restores, func(r state.RestoreRecord) bool {
		return r.HasOnlyExcludedSources() && r.Services[a.Name] != "" && r.Services[a.Name] != "0"
	})
}

func (j *judge) waitsForRestore(a *state.Application) bool {
	s := j.swarm.Service(a.Name)
	isWithheld := func(r state.RestoreRecord) bool { return r.Services[a.Name] != "" && r.Services[a.Name] != "0" }
	isLabelled := s != nil && s.Waits != "" && s.Scale != "0"
	return isLabelled || slices.ContainsFunc(j.swarm.Restores, isWithheld)
}

// awaitsRestartDelayAfterRun reports whether a task is waiting for a long restart delay because a requeen run stopped
// the previous task. debt may be nil.
func awaitsRestartDelayAfterRun(t state.PlannedTask, debt *state.Debt) bool {
	return debt != nil && debt.MustStay && t.IsDelayedSince(debt.Since)
}

// countReplicas counts the running, desired, unplaced and missing replicas of a service that should be running. debt
// may be nil.
func (j *judge) countReplicas(a *state.Application, wasEndedByRun bool, debt *state.Debt) (r replicaCounts) {
	slots := map[replicaKey]bool{} // true if a task of the replica is running, or is between two periodic runs
	for _, t := range a.Tasks {
		if awaitsRestartDelayAfterRun(t, debt) {
			r.awaitsRestartDelayAfterRun = true
			continue
		}
		slot, n := replicaKey{slot: t.Slot}, j.nodes[t.NodeID]
		isOnLostNode := t.NodeID != "" && (n == nil || n.Down())
		if t.IsBetweenRuns { // the swarm moves such a task only when its delay is over
			isOnLostNode = isOnLostNode || n != nil && n.Drained()
		}
		if t.Slot == 0 {
			if slot.node = t.NodeID; isOnLostNode && a.Mode == state.ModeGlobal {
				continue
			}
		}
		hasNode := n != nil && !isOnLostNode
		if t.IsBetweenRuns && (hasNode || slices.ContainsFunc(j.nodesMatchingConstraints(a), (*state.SwarmNode).TakesTasks)) {
			slots[slot] = true
			continue
		}
		isRetry := t.Crashes >= FailedStartsBeforeLongerWait &&
			(!t.Running || j.observedAtBySwarmClock.Before(t.OutlastsAt.Add(minStableUptime)))
		r.isCrashing = r.isCrashing || isRetry
		// A restored swarm lists the tasks from its backup as running, until their node reports or is marked as down.
		isUnconfirmed := debt != nil && hasNode && n.Unheard()
		isRunning := t.Running && !isOnLostNode && !isUnconfirmed
		slots[slot] = slots[slot] || isRunning && !isRetry && j.hasStayedUp(serviceID(a.Name), t.ID)
		if isOnLostNode {
			t.FormerNodeID = t.NodeID
		}
		if t.NodeID == "" || isOnLostNode {
			r.unplacedTasks = append(r.unplacedTasks, t)
		}
	}
	r.unplacedTasks = lists.Filter(r.unplacedTasks, func(t state.PlannedTask) bool { return !slots[replicaKey{slot: t.Slot}] })
	for _, runs := range slots {
		if runs {
			r.running++
		}
	}
	if r.wanted = int(a.Replicas); a.Mode == state.ModeGlobal {
		r.wanted = max(len(slots), j.desiredGlobalReplicas(a, len(slots)))
	}
	if !wasEndedByRun {
		r.wanted -= min(int(a.Completed), max(r.wanted-len(slots), 0))
	}
	hasHadNode := func() bool { return debt != nil || len(j.nodesMatchingConstraints(a)) > 0 }
	if a.Mode == state.ModeGlobal && r.wanted == 0 && a.Completed == 0 && hasHadNode() {
		r.wanted, r.unplacedTasks = 1, []state.PlannedTask{{}}
		return r
	}
	r.withoutTask = max(r.wanted-len(slots), 0)
	return r
}

// desiredGlobalReplicas returns how many nodes should run a task of a global service. If a constraint can't be
// evaluated, it returns planned, the number of tasks that the swarm has created.
func (j *judge) desiredGlobalReplicas(a *state.Application, planned int) int {
	fitting := j.nodesMatchingConstraints(a)
	isUnjudged := func(n *state.SwarmNode) bool {
		return slices.ContainsFunc(a.Constraints, func(c string) bool { return placement.IsUndecidable(n, c) })
	}
	if slices.ContainsFunc(fitting, isUnjudged) {
		return planned
	}
	return lists.Count(fitting, func(n *state.SwarmNode) bool { return n.Ready() && n.TakesTasks() })
}

// nodesMatchingConstraints returns the nodes that satisfy a service's constraints, including nodes that are down,
// drained or paused.
func (j *judge) nodesMatchingConstraints(a *state.Application) (list []*state.SwarmNode) {
	for i := range j.swarm.Nodes {
		if n := &j.swarm.Nodes[i]; len(placement.UnsatisfiedConstraints(n, a.Constraints)) == 0 {
			list = append(list, n)
		}
	}
	return list
}

// stopServiceCommand returns the docker command that stops a service on purpose, so that it no longer counts as a
// problem.
func (j *judge) stopServiceCommand(a *state.Application) string {
	switch s := j.swarm.Service(a.Name); {
	case a.Mode == state.ModeGlobal:
		return "docker service rm " + a.Name
	case s != nil && s.Scale != "": // with the label, the next run would start the service again
		return "docker service update --replicas 0 --label-rm " + state.ScaleLabel + " " + a.Name
	}
	return "docker service scale " + a.Name + "=0"
}
