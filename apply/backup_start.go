package apply

import (
	"context"
	"errors"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// nudgeAfter is for how long a manager whose unit has ended may be missing
// before its engine is started by hand.
const nudgeAfter = 20 * time.Second

// restartAfter is for how long the swarm may not see a node back whose engine runs, before that
// is restarted.
const restartAfter = time.Minute

// probeBack tells that a run is past its start, or gone, and the manager back.
func probeBack(ctx context.Context, t *task) (done bool, seen string, err error) {
	st, found, err := t.knownRun(ctx)
	if err != nil {
		return false, "", err
	}
	if found && (!atLeast(st.Phase, state.PhaseStarted) || st.UnitActive) {
		return false, "", nil
	}
	if found && t.portRun(t.step).Autolocked && st.Phase != state.PhaseUnlocked {
		return false, "", nil
	}
	ok, seen, err := t.isBack(ctx)
	if err != nil || !ok {
		return false, "", ctx.Err() // the wait asks again
	}
	return true, seen, nil
}

func waitStarted(ctx context.Context, t *task) (string, error) {
	seen := t.routine.Mark(t.step.Node + "'s engine was started by its own unit")
	began := t.Clock.Now()
	err := t.poll(ctx, t.step.Node+" is back", func(ctx context.Context) (bool, error) {
		st, found, err := t.lookRun(ctx)
		if err != nil {
			return false, err
		}
		if found && !engineUp(st) {
			if !t.dead(st) {
				return false, nil
			}
			if err := t.startEngine(ctx); err != nil || !t.started {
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
func (t *task) restartUnseen(ctx context.Context) error {
	if t.restarted || t.watching {
		return nil
	}
	now := t.Clock.Now()
	if t.unseenSince.IsZero() { // a slow host may have taken most of the step's time to start its engine
		t.unseenSince = now
		if enough := now.Add(restartAfter + callTimeout); t.deadline.Before(enough) {
			t.deadline = enough
		}
	}
	if now.Sub(t.unseenSince) < restartAfter {
		return nil
	}
	if err := t.bound(ctx); err != nil {
		return err
	}
	if h := t.seen.Host(t.step.Node); !h.Service.Runs() || h.Engine.Locked() || !t.quorumWithout() {
		return nil
	}
	t.restarted, t.started, t.unlocked = true, false, false
	t.deadline = t.Clock.Now().Add(t.step.Timeout())
	return t.fromHere(ctx, "%s's engine runs, and the swarm does not see it back: the engine is restarted", func(ctx context.Context, run Run) error {
		run.Restart, run.Confirm = true, t.confirmation()
		return t.Hosts.StartEngine(ctx, run)
	})
}

// engineUp tells whether the run has started the engine, or never stopped it.
func engineUp(st state.HostRun) bool {
	if st.Phase == state.PhaseFailed {
		return !st.StartedAt.IsZero() || st.StoppedAt.IsZero()
	}
	return atLeast(st.Phase, state.PhaseStarted)
}

// unlockFollows tells that the manager only becomes reachable in a later step.
func (t *task) unlockFollows() bool {
	s, ok := t.sequence.Step(plan.Unlock)
	return ok && s.ID != t.step.ID && !t.journal.Done(s.ID)
}

// startEngine starts the engine of a cut run, once, unless it is up.
func (t *task) startEngine(ctx context.Context) error {
	if t.started || t.watching {
		return nil
	}
	if err := t.bound(ctx); err != nil {
		return err
	}
	if t.seen.Host(t.step.Node).Service.Runs() {
		t.started = true
		return nil
	}
	if err := t.fromHere(ctx, "%s's unit ended while the engine was down; the engine is started from here", t.Hosts.StartEngine); err != nil {
		return err
	}
	t.started = true
	return nil
}

// fromHere does what the host's own unit was to do, and tells why with the node's name.
func (t *task) fromHere(ctx context.Context, why string, do func(context.Context, Run) error) error {
	if err := t.mayAct(); err != nil {
		return final(err)
	}
	t.note(t.step, why, t.step.Node)
	call, cancel := t.within(ctx)
	defer cancel()
	return do(call, t.run())
}

// errNoQuorum is why an unlock waits: without a quorum it would hang the engine.
var errNoQuorum = errors.New("too few other managers are up for a quorum, and an unlock without one hangs the engine")

func waitUnlocked(ctx context.Context, t *task) (string, error) {
	seen := ""
	err := t.poll(ctx, t.step.Node+" is unlocked and back", func(ctx context.Context) (bool, error) {
		st, found, err := t.lookRun(ctx)
		if err != nil {
			return false, err
		}
		if found && st.Phase != state.PhaseUnlocked {
			if !t.dead(st) {
				return false, nil
			}
			if err := t.unlockEngine(ctx); err != nil || !t.unlocked {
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
		if t.restarted {
			return false, t.unlockEngine(ctx)
		}
		return false, t.restartUnseen(ctx)
	})
	return seen, err
}

// unlockEngine unlocks the engine of a cut run, once, if it is locked.
func (t *task) unlockEngine(ctx context.Context) error {
	if t.unlocked || t.watching {
		return nil
	}
	if err := t.bound(ctx); err != nil {
		return err
	}
	h := t.seen.Host(t.step.Node)
	switch {
	case !h.Service.Runs():
		return t.startEngine(ctx)
	case h.Engine.Active() && h.Engine.ControlAvailable:
		t.unlocked = true
		return nil
	case !h.Engine.Locked():
		return nil // it is on its way up
	case !t.quorumWith():
		return errNoQuorum
	}
	if err := t.fromHere(ctx, "%s's unit ended before the engine was unlocked; it is unlocked from here", t.Hosts.Unlock); err != nil {
		return err
	}
	t.unlocked = true
	return nil
}
