package step

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// CheckPreconditions observes the cluster and returns a *runerr.StalePlanError if the swarm, the node's machine or the
// placement differs from the plan, or if check returns changes. It also fails if the run has lost a lock.
//
// It waits for a swarm without a leader, since the previous step may have caused an election. It also waits briefly for
// a missing manager, since a swarm sometimes lists one that has just started as unreachable.
func (t *Task) CheckPreconditions(ctx context.Context, check func() []stale.Change) error {
	var list []stale.Change
	until, stillHolds := t.Clock.Now().Add(unreachableManagerTimeout), t.Locks.BeginStillHolds(ctx)
	err := t.Poll(ctx, "the managers answer", func(ctx context.Context) (bool, error) {
		if err := t.observeUnlessRecentIsReusable(ctx); err != nil {
			return false, err
		}
		if t.LatestObservation.Swarm == nil {
			return false, errors.New(runerr.ProblemText(t.LatestObservation.SwarmProblem, "no manager answers for the swarm"))
		}
		if h := t.LatestObservation.Host(t.Step.Node); t.TouchesHost() && (h == nil || h.Looked != state.Present) {
			return false, fmt.Errorf("%s can't be reached", t.Step.Node)
		}
		if list = slices.Concat(t.detectSwarmIDOrEpochChange(), t.DetectMachineChange(),
			t.detectOutdatedPlacementForecast()); len(list) == 0 {
			list = check()
		}
		missing := slices.ContainsFunc(list, func(c stale.Change) bool { return c.Kind == stale.ManagerLost })
		return !missing || !t.Clock.Now().Before(until), nil
	})
	if err != nil {
		return err
	}
	if len(list) > 0 {
		return t.StalePlanError(list)
	}
	return stillHolds()
}

// unreachableManagerTimeout is how long a guard waits for an unreachable manager before it refuses the step.
const unreachableManagerTimeout = 15 * time.Second

// TouchesHost reports whether the step acts on its node's own host or engine, so that the host must be reachable.
func (t *Task) TouchesHost() bool {
	return t.Step.Kind.IsOnHost() || len(t.Step.Containers) > 0 || t.Step.BringsBack()
}

// detectSwarmIDOrEpochChange returns a change if the observed swarm's ID or epoch is not the one that the plan expects.
func (t *Task) detectSwarmIDOrEpochChange() []stale.Change {
	switch sw := t.LatestObservation.Swarm; {
	case sw.ID != t.Plan.SwarmID:
		return []stale.Change{runerr.Change(stale.SwarmChanged, "", "The swarm is %s; it was %s", sw.ID, t.Plan.SwarmID)}
	case sw.Epoch != t.Plan.Epoch && !t.IsEpochStartedByPlan(sw.Epoch):
		return []stale.Change{runerr.Change(stale.SwarmChanged, "",
			"The swarm has been recovered since: it is now in %s, and was in %s", cluster.EpochName(sw.Epoch),
			cluster.EpochName(t.Plan.Epoch))}
	}
	return nil
}

// DetectMachineChange returns a change if the step's host is no longer the machine that the plan was made for (safety
// rule 17).
func (t *Task) DetectMachineChange() []stale.Change { return t.DetectMachineChangeOf(t.Step.Node) }

// DetectMachineChangeOf returns a change if a node's host is reachable and is no longer the machine that the plan was
// made for.
func (t *Task) DetectMachineChangeOf(node string) []stale.Change {
	h := t.LatestObservation.Host(node)
	if h == nil || h.Looked != state.Present {
		return nil
	}
	for _, f := range t.Plan.Fingerprint.Hosts {
		if f.Name == h.Name && f.MachineID != "" && !f.SameMachine(h) {
			return t.SingleNodeChangeList(stale.HostChanged, "%s is the machine %s with the host key %s; it was %s with %s",
				h.Name, h.MachineID, h.HostKey, f.MachineID, f.HostKey)
		}
	}
	return nil
}

// IsFirstPlacementChange reports whether the step is the first that changes where tasks run, and has not begun.
func (t *Task) IsFirstPlacementChange() bool {
	if t.Plan.Fingerprint.Placed == nil {
		return false
	}
	isFirst := lists.Find(t.Plan.Steps, document.Step.ChangesPlacement).ID == t.Step.ID
	return isFirst && !t.Journal.Intended(t.Step.ID)
}

// detectOutdatedPlacementForecast returns a change if the step is the first to affect placement and the plan's forecast is
// outdated. That is so if a service with mounts has moved to an affected node or lost its node, or if a service that is
// to be constrained has left its node.
func (t *Task) detectOutdatedPlacementForecast() []stale.Change {
	if !t.IsFirstPlacementChange() {
		return nil
	}
	was, now := t.Plan.Fingerprint.Placed, t.Plan.Fingerprint.PlacedIn(t.LatestObservation.Swarm)
	var moved []string
	for _, placed := range slices.Concat(was, now) {
		name, _, _ := strings.Cut(placed, "@")
		isTied := slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool { return s.Tie != nil && s.Tie.Service == name })
		isNew := !slices.Contains(was, placed) && !t.hasRestoredAndStarted(name)
		if isNew || isTied && !slices.Contains(now, placed) {
			moved = lists.AppendIfAbsent(moved, name)
		}
	}
	if len(moved) == 0 {
		return nil
	}
	return t.SingleNodeChangeList(stale.ServicesMoved,
		"The tasks of %s have moved to other nodes since the plan was made, "+
			"so its steps could separate them from their data", words.Some(moved))
}

