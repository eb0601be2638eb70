package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// OldEntries are the entries that a declared node had before under other IDs, oldest
// first: they are down, the node's host was read and holds another ID or none, and
// they have its hostname and address, or the mark that an address move put there; of a
// manager the address is enough, since an installer may have given the host another name.
// A host holds one ID, so they never come back. Homes and backups know the entry of a replaced host, too.
func (c *Cluster) OldEntries(n *Node) []*state.SwarmNode {
	if n.Host.Looked != state.Present || n.Doubt != nil || n.unread() || n.Entry != nil && n.MatchedBy != ByNodeID {
		return nil
	}
	var list []*state.SwarmNode
	for _, m := range c.Index.unmatched[n.Host.Hostname] {
		if n.Host.Hostname != "" && m.Lost() && SameAddress(n.Declared.Address, m) {
			list = append(list, m)
		}
	}
	for _, m := range c.Index.ByPlace[Canonical(n.Declared.Address)] {
		if m.ManagerAddr != "" && m.Lost() && !c.Index.rivals[m.ID] && !slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	for _, m := range c.Index.moving[n.Declared.Name] {
		if m.Lost() && !slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	for _, m := range c.Index.lost {
		if !slices.Contains(list, m) && c.wasRecordedAs(n, m.ID) {
			list = append(list, m)
		}
	}
	slices.SortStableFunc(list, func(a, b *state.SwarmNode) int {
		return cmp.Or(a.ChangedAt.Compare(b.ChangedAt), cmp.Compare(a.ID, b.ID))
	})
	return list
}

// Formerly are the entries that a declared node had before a recovery: OldEntries, and those of managers
// that it made none. What such an entry has for an address may say nothing, and the host may have another
// name since; one that is in no swarm is known by its address, too.
func (c *Cluster) Formerly(n *Node) []*state.SwarmNode {
	if n.Host.Looked != state.Present || n.Doubt != nil || n.unread() {
		return nil
	}
	list := c.OldEntries(n)
	for _, m := range c.Index.unmatched[n.Host.Hostname] {
		if c.LeftEntry(n, m) && !slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	for _, m := range c.Index.ByPlace[Canonical(n.Declared.Address)] {
		if n.IsManager() && n.Fresh() && m.Role == n.Declared.Role && m.Lost() && !c.Index.rivals[m.ID] && !slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	return list
}

// Dead tells whether a declared node is taken for dead: the swarm has seen it down for
// longer than cluster.remove_down_after, and its host can't be reached. One that
// recovery.assume_dead names is only said to be, and stays listed (safety rule 10).
func (c *Cluster) Dead(n *Node) bool {
	after, m := c.Declared.Cluster.RemoveDownAfter, n.Entry
	if after == 0 || m == nil || m.Status != "down" || !m.Lost() || m.ChangedAt.IsZero() || !outOfReach(n) {
		return false
	}
	return !slices.Contains(c.Rules().AssumeDead, n.Declared.Name) && c.downFor(m) >= after
}

// downFor is how long an entry has been down at least. Managers wrote that with their clocks: one
// here that is ahead makes nobody dead.
func (c *Cluster) downFor(m *state.SwarmNode) time.Duration {
	now := c.Observed.ObservedAt
	for _, v := range c.Voters {
		if v.Up && v.Node != nil && v.Node.Host.Looked == state.Present {
			if by := c.Observed.ObservedAt.Add(v.Node.Host.ClockSkew); by.Before(now) {
				now = by
			}
		}
	}
	return now.Sub(m.ChangedAt)
}

// DeadDifference is the unmet goal of a node that is taken for dead.
func (c *Cluster) DeadDifference(n *Node) Unmet {
	return Unmet{Code: diag.NodeDiffers, About: GoalRemoved(c, n.Entry), Node: n.Declared.Name,
		Reason: fmt.Sprintf("%s has been down for at least %s, longer than cluster.remove_down_after (%s), and its host can't be reached.",
			n.Declared.Name, words.Span(c.downFor(n.Entry)), words.Span(c.Declared.Cluster.RemoveDownAfter)),
		Remedy: OnManager("docker node demote " + c.Entry(n.Entry) + "; docker node rm --force " + c.Entry(n.Entry))}
}

// LeftEntry tells whether an entry is one that a node had under another ID: down, in its
// role, and with its hostname. Clones of an image have one hostname, and their entries are
// told apart by who is declared and by the address.
func (c *Cluster) LeftEntry(n *Node, m *state.SwarmNode) bool {
	if IsVoter(m) || m.Ready() || n.Doubt != nil || n.Declared.Role != m.Role || n.Host.Looked != state.Present || n.Host.Hostname != m.Hostname ||
		c.DeclaredAs(m.ID) != nil || c.Index.rivals[m.ID] {
		return false
	}
	if SameAddress(n.Declared.Address, m) || n.Entry != nil && placeOf(n.Entry) == placeOf(m) {
		return true
	}
	// A manager without a manager's status was left by a recovery, and may have moved since.
	return n.IsManager() && !slices.ContainsFunc(c.Nodes, func(o *Node) bool { return o != n && o.Host.Hostname == m.Hostname })
}

// EntryOf finds an entry of the swarm's list.
func (c *Cluster) EntryOf(id string) *state.SwarmNode { return c.Index.entries[id] }

// Called names an entry in a sentence.
func (c *Cluster) Called(m *state.SwarmNode, n *Node) string {
	switch {
	case n == nil && m.Hostname != "" && c.Node(m.Hostname) == nil && c.Index.hostnames[strings.ToLower(m.Hostname)] == 1:
		return m.Hostname
	case n == nil:
		return strings.TrimSpace(m.Hostname + " (node " + m.ID[:min(8, len(m.ID))] + ")")
	case n.Entry == nil || n.Entry.ID != m.ID:
		return fmt.Sprintf("the old entry of %s (node %s)", n.Declared.Name, m.ID)
	}
	return n.Declared.Name
}

// LeftEntries are the entries of a swarm that answers which a recovery has left:
// nodes that are down, managers also without a manager's status, and that a declared node
// of that role had which is in the swarm under another ID.
func (c *Cluster) LeftEntries() map[*Node][]string {
	if c.Observed.Swarm.Epoch == "" {
		return nil
	}
	list := map[*Node][]string{}
	for i := range c.Observed.Swarm.Nodes {
		m := &c.Observed.Swarm.Nodes[i]
		for _, n := range c.Nodes {
			if c.LeftEntry(n, m) && n.MatchedBy == ByNodeID && n.Entry.ID != m.ID && c.InSwarm(n) {
				list[n] = append(list[n], m.ID)
			}
		}
	}
	for _, ids := range list {
		sort.Strings(ids)
	}
	return list
}

// InSwarm tells whether a node works in the swarm that answers, in its role.
func (c *Cluster) InSwarm(n *Node) bool {
	if n.IsManager() {
		return c.VoterOf(n) != nil
	}
	return n.Entry.Ready()
}
