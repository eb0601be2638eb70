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
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// guardOldManagersDown has every reachable node check again that no manager answers that the operator has declared
// dead. It runs before anything is stopped, and again before the new cluster is forced. A forced cluster evicts every
// old manager that it can reach, even a live majority that only its own host fails to hear (safety rules 8, 10).
func guardOldManagersDown(ctx context.Context, t *task) error {
	ops := t.oldManagerProbeRequests()
	if len(ops[0].Unfenced) == 0 {
		return t.Locks.StillHolds(ctx)
	}
	reports := t.runner.Recoverer.Answering(ctx, ops)
	isSilent := func(h ports.Hearing) bool { return h.Err != nil }
	isInconclusive := t.runner.describeAnsweringOldManagers(reports) == "" && slices.ContainsFunc(reports, isSilent)
	if isInconclusive && t.runner.Restores.CancelPrefetches() { // a data transfer may have delayed a node's report
		reports = t.runner.Recoverer.Answering(ctx, ops)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if answers := t.runner.describeAnsweringOldManagers(reports); answers != "" {
		row, _ := diag.Lookup(diag.ManagerAnswers)
		return runerr.OfStep(t.Step, diag.ManagerAnswers, row.Title, answers+". "+row.Meaning,
			t.runner.answeringOldManagersRemedy(reports), nil)
	}
	if err := reports[0].Err; err != nil {
		return runerr.OfStep(t.Step, diag.HostUnreachable, "requeen could not check if an old manager is still running",
			words.Capital(err.Error())+". No new cluster was created.",
			"Once this is fixed, run requeen apply again.", err)
	}
	unable := lists.Filter(reports[1:], isSilent)
	unableNodes := lists.Map(unable, func(h ports.Hearing) string { return fmt.Sprintf("%s (%v)", h.Node, h.Err) })
	if len(unableNodes) > 0 {
		t.Note(t.Step, "no node found a lost manager running, but these nodes could not check: %s", words.Few(unableNodes, 3))
	}
	return t.Locks.StillHolds(ctx)
}

// probeWorkerRejoined reports whether a worker has joined the recovered swarm while the run was interrupted. Fencing
// that worker would give it yet another node ID, which no constraint names.
func probeWorkerRejoined(_ context.Context, t *task) (bool, string, error) {
	n := t.SwarmNode(t.LastObservedHost(t.Step.Node).Engine.NodeID)
	isNewWorker := n != nil && n.ID != t.Step.NodeID && n.Role == state.RoleWorker
	isRecovered := t.Plan.Recovery.MakesCluster() && t.LatestObservation.Swarm != nil &&
		t.LatestObservation.Swarm.Epoch == t.Plan.Recovery.ID
	isUntouched := t.Result.Resumed && !t.Journal.Intended(t.Step.ID)
	hasJoined := isNewWorker && isRecovered && n.Ready()
	return hasJoined && isUntouched, t.Step.Node + " has already joined the swarm", nil
}

// guardStopOldManager checks that a manager may be stopped and have its swarm state set aside. It calls guardOldManagersDown if
// no earlier step of the plan stops an engine, as in a plan that continues an interrupted recovery.
func guardStopOldManager(ctx context.Context, t *task) error {
	if t.Plan.Recovery.Rung == document.RungGrow {
		return guardManagerNotRejoined(ctx, t)
	}
	forces := false
	for _, s := range t.Plan.Steps {
		if s.ID < t.Step.ID && s.Kind.HoldsEngine() {
			return nil
		}
		forces = forces || s.Kind == document.Init
	}
	if !forces {
		return nil // the host joins a swarm that answers
	}
	return guardOldManagersDown(ctx, t)
}

// guardManagerNotRejoined refuses to stop a manager that takes part in the swarm again: somebody has repaired it since
// the plan was made, and the quorum may need it. A manager that leads may have a quorum of its own, even if the
// managers that answer for the swarm can't reach it.
func guardManagerNotRejoined(ctx context.Context, t *task) error {
	if h := t.LatestObservation.Host(t.Step.Node); h != nil && h.SwarmDir.Role == state.RoleWorker {
		return nil
	}
	if err := t.Observe(ctx); err != nil {
		return err
	}
	h, sw := t.LatestObservation.Host(t.Step.Node), t.LatestObservation.Swarm
	if h == nil || sw == nil || sw.ID != t.Plan.SwarmID {
		return nil
	}
	for _, n := range sw.Nodes {
		if n.ID == h.Engine.NodeID && (n.Leader || n.Reachable()) {
			return t.StalePlanError([]stale.Change{runerr.Change(stale.EntryBack, t.Step.Node,
				"Node %s is active in the swarm again, and the plan would stop it", t.Step.Node)})
		}
	}
	return nil
}

// oldManagerProbeRequests returns an operation for each reachable node, the step's own node first. Each lists the manager
// addresses that must not answer: those in the plan, and those of unobserved managers that a node has contacted since.
func (t *task) oldManagerProbeRequests() []ports.Operation {
	ops := []ports.Operation{t.recovererRequest(t.Step.Node)}
	unfenced := ops[0].Unfenced
	for _, p := range t.LatestObservation.OutOfSight(t.Plan.SwarmID) {
		unfenced = lists.AppendIfAbsent(unfenced, p.Addr)
	}
	ops[0].Unfenced = unfenced
	for _, h := range t.LatestObservation.Hosts {
		if h.Looked == state.Present && h.Name != t.Step.Node {
			op := t.recovererRequest(h.Name)
			op.Unfenced = unfenced
			ops = append(ops, op)
		}
	}
	return ops
}

// answeringOldManagersRemedy returns the remedy for old managers that still answer. A new plan helps only if they are declared,
// so that it can observe them.
func (r *Runner) answeringOldManagersRemedy(heard []ports.Hearing) string {
	isUndeclared := func(address string) bool {
		return !slices.ContainsFunc(r.Plan.Recovery.Unfenced, func(u document.Unfenced) bool {
			return u.Address == address && u.Node != ""
		})
	}
	if !slices.ContainsFunc(heard, func(h ports.Hearing) bool { return slices.ContainsFunc(h.Answers, isUndeclared) }) {
		return "Plan again. With that manager back, the quorum may be back too."
	}
	return "If that manager belongs to this swarm, declare it and plan again. " +
		"If it is to be replaced, switch it off. " + cluster.RunningOldManagersAdvice
}

// describeAnsweringOldManagers returns a message that names the old managers that answer and the nodes that hear them, or "" if
// none answers.
func (r *Runner) describeAnsweringOldManagers(heard []ports.Hearing) string {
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
		if i := slices.IndexFunc(r.Plan.Recovery.Unfenced, func(u document.Unfenced) bool {
			return u.Address == a && u.Node != ""
		}); i >= 0 {
			name = r.Plan.Recovery.Unfenced[i].Node + " (" + a + ")"
		}
		parts = append(parts, fmt.Sprintf("%s answers connections from %s on the swarm port", name, words.Few(by[a], 3)))
	}
	return strings.Join(parts, ". ")
}

