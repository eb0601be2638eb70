package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// guarded looks again and refuses where the swarm or the node's machine is not the
// plan's, where check says so, and where the lock is another's. A swarm without a
// leader is waited for: the step before may have let it elect one. So is a manager that is
// missing: a swarm takes one that has just started for away now and then.
func (t *task) guarded(ctx context.Context, check func() []plan.Change) error {
	var list []plan.Change
	until := t.Clock.Now().Add(missingFor)
	err := t.poll(ctx, "the managers answer", func(ctx context.Context) (bool, error) {
		if err := t.observeForGuard(ctx); err != nil {
			return false, err
		}
		if t.seen.Swarm == nil {
			return false, errors.New(or(t.seen.SwarmProblem, "no manager answers for the swarm"))
		}
		if h := t.seen.Host(t.step.Node); t.touchesHost() && (h == nil || h.Looked != state.Present) {
			return false, fmt.Errorf("%s can't be reached", t.step.Node)
		}
		if list = slices.Concat(t.otherSwarm(), t.otherMachine(), t.otherPlacement()); len(list) == 0 {
			list = check()
		}
		missing := slices.ContainsFunc(list, func(c plan.Change) bool { return c.Kind == plan.ManagerLost })
		return !missing || !t.Clock.Now().Before(until), nil
	})
	if err != nil {
		return err
	}
	if len(list) > 0 {
		return t.stale(list)
	}
	return t.stillHolds(ctx)
}

// missingFor is how long a step waits for a manager whose loss would refuse it.
const missingFor = 15 * time.Second

func or(p *state.Problem, otherwise string) string {
	if p == nil || p.Text == "" {
		return otherwise
	}
	return p.Text
}

// touchesHost tells whether the step is one for the node's own engine.
func (t *task) touchesHost() bool {
	kinds := []plan.Kind{plan.Join, plan.Leave, plan.RestoreVolume, plan.RestoreFiles, plan.MakeMounts}
	return slices.Contains(kinds, t.step.Kind) || len(t.step.Containers) > 0 || t.step.BringsBack()
}

func (t *task) otherSwarm() []plan.Change {
	switch sw := t.seen.Swarm; {
	case sw.ID != t.plan.SwarmID:
		return []plan.Change{change(plan.SwarmChanged, "", "The swarm is %s; it was %s", sw.ID, t.plan.SwarmID)}
	case sw.Epoch != t.plan.Epoch && !t.opens(sw.Epoch):
		return []plan.Change{change(plan.SwarmChanged, "", "The swarm was recovered meanwhile: it is in %s, and was in %s", cluster.EpochName(sw.Epoch), cluster.EpochName(t.plan.Epoch))}
	}
	return nil
}

// otherMachine compares what no step changes of a host (safety rule 17).
func (t *task) otherMachine() []plan.Change { return t.otherMachineOf(t.step.Node) }

func (t *task) otherMachineOf(node string) []plan.Change {
	h := t.seen.Host(node)
	if h == nil || h.Looked != state.Present {
		return nil
	}
	for _, f := range t.plan.Fingerprint.Hosts {
		if f.Name == h.Name && f.MachineID != "" && !f.SameMachine(h) {
			return t.mine(plan.HostChanged, "%s is the machine %s with the host key %s; it was %s with %s",
				h.Name, h.MachineID, h.HostKey, f.MachineID, f.HostKey)
		}
	}
	return nil
}

// mine is the one refusal, as a list. It may begin with a node's name, which is not
// to be written with a capital.
func (t *task) mine(kind plan.ChangeKind, format string, args ...any) []plan.Change {
	c := change(kind, t.step.Node, "")
	c.Text = fmt.Sprintf(format, args...) + "."
	return []plan.Change{c}
}

// guardJoin refuses what would make a join fail, for a join that fails erases what
// the host holds of a swarm (safety rule 2). A join that was cut is under way, and
// is only waited for.
func guardJoin(ctx context.Context, t *task) error {
	return t.guarded(ctx, func() []plan.Change {
		h := t.seen.Host(t.step.Node)
		switch e := h.Engine; {
		case e.Answered != state.Present:
			return t.mine(plan.HostGone, "The engine of %s does not answer", t.step.Node)
		case e.InSwarm():
			return t.otherJoin(h)
		case !e.Swarmless():
			return t.mine(plan.HostChanged, "The engine of %s says %q of the swarm; it has to be in none. If it holds nothing that is needed: docker swarm leave --force on %s",
				t.step.Node, e.LocalNodeState, t.step.Node)
		case e.LiveRestore:
			return t.mine(plan.HostChanged, "The engine of %s has live-restore, which no swarm takes: take it out of its daemon.json", t.step.Node)
		}
		if list := t.holdsState(h); list != nil {
			return list
		}
		return t.skewed(h)
	})
}

