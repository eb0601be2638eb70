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
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Guarded looks again and refuses where the swarm or the node's machine is not the
// plan's, where check says so, and where the lock is another's. A swarm without a
// leader is waited for: the step before may have let it elect one. So is a manager that is
// missing: a swarm takes one that has just started for away now and then.
func (t *Task) Guarded(ctx context.Context, check func() []plan.Change) error {
	var list []plan.Change
	until := t.Clock.Now().Add(missingFor)
	err := t.Poll(ctx, "the managers answer", func(ctx context.Context) (bool, error) {
		if err := t.observeForGuard(ctx); err != nil {
			return false, err
		}
		if t.Seen.Swarm == nil {
			return false, errors.New(runerr.ProblemText(t.Seen.SwarmProblem, "no manager answers for the swarm"))
		}
		if h := t.Seen.Host(t.Step.Node); t.TouchesHost() && (h == nil || h.Looked != state.Present) {
			return false, fmt.Errorf("%s can't be reached", t.Step.Node)
		}
		if list = slices.Concat(t.otherSwarm(), t.OtherMachine(), t.otherPlacement()); len(list) == 0 {
			list = check()
		}
		missing := slices.ContainsFunc(list, func(c plan.Change) bool { return c.Kind == plan.ManagerLost })
		return !missing || !t.Clock.Now().Before(until), nil
	})
	if err != nil {
		return err
	}
	if len(list) > 0 {
		return t.Stale(list)
	}
	return t.Locks.StillHolds(ctx)
}

// missingFor is how long a step waits for a manager whose loss would refuse it.
const missingFor = 15 * time.Second

// TouchesHost tells whether the step is one for the node's own engine.
func (t *Task) TouchesHost() bool {
	return t.Step.Kind.IsOnHost() || len(t.Step.Containers) > 0 || t.Step.BringsBack()
}

func (t *Task) otherSwarm() []plan.Change {
	switch sw := t.Seen.Swarm; {
	case sw.ID != t.Plan.SwarmID:
		return []plan.Change{runerr.Change(plan.SwarmChanged, "", "The swarm is %s; it was %s", sw.ID, t.Plan.SwarmID)}
	case sw.Epoch != t.Plan.Epoch && !t.Opens(sw.Epoch):
		return []plan.Change{runerr.Change(plan.SwarmChanged, "", "The swarm was recovered meanwhile: it is in %s, and was in %s", cluster.EpochName(sw.Epoch), cluster.EpochName(t.Plan.Epoch))}
	}
	return nil
}

// OtherMachine compares what no step changes of a host (safety rule 17).
func (t *Task) OtherMachine() []plan.Change { return t.OtherMachineOf(t.Step.Node) }

func (t *Task) OtherMachineOf(node string) []plan.Change {
	h := t.Seen.Host(node)
	if h == nil || h.Looked != state.Present {
		return nil
	}
	for _, f := range t.Plan.Fingerprint.Hosts {
		if f.Name == h.Name && f.MachineID != "" && !f.SameMachine(h) {
			return t.Mine(plan.HostChanged, "%s is the machine %s with the host key %s; it was %s with %s",
				h.Name, h.MachineID, h.HostKey, f.MachineID, f.HostKey)
		}
	}
	return nil
}

// BeginsPlacement reports whether the step is the first that changes where tasks run, and has not begun.
func (t *Task) BeginsPlacement() bool {
	return t.Plan.Fingerprint.Placed != nil && lists.Find(t.Plan.Steps, plan.Step.ChangesPlacement).ID == t.Step.ID && !t.Journal.Intended(t.Step.ID)
}

// otherPlacement refuses the first change of a node if the plan's forecast is outdated: a service with mounts has come
// to one of the nodes that change or has lost its node, or one that is to be tied has left.
func (t *Task) otherPlacement() []plan.Change {
	if !t.BeginsPlacement() {
		return nil
	}
	was, now := t.Plan.Fingerprint.Placed, t.Plan.Fingerprint.PlacedIn(t.Seen.Swarm)
	var moved []string
	for _, placed := range slices.Concat(was, now) {
		name, _, _ := strings.Cut(placed, "@")
		isTied := slices.ContainsFunc(t.Plan.Steps, func(s plan.Step) bool { return s.Tie != nil && s.Tie.Service == name })
		isNew := !slices.Contains(was, placed) && !t.hasStarted(name)
		if isNew || isTied && !slices.Contains(now, placed) {
			moved = lists.AppendNew(moved, name)
		}
	}
	if len(moved) == 0 {
		return nil
	}
	return t.Mine(plan.ServicesMoved, "The tasks of %s have changed their nodes since the plan was made, so its steps could part them from their data", words.Some(moved))
}

