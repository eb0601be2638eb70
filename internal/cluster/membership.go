package cluster

import (
	"cmp"
	"fmt"
	"sort"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Membership matches the declared nodes to their hosts and to their entries in the swarm's node list. It also knows
// the entries that they had earlier, and which node has succeeded a node that a backup names.
type Membership struct {
	Declared *schema.Config
	Observed *state.State
	Identity Identity
	Nodes    []*Node // the declared nodes, sorted by name

	index                  index
	successorNameByOldName map[string]string // old node names to new ones; see RedirectSuccessors
}

// newMembership matches the declared nodes. It does not set their State, which also depends on the raft logs.
func newMembership(cfg *schema.Config, st *state.State, id Identity) *Membership {
	ms := &Membership{Declared: cfg, Observed: st, Identity: id}
	hosts := map[string]*state.Host{}
	for i := range st.Hosts {
		if h := &st.Hosts[i]; hosts[h.Name] == nil {
			hosts[h.Name] = h
		}
	}
	for _, declared := range cfg.Nodes {
		host := state.Host{Name: declared.Name, Address: declared.Address}
		if h := hosts[declared.Name]; h != nil {
			host = *h
		}
		n := &Node{Declared: declared, Host: host}
		n.ownRecoveries(cfg.Cluster.Name)
		ms.Nodes = append(ms.Nodes, n)
	}
	sort.SliceStable(ms.Nodes, func(i, j int) bool { return ms.Nodes[i].Declared.Name < ms.Nodes[j].Declared.Name })
	ms.matchEntries()
	ms.markUnplannableNodes()
	ms.markMisaddressedNodes()
	ms.buildIndex()
	return ms
}

// Node returns the declared node with a name, or nil.
func (ms *Membership) Node(name string) *Node {
	if ms.index.names != nil {
		return ms.index.names[name]
	}
	return lists.Find(ms.Nodes, func(n *Node) bool { return n.Declared.Name == name })
}

// Managers returns the declared managers. In a recovery, it includes declared workers that are in fact managers.
func (ms *Membership) Managers() []*Node {
	return lists.Filter(ms.Nodes, (*Node).IsManager)
}

// DescribeEntries returns the names of the entries with some node IDs, as a phrase.
func (ms *Membership) DescribeEntries(ids []string) string {
	var list []string
	for _, id := range ids {
		if m := ms.SwarmEntryByID(id); m != nil {
			list = append(list, ms.DescribeEntry(m, ms.NodeByEntryID(id)))
		}
	}
	return cmp.Or(words.Some(list), "another node")
}

// UniqueHostnameOrID returns the argument that names an entry in a docker command: its hostname if that is unique, or else
// its ID.
func (ms *Membership) UniqueHostnameOrID(m *state.SwarmNode) string {
	if m.Hostname == "" || ms.index.hostnames[strings.ToLower(m.Hostname)] != 1 {
		return m.ID
	}
	return words.Argument(m.Hostname)
}

// SwarmEntryByID returns the entry with a node ID in the swarm's node list, or nil.
func (ms *Membership) SwarmEntryByID(id string) *state.SwarmNode { return ms.index.entries[id] }

// DescribeEntry returns the name of an entry for use in a sentence. n is the declared node that has or had the entry,
// or nil.
func (ms *Membership) DescribeEntry(m *state.SwarmNode, n *Node) string {
	isUniqueHostname := m.Hostname != "" && ms.index.hostnames[strings.ToLower(m.Hostname)] == 1
	switch {
	case n == nil && isUniqueHostname && ms.Node(m.Hostname) == nil:
		return m.Hostname
	case n == nil:
		return strings.TrimSpace(m.Hostname + " (node " + m.ID[:min(8, len(m.ID))] + ")")
	case n.Entry == nil || n.Entry.ID != m.ID:
		return fmt.Sprintf("the old entry of %s (node %s)", n.Declared.Name, m.ID)
	}
	return n.Declared.Name
}

// NodeByEntryID returns the declared node that was matched to the entry with a node ID, or nil.
func (ms *Membership) NodeByEntryID(id string) *Node { return ms.index.owners[id] }

// Workers returns the declared nodes that are not managers; see Managers.
func (ms *Membership) Workers() []*Node {
	return lists.Filter(ms.Nodes, func(n *Node) bool { return !n.IsManager() })
}

// UnmatchedEntriesAt returns the entries with an address that were matched to no declared node.
func (ms *Membership) UnmatchedEntriesAt(address string) []*state.SwarmNode {
	return ms.index.byAddress[Canonical(address)]
}
