package cluster

import (
	"cmp"
	"slices"
	"sort"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Voter is a manager that counts for the quorum, declared or not.
type Voter struct {
	ID     string // the swarm's node ID, or "?" and the name where that is unknown
	Node   *Node  // nil when it is not declared
	Entry  *state.SwarmNode
	Up     bool // reachable in the swarm
	Leader bool
	// Restored is set once the plan's own steps have brought it back, so that
	// what was observed of its engine no longer says how it will be.
	Restored bool
}

// Label is how a voter is called in a sentence.
func (v *Voter) Label() string {
	switch {
	case v.Node != nil:
		return v.Node.Declared.Name
	case v.Entry != nil && v.Entry.Hostname != "":
		return v.Entry.Hostname + " (node " + v.ID[:min(8, len(v.ID))] + ")"
	}
	return v.ID
}

// IsVoter tells whether an entry of the swarm's list counts for the quorum, or is about to.
// One that Votes does now. A manager without a manager's status is being promoted, and is
// counted, or is what a forced cluster has left of an old one, and is not.
func IsVoter(m *state.SwarmNode) bool {
	if m.Votes() {
		return true
	}
	return m.Role == state.RoleManager && m.Ready()
}

func (q *Quorum) findVoters() []*Voter {
	var list []*Voter
	if q.Observed.Swarm == nil {
		list = q.votersFromLogs()
	} else {
		for i := range q.Observed.Swarm.Nodes {
			m := &q.Observed.Swarm.Nodes[i]
			if n := q.membership.NodeByEntryID(m.ID); IsVoter(m) && (n == nil || !n.AwaitsRaftAdmission()) {
				list = append(list, &Voter{ID: m.ID, Node: q.membership.NodeByEntryID(m.ID), Entry: m, Up: m.Reachable(),
					Leader: m.Leader})
			}
		}
	}
	sort.SliceStable(list, func(i, j int) bool { return list[i].ID < list[j].ID })
	return list
}

// votersFromLogs returns the voters of a swarm that does not answer: the members that the furthest log names, or the
// declared managers if no log was read. A log that an interrupted recovery has prepared counts only if there is no
// other.
func (q *Quorum) votersFromLogs() []*Voter {
	members := q.logs.members()
	if best := q.logs.FurthestManager(); best != nil && members == nil {
		members = best.Host.SwarmDir.Raft.Members
	}
	named := map[string]bool{}
	var list []*Voter
	for _, n := range q.membership.Managers() {
		i := slices.IndexFunc(members, func(m state.Member) bool { return n.isMember(m) })
		if len(members) > 0 && i < 0 || len(members) == 0 && n.onlyWorks() {
			continue
		}
		id := cmp.Or(n.NodeID(), "?"+n.Declared.Name)
		if i >= 0 {
			id, named[members[i].NodeID] = members[i].NodeID, true
		}
		up := n.State.State == NodeActive && n.Host.Engine.SwarmError == "" && n.Host.Engine.Active()
		isBehind := q.Observed.Stall != nil && slices.Contains(q.Observed.Stall.Behind, n.Declared.Name)
		list = append(list, &Voter{ID: id, Node: n, Up: up && !isBehind})
	}
	for _, m := range members {
		if !named[m.NodeID] {
			list = append(list, &Voter{ID: m.NodeID, Entry: &state.SwarmNode{ID: m.NodeID, Role: schema.RoleManager, ManagerAddr: m.Addr}})
		}
	}
	return list
}

// isMember tells whether a declared node is a member that a log names: by the node
// ID that its host tells, and where that was not read by the address.
func (n *Node) isMember(m state.Member) bool {
	if id := n.NodeID(); id != "" {
		return id == m.NodeID
	}
	return SameHost(m.Addr, n.Declared.Address)
}

// MayBeDeclared tells whether an entry could be a declared node's, though it was
// matched to none: then it is not called undeclared.
func (ms *Membership) MayBeDeclared(m *state.SwarmNode) bool {
	return ms.index.places[Canonical(placeOf(m))] || ms.index.rivals[m.ID] || ms.wasJoinedByUnfinishedCutOver(m)
}

// VoterOf is a declared node as a voter, nil where it is none.
func (q *Quorum) VoterOf(n *Node) *Voter {
	return lists.Find(q.Voters, func(v *Voter) bool { return v.Node == n })
}

// VotersByLabel returns the voters, sorted by their labels.
func (q *Quorum) VotersByLabel() []*Voter {
	return slices.SortedStableFunc(slices.Values(q.Voters), func(a, b *Voter) int {
		return cmp.Compare(a.Label(), b.Label())
	})
}

// Leader is the voter that leads, nil where none or more than one does.
func (q *Quorum) Leader() *Voter {
	at := slices.IndexFunc(q.Voters, func(v *Voter) bool { return v.Leader })
	if Leaders(q.Voters) != 1 {
		return nil
	}
	return q.Voters[at]
}

// PreferredManager returns the declared manager through which to change the swarm's spec and services: the leader if it
// can be reached, or else another one. It returns nil if no manager answers.
func (q *Quorum) PreferredManager() *Node {
	var other *Node
	for _, v := range q.VotersByLabel() {
		if v.Node == nil || v.Node.Doubt != nil || !v.Up || v.Node.Host.Looked != state.Present {
			continue
		}
		if v.Leader {
			return v.Node
		}
		if other == nil {
			other = v.Node
		}
	}
	return other
}

// Leaders counts the voters that lead.
func Leaders(list []*Voter) int {
	return lists.Count(list, func(v *Voter) bool { return v.Leader })
}

// upCount counts the voters that are up.
func upCount(list []*Voter) int {
	return lists.Count(list, func(v *Voter) bool { return v.Up })
}

// Labels names voters in the order of their labels.
func Labels(list []*Voter) []string {
	names := lists.Map(list, (*Voter).Label)
	sort.Strings(names)
	return names
}

// AwaitsRebalance reports whether a node has joined in an earlier run that was to rebalance services onto it, and did
// not get that far.
func AwaitsRebalance(cfg *schema.Config, n *Node) bool {
	return len(cfg.Cluster.Rebalance) > 0 && n.Entry.Labels[state.RebalanceLabel] != "" &&
		cmp.Or(n.Declared.Availability, n.Entry.Availability) == schema.AvailabilityActive
}

// MarkBroughtBack marks a manager as up, for the steps that are planned afterwards.
func (q *Quorum) MarkBroughtBack(n *Node) {
	if v := q.VoterOf(n); v != nil {
		v.Up, v.Restored = true, true
	}
}

// IsLeader reports whether a node leads the running swarm. The leader is fenced last.
func (q *Quorum) IsLeader(n *Node) bool {
	v := q.VoterOf(n)
	return v != nil && v.Leader
}

// MarkVotersAsManagers treats all voters as managers, whatever role is declared. It is for a restore that replaces the
// running swarm.
func (q *Quorum) MarkVotersAsManagers() {
	for _, v := range q.Voters {
		if v.Node != nil && !v.Node.IsManager() {
			v.Node.acting = true
		}
	}
}

// isBroughtBackByPlan reports whether steps of the plan bring the node back before any data are read. Those steps wait
// until the swarm sees the node.
func (q *Quorum) isBroughtBackByPlan(n *Node) bool {
	v := q.VoterOf(n)
	return n.Back || v != nil && v.Restored
}
