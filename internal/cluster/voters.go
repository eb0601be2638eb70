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

func (c *Cluster) findVoters() []*Voter {
	var list []*Voter
	if c.Observed.Swarm == nil {
		list = c.silentVoters()
	} else {
		for i := range c.Observed.Swarm.Nodes {
			m := &c.Observed.Swarm.Nodes[i]
			if n := c.DeclaredAs(m.ID); IsVoter(m) && (n == nil || !n.AwaitsVote()) {
				list = append(list, &Voter{ID: m.ID, Node: c.DeclaredAs(m.ID), Entry: m, Up: m.Reachable(), Leader: m.Leader})
			}
		}
	}
	sort.SliceStable(list, func(i, j int) bool { return list[i].ID < list[j].ID })
	return list
}

// DeclaredAs finds the declared node that an entry was matched to.
func (c *Cluster) DeclaredAs(id string) *Node { return c.Index.owners[id] }

// silentVoters are those of a swarm that does not answer: the members that the
// furthest log names, or where none was read the declared managers. What a cut recovery has
// prepared counts only where nothing else is left.
func (c *Cluster) silentVoters() []*Voter {
	members := c.logMembers()
	if best := c.Furthest(); best != nil && members == nil {
		members = best.Host.SwarmDir.Raft.Members
	}
	named := map[string]bool{}
	var list []*Voter
	for _, n := range c.Managers() {
		i := slices.IndexFunc(members, func(m state.Member) bool { return n.isMember(m) })
		if len(members) > 0 && i < 0 || len(members) == 0 && n.onlyWorks() {
			continue
		}
		id := cmp.Or(n.NodeID(), "?"+n.Declared.Name)
		if i >= 0 {
			id, named[members[i].NodeID] = members[i].NodeID, true
		}
		up := n.State.State == NodeActive && n.Host.Engine.SwarmError == "" && n.Host.Engine.Active()
		isBehind := c.Observed.Stall != nil && slices.Contains(c.Observed.Stall.Behind, n.Declared.Name)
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
func (c *Cluster) MayBeDeclared(m *state.SwarmNode) bool {
	return c.Index.places[Canonical(placeOf(m))] || c.Index.rivals[m.ID] || c.IsArriving(m)
}

// VoterOf is a declared node as a voter, nil where it is none.
func (c *Cluster) VoterOf(n *Node) *Voter {
	return lists.Find(c.Voters, func(v *Voter) bool { return v.Node == n })
}

// ByLabel are the voters, sorted by how they are called.
func (c *Cluster) ByLabel() []*Voter {
	return slices.SortedStableFunc(slices.Values(c.Voters), func(a, b *Voter) int { return cmp.Compare(a.Label(), b.Label()) })
}

// Leader is the voter that leads, nil where none or more than one does.
func (c *Cluster) Leader() *Voter {
	at := slices.IndexFunc(c.Voters, func(v *Voter) bool { return v.Leader })
	if Leaders(c.Voters) != 1 {
		return nil
	}
	return c.Voters[at]
}

// Through is the declared manager by which the swarm is told to change its own spec and services:
// the leader where it can be reached, else another. It is nil where none answers.
func (c *Cluster) Through() *Node {
	var other *Node
	for _, v := range c.ByLabel() {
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

// Workers are the declared nodes that are no managers.
func (c *Cluster) Workers() []*Node {
	return lists.Filter(c.Nodes, func(n *Node) bool { return !n.IsManager() })
}

// Spreads tells whether a node joined with an earlier plan that was to spread services
// over it, and did not come to that.
func (c *Cluster) Spreads(n *Node) bool {
	return len(c.Declared.Cluster.Rebalance) > 0 && n.Entry.Labels[state.RebalanceLabel] != "" && cmp.Or(n.Declared.Availability, n.Entry.Availability) == schema.AvailabilityActive
}

// BringBack marks a manager as back for what is planned after.
func (c *Cluster) BringBack(n *Node) {
	if v := c.VoterOf(n); v != nil {
		v.Up, v.Restored = true, true
	}
}

// Leads tells whether a node leads a swarm that answers: it is fenced last.
func (c *Cluster) Leads(n *Node) bool {
	v := c.VoterOf(n)
	return v != nil && v.Leader
}