// otherJoin refuses a host that is in another swarm, or in this one in another role.
func (t *task) otherJoin(h *state.Host) []plan.Change {
	if id := h.SwarmID(); id != "" && id != t.plan.SwarmID {
		return t.mine(plan.HostChanged, "%s is in the swarm %s", t.step.Node, id)
	}
	if n := t.listed(h.Engine.NodeID); n != nil && n.Role != t.step.Join.Role {
		return t.mine(plan.HostChanged, "%s is in the swarm already, as a %s", t.step.Node, n.Role)
	}
	return nil
}

// holdsState refuses a swarm directory that is not bare, or could not be read.
func (t *task) holdsState(h *state.Host) []plan.Change {
	d := h.SwarmDir
	switch {
	case d.Presence == state.Absent, d.Bare():
		return nil
	case d.Presence != state.Present:
		return t.mine(plan.HostChanged, "What the swarm directory of %s holds could not be read (%s), and a join that fails erases it", t.step.Node, or(d.Problem, "no reason was given"))
	}
	whose := "of a swarm"
	if d.ClusterID != "" {
		whose = "of the swarm " + d.ClusterID
	}
	return t.mine(plan.HostChanged, "%s on %s holds state %s, and a join that fails erases it: move the directory aside if that state is not needed", d.Path, t.step.Node, whose)
}

// skewed refuses a host whose clock is too far from this machine's or a manager's:
// a new certificate is valid from an hour before its time.
func (t *task) skewed(h *state.Host) []plan.Change {
	if far(h.ClockSkew) {
		return t.mine(plan.HostChanged, "The clock of %s differs by %s from this machine's; set it right (NTP)", t.step.Node, h.ClockSkew.Round(time.Second))
	}
	for _, m := range t.through() {
		if p := t.seen.Host(m.Name); p != nil && far(h.ClockSkew-p.ClockSkew) {
			return t.mine(plan.HostChanged, "The clocks of %s and the manager %s differ by %s; set them right (NTP)", t.step.Node, m.Name, (h.ClockSkew - p.ClockSkew).Round(time.Second))
		}
	}
	return nil
}

// far tells whether clocks differ so much that a join fails: its certificate is not valid yet.
func far(skew time.Duration) bool { return skew.Abs() > cluster.MaxSkew }

func guardPromote(ctx context.Context, t *task) error {
	return t.guarded(ctx, func() []plan.Change {
		switch n := t.listed(t.entry()); {
		case n == nil:
			return t.mine(plan.HostChanged, "The swarm has no node %s any more", t.entry())
		case !n.Ready():
			return t.mine(plan.HostGone, "%s is %s and not ready: as a manager it would count for the quorum and not help it", t.name(), n.Status)
		}
		return nil
	})
}

// guardDemote counts by itself, apart from the planner: of those that remain, a
// quorum must be up, and one at least.
func guardDemote(ctx context.Context, t *task) error {
	return t.guarded(ctx, func() []plan.Change {
		n := t.listed(t.entry())
		if n == nil {
			return t.mine(plan.VotersChanged, "The swarm has no node %s any more", t.entry())
		}
		if list := t.seenAgain(n); list != nil {
			return list
		}
		rest := cluster.Tally{}
		for _, m := range t.seen.Swarm.Nodes {
			if !m.Votes() || m.ID == n.ID || m.Role != state.RoleManager {
				continue // a voter that is being demoted will not count either
			}
			rest.Managers++
			if m.Manages() {
				rest.Up++
			}
		}
		if rest.Managers == 0 || rest.Spare() < 0 {
			return t.mine(plan.ManagerLost, "Demoting %s would lose the quorum: %d of the %d other managers are up, and they need %d", t.name(), rest.Up, rest.Managers, rest.Needed())
		}
		return nil
	})
}

