package recovery

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// guardForce lets every node that can be reached look once more whether a manager
// answers that was only said to be dead: before anything is stopped and again before the
// cluster is forced. A forced cluster evicts every old manager that it can reach, also a
// live majority, which its own host may be the only one not to hear (safety rules 8, 10).
func guardForce(ctx context.Context, t *task) error {
	ops := t.listeners()
	if len(ops[0].Unfenced) == 0 {
		return t.Locks.StillHolds(ctx)
	}
	heard := t.room.Recoverer.Answering(ctx, ops)
	isSilent := func(h ports.Hearing) bool { return h.Err != nil }
	if t.room.whoAnswers(heard) == "" && slices.ContainsFunc(heard, isSilent) && t.room.Restores.FreeLinks() { // data may have delayed its report
		heard = t.room.Recoverer.Answering(ctx, ops)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if answers := t.room.whoAnswers(heard); answers != "" {
		row, _ := diag.Lookup(diag.ManagerAnswers)
		return runerr.OfStep(t.Step, diag.ManagerAnswers, row.Title, answers+". "+row.Meaning, t.room.answerRemedy(heard), nil)
	}
	if err := heard[0].Err; err != nil {
		return runerr.OfStep(t.Step, diag.HostUnreachable, "requeen could not check if an old manager is still running",
			words.Capital(err.Error())+". No new cluster was created.", "Fix what the message names, then run requeen apply again.", err)
	}
	unable := lists.Filter(heard[1:], isSilent)
	deaf := lists.Map(unable, func(h ports.Hearing) string { return fmt.Sprintf("%s (%v)", h.Node, h.Err) })
	if len(deaf) > 0 {
		t.Note(t.Step, "no lost manager answers the nodes that could look; these could not: %s", words.Few(deaf, 3))
	}
	return t.Locks.StillHolds(ctx)
}

// probeJoinedSince reports whether a worker has joined the recovered swarm while the run was interrupted.
// A fence would give it yet another ID, which no constraint names.
func probeJoinedSince(_ context.Context, t *task) (bool, string, error) {
	n := t.Listed(t.Host(t.Step.Node).Engine.NodeID)
	isNewWorker := n != nil && n.ID != t.Step.NodeID && n.Role == state.RoleWorker
	isRecovered := t.Plan.Recovery.MakesCluster() && t.Seen.Swarm != nil && t.Seen.Swarm.Epoch == t.Plan.Recovery.ID
	isUntouched := t.Result.Resumed && !t.Journal.Intended(t.Step.ID)
	hasJoined := isNewWorker && isRecovered && n.Ready()
	return hasJoined && isUntouched, t.Step.Node + " has joined the swarm meanwhile", nil
}

// guardFence is guardForce where the fence is the first that a recovery stops: a cut one
// that goes on holds nothing before.
func guardFence(ctx context.Context, t *task) error {
	if t.Plan.Recovery.Rung == plan.RungGrow {
		return guardOut(ctx, t)
	}
	forces := false
	for _, s := range t.Plan.Steps {
		if s.ID < t.Step.ID && s.Kind.HoldsEngine() {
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
	if h := t.Seen.Host(t.Step.Node); h != nil && h.SwarmDir.Role == state.RoleWorker {
		return nil
	}
	if err := t.Observe(ctx); err != nil {
		return err
	}
	h, sw := t.Seen.Host(t.Step.Node), t.Seen.Swarm
	if h == nil || sw == nil || sw.ID != t.Plan.SwarmID {
		return nil
	}
	for _, n := range sw.Nodes {
		if n.ID == h.Engine.NodeID && (n.Leader || n.Reachable()) {
			return t.Stale([]plan.Change{runerr.Change(plan.EntryBack, t.Step.Node, "%s takes part in the swarm again, and the plan would stop it", t.Step.Node)})
		}
	}
	return nil
}

// listeners are all the nodes that can be reached, the step's own first, each with the
// addresses at which nobody may answer. Besides those of the plan these are the managers
// that a node has come to be in touch with since.
func (t *task) listeners() []ports.Operation {
	ops := []ports.Operation{t.operation(t.Step.Node)}
	unfenced := ops[0].Unfenced
	for _, p := range t.Seen.OutOfSight(t.Plan.SwarmID) {
		unfenced = lists.AppendNew(unfenced, p.Addr)
	}
	ops[0].Unfenced = unfenced
	for _, h := range t.Seen.Hosts {
		if h.Looked == state.Present && h.Name != t.Step.Node {
			op := t.operation(h.Name)
			op.Unfenced = unfenced
			ops = append(ops, op)
		}
	}
	return ops
}

// answerRemedy says how to go on beside managers that answer. A new plan helps only if it can observe them.
func (r *Runner) answerRemedy(heard []ports.Hearing) string {
	var undeclared []string
	for _, h := range heard {
		undeclared = lists.AppendNew(undeclared, lists.Filter(h.Answers, func(address string) bool {
			return !slices.ContainsFunc(r.Plan.Recovery.Unfenced, func(u plan.Unfenced) bool { return u.Address == address && u.Node != "" })
		})...)
	}
	if len(undeclared) == 0 {
		return "Plan again. With that manager back, the quorum may be back too."
	}
	return "If that manager belongs to this swarm, declare it and plan again. If it is to be replaced, switch it off. " + cluster.BesideOldManagers(undeclared)
}

// whoAnswers says which managers answer, and to whom; "" where none does.
func (r *Runner) whoAnswers(heard []ports.Hearing) string {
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
		if i := slices.IndexFunc(r.Plan.Recovery.Unfenced, func(u plan.Unfenced) bool { return u.Address == a && u.Node != "" }); i >= 0 {
			name = r.Plan.Recovery.Unfenced[i].Node + " (" + a + ")"
		}
		parts = append(parts, fmt.Sprintf("%s answers %s at the managers' port", name, words.Few(by[a], 3)))
	}
	return strings.Join(parts, ". ")
}

// StillStopped asks the hosts whether the recovery still has them stopped: with the quorum gone no lock
// tells that somebody has given it up. The network may take a moment to come back.
func (r *Runner) StillStopped(ctx context.Context) error {
	for late := r.Clock.Now().Add(runstate.ElectionPatience); ; {
		if err := r.Observe(ctx); err != nil {
			return err
		}
		if changes := slices.Concat(r.GoneRecovery(), r.LetGoElsewhere()); len(changes) > 0 {
			return &runerr.StaleError{Changes: changes, Begun: true}
		}
		unseen := slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool { return r.Progress.HasStopped(s) && r.Unreached(s.Node) })
		if !unseen {
			return nil
		}
		if !r.Clock.Now().Before(late) {
			return &runerr.LockLostError{Recovery: true, Unseen: true}
		}
		if err := r.Sleep(ctx, max(r.Request.PollEvery, time.Second)); err != nil {
			return err
		}
	}
}

// GoneRecovery tells of what the run has prepared or held on a host and is not there any
// more: it was given up from another machine. That is possible also where the run was cut
// right before it would have replaced the first thing, and nothing is left to go on with.
func (r *Runner) GoneRecovery() []plan.Change {
	if r.Plan.Recovery == nil || slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool { return s.Replaces() && r.Journal.Done(s.ID) }) {
		return nil
	}
	for _, s := range r.Plan.Steps {
		h := r.Seen.Host(s.Node)
		if !s.OfRecovery() || s.Kind != plan.Prepare && s.Kind != plan.Hold || !r.Journal.Done(s.ID) || h == nil || h.Looked != state.Present {
			continue
		}
		if !slices.ContainsFunc(h.Recoveries, func(l state.HostRecovery) bool { return l.ID == s.Recovery }) {
			return []plan.Change{runerr.Change(plan.RunGone, s.Node, "%s has nothing of the recovery %s any more: it was given up", s.Node, s.Recovery)}
		}
	}
	return nil
}

