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

// notJoinedDifferences returns the difference of a declared node that has no entry in the swarm's list: it never
// joined, it left, or its entry was removed. It returns nothing for a node that may be listed under an ID that could
// not be read.
func (dr *Drift) notJoinedDifferences(n *Node) []Unmet {
	h := n.Host
	switch {
	case h.Looked != state.Present:
		return dr.unobservedNodeDifferences(n)
	case n.NodeID() != "" && n.ClusterID() == dr.membership.Identity.ID:
		return []Unmet{rejoinDifference(n, fmt.Sprintf("%s has the state of node %s, which the swarm no longer lists.",
			n.Declared.Name, n.NodeID()))}
	case n.NodeID() != "":
		return nil
	case h.SwarmDir.Presence == state.Present && !h.SwarmDir.Bare() && !n.UsesLog():
		return []Unmet{rejoinDifference(n, fmt.Sprintf("Docker on %s is in no swarm, "+
			"but %s contains an incomplete swarm state (%s missing).", n.Declared.Name, h.SwarmDir.Path, Missing(n)))}
	case h.Engine.Answered == state.Present && !h.Engine.Swarmless():
		return nil
	case h.SwarmDir.Presence == state.Absent || h.SwarmDir.Bare():
		return []Unmet{dr.firstJoinDifference(n)}
	case h.SwarmDir.Problem != nil && len(dr.membership.unclaimedEntries()) == 0,
		h.SwarmDir.Problem != nil && h.Engine.Swarmless():
		reason := n.Declared.Name + " is not in the swarm, and its swarm directory can't be read: " + words.Sentence(h.SwarmDir.Problem.Text)
		return []Unmet{notInSwarmDifference(n, reason, cmp.Or(h.SwarmDir.Problem.Remedy, diag.Remedy(diag.DiskUnread)))}
	}
	return nil
}

// Fresh tells whether a host can join as it is. Over state nobody joins (safety rule 2).
func (n *Node) Fresh() bool {
	return n.NodeID() == "" && n.Host.Fresh()
}

func (dr *Drift) firstJoinDifference(n *Node) Unmet {
	reason := n.Declared.Name + " is not in the swarm yet."
	if len(dr.membership.EntriesBeforeRecovery(n)) > 0 {
		reason = "The host of " + n.Declared.Name + " is reachable, but is in no swarm: its old swarm state is gone."
	}
	if n.Host.Engine.Answered != state.Present {
		return notInSwarmDifference(n, reason, fmt.Sprintf("Start Docker on %s. The next plan then joins it.",
			n.Declared.Name))
	}
	return notInSwarmDifference(n, reason, fmt.Sprintf("docker swarm join-token %s, run on a manager, "+
		"prints the join command for %s. Add this flag to it: --advertise-addr %s",
		n.Declared.Role, n.Declared.Name, n.Declared.Address))
}

// rejoinDifference returns the difference of a node that has swarm state on its disk. The remedy moves that state
// aside, because docker swarm leave would delete it.
func rejoinDifference(n *Node, reason string) Unmet {
	return notInSwarmDifference(n, reason+" It can't join while that state is on its disk.", MoveAsideRemedy(n))
}

