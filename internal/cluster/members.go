package cluster

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// notJoined names a declared node that has no entry in the swarm's list: it never joined, it left, or its entry was
// removed. A node that may be in the list under an ID that could not be read is not named.
func (c *Cluster) notJoined(n *Node) []Unmet {
	h := n.Host
	switch {
	case h.Looked != state.Present:
		return c.uncheckedNode(n)
	case n.NodeID() != "" && n.ClusterID() == c.Identity.ID:
		return []Unmet{c.joinAnew(n, fmt.Sprintf("%s has the state of node %s, which the swarm no longer lists.", n.Declared.Name, n.NodeID()))}
	case n.NodeID() != "":
		return nil
	case h.SwarmDir.Presence == state.Present && !h.SwarmDir.Bare() && !n.UsesLog():
		return []Unmet{c.joinAnew(n, fmt.Sprintf("%s's engine is in no swarm, and %s has the remains of one (%s missing).", n.Declared.Name, h.SwarmDir.Path, Missing(n)))}
	case h.Engine.Answered == state.Present && !h.Engine.Swarmless():
		return nil
	case h.SwarmDir.Presence == state.Absent || h.SwarmDir.Bare():
		return []Unmet{c.joinFirst(n)}
	case h.SwarmDir.Problem != nil && len(c.unclaimed()) == 0, h.SwarmDir.Problem != nil && h.Engine.Swarmless():
		reason := n.Declared.Name + " is not in the swarm, and its swarm directory can't be read: " + words.Sentence(h.SwarmDir.Problem.Text)
		return []Unmet{c.notIn(n, reason, cmp.Or(h.SwarmDir.Problem.Remedy, diag.Remedy(diag.DiskUnread)))}
	}
	return nil
}

// Fresh tells whether a host can join as it is. Over state nobody joins (safety rule 2).
func (n *Node) Fresh() bool {
	return n.NodeID() == "" && n.Host.Fresh()
}

func (c *Cluster) joinFirst(n *Node) Unmet {
	reason := n.Declared.Name + " is not in the swarm yet."
	if len(c.Formerly(n)) > 0 {
		reason = "The host of " + n.Declared.Name + " is there, but is in no swarm: its old swarm state is gone."
	}
	if n.Host.Engine.Answered != state.Present {
		return c.notIn(n, reason, fmt.Sprintf("Start the engine of %s. The next plan then joins it.", n.Declared.Name))
	}
	return c.notIn(n, reason, fmt.Sprintf("docker swarm join-token %s, typed on a manager, prints the command for %s. Add to that: --advertise-addr %s",
		n.Declared.Role, n.Declared.Name, n.Declared.Address))
}

// joinAnew is for a node with state on its disk: it is moved, never deleted by
// the leave that an engine offers.
func (c *Cluster) joinAnew(n *Node, reason string) Unmet {
	return c.notIn(n, reason+" It can't join over that.", c.MoveAside(n))
}

// MoveAside is what to type so that a host holds nothing of a swarm and can join.
func (c *Cluster) MoveAside(n *Node) string {
	return fmt.Sprintf("On %s, move that state aside: %s. The next plan then joins it.", n.Declared.Name, n.Aside())
}

// Aside moves a host's swarm directory aside. Each command waits for the one before: an engine that
// started on what could not be moved might be a second swarm.
func (n *Node) Aside() string {
	units := strings.TrimSpace(n.Unit() + " " + n.Host.Service.Socket)
	return fmt.Sprintf("systemctl stop %s && mv -T %s %s && systemctl start %s", units, words.Argument(cmp.Or(n.Host.SwarmDir.Path, "its swarm directory")), words.Argument(n.AsidePath()), units)
}

// AsidePath is a place beside the swarm directory that nothing was moved to before.
func (n *Node) AsidePath() string {
	first := cmp.Or(n.Host.SwarmDir.Path, "its swarm directory") + ".left"
	path := first
	for i := 2; slices.ContainsFunc(n.Host.SetAsides, func(a state.SetAside) bool { return a.Path == path }); i++ {
		path = fmt.Sprintf("%s%d", first, i)
	}
	return path
}

// PutBack is what to type so that a swarm directory is in its place again, with its engine stopped:
// a plan says whether that is to start.
func (n *Node) PutBack(aside string) string {
	d, first := n.Host.SwarmDir, ""
	at := cmp.Or(d.Path, path.Join(path.Dir(aside), "swarm"))
	if d.Presence == state.Present {
		first = fmt.Sprintf("mv -T %s %s && ", words.Argument(at), words.Argument(n.AsidePath()))
	}
	return fmt.Sprintf("systemctl stop %s && %smv -T %s %s", strings.TrimSpace(n.Unit()+" "+n.Host.Service.Socket), first, words.Argument(aside), words.Argument(at))
}

func (c *Cluster) notIn(n *Node, reason, remedy string) Unmet {
	return Unmet{Code: diag.NodeDiffers, About: GoalJoined(n.Declared.Name), Node: n.Declared.Name, Reason: reason, Remedy: remedy}
}

// Undeclared are the entries of the swarm's list that prune_nodes wants out of
// it. While a declared node can't be told apart, any entry could be its own, and
// none is named.
func (c *Cluster) Undeclared() []*state.SwarmNode {
	if !c.Declared.Cluster.PruneNodes {
		return nil
	}
	return c.Strangers()
}