// LetGoElsewhere tells of a host that the run has held and not let go, and that its recovery does not
// hold any more: somebody has gone on with it from another machine. What this run would still
// fence takes part in the swarm that came of that.
func (r *Runner) LetGoElsewhere() []plan.Change {
	begun := func(s plan.Step) bool { return r.Journal.Intended(s.ID) || r.Journal.Done(s.ID) }
	for _, s := range r.Plan.Steps {
		h := r.Seen.Host(s.Node)
		if !s.Kind.HoldsEngine() || !r.Journal.Done(s.ID) || r.Progress.LeftBehind(s) || h == nil || h.Looked != state.Present {
			continue
		}
		letsGo := func(o plan.Step) bool {
			return o.OfRecovery() && o.Node == s.Node && (o.Kind == plan.Start || o.Kind == plan.Join) && begun(o)
		}
		holds := func(l state.HostRecovery) bool { return l.ID == s.Recovery && l.Held }
		if !slices.ContainsFunc(r.Plan.Steps, letsGo) && !slices.ContainsFunc(h.Recoveries, holds) {
			return []plan.Change{runerr.Change(plan.RunGone, s.Node, "The recovery %s does not hold %s any more: somebody has finished it from another machine, or given it up", s.Recovery, s.Node)}
		}
	}
	return nil
}

// RecoveredSince tells of a recovery that was begun later and has made a cluster of its own:
// whoever would still join that of this run holds state that the newer one does not know.
// The epochs that the plan knew are older; of another one the clocks tell, which those who
// planned may have set differently, unless this run has made its own cluster already.
func (r *Runner) RecoveredSince() []plan.Change {
	rec, sw := r.Plan.Recovery, r.Seen.Swarm
	if !rec.MakesCluster() || sw == nil || !r.Journal.EverActed {
		return nil
	}
	if slices.Contains([]string{"", rec.ID, rec.ParentEpoch, r.Plan.Epoch}, sw.Epoch) {
		return nil
	}
	made := slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Init && r.Journal.Done(s.ID) })
	if !made && cluster.LongBefore(sw.Epoch, rec.ID) {
		return nil
	}
	return []plan.Change{runerr.Change(plan.SwarmChanged, "", "The swarm is in epoch %q: it was recovered again since this recovery, %s, was begun", sw.Epoch, rec.ID)}
}
