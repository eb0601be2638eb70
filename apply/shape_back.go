package apply

import (
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// startAgain starts the engine of a node that the swarm lists.
func startAgain(ctx context.Context, t *task) error {
	return t.acts(ctx, "Starting the engine", func(ctx context.Context) error { return t.Hosts.StartEngine(ctx, t.comingBack()) })
}

func probeComeBack(ctx context.Context, t *task) (bool, string, error) {
	if t.step.Kind == plan.Start && t.unlockComes() {
		return t.waitsForKey(ctx)
	}
	return t.ask(ctx, comeBack)
}

// comeBack tells whether a node takes part. An engine that has just started says of a
// swarm that it is in none, and is in it a moment later.
func comeBack(p Shaper, ctx context.Context, s Shape) (bool, string, error) {
	ready, seen, err := p.NodeReady(ctx, s)
	var none *NotJoinedError
	if errors.As(err, &none) {
		return false, none.Error(), nil
	}
	return ready, seen, err
}

// unlockComes tells whether a later step unlocks the node.
func (t *task) unlockComes() bool {
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		return s.ID > t.step.ID && s.Kind == plan.Unlock && s.BringsBack() && s.Node == t.step.Node
	})
}

// waitsForKey tells whether the engine runs, and is locked or takes part already.
func (t *task) waitsForKey(ctx context.Context) (bool, string, error) {
	if err := t.reached(ctx); err != nil {
		return false, "", err
	}
	switch e := t.seen.Host(t.step.Node).Engine; {
	case e.Locked():
		return true, t.step.Node + "'s engine runs, and waits for the unlock key", nil
	case e.Active():
		return true, t.step.Node + "'s engine runs, and needs no key", nil
	}
	return false, "", nil
}

// guardComeBack refuses a host that is not the plan's, and a manager's state that the
// swarm knows nothing of any more: started, it would not be what the plan says.
func guardComeBack(ctx context.Context, t *task) error {
	return t.guarded(ctx, func() []plan.Change {
		h, n := t.seen.Host(t.step.Node), t.listed(t.step.NodeID)
		holds := slices.ContainsFunc(h.Recoveries, func(r state.HostRecovery) bool { return r.Held })
		switch id := h.NodeID(); {
		case n == nil:
			return t.mine(plan.EntryGone, "The swarm has no node %s any more", t.step.NodeID)
		case id != t.step.NodeID || h.SwarmID() != "" && h.SwarmID() != t.plan.SwarmID:
			return t.mine(plan.HostChanged, "%s is the node %q of the swarm %q; it was %s of %s", t.step.Node, id, h.SwarmID(), t.step.NodeID, t.plan.SwarmID)
		case holds:
			return t.mine(plan.HostChanged, "A recovery holds the engine of %s", t.step.Node)
		case h.SwarmDir.HasRaft && !n.Votes():
			return t.mine(plan.VotersChanged, "%s holds a manager's state, and the swarm has it as no manager any more", t.step.Node)
		}
		return nil
	})
}

// comingBack is what the hosts' port is told. An engine that has forgotten its swarm, or gave
// it up, is restarted: it remembers only when it starts.
func (t *task) comingBack() Run {
	run := t.portRun(t.step)
	run.Token, run.SetAside = t.highestLock(), t.damagedFile(t.step.Node)
	run.Restart = run.Host.Engine.Answered == state.Present && (run.Host.Engine.Swarmless() || run.Host.Engine.Failed())
	return run
}

// waitComeBack waits until the node takes part, and unlocks it once it waits for the key.
func waitComeBack(ctx context.Context, t *task) (seen string, err error) {
	what := t.step.Node + " takes part in the swarm"
	err = t.poll(ctx, what, func(ctx context.Context) (done bool, err error) {
		if done, seen, err = probeComeBack(ctx, t); done || t.step.Kind != plan.Unlock || t.unlocked {
			return done, err
		}
		return false, t.unlockAgain(ctx)
	})
	return seen, err
}

// unlockAgain gives the key, once, to an engine that waits for it while the others are a
// quorum: an unlock without one hangs it.
func (t *task) unlockAgain(ctx context.Context) error {
	if err := t.reached(ctx); err != nil {
		return err
	}
	switch h := t.seen.Host(t.step.Node); {
	case !h.Engine.Locked():
		return nil // it is on its way up
	case !t.quorumWith():
		return errNoQuorum
	}
	if err := t.mayAct(); err != nil {
		return final(err)
	}
	call, cancel := t.within(ctx)
	defer cancel()
	if err := t.Hosts.Unlock(call, t.comingBack()); err != nil {
		return err
	}
	t.unlocked = true
	return nil
}

// readyComeBack lets the ports find the unlock key before the first effect: a manager that
// is started without it is locked.
func (r *runner) readyComeBack(ctx context.Context) error {
	for _, s := range r.plan.Steps {
		if s.Kind != plan.Unlock || !s.BringsBack() || r.journal.Done(s.ID) {
			continue
		}
		if r.unreached(s.Node) {
			continue // the guard tells of that
		}
		if err := r.Hosts.Ready(ctx, r.portRun(s)); err != nil {
			return shapeNotReady(s, err)
		}
	}
	return nil
}

// leaveDown says how the rest is had without a node that does not come back.
func (t *task) leaveDown() string {
	return " To have the rest without it: systemctl mask " + t.host(t.step.Node).Service.Name() + " on " + t.step.Node + ", then plan again."
}
