package shape

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// withManagerSafeguards wraps a step kind that may add a manager. The wrapper checks the node's swarm port first, and
// reverts the node if the step fails.
func withManagerSafeguards(k kind) kind {
	guard, act, wait := k.CheckPreconditions, k.Act, k.Wait
	k.CheckPreconditions = func(ctx context.Context, t *task) error {
		if err := guard(ctx, t); err != nil || !t.addsManager() {
			return err
		}
		t.observationBeforeAddingManager = t.LatestObservation
		return t.guardSwarmPortReachable(ctx)
	}
	k.Act = func(ctx context.Context, t *task) error {
		err := act(ctx, t)
		if err == nil || !t.isJoiningManagerOutsideSwarm(ctx) {
			return err // the change may be under way anyway, and the next run waits for it
		}
		return t.revertFailedManagerAddition(ctx, err)
	}
	k.Wait = func(ctx context.Context, t *task) (string, error) {
		seen, err := wait(ctx, t)
		// a promoted worker is already ready, and is listed as reachable without a write
		if err == nil && t.Step.Kind == document.Promote {
			err = t.Poll(ctx, "the swarm commits writes", func(ctx context.Context) (bool, error) {
				err := t.Observe(ctx)
				return err == nil && t.LatestObservation.Swarm != nil, err
			})
		}
		return seen, t.revertFailedManagerAddition(ctx, err)
	}
	return k
}

func (t *task) addsManager() bool { return t.PortRequest().Role == state.RoleManager }

// isJoiningManagerOutsideSwarm observes the cluster again, and reports whether the engine that was to join as a manager is in no
// swarm.
func (t *task) isJoiningManagerOutsideSwarm(ctx context.Context) bool {
	if t.Step.Kind != document.Join || !t.addsManager() || t.Observe(ctx) != nil {
		return false
	}
	h := t.LatestObservation.Host(t.Step.Node)
	return h != nil && h.Engine.Swarmless()
}

// guardSwarmPortReachable refuses a node whose swarm port the leader can't reach. It skips a node that is already
// becoming a manager, whose engine needs the port itself.
func (t *task) guardSwarmPortReachable(ctx context.Context) error {
	if n := t.SwarmNode(t.currentNodeID()); n != nil && n.Role == state.RoleManager {
		return nil
	}
	var closed *ports.PortClosedError
	switch err := t.checkPort(ctx); {
	case errors.As(err, &closed):
		e := runerr.OfStep(t.Step, diag.PortClosed, closed.Error(),
			"The managers must reach each other at that port. "+t.TargetDisplayName()+" was not changed.",
			openPortRemedy(closed), err)
		runerr.TraitsOf(e).PlansAnew = true
		return e
	case err != nil && ctx.Err() == nil:
		t.Note(t.Step, "%v", err)
	}
	return ctx.Err()
}

func (t *task) checkPort(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
	defer cancel()
	return t.runner.Shaper.CheckPort(ctx, t.PortRequest())
}

func openPortRemedy(e *ports.PortClosedError) string {
	return fmt.Sprintf("Open TCP port %s on %s for the other managers, then run: requeen apply", e.Port, e.Node)
}

// currentNodeID returns the swarm node ID of the step's node, or "" if its host has not joined yet.
func (t *task) currentNodeID() string {
	if h := t.LatestObservation.Host(t.Step.Node); h != nil && t.Step.Kind == document.Join {
		return h.NodeID()
	}
	return t.TargetNodeID()
}

// revertFailedManagerAddition reverts a step that has failed to add a manager, and returns err with a description of the node's
// resulting state. After an interrupt, a lost lock or a lost host it reverts nothing, so that the next run can
// continue.
func (t *task) revertFailedManagerAddition(ctx context.Context, err error) error {
	var e *runerr.RunError
	hasFailed := errors.As(err, &e) && !t.IsStopRequested() && ctx.Err() == nil
	if !hasFailed || !t.addsManager() || t.Observe(ctx) != nil {
		return err
	}
	if t.LatestObservation.Stall != nil {
		e.Diag.Code = diag.Stalled
		runerr.TraitsOf(e).PlansAnew = true
		e.Diag.Detail = fmt.Sprintf("%s So the change to %s can't be reverted.",
			words.Sentence(runerr.ProblemText(t.LatestObservation.SwarmProblem, "the swarm commits no writes")),
			t.TargetDisplayName())
		e.Diag.Remedy = "To see how to return to one manager: requeen plan"
		return err
	}
	n := t.nonWorkingNewManager()
	if n == nil {
		return err
	}
	h := t.LatestObservation.Host(t.Step.Node)
	if h.Engine.SwarmError != "" && !strings.Contains(e.Diag.Detail, h.Engine.SwarmError) {
		e.Diag.Detail += fmt.Sprintf(" Docker reports %q.", h.Engine.SwarmError)
	}
	t.Note(t.Step, "%s did not become a manager. Reverting the change", t.TargetDisplayName())
	left, failed := t.demoteOrRemoveNewManager(ctx, *n)
	if failed != nil {
		e.Diag.Detail += fmt.Sprintf(" The change to %s could not be reverted: %s.", t.TargetDisplayName(),
			words.Clause(runerr.OneText(failed)))
		e.Diag.Remedy = "To see what it needs: requeen plan"
		runerr.TraitsOf(e).PlansAnew = true
		return err
	}
	e.Diag.Detail += " " + left
	e.Diag.Remedy = fmt.Sprintf("Find the cause (on %s: journalctl -u %s) and fix it, then run: requeen apply",
		t.TargetDisplayName(), h.Service.Typed())
	runerr.TraitsOf(e).PlansAnew = true
	if closed, is := errors.AsType[*ports.PortClosedError](t.checkPort(ctx)); is {
		e.Diag.Code, e.Diag.Detail, e.Diag.Remedy = diag.PortClosed, closed.Error()+". "+left, openPortRemedy(closed)
	}
	return err
}

