package shape

import (
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// startAgain starts the engine of a node that the swarm lists.
func startAgain(ctx context.Context, t *task) error {
	return t.RunActionWithDeadline(ctx,
		"Starting Docker", func(ctx context.Context) error { return t.runner.Hosts.StartEngine(ctx, t.comingBack()) })
}

func probeComeBack(ctx context.Context, t *task) (bool, string, error) {
	if t.Step.Kind == document.Start && t.unlockComes() {
		return t.waitsForKey(ctx)
	}
	return t.checkChangeComplete(ctx, comeBack)
}

// comeBack tells whether a node takes part. An engine that has just started says of a
// swarm that it is in none, and is in it a moment later.
func comeBack(p ports.Shaper, ctx context.Context, s ports.Shape) (bool, string, error) {
	ready, seen, err := p.NodeReady(ctx, s)
	if none, is := errors.AsType[*ports.NotJoinedError](err); is {
		return false, none.Error(), nil
	}
	return ready, seen, err
}

// unlockComes tells whether a later step unlocks the node.
func (t *task) unlockComes() bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
		return s.ID > t.Step.ID && s.Kind == document.Unlock && s.BringsBack() && s.Node == t.Step.Node
	})
}

// waitsForKey tells whether the engine runs, and is locked or takes part already.
func (t *task) waitsForKey(ctx context.Context) (bool, string, error) {
	if err := t.CheckHostReachable(ctx); err != nil {
		return false, "", err
	}
	switch e := t.LatestObservation.Host(t.Step.Node).Engine; {
	case e.Locked():
		return true, "Docker is running on " + t.Step.Node + ", and waits for the unlock key", nil
	case e.Active():
		return true, "Docker is running on " + t.Step.Node + ", and needs no unlock key", nil
	}
	return false, "", nil
}

// guardComeBack refuses a host that is not the plan's, and a manager's state that the
// swarm knows nothing of any more: started, it would not be what the plan says.
func guardComeBack(ctx context.Context, t *task) error {
	return t.CheckPreconditions(ctx, func() []stale.Change {
		h, n := t.LatestObservation.Host(t.Step.Node), t.SwarmNode(t.Step.NodeID)
		holds := slices.ContainsFunc(h.Recoveries, func(r state.HostRecovery) bool { return r.Held })
		switch id := h.NodeID(); {
		case n == nil:
			return t.SingleNodeChangeList(stale.EntryGone, "The swarm has no node %s any more", t.Step.NodeID)
		case id != t.Step.NodeID || h.SwarmID() != "" && h.SwarmID() != t.Plan.SwarmID:
			return t.SingleNodeChangeList(stale.HostChanged, "%s is now node %q of swarm %q, but was node %s of swarm %s",
				t.Step.Node, id, h.SwarmID(), t.Step.NodeID, t.Plan.SwarmID)
		case holds:
			return t.SingleNodeChangeList(stale.HostChanged, "A recovery keeps Docker stopped on %s", t.Step.Node)
		case h.SwarmDir.HasRaft && !n.Votes():
			return t.SingleNodeChangeList(stale.VotersChanged,
				"%s has a manager's state, but the swarm no longer lists it as a manager", t.Step.Node)
		}
		return nil
	})
}

// comingBack is what the hosts' port is told. An engine that has forgotten its swarm, or gave
// it up, is restarted: it remembers only when it starts.
func (t *task) comingBack() ports.Run {
	run := t.ManagerBackupRequest(t.Step)
	run.Token, run.SetAside = t.Locks.HighestLock(), t.DamagedFileToSetAside(t.Step.Node)
	run.Restart = run.Host.Engine.Answered == state.Present && (run.Host.Engine.Swarmless() || run.Host.Engine.Failed())
	return run
}

// waitComeBack waits until the node takes part, and unlocks it once it waits for the key.
func waitComeBack(ctx context.Context, t *task) (string, error) {
	return t.PollWithDescription(ctx, t.Step.Node+" is active in the swarm", func(ctx context.Context) (bool, string, error) {
		done, seen, err := probeComeBack(ctx, t)
		if !done && t.Step.Kind == document.Unlock && !t.hasUnlocked {
			err = t.unlockAgain(ctx)
		}
		return done, seen, err
	})
}

// unlockAgain gives the key, once, to an engine that waits for it while the others are a
// quorum: an unlock without one hangs it.
func (t *task) unlockAgain(ctx context.Context) error {
	if err := t.CheckHostReachable(ctx); err != nil {
		return err
	}
	switch h := t.LatestObservation.Host(t.Step.Node); {
	case !h.Engine.Locked():
		return nil // it is on its way up
	case !t.WouldHaveQuorumWithStepManager():
		return step.ErrNoQuorumForUnlock
	}
	if err := t.Locks.MayAct(); err != nil {
		return step.NonRetryable(err)
	}
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	if err := t.runner.Hosts.Unlock(call, t.comingBack()); err != nil {
		return err
	}
	t.hasUnlocked = true
	return nil
}

// ReadyUnlocks lets the ports find the unlock key before the first effect: a manager that
// is started without it is locked.
func (r *Runner) ReadyUnlocks(ctx context.Context) error {
	for _, s := range r.Plan.Steps {
		if s.Kind != document.Unlock || !s.BringsBack() || r.Journal.Done(s.ID) {
			continue
		}
		if r.IsUnreachable(s.Node) {
			continue // the guard tells of that
		}
		if err := r.Hosts.Ready(ctx, r.ManagerBackupRequest(s)); err != nil {
			return nodeStepPreparationError(s, err)
		}
	}
	return nil
}
