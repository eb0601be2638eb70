package backup

import (
	"context"
	"time"

	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// nudgeAfter is for how long a manager whose unit has ended may be missing
// before its engine is started by hand.
const nudgeAfter = 20 * time.Second

// restartAfter is for how long the swarm may not see a node back whose engine runs, before that
// is restarted.
const restartAfter = time.Minute

// probeBack tells that a run is past its start, or gone, and the manager back.
func probeBack(ctx context.Context, t *managerBackupTask) (done bool, seen string, err error) {
	st, found, err := t.knownRun(ctx)
	if err != nil {
		return false, "", err
	}
	if found && (!atLeast(st.Phase, state.PhaseStarted) || st.UnitActive) {
		return false, "", nil
	}
	if found && t.ManagerBackupRequest(t.Step).Autolocked && st.Phase != state.PhaseUnlocked {
		return false, "", nil
	}
	ok, seen, err := t.isBack(ctx)
	if err != nil || !ok {
		return false, "", ctx.Err() // the wait asks again
	}
	return true, seen, nil
}

func waitStarted(ctx context.Context, t *managerBackupTask) (string, error) {
	seen := t.Routine.Mark("the backup's systemd unit started Docker on " + t.Step.Node)
	began := t.Clock.Now()
	err := t.Poll(ctx, t.Step.Node+" is back", func(ctx context.Context) (bool, error) {
		st, found, err := t.lookRun(ctx)
		if err != nil {
			return false, err
		}
		if found && !engineUp(st) {
			if !t.dead(st) {
				return false, nil
			}
			if err := t.startEngine(ctx); err != nil || !t.isEngineStartHandled {
				return false, err
			}
		}
		if t.unlockFollows() {
			return true, nil
		}
		ok, text, err := t.isBack(ctx)
		if err != nil || ok {
			seen = text
			return ok, err
		}
		if t.Clock.Now().Sub(began) >= nudgeAfter && (!found || t.dead(st)) {
			if err := t.startEngine(ctx); err != nil {
				return false, err
			}
			return false, t.restartUnseen(ctx)
		}
		return false, nil
	})
	return seen, err
}

// restartUnseen restarts, once, an engine that has run for a while without the swarm seeing its node
// back. An engine can start so (seen on 28.5.2): the manager takes part, and the node stays down with
// all its tasks until the engine is started anew.
func (t *managerBackupTask) restartUnseen(ctx context.Context) error {
	if t.hasRestartedEngineToRejoin || t.IsObserveOnly {
		return nil
	}
	now := t.Clock.Now()
	if t.runningButUnreachableSince.IsZero() { // a slow host may have taken most of the step's time to start its engine
		t.runningButUnreachableSince = now
		if enough := now.Add(restartAfter + runstate.HostCallTimeout); t.Deadline.Before(enough) {
			t.Deadline = enough
		}
	}
	if now.Sub(t.runningButUnreachableSince) < restartAfter {
		return nil
	}
	if err := t.bound(ctx); err != nil {
		return err
	}
	if h := t.LatestObservation.Host(t.Step.Node); !h.Service.Runs() || h.Engine.Locked() || !t.quorumWithout() {
		return nil
	}
	t.hasRestartedEngineToRejoin, t.isEngineStartHandled, t.isUnlockHandled = true, false, false
	t.Deadline = t.Clock.Now().Add(t.Step.Timeout())
	return t.fromHere(ctx, "Docker runs on %s, but the swarm still lists the node as down. Restarting Docker",
		func(ctx context.Context, run ports.Run) error {
			run.Restart, run.Confirm = true, t.Locks.Confirmation()
			return t.runner.Hosts.StartEngine(ctx, run)
		})
}

func (t *managerBackupTask) Phase() state.Phase { return t.lastHostStatus.Phase }

func (t *managerBackupTask) HasTriedEngine() bool {
	return (t.isEngineStartHandled || t.isUnlockHandled || engineUp(t.lastHostStatus)) && !t.lastHostStatus.UnitActive
}

// engineUp tells whether the run has started the engine, or never stopped it.
func engineUp(st state.HostRun) bool {
	if st.Phase == state.PhaseFailed {
		return !st.StartedAt.IsZero() || st.StoppedAt.IsZero()
	}
	return atLeast(st.Phase, state.PhaseStarted)
}

// unlockFollows tells that the manager only becomes reachable in a later step.
func (t *managerBackupTask) unlockFollows() bool {
	s, ok := t.Sequence.Step(document.Unlock)
	return ok && s.ID != t.Step.ID && !t.Journal.Done(s.ID)
}

// startEngine starts the engine of a cut run, once, unless it is up.
func (t *managerBackupTask) startEngine(ctx context.Context) error {
	if t.isEngineStartHandled || t.IsObserveOnly {
		return nil
	}
	if err := t.bound(ctx); err != nil {
		return err
	}
	if t.LatestObservation.Host(t.Step.Node).Service.Runs() {
		t.isEngineStartHandled = true
		return nil
	}
	if err := t.fromHere(ctx, "the backup's systemd unit on %s ended while Docker was down. Starting Docker",
		t.runner.Hosts.StartEngine); err != nil {
		return err
	}
	t.isEngineStartHandled = true
	return nil
}

// fromHere does what the host's own unit was to do, and tells why with the node's name.
func (t *managerBackupTask) fromHere(ctx context.Context, why string, do func(context.Context, ports.Run) error) error {
	if err := t.Locks.MayAct(); err != nil {
		return step.NonRetryable(err)
	}
	t.Note(t.Step, why, t.Step.Node)
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	return do(call, t.run())
}

func waitUnlocked(ctx context.Context, t *managerBackupTask) (string, error) {
	seen := ""
	err := t.Poll(ctx, t.Step.Node+" is unlocked and back", func(ctx context.Context) (bool, error) {
		st, found, err := t.lookRun(ctx)
		if err != nil {
			return false, err
		}
		if found && st.Phase != state.PhaseUnlocked {
			if !t.dead(st) {
				return false, nil
			}
			if err := t.unlockEngine(ctx); err != nil || !t.isUnlockHandled {
				return false, err
			}
		}
		if !found {
			if err := t.unlockEngine(ctx); err != nil {
				return false, err
			}
		}
		ok, text, err := t.isBack(ctx)
		if seen = text; ok || err != nil {
			return ok, err
		}
		if t.hasRestartedEngineToRejoin {
			return false, t.unlockEngine(ctx)
		}
		return false, t.restartUnseen(ctx)
	})
	return seen, err
}

// unlockEngine unlocks the engine of a cut run, once, if it is locked.
func (t *managerBackupTask) unlockEngine(ctx context.Context) error {
	if t.isUnlockHandled || t.IsObserveOnly {
		return nil
	}
	if err := t.bound(ctx); err != nil {
		return err
	}
	h := t.LatestObservation.Host(t.Step.Node)
	switch {
	case !h.Service.Runs():
		return t.startEngine(ctx)
	case h.Engine.Active() && h.Engine.ControlAvailable:
		t.isUnlockHandled = true
		return nil
	case !h.Engine.Locked():
		return nil // it is on its way up
	case !t.WouldHaveQuorumWithStepManager():
		return step.ErrNoQuorumForUnlock
	}
	if err := t.fromHere(ctx, "the backup's systemd unit on %s ended before it unlocked the manager. Unlocking the "+
		"manager", t.runner.Hosts.Unlock); err != nil {
		return err
	}
	t.isUnlockHandled = true
	return nil
}

// isBack asks whether the manager is seen again.
func (t *managerBackupTask) isBack(ctx context.Context) (ok bool, seen string, err error) {
	ctx, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
	defer cancel()
	ok, seen, err = t.runner.Hosts.Reachable(ctx, t.Step.Node, t.Step.NodeID)
	return t.SaveDescriptionUnlessDone(ok, t.Routine.Mark(seen), err)
}

// quorumWithout tells whether the other managers are a quorum by themselves. It counts those that
// are seen now, as a guard before a restart.
func (t *managerBackupTask) quorumWithout() bool {
	if t.LatestObservation.Swarm == nil {
		return false
	}
	others := cluster.Counted(t.LatestObservation.Swarm.Nodes)
	if me := t.SwarmNode(t.Step.NodeID); me != nil && me.Reachable() {
		others.Up--
	}
	return others.Spare() >= 0
}