// nonWorkingNewManager returns the swarm node that the step has given the manager role, but that does not work as a
// manager. It returns nil if there is none, or if the swarm or the node's engine does not answer.
func (t *task) nonWorkingNewManager() *state.SwarmNode {
	h := t.LatestObservation.Host(t.Step.Node)
	if t.LatestObservation.Swarm == nil || h == nil || h.Engine.Answered != state.Present {
		return nil
	}
	if t.Step.Kind == document.Promote && h.SwarmDir.Role == state.RoleWorker {
		return nil // the node waits for its certificate, and runs its tasks meanwhile
	}
	at := slices.IndexFunc(t.LatestObservation.Swarm.Nodes, func(n state.SwarmNode) bool {
		if id := t.currentNodeID(); id != "" {
			return n.ID == id
		}
		// An engine that gives up a join forgets its ID, and its entry stays.
		isNew := t.observationBeforeAddingManager.FindSwarmNode(n.ID) == nil && !n.Votes()
		return isNew && (n.Addr == "" || n.Addr == h.Address)
	})
	if at < 0 {
		return nil
	}
	if n := &t.LatestObservation.Swarm.Nodes[at]; n.Role == state.RoleManager && !n.Manages() {
		return n
	}
	return nil
}

// demoteOrRemoveNewManager makes a promoted node a worker again, or removes a joined node, and returns a sentence on
// the result. A swarm demotes only members of its Raft group, so a promoted node that never became one has to rejoin.
// Its old entry is removed last, so that a plan after an interruption still finds its labels.
func (t *task) demoteOrRemoveNewManager(ctx context.Context, n state.SwarmNode) (string, error) {
	demote := document.Step{Kind: document.Demote, Entry: n.ID}
	leave := document.Step{Kind: document.Leave, Entry: n.ID}
	remove := document.Step{Kind: document.RemoveNode, Entry: n.ID}
	steps, left := []document.Step{leave, remove}, "The change was reverted, so %s is not in a swarm."
	switch promoted := t.Step.Kind == document.Promote; {
	case promoted && n.Votes():
		steps, left = []document.Step{demote}, "The change was reverted, so %s is a worker again."
	case promoted:
		steps = []document.Step{leave, {Kind: document.Join, Join: &document.JoinAs{Role: state.RoleWorker}},
			{Kind: document.UpdateNode, Change: &document.NodeChange{Availability: n.Availability, Labels: n.Labels}}, remove}
		left = "The change was reverted, so %s is a worker again, with its labels. " +
			"It has a new node ID, because a swarm can't demote a node that never had a vote."
	case n.Votes():
		steps = []document.Step{demote, leave, remove}
	}
	for _, s := range steps {
		s.ID, s.Node, s.TimeoutSeconds = t.Step.ID, t.Step.Node, t.Step.TimeoutSeconds
		if err := t.runner.task(s).runUnplannedStepWithoutJournal(ctx); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf(left, t.TargetDisplayName()), nil
}

// revertKinds are the step kinds that demoteOrRemoveNewManager uses to revert a node.
var revertKinds = map[document.Kind]kind{
	document.Demote:     demoteKind,
	document.Leave:      leaveKind,
	document.Join:       joinNodeKind,
	document.UpdateNode: updateNodeKind,
	document.RemoveNode: removeNodeKind,
}

// runUnplannedStepWithoutJournal performs a step that is not in the plan, without journalling it, and waits for its
// outcome. It runs no guard: the engines themselves refuse a demotion that loses the quorum, and the leaving or removal
// of a manager.
func (t *task) runUnplannedStepWithoutJournal(ctx context.Context) error {
	k := revertKinds[t.Step.Kind]
	if err := errors.Join(t.Locks.MayAct(), t.Observe(ctx)); err != nil {
		return err
	}
	err := k.Act(ctx, t)
	// An engine that is asking to join the Raft group calls itself a manager, and can leave only between two of its
	// attempts.
	for err != nil && t.Step.Kind == document.Leave && t.Clock.Now().Before(t.Deadline) {
		if over := errors.Join(t.Sleep(ctx, t.Request.PollEvery), t.Locks.MayAct()); over != nil {
			return over
		}
		err = k.Act(ctx, t)
	}
	if err == nil {
		_, err = k.Wait(ctx, t)
	}
	return err
}