// hasStarted reports whether this run has restored the data of a service, and has started it.
func (t *Task) hasStarted(service string) bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s plan.Step) bool {
		endsRestore := s.Kind == plan.Resume && s.RestoresData()
		return endsRestore && t.Journal.Done(s.ID) && slices.Contains(s.DataRestore.Services, service)
	})
}

// Reached looks again; its error may pass while the host can't be reached.
func (t *Task) Reached(ctx context.Context) error {
	if err := t.Observe(ctx); err != nil {
		return err
	}
	h := t.Seen.Host(t.Step.Node)
	if h == nil || h.Looked == state.Present {
		return nil
	}
	if h.Problem != nil {
		return fmt.Errorf("%s: %s", t.Step.Node, h.Problem.Text)
	}
	return fmt.Errorf("%s can't be reached", t.Step.Node)
}

// QuorumWith tells whether the others, with the step's manager, can be a quorum: an unlock without
// one hangs the engine. It counts those that are seen now, as a guard after the planner's own count.
func (t *Task) QuorumWith() bool {
	tally := cluster.Tally{Managers: len(t.Plan.Fingerprint.Managers), Up: 1}
	if sw := t.Seen.Swarm; sw != nil {
		tally = cluster.Counted(sw.Nodes)
		if me := t.Listed(t.Step.NodeID); me == nil || !me.Reachable() {
			tally.Up++
		}
	} else {
		for _, m := range t.Plan.Fingerprint.Managers {
			h := t.Seen.Host(m.Name)
			if h != nil && m.NodeID != t.Step.NodeID && h.Engine.ControlAvailable {
				tally.Up++
			}
		}
	}
	return tally.Spare() >= 0
}

// ErrNoQuorum is why an unlock waits: without a quorum it would hang the engine.
var ErrNoQuorum = errors.New("too few other managers are up for a quorum, and an unlock without one hangs the engine")

// sharesProbes reports whether the step brings a recovery's applications back. Such a step changes no engine, and its
// scripts check the machine and the run token themselves.
func (t *Task) sharesProbes() bool {
	return t.Plan.Recovery != nil && (t.Step.RestoresData() || t.Step.Kind == plan.AwaitServices)
}

// ObserveSwarm observes again. Steps in a row that share probes ask the engines and the repositories each time, and the
// hosts every few seconds.
func (t *Task) ObserveSwarm(ctx context.Context) error {
	if t.isProbed {
		return t.ObserveBy(ctx, t.Optional.ObserveEngines)
	}
	err := t.Observe(ctx)
	t.isProbed = err == nil && t.sharesProbes()
	return err
}

// stoppedObservedFor is how long one observation serves the guards of steps while applications are down for them. Each
// guard still checks the locks, and each host checks who uses a place before it replaces anything.
const stoppedObservedFor = 5 * time.Second

// observeForGuard observes, unless applications are down and the last observation is recent enough for the step.
func (t *Task) observeForGuard(ctx context.Context) error {
	isRecent := t.Seen == t.whileStopped && t.Clock.Now().Sub(t.whileStoppedAt) < stoppedObservedFor
	if isRecent && t.canReuseObservation() {
		return nil
	}
	err := t.ObserveSwarm(ctx)
	if t.whileStopped != nil && err == nil {
		t.ReuseObservation(t.Seen)
	}
	return err
}

// ReuseObservation lets an observation serve the next guards while applications are down. nil ends that.
func (r *Shared) ReuseObservation(st *state.State) {
	r.whileStopped, r.whileStoppedAt = st, r.Clock.Now()
}

// canReuseObservation reports whether the step needs nothing that the steps before it have changed.
func (t *Task) canReuseObservation() bool {
	if t.Seen.Swarm == nil || t.Unreached(t.Step.Node) {
		return false
	}
	switch s := t.Step; {
	case s.Kind == plan.Quiesce || s.Kind == plan.Adapt:
		return false
	case s.RestoresData() && (s.Kind == plan.Resume || s.DataRestore.Dump != nil): // it chooses the nodes on which services start
		return len(t.Seen.Hosts) == 1 && len(t.Seen.Swarm.Nodes) == 1
	}
	return t.Step.RestoresData() || t.Step.BringsObjects()
}
