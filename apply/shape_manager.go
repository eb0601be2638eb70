package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// addingManager is a kind whose steps may make a manager: its port is checked before, and the node is put back
// where the step fails.
func addingManager(k kind) kind {
	guard, act, wait := k.guard, k.act, k.wait
	k.guard = func(ctx context.Context, t *task) error {
		if err := guard(ctx, t); err != nil || !t.addsManager() {
			return err
		}
		t.unchanged = t.seen
		return t.guardPort(ctx)
	}
	k.act = func(ctx context.Context, t *task) error {
		err := act(ctx, t)
		if err == nil || !t.hasGivenUpJoin(ctx) {
			return err // the change may be under way all the same, and the next run waits for it
		}
		return t.orPutBack(ctx, err)
	}
	k.wait = func(ctx context.Context, t *task) (string, error) {
		seen, err := wait(ctx, t)
		if err == nil && t.step.Kind == plan.Promote { // a worker is ready already, and is listed as reachable without a write
			err = t.poll(ctx, "the swarm commits writes", func(ctx context.Context) (bool, error) {
				err := t.look(ctx)
				return err == nil && t.seen.Swarm != nil, err
			})
		}
		return seen, t.orPutBack(ctx, err)
	}
	return k
}

func (t *task) addsManager() bool { return t.shape().Role == state.RoleManager }

// hasGivenUpJoin reports whether the engine that was to join as a manager is in no swarm.
func (t *task) hasGivenUpJoin(ctx context.Context) bool {
	if t.step.Kind != plan.Join || !t.addsManager() || t.look(ctx) != nil {
		return false
	}
	h := t.seen.Host(t.step.Node)
	return h != nil && h.Engine.Swarmless()
}

// guardPort refuses a node whose swarm port the leader does not reach. An engine that is becoming a manager
// needs the port itself, and is only waited for.
func (t *task) guardPort(ctx context.Context) error {
	if n := t.listed(t.ownEntry()); n != nil && n.Role == state.RoleManager {
		return nil
	}
	var closed *ports.PortClosedError
	switch err := t.checkPort(ctx); {
	case errors.As(err, &closed):
		e := stepError(t.step, diag.PortClosed, closed.Error(), "The managers must reach each other at that port. "+t.name()+" was not changed.", openPort(closed), err)
		traitsOf(e).plansAnew = true
		return e
	case err != nil && ctx.Err() == nil:
		t.note(t.step, "%v", err)
	}
	return ctx.Err()
}

func (t *task) checkPort(ctx context.Context) error {
	checker, ok := t.Shaper.(ports.PortChecker)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return checker.CheckPort(ctx, t.shape())
}

func openPort(e *ports.PortClosedError) string {
	return fmt.Sprintf("Open TCP port %s on %s for the other managers, then run: requeen apply", e.Port, e.Node)
}

// ownEntry is the ID of the node's entry, "" for a host that has none yet.
func (t *task) ownEntry() string {
	if h := t.seen.Host(t.step.Node); h != nil && t.step.Kind == plan.Join {
		return h.NodeID()
	}
	return t.entry()
}

// orPutBack takes back a step that has failed to make a manager, and adds to its error how the node is left. What
// was interrupted, or has lost its lock or its host, is left for the next run to continue.
func (t *task) orPutBack(ctx context.Context, err error) error {
	var e *RunError
	hasFailed := errors.As(err, &e) && !t.stopAsked() && ctx.Err() == nil
	if !hasFailed || !t.addsManager() || t.look(ctx) != nil {
		return err
	}
	if t.seen.Stall != nil {
		e.Diag.Code, traitsOf(e).plansAnew = diag.Stalled, true
		e.Diag.Detail = fmt.Sprintf("%s So %s can't be put back.", words.Sentence(or(t.seen.SwarmProblem, "the swarm commits no writes")), t.name())
		e.Diag.Remedy = "To see the way back to one manager: requeen plan"
		return err
	}
	n := t.halfManager()
	if n == nil {
		return err
	}
	h := t.seen.Host(t.step.Node)
	if h.Engine.SwarmError != "" && !strings.Contains(e.Diag.Detail, h.Engine.SwarmError) {
		e.Diag.Detail += fmt.Sprintf(" Its engine says %q.", h.Engine.SwarmError)
	}
	t.note(t.step, "%s did not become a manager, and is put back", t.name())
	left, failed := t.putBack(ctx, *n)
	if failed != nil {
		e.Diag.Detail += fmt.Sprintf(" %s could not be put back: %s.", t.name(), words.Clause(oneText(failed)))
		e.Diag.Remedy, traitsOf(e).plansAnew = "To see what it needs: requeen plan", true
		return err
	}
	e.Diag.Detail += " " + left
	e.Diag.Remedy, traitsOf(e).plansAnew = fmt.Sprintf("Find the cause (on %s: journalctl -u %s) and fix it, then run: requeen apply", t.name(), h.Service.Typed()), true
	var closed *ports.PortClosedError
	if errors.As(t.checkPort(ctx), &closed) {
		e.Diag.Code, e.Diag.Detail, e.Diag.Remedy = diag.PortClosed, closed.Error()+". "+left, openPort(closed)
	}
	return err
}

