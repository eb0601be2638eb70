package shape

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// guardJoin refuses what would make a join fail, for a join that fails erases what
// the host holds of a swarm (safety rule 2). A join that was cut is under way, and
// is only waited for.
func guardJoin(ctx context.Context, t *task) error {
	return t.CheckPreconditions(ctx, func() []stale.Change {
		h := t.LatestObservation.Host(t.Step.Node)
		switch e := h.Engine; {
		case e.Answered != state.Present:
			return t.SingleNodeChangeList(stale.HostGone, "Docker does not answer on %s", t.Step.Node)
		case e.InSwarm():
			return t.otherJoin(h)
		case !e.Swarmless():
			return t.SingleNodeChangeList(stale.HostChanged, "Docker on %s reports the swarm state %q, but must not be in a "+
				"swarm. If you need nothing of that swarm: docker swarm leave --force on %s",
				t.Step.Node, e.LocalNodeState, t.Step.Node)
		case e.LiveRestore:
			return t.SingleNodeChangeList(stale.HostChanged, "Docker on %s has live-restore enabled, which Swarm does not "+
				"support. Remove it from daemon.json", t.Step.Node)
		}
		if list := t.holdsState(h); list != nil {
			return list
		}
		return t.skewed(h)
	})
}

// otherJoin refuses a host that is in another swarm, or in this one in another role.
func (t *task) otherJoin(h *state.Host) []stale.Change {
	if id := h.SwarmID(); id != "" && id != t.Plan.SwarmID {
		return t.SingleNodeChangeList(stale.HostChanged, "%s is in the swarm %s", t.Step.Node, id)
	}
	if n := t.SwarmNode(h.Engine.NodeID); n != nil && n.Role != t.Step.Join.Role {
		return t.SingleNodeChangeList(stale.HostChanged, "%s is in the swarm already, as a %s", t.Step.Node, n.Role)
	}
	return nil
}

// holdsState refuses a swarm directory that is not bare, or could not be read.
func (t *task) holdsState(h *state.Host) []stale.Change {
	d := h.SwarmDir
	switch {
	case d.Presence == state.Absent, d.Bare():
		return nil
	case d.Presence != state.Present:
		return t.SingleNodeChangeList(stale.HostChanged, "The swarm directory of %s could not be read (%s), and a failed join "+
			"would erase it", t.Step.Node, runerr.ProblemText(d.Problem, "no reason was given"))
	}
	whose := "of a swarm"
	if d.ClusterID != "" {
		whose = "of the swarm " + d.ClusterID
	}
	return t.SingleNodeChangeList(stale.HostChanged, "%s on %s contains the state %s, and a failed join would erase it. Move "+
		"the directory aside if you do not need that state", d.Path, t.Step.Node, whose)
}

// skewed refuses a host whose clock is too far from this machine's or a manager's:
// a new certificate is valid from an hour before its time.
func (t *task) skewed(h *state.Host) []stale.Change {
	if far(h.ClockSkew) {
		return t.SingleNodeChangeList(stale.HostChanged, "The clock of %s differs by %s from this machine's. Synchronize it "+
			"with NTP", t.Step.Node, h.ClockSkew.Round(time.Second))
	}
	for _, m := range t.ManagersToCall() {
		if p := t.LatestObservation.Host(m.Name); p != nil && far(h.ClockSkew-p.ClockSkew) {
			return t.SingleNodeChangeList(stale.HostChanged, "The clocks of %s and the manager %s differ by %s. Synchronize "+
				"them with NTP", t.Step.Node, m.Name, (h.ClockSkew - p.ClockSkew).Round(time.Second))
		}
	}
	return nil
}

// far tells whether clocks differ so much that a join fails: its certificate is not valid yet.
func far(skew time.Duration) bool { return skew.Abs() > cluster.MaxSkew }

func guardPromote(ctx context.Context, t *task) error {
	return t.CheckPreconditions(ctx, func() []stale.Change {
		switch n := t.SwarmNode(t.TargetNodeID()); {
		case n == nil:
			return t.SingleNodeChangeList(stale.HostChanged, "The swarm has no node %s any more", t.TargetNodeID())
		case !n.Ready():
			return t.SingleNodeChangeList(stale.HostGone, "%s is %s instead of ready. As a manager it would raise the quorum "+
				"without being able to vote", t.TargetDisplayName(), n.Status)
		}
		return nil
	})
}