// guardLeave refuses a manager: it would take its vote along without the others'
// consent.
func guardLeave(ctx context.Context, t *task) error {
	return t.guarded(ctx, func() []plan.Change {
		h, n := t.seen.Host(t.step.Node), t.listed(t.entry())
		switch {
		case h.Engine.Swarmless():
			return nil
		case h.Engine.ControlAvailable || n != nil && (n.Votes() || n.Role == state.RoleManager):
			return t.mine(plan.VotersChanged, "%s is a manager: it has to be demoted before it leaves", t.step.Node)
		case h.SwarmID() != "" && h.SwarmID() != t.plan.SwarmID:
			return t.mine(plan.HostChanged, "%s is in the swarm %s", t.step.Node, h.SwarmID())
		case h.Engine.NodeID != "" && h.Engine.NodeID != t.entry():
			return t.mine(plan.HostChanged, "%s is the node %s now; it was %s", t.step.Node, h.Engine.NodeID, t.entry())
		}
		return nil
	})
}

// guardRemove refuses a manager's entry, and one under which the declared host takes
// part: it would be put out of the swarm with its tasks running on.
// A manager by its role alone, which counts for no quorum, is removed as it is: an
// engine demotes nobody who has no vote.
func guardRemove(ctx context.Context, t *task) error {
	if err := t.awaitWorker(ctx); err != nil {
		return err
	}
	return t.guarded(ctx, func() []plan.Change {
		n := t.listed(t.entry())
		if n == nil {
			return nil
		}
		if n.Votes() {
			return t.mine(plan.VotersChanged, "%s is a manager: it has to be demoted before its entry is removed", t.name())
		}
		if h := t.seen.Host(t.step.Node); h != nil && h.Looked == state.Present && h.Engine.NodeID == n.ID && h.Engine.Active() {
			return t.mine(plan.HostChanged, "%s takes part in the swarm under the entry that was to be removed", h.Name)
		}
		return t.seenAgain(n)
	})
}

// seenAgain refuses to put a node out as dead that has come back since the plan was made: the
// backup before may have taken hours.
func (t *task) seenAgain(n *state.SwarmNode) []plan.Change {
	dead := slices.ContainsFunc(t.plan.Fingerprint.Entries, func(f plan.EntryPrint) bool { return f.NodeID == n.ID && f.Down })
	if !dead || n.Lost() {
		return nil
	}
	return t.mine(plan.EntryBack, "%s was down, and is %s now; the plan removes it as one that is gone", t.name(), n.Status)
}

// through are the managers by which the step's change goes, the leader first and
// the step's own node last: it may be a manager no more once it is told.
func (t *task) through() []Manager {
	return through(t.seen, func(h *state.Host) bool { return t.onNode() && (h.Name == t.step.Node || h.Engine.NodeID == t.entry()) })
}

// Through are the managers by which a swarm is asked and told, the leader first.
func Through(st *state.State) []Manager {
	return through(st, func(*state.Host) bool { return false })
}

func through(st *state.State, last func(*state.Host) bool) []Manager {
	type candidate struct {
		Manager
		rank int
	}
	var list []candidate
	for i := range st.Hosts {
		h := &st.Hosts[i]
		if h.Looked != state.Present || !h.Engine.ControlAvailable {
			continue
		}
		c := candidate{Manager{Name: h.Name, NodeID: h.Engine.NodeID, MachineID: h.MachineID}, 2}
		if n := listed(st, h.Engine.NodeID); n != nil {
			c.Address = n.ManagerAddr
			switch {
			case n.Leader:
				c.rank = 0
			case n.Reachable():
				c.rank = 1
			}
		}
		if last(h) {
			c.rank = 3
		}
		list = append(list, c)
	}
	slices.SortStableFunc(list, func(a, b candidate) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.Name, b.Name)) })
	managers := make([]Manager, len(list))
	for i, c := range list {
		managers[i] = c.Manager
	}
	return managers
}

// onNode tells whether the step is on its node, and not only goes through it.
func (t *task) onNode() bool {
	isOfSwarm := t.step.Kind == plan.UpdateSwarm || t.step.Kind == plan.Rebalance || t.step.Tie != nil
	return !isOfSwarm && !t.step.RestoresData() && !t.step.BringsObjects()
}

// listed is the swarm's entry of a node as it was last seen, nil where it has none.
func (r *runner) listed(nodeID string) *state.SwarmNode { return listed(r.seen, nodeID) }

func listed(st *state.State, nodeID string) *state.SwarmNode {
	if st.Swarm == nil || nodeID == "" {
		return nil
	}
	return lists.Pointer(st.Swarm.Nodes, func(n *state.SwarmNode) bool { return n.ID == nodeID })
}