// halfManager is the entry that the step has given the role of a manager and that does not work as one. It is nil
// where there is none, or where the swarm or the node's engine does not answer.
func (t *task) halfManager() *state.SwarmNode {
	h := t.seen.Host(t.step.Node)
	if t.seen.Swarm == nil || h == nil || h.Engine.Answered != state.Present {
		return nil
	}
	if t.step.Kind == plan.Promote && h.SwarmDir.Role == state.RoleWorker {
		return nil // it waits for its certificate, and runs its tasks meanwhile
	}
	at := slices.IndexFunc(t.seen.Swarm.Nodes, func(n state.SwarmNode) bool {
		if id := t.ownEntry(); id != "" {
			return n.ID == id
		}
		// An engine that gives up a join forgets its ID, and its entry stays.
		isNew := listed(t.unchanged, n.ID) == nil && !n.Votes()
		return isNew && (n.Addr == "" || n.Addr == h.Address)
	})
	if at < 0 {
		return nil
	}
	if n := &t.seen.Swarm.Nodes[at]; n.Role == state.RoleManager && !n.Manages() {
		return n
	}
	return nil
}

// putBack makes a promoted node a worker again and takes a joined one out, and says which. A swarm demotes only
// a member of its raft: a promoted node that never became one has to join anew. Its old entry goes last, so
// that a plan after an interruption finds its labels.
func (t *task) putBack(ctx context.Context, n state.SwarmNode) (string, error) {
	demote := plan.Step{Kind: plan.Demote, Entry: n.ID}
	leave := plan.Step{Kind: plan.Leave, Entry: n.ID}
	remove := plan.Step{Kind: plan.RemoveNode, Entry: n.ID}
	steps, left := []plan.Step{leave, remove}, "%s was put back: it is in no swarm."
	switch promoted := t.step.Kind == plan.Promote; {
	case promoted && n.Votes():
		steps, left = []plan.Step{demote}, "%s was put back: it is a worker again."
	case promoted:
		steps = []plan.Step{leave, {Kind: plan.Join, Join: &plan.JoinAs{Role: state.RoleWorker}},
			{Kind: plan.UpdateNode, Change: &plan.NodeChange{Availability: n.Availability, Labels: n.Labels}}, remove}
		left = "%s was put back: it is a worker again, with its labels. It has a new node ID, because a swarm can't demote a node that never had a vote."
	case n.Votes():
		steps = []plan.Step{demote, leave, remove}
	}
	for _, s := range steps {
		s.ID, s.Node, s.TimeoutSeconds = t.step.ID, t.step.Node, t.step.TimeoutSeconds
		if err := t.task(s).unjournalled(ctx); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf(left, t.name()), nil
}

// undoingKinds are those by which a node is put back.
var undoingKinds = map[plan.Kind]kind{
	plan.Demote: demoteKind, plan.Leave: leaveKind, plan.Join: joinNodeKind, plan.UpdateNode: updateNodeKind, plan.RemoveNode: removeNodeKind,
}

// unjournalled has the effect of a step that no plan holds, and waits for it. No guard of a plan applies: the
// engines refuse a demotion that loses the quorum, and the leaving or removal of a manager.
func (t *task) unjournalled(ctx context.Context) error {
	k := undoingKinds[t.step.Kind]
	if err := errors.Join(t.mayAct(), t.look(ctx)); err != nil {
		return err
	}
	err := k.act(ctx, t)
	// An engine that asks for a vote calls itself a manager, and leaves only between two tries.
	for err != nil && t.step.Kind == plan.Leave && t.Clock.Now().Before(t.deadline) {
		if over := errors.Join(t.sleep(ctx, t.req.PollEvery), t.mayAct()); over != nil {
			return over
		}
		err = k.act(ctx, t)
	}
	if err == nil {
		_, err = k.wait(ctx, t)
	}
	return err
}
