package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// guardForce lets every node that can be reached look once more whether a manager
// answers that was only said to be dead: before anything is stopped and again before the
// cluster is forced. A forced cluster evicts every old manager that it can reach, also a
// live majority, which its own host may be the only one not to hear (safety rules 8, 10).
func guardForce(ctx context.Context, t *task) error {
	ops := t.listeners()
	if len(ops[0].Unfenced) == 0 {
		return t.stillHolds(ctx)
	}
	heard := t.Recoverer.Answering(ctx, ops)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if answers := t.whoAnswers(heard); answers != "" {
		row, _ := diag.Lookup(diag.ManagerAnswers)
		return stepError(t.step, diag.ManagerAnswers, row.Title, answers+". "+row.Meaning, t.answerRemedy(heard), nil)
	}
	if err := heard[0].Err; err != nil {
		return stepError(t.step, diag.HostUnreachable, "requeen could not check if an old manager is still running",
			words.Capital(err.Error())+". No new cluster was created.", "Fix what the message names, then run requeen apply again.", err)
	}
	var deaf []string
	for _, h := range heard[1:] {
		if h.Err != nil {
			deaf = append(deaf, fmt.Sprintf("%s (%v)", h.Node, h.Err))
		}
	}
	if len(deaf) > 0 {
		t.note(t.step, "no lost manager answers the nodes that could look; these could not: %s", words.Few(deaf, 3))
	}
	return t.stillHolds(ctx)
}

// probeJoinedSince reports whether a worker has joined the recovered swarm while the run was interrupted.
// A fence would give it yet another ID, which no constraint names.
func probeJoinedSince(_ context.Context, t *task) (bool, string, error) {
	n := t.listed(t.host(t.step.Node).Engine.NodeID)
	isNewWorker := n != nil && n.ID != t.step.NodeID && n.Role == state.RoleWorker
	isRecovered := t.plan.Recovery.MakesCluster() && t.seen.Swarm != nil && t.seen.Swarm.Epoch == t.plan.Recovery.ID
	isUntouched := t.result.Resumed && !t.journal.Intended(t.step.ID)
	hasJoined := isNewWorker && isRecovered && n.Ready()
	return hasJoined && isUntouched, t.step.Node + " has joined the swarm meanwhile", nil
}

// guardFence is guardForce where the fence is the first that a recovery stops: a cut one
// that goes on holds nothing before.
func guardFence(ctx context.Context, t *task) error {
	if t.plan.Recovery.Rung == plan.RungGrow {
		return guardOut(ctx, t)
	}
	forces := false
	for _, s := range t.plan.Steps {
		if s.ID < t.step.ID && s.Kind.HoldsEngine() {
			return nil
		}
		forces = forces || s.Kind == plan.Init
	}
	if !forces {
		return nil // the host joins a swarm that answers
	}
	return guardForce(ctx, t)
}

// guardOut refuses to stop a manager that takes part in the swarm again: somebody has mended
// it since the plan was made, and the quorum may need it. One that leads may have a quorum of
// its own, though the managers who answer for the swarm don't reach it.
func guardOut(ctx context.Context, t *task) error {
	if h := t.seen.Host(t.step.Node); h != nil && h.SwarmDir.Role == state.RoleWorker {
		return nil
	}
	if err := t.look(ctx); err != nil {
		return err
	}
	h, sw := t.seen.Host(t.step.Node), t.seen.Swarm
	if h == nil || sw == nil || sw.ID != t.plan.SwarmID {
		return nil
	}
	for _, n := range sw.Nodes {
		if n.ID == h.Engine.NodeID && (n.Leader || n.Reachable()) {
			return t.stale([]plan.Change{change(plan.EntryBack, t.step.Node, "%s takes part in the swarm again, and the plan would stop it", t.step.Node)})
		}
	}
	return nil
}

// listeners are all the nodes that can be reached, the step's own first, each with the
// addresses at which nobody may answer. Besides those of the plan these are the managers
// that a node has come to be in touch with since.
func (t *task) listeners() []Operation {
	ops := []Operation{t.operation(t.step.Node)}
	unfenced := ops[0].Unfenced
	for _, p := range t.seen.OutOfSight(t.plan.SwarmID) {
		unfenced = lists.AppendNew(unfenced, p.Addr)
	}
	ops[0].Unfenced = unfenced
	for _, h := range t.seen.Hosts {
		if h.Looked == state.Present && h.Name != t.step.Node {
			op := t.operation(h.Name)
			op.Unfenced = unfenced
			ops = append(ops, op)
		}
	}
	return ops
}

// answerRemedy says how to go on beside managers that answer. A new plan helps only if it can observe them.
func (r *runner) answerRemedy(heard []Hearing) string {
	var undeclared []string
	for _, h := range heard {
		undeclared = lists.AppendNew(undeclared, lists.Filter(h.Answers, func(address string) bool {
			return !slices.ContainsFunc(r.plan.Recovery.Unfenced, func(u plan.Unfenced) bool { return u.Address == address && u.Node != "" })
		})...)
	}
	if len(undeclared) == 0 {
		return "Plan again. With that manager back, the quorum may be back too."
	}
	return "If that manager belongs to this swarm, declare it and plan again. If it is to be replaced, switch it off. " + cluster.BesideOldManagers(undeclared)
}

// whoAnswers says which managers answer, and to whom; "" where none does.
func (r *runner) whoAnswers(heard []Hearing) string {
	by := map[string][]string{}
	var addresses []string
	for _, h := range heard {
		for _, a := range h.Answers {
			if by[a] == nil {
				addresses = append(addresses, a)
			}
			by[a] = append(by[a], h.Node)
		}
	}
	var parts []string
	for _, a := range addresses {
		name := "The manager at " + a
		if i := slices.IndexFunc(r.plan.Recovery.Unfenced, func(u plan.Unfenced) bool { return u.Address == a && u.Node != "" }); i >= 0 {
			name = r.plan.Recovery.Unfenced[i].Node + " (" + a + ")"
		}
		parts = append(parts, fmt.Sprintf("%s answers %s at the managers' port", name, words.Few(by[a], 3)))
	}
	return strings.Join(parts, ". ")
}