// MoveAsideRemedy returns the commands that move a host's swarm state aside, so that the host can join.
func MoveAsideRemedy(n *Node) string {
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

func notInSwarmDifference(n *Node, reason, remedy string) Unmet {
	return Unmet{Code: diag.NodeDiffers, About: GoalJoined(n.Declared.Name), Node: n.Declared.Name, Reason: reason, Remedy: remedy}
}

// EntriesToPrune returns the entries that prune_nodes removes from the swarm. It returns none while the entry of a
// declared node is unknown, because any entry could be that node's.
func (dr *Drift) EntriesToPrune() []*state.SwarmNode {
	if !dr.Declared.Cluster.PruneNodes {
		return nil
	}
	return dr.UndeclaredEntries()
}

// UndeclaredEntries returns the entries that certainly belong to no node block.
func (dr *Drift) UndeclaredEntries() []*state.SwarmNode {
	if !dr.quorum.IsSwarmUsable() || len(dr.membership.UnmatchedNodes()) > 0 {
		return nil
	}
	return dr.membership.unclaimedEntries()
}

// unclaimedEntries returns the entries that are neither the current nor an old entry of a declared node.
func (ms *Membership) unclaimedEntries() []*state.SwarmNode {
	old := map[string]bool{}
	for _, n := range ms.Nodes {
		for _, m := range ms.OldEntries(n) {
			old[m.ID] = true
		}
	}
	var list []*state.SwarmNode
	for i := range ms.Observed.Swarm.Nodes {
		if m := &ms.Observed.Swarm.Nodes[i]; !old[m.ID] && ms.NodeByEntryID(m.ID) == nil && !ms.MayBeDeclared(m) {
			list = append(list, m)
		}
	}
	return list
}

// UnmatchedNodes returns the names of the declared nodes of which it is unknown which entry they have, if any. While
// there is such a node, no entry counts as undeclared.
func (ms *Membership) UnmatchedNodes() []string {
	var names []string
	for _, n := range ms.Nodes {
		if n.Entry == nil && (n.unread() || n.Doubt != nil) {
			names = append(names, n.Declared.Name)
		}
	}
	return names
}

// blockedPruneDifferences returns why undeclared entries are not removed, if there are any.
func (dr *Drift) blockedPruneDifferences() []Unmet {
	names, list := dr.membership.UnmatchedNodes(), dr.membership.unclaimedEntries()
	if !dr.Declared.Cluster.PruneNodes || len(names) == 0 || len(list) == 0 {
		return nil
	}
	entries := lists.Map(list, func(m *state.SwarmNode) string { return cmp.Or(m.Hostname, m.ID) })
	return []Unmet{{Code: diag.NodeUndeclared, About: Goal{Value: "remove undeclared nodes from the swarm"},
		Reason: fmt.Sprintf("cluster.prune_nodes is set, and %[1]s seems to be undeclared. "+
			"But %[2]s can't be checked, and the entry may belong to that node, so nothing is removed.", words.Some(entries),
			words.Some(names)),
		Remedy: fmt.Sprintf("Check that SSH reaches %s, or remove its node block if it is gone for good. Then plan again.",
			words.Some(names))}}
}

// removalDifference returns the difference of an entry to prune. Its remedy demotes a manager while it is up, because
// one that is stopped first counts for the quorum until it is removed.
func (dr *Drift) removalDifference(m *state.SwarmNode) Unmet {
	name, entry := cmp.Or(m.Hostname, m.ID), dr.membership.UniqueHostnameOrID(m)
	var steps []string
	if m.Role == schema.RoleManager {
		steps = append(steps, "type docker node demote "+entry+" on a manager", "wait until docker node ls shows no manager status for it")
	}
	if m.Status != "down" {
		steps = append(steps, "type docker swarm leave on it", "wait until docker node ls shows it down")
	}
	steps = append(steps, "type docker node rm "+entry+" on a manager")
	return Unmet{Code: diag.NodeUndeclared, About: GoalRemoved(dr.membership, m),
		Reason: fmt.Sprintf("The %s %s (node %s, %s) is not in the configuration, and cluster.prune_nodes is set.",
			m.Role, name, m.ID, cmp.Or(m.Status, "unknown")),
		Remedy: "Add a node block for it, or remove it: " + words.List(steps) + "."}
}

// GoalJoined is the goal that a node is in the swarm.
func GoalJoined(name string) Goal { return Goal{Aspect: InSwarm, Subject: name} }

// GoalManager is the goal that a declared manager is part of a recovered swarm.
func GoalManager(name string) Goal { return Goal{Value: name + " is a manager of the swarm"} }

// GoalRemoved is the goal that an entry is out of the swarm.
func GoalRemoved(ms *Membership, m *state.SwarmNode) Goal {
	return Goal{OutOfSwarm, m.ID, ms.UniqueHostnameOrID(m)}
}

// UnobservedManagers returns the managers whose state is unknown and that are not assumed to be dead. They may be
// healthy.
func (ms *Membership) UnobservedManagers() (list []*Node) {
	for _, n := range ms.Managers() {
		if n.State.State == NodeUnknown && !IsAssumedDead(ms.Declared, n) {
			list = append(list, n)
		}
	}
	return list
}

// RaftMemberName returns the declared name of a raft member, or else its address.
func (ms *Membership) RaftMemberName(m state.Member) string {
	for _, n := range ms.Nodes {
		if n.NodeID() == m.NodeID || SameHost(m.Addr, n.Declared.Address) {
			return n.Declared.Name
		}
	}
	return m.Addr
}

// IsUnexpectedlyInactive reports whether a listed node takes no part in the swarm although its host was observed, and
// neither a recovery nor an interrupted run explains that.
func IsUnexpectedlyInactive(cfg *schema.Config, n *Node) bool {
	if n.Doubt != nil || n.Entry == nil || n.MatchedBy != ByNodeID && !n.Nameless() || n.FencedBy() != "" {
		return false
	}
	switch n.State.State {
	case NodeStopped, NodeOrphaned:
		return true
	case NodeLocked:
		return len(RunsOnHost(cfg, n)) == 0
	case NodeDamaged:
		return len(RunsOnHost(cfg, n)) == 0 && !n.Host.Engine.InSwarm() && !n.AwaitsRaftAdmission()
	case NodeUnknown:
		return len(RunsOnHost(cfg, n)) == 0 && n.Host.Engine.Failed()
	}
	return false
}