// guardDemote counts by itself, apart from the planner: of those that remain, a
// quorum must be up, and one at least.
func guardDemote(ctx context.Context, t *task) error {
	return t.CheckPreconditions(ctx, func() []stale.Change {
		n := t.SwarmNode(t.TargetNodeID())
		if n == nil {
			return t.SingleNodeChangeList(stale.VotersChanged, "The swarm has no node %s any more", t.TargetNodeID())
		}
		if list := t.seenAgain(n); list != nil {
			return list
		}
		rest := cluster.Tally{}
		for _, m := range t.LatestObservation.Swarm.Nodes {
			if !m.Votes() || m.ID == n.ID || m.Role != state.RoleManager {
				continue // a voter that is being demoted will not count either
			}
			rest.Managers++
			if m.Manages() {
				rest.Up++
			}
		}
		if rest.Managers == 0 || rest.Spare() < 0 {
			return t.SingleNodeChangeList(stale.ManagerLost, "Demoting %s would lose the quorum: %d of the %d other managers are up, and they need %d", t.TargetDisplayName(), rest.Up, rest.Managers, rest.Needed())
		}
		return nil
	})
}

// guardLeave refuses a manager: it would take its vote along without the others'
// consent.
func guardLeave(ctx context.Context, t *task) error {
	return t.CheckPreconditions(ctx, func() []stale.Change {
		h, n := t.LatestObservation.Host(t.Step.Node), t.SwarmNode(t.TargetNodeID())
		switch {
		case h.Engine.Swarmless():
			return nil
		case h.Engine.ControlAvailable || n != nil && (n.Votes() || n.Role == state.RoleManager):
			return t.SingleNodeChangeList(stale.VotersChanged, "%s is a manager: it has to be demoted before it leaves", t.Step.Node)
		case h.SwarmID() != "" && h.SwarmID() != t.Plan.SwarmID:
			return t.SingleNodeChangeList(stale.HostChanged, "%s is in the swarm %s", t.Step.Node, h.SwarmID())
		case h.Engine.NodeID != "" && h.Engine.NodeID != t.TargetNodeID():
			return t.SingleNodeChangeList(stale.HostChanged, "%s is the node %s now; it was %s", t.Step.Node, h.Engine.NodeID, t.TargetNodeID())
		}
		return nil
	})
}

// guardRemove refuses a manager's entry, and one under which the declared host takes
// part: it would be put out of the swarm with its tasks running on.
// A manager by its role alone, which counts for no quorum, is removed as it is: an
// engine demotes nobody who has no vote.
func guardRemove(ctx context.Context, t *task) error {
	if err := t.awaitWorkerCertificate(ctx); err != nil {
		return err
	}
	return t.CheckPreconditions(ctx, func() []stale.Change {
		n := t.SwarmNode(t.TargetNodeID())
		if n == nil {
			return nil
		}
		if n.Votes() {
			return t.SingleNodeChangeList(stale.VotersChanged, "%s is a manager: it has to be demoted before its entry is removed", t.TargetDisplayName())
		}
		if h := t.LatestObservation.Host(t.Step.Node); h != nil && h.Looked == state.Present && h.Engine.NodeID == n.ID && h.Engine.Active() {
			return t.SingleNodeChangeList(stale.HostChanged,
				"%s is active in the swarm under the node entry that the plan removes", h.Name)
		}
		return t.seenAgain(n)
	})
}

// seenAgain refuses to put a node out as dead that has come back since the plan was made: the
// backup before may have taken hours.
func (t *task) seenAgain(n *state.SwarmNode) []stale.Change {
	dead := slices.ContainsFunc(t.Plan.Fingerprint.Entries, func(f document.EntryPrint) bool { return f.NodeID == n.ID && f.Down })
	if !dead || n.Lost() {
		return nil
	}
	return t.SingleNodeChangeList(stale.EntryBack,
		"%s was down and is now %s, but the plan would remove it as a lost node", t.TargetDisplayName(), n.Status)
}