// Strangers are the entries that surely no node block declares.
func (c *Cluster) Strangers() []*state.SwarmNode {
	if !c.Usable() || len(c.untold()) > 0 {
		return nil
	}
	return c.unclaimed()
}

// unclaimed are the entries that no declared node was matched to, and that are none of
// one's from before.
func (c *Cluster) unclaimed() []*state.SwarmNode {
	old := map[string]bool{}
	for _, n := range c.Nodes {
		for _, m := range c.OldEntries(n) {
			old[m.ID] = true
		}
	}
	var list []*state.SwarmNode
	for i := range c.Observed.Swarm.Nodes {
		if m := &c.Observed.Swarm.Nodes[i]; !old[m.ID] && c.DeclaredAs(m.ID) == nil && !c.MayBeDeclared(m) {
			list = append(list, m)
		}
	}
	return list
}

// Unmatched returns the declared nodes whose entry in the swarm is unknown. While there is one, there are no Strangers.
func (c *Cluster) Unmatched() []string { return c.untold() }

// untold names the declared nodes of which it is not known which entry they have, or
// that they have none.
func (c *Cluster) untold() []string {
	var names []string
	for _, n := range c.Nodes {
		if n.Entry == nil && (n.unread() || n.Doubt != nil) {
			names = append(names, n.Declared.Name)
		}
	}
	return names
}

// pruneInDoubt says why nothing is removed that is not declared, where something is.
func (c *Cluster) pruneInDoubt() []Unmet {
	names, list := c.untold(), c.unclaimed()
	if !c.Declared.Cluster.PruneNodes || len(names) == 0 || len(list) == 0 {
		return nil
	}
	entries := lists.Map(list, func(m *state.SwarmNode) string { return cmp.Or(m.Hostname, m.ID) })
	return []Unmet{{Code: diag.NodeUndeclared, About: Goal{Value: "remove undeclared nodes from the swarm"},
		Reason: fmt.Sprintf("cluster.prune_nodes is set, and %[1]s seems to be undeclared. But %[2]s can't be checked, and that entry may be its own. So nothing is removed.", words.Some(entries), words.Some(names)),
		Remedy: fmt.Sprintf("Make the host of %s reachable, or remove its node block if it is gone for good. Then plan again.", words.Some(names))}}
}

// toRemove demotes a manager while it is up: one that is stopped first counts
// for the quorum until it is gone.
func (c *Cluster) toRemove(m *state.SwarmNode) Unmet {
	name, entry := cmp.Or(m.Hostname, m.ID), c.Entry(m)
	var steps []string
	if m.Role == schema.RoleManager {
		steps = append(steps, "type docker node demote "+entry+" on a manager", "wait until docker node ls shows no manager status for it")
	}
	if m.Status != "down" {
		steps = append(steps, "type docker swarm leave on it", "wait until docker node ls shows it down")
	}
	steps = append(steps, "type docker node rm "+entry+" on a manager")
	return Unmet{Code: diag.NodeUndeclared, About: GoalRemoved(c, m),
		Reason: fmt.Sprintf("The %s %s (node %s, %s) is not in the configuration, and cluster.prune_nodes is set.",
			m.Role, name, m.ID, cmp.Or(m.Status, "unknown")),
		Remedy: "Add a node block for it, or remove it: " + words.List(steps) + "."}
}

// GoalJoined is the goal that a node is in the swarm.
func GoalJoined(name string) Goal { return Goal{Aspect: InSwarm, Subject: name} }

// GoalManager is the goal that a declared manager is part of a recovered swarm.
func GoalManager(name string) Goal { return Goal{Value: name + " is a manager of the swarm"} }

// GoalRemoved is the goal that an entry is out of the swarm.
func GoalRemoved(c *Cluster, m *state.SwarmNode) Goal {
	return Goal{OutOfSwarm, m.ID, c.Entry(m)}
}

// UnseenManagers are those that may be well, for nobody could look.
func (c *Cluster) UnseenManagers() (list []*Node) {
	for _, n := range c.Managers() {
		if n.State.State == NodeUnknown && !c.SaidDead(n) {
			list = append(list, n)
		}
	}
	return list
}

// MemberName is a raft member as the configuration calls it.
func (c *Cluster) MemberName(m state.Member) string {
	for _, n := range c.Nodes {
		if n.NodeID() == m.NodeID || SameHost(m.Addr, n.Declared.Address) {
			return n.Declared.Name
		}
	}
	return m.Addr
}

// StaysAway tells whether a node of the swarm takes no part in it though its host was read,
// and no recovery and no cut run is why.
func (c *Cluster) StaysAway(n *Node) bool {
	if n.Doubt != nil || n.Entry == nil || n.MatchedBy != ByNodeID && !n.Nameless() || n.FencedBy() != "" {
		return false
	}
	switch n.State.State {
	case NodeStopped, NodeOrphaned:
		return true
	case NodeLocked:
		return len(c.RunsOn(n)) == 0
	case NodeDamaged:
		return len(c.RunsOn(n)) == 0 && !n.Host.Engine.InSwarm() && !n.AwaitsVote()
	case NodeUnknown:
		return len(c.RunsOn(n)) == 0 && n.Host.Engine.Failed()
	}
	return false
}