// VerifyEnginesStillStopped returns an error unless the hosts confirm that this recovery still keeps their engines
// stopped. Without a quorum, no lock reveals that somebody has abandoned the recovery. It waits for unreachable hosts,
// since the network may take a moment to return.
func (r *Runner) VerifyEnginesStillStopped(ctx context.Context) error {
	for late := r.Clock.Now().Add(runstate.ElectionTimeout); ; {
		if err := r.Observe(ctx); err != nil {
			return err
		}
		if changes := slices.Concat(r.DetectAbandonedElsewhere(), r.DetectContinuedElsewhere()); len(changes) > 0 {
			return &runerr.StaleError{Changes: changes, Begun: true}
		}
		unseen := slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
			return r.Progress.HasStopped(s) && r.IsUnreachable(s.Node)
		})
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

// DetectAbandonedElsewhere returns a change if a host that the run has prepared or stopped no longer knows the
// recovery, because it was abandoned from another machine. That can happen even if the run was interrupted right before
// its first destructive step, and leaves nothing to continue.
func (r *Runner) DetectAbandonedElsewhere() []stale.Change {
	if r.Plan.Recovery == nil || slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return s.Replaces() && r.Journal.Done(s.ID)
	}) {
		return nil
	}
	for _, s := range r.Plan.Steps {
		preparesOrStops := s.Kind == document.Prepare || s.Kind == document.Hold
		if !s.OfRecovery() || !preparesOrStops || !r.Journal.Done(s.ID) {
			continue
		}
		h := r.LatestObservation.Host(s.Node)
		if h == nil || h.Looked != state.Present {
			continue
		}
		if !slices.ContainsFunc(h.Recoveries, func(l state.HostRecovery) bool { return l.ID == s.Recovery }) {
			return []stale.Change{runerr.Change(stale.RunGone, s.Node,
				"Node %s no longer has recovery %s, so the recovery was abandoned", s.Node, s.Recovery)}
		}
	}
	return nil
}

// DetectContinuedElsewhere returns a change if the run has stopped an engine that its recovery no longer holds,
// although the run has not released it. Somebody has then continued the recovery from another machine, and the hosts
// that this run would still fence belong to the resulting swarm.
func (r *Runner) DetectContinuedElsewhere() []stale.Change {
	begun := func(s document.Step) bool { return r.Journal.Intended(s.ID) || r.Journal.Done(s.ID) }
	for _, s := range r.Plan.Steps {
		if !s.Kind.HoldsEngine() || !r.Journal.Done(s.ID) || r.Progress.LeftBehind(s) {
			continue
		}
		h := r.LatestObservation.Host(s.Node)
		if h == nil || h.Looked != state.Present {
			continue
		}
		letsGo := func(o document.Step) bool {
			return o.OfRecovery() && o.Node == s.Node && (o.Kind == document.Start || o.Kind == document.Join) && begun(o)
		}
		holds := func(l state.HostRecovery) bool { return l.ID == s.Recovery && l.Held }
		if !slices.ContainsFunc(r.Plan.Steps, letsGo) && !slices.ContainsFunc(h.Recoveries, holds) {
			return []stale.Change{runerr.Change(stale.RunGone, s.Node,
				"Recovery %s no longer keeps Docker stopped on %s: somebody has finished the recovery from another machine, "+
					"or abandoned it", s.Recovery, s.Node)}
		}
	}
	return nil
}

// DetectNewerRecovery returns a change if a later recovery has created a cluster of its own. A host that still joined
// this run's cluster would hold state that the newer cluster does not know.
//
// The epochs that the plan knew are older. Any other epoch is newer if this run has already created its cluster.
// Otherwise the timestamps in the IDs decide, with a margin for the clocks of the planning machines.
func (r *Runner) DetectNewerRecovery() []stale.Change {
	rec, sw := r.Plan.Recovery, r.LatestObservation.Swarm
	if !rec.MakesCluster() || sw == nil || !r.Journal.EverActed {
		return nil
	}
	if slices.Contains([]string{"", rec.ID, rec.ParentEpoch, r.Plan.Epoch}, sw.Epoch) {
		return nil
	}
	made := slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Init && r.Journal.Done(s.ID) })
	if !made && cluster.LongBefore(sw.Epoch, rec.ID) {
		return nil
	}
	return []stale.Change{runerr.Change(stale.SwarmChanged, "",
		"The swarm is in epoch %q: it was recovered again after this recovery (%s) started", sw.Epoch, rec.ID)}
}