// hasRestoredAndStarted reports whether this run has restored the data of a service, and has started it.
func (t *Task) hasRestoredAndStarted(service string) bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
		endsRestore := s.Kind == document.Resume && s.RestoresData()
		return endsRestore && t.Journal.Done(s.ID) && slices.Contains(s.DataRestore.Services, service)
	})
}

// CheckHostReachable observes the cluster again, and returns an error if the step's host is unreachable. Callers may
// retry that error.
func (t *Task) CheckHostReachable(ctx context.Context) error {
	if err := t.Observe(ctx); err != nil {
		return err
	}
	h := t.LatestObservation.Host(t.Step.Node)
	if h == nil || h.Looked == state.Present {
		return nil
	}
	if h.Problem != nil {
		return fmt.Errorf("%s: %s", t.Step.Node, h.Problem.Text)
	}
	return fmt.Errorf("%s can't be reached", t.Step.Node)
}

// WouldHaveQuorumWithStepManager reports whether the managers that are up would form a quorum together with the step's
// manager. An unlock without a quorum hangs the engine. It uses the latest observation, as a second check after the
// planner's count.
func (t *Task) WouldHaveQuorumWithStepManager() bool {
	tally := cluster.Tally{Managers: len(t.Plan.Fingerprint.Managers), Up: 1}
	if sw := t.LatestObservation.Swarm; sw != nil {
		tally = cluster.Counted(sw.Nodes)
		if me := t.SwarmNode(t.Step.NodeID); me == nil || !me.Reachable() {
			tally.Up++
		}
	} else {
		for _, m := range t.Plan.Fingerprint.Managers {
			h := t.LatestObservation.Host(m.Name)
			if h != nil && m.NodeID != t.Step.NodeID && h.Engine.ControlAvailable {
				tally.Up++
			}
		}
	}
	return tally.Spare() >= 0
}

// ErrNoQuorumForUnlock is the reason why an unlock waits: without a quorum, the unlock would hang the engine.
var ErrNoQuorumForUnlock = errors.New("too few other managers are up for a quorum, and unlocking without one would hang Docker")

// canReuseHostProbes reports whether the step may reuse the host probes of the previous step, because it restores or
// awaits applications. Such a step changes no engine, and its scripts check the machine and the run token
// themselves.
func (t *Task) canReuseHostProbes() bool {
	awaitsRestored := t.Step.Kind == document.AwaitServices && t.Plan.Recovery != nil
	return t.Step.RestoresData() || t.Step.Kind == document.CatchChanges || awaitsRestored
}

// ObserveSwarm observes the cluster again. For consecutive steps that share host probes, it queries the engines and
// repositories each time, but the hosts only every few seconds.
func (t *Task) ObserveSwarm(ctx context.Context) error {
	if t.areHostProbesCurrent {
		return t.ObserveWith(ctx, t.Observer.ObserveEngines)
	}
	err := t.Observe(ctx)
	t.areHostProbesCurrent = err == nil && t.canReuseHostProbes()
	return err
}

// reusedObservationMaxAge is how long guards may reuse one observation while applications are stopped for a restore.
// Each guard still checks the locks, and each host checks for users of a target before replacing it.
const reusedObservationMaxAge = 5 * time.Second

// observeUnlessRecentIsReusable observes the cluster, unless applications are stopped and the step can reuse a recent
// observation.
func (t *Task) observeUnlessRecentIsReusable(ctx context.Context) error {
	isRecent := t.LatestObservation == t.reusableObservation &&
		t.Clock.Now().Sub(t.reusableObservationAt) < reusedObservationMaxAge
	if isRecent && t.canReuseObservation() {
		return nil
	}
	err := t.ObserveSwarm(ctx)
	if t.reusableObservation != nil && err == nil {
		t.ReuseObservation(t.LatestObservation)
	}
	return err
}

// ReuseObservation lets the next guards reuse st while applications are stopped. Passing nil ends the reuse.
func (r *SharedRunState) ReuseObservation(st *state.State) {
	r.reusableObservation, r.reusableObservationAt = st, r.Clock.Now()
}

// canReuseObservation reports whether the step's guard is independent of what the preceding steps have changed.
func (t *Task) canReuseObservation() bool {
	if t.LatestObservation.Swarm == nil || t.IsUnreachable(t.Step.Node) {
		return false
	}
	switch s := t.Step; {
	case s.Kind == document.Quiesce || s.Kind == document.Adapt:
		return false
	// the step chooses the nodes on which services start
	case s.RestoresData() && (s.Kind == document.Resume || s.DataRestore.Dump != nil):
		return len(t.LatestObservation.Hosts) == 1 && len(t.LatestObservation.Swarm.Nodes) == 1
	}
	return t.Step.RestoresData() || t.Step.BringsObjects()
}
