package state

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// IsHostnameShared reports whether two hosts have a hostname, in the swarm or before they join it. Hosts from one template do,
// and the swarm ignores case. A node that is down counts only if its host may still be there.
func (st *State) IsHostnameShared(hostname string) bool {
	swarm := cmp.Or(st.Swarm, &Swarm{})
	isThere := func(n *SwarmNode) bool { return !n.Lost() || st.isUnobserved(n) }
	count := lists.Count(swarm.Nodes, func(n SwarmNode) bool { return strings.EqualFold(n.Hostname, hostname) && isThere(&n) })
	for i := range st.Hosts {
		h := &st.Hosts[i]
		if strings.EqualFold(h.Hostname, hostname) && !slices.ContainsFunc(swarm.Nodes, func(n SwarmNode) bool { return h.IsNode(n.ID) && isThere(&n) }) {
			count++
		}
	}
	return hostname != "" && count > 1
}

// isUnobserved reports whether a node has the address of a declared host that did not answer.
func (st *State) isUnobserved(n *SwarmNode) bool {
	return slices.ContainsFunc(st.Hosts, func(h Host) bool {
		return h.Looked != Present && h.Address != "" && slices.Contains([]string{n.Addr, HostOf(n.ManagerAddr)}, HostOf(h.Address))
	})
}

// hasOwnHostname reports whether a node's hostname names it alone.
func (st *State) hasOwnHostname(n *SwarmNode) bool {
	return !st.IsHostnameShared(n.Hostname) && (st.Swarm == nil || st.Swarm.hasOwnHostname(n))
}

// hasOwnHostname reports whether a node has a hostname that no other entry has.
func (s *Swarm) hasOwnHostname(n *SwarmNode) bool {
	return n.Hostname != "" && !slices.ContainsFunc(s.Nodes, func(o SwarmNode) bool { return o.ID != n.ID && strings.EqualFold(o.Hostname, n.Hostname) })
}

// Tie returns a placement constraint that one node alone fulfils, also once the declared hosts have joined.
func (st *State) Tie(n *SwarmNode) string { return tie(n, st.hasOwnHostname(n)) }

// Tie returns a placement constraint that no other node of the swarm fulfils. State.Tie also knows the hosts that are to join.
func (s *Swarm) Tie(n *SwarmNode) string { return tie(n, s.hasOwnHostname(n)) }

func tie(n *SwarmNode, byHostname bool) string {
	if byHostname {
		return "node.hostname==" + n.Hostname
	}
	return "node.id==" + n.ID
}

// NodeArgument returns the word by which docker node commands find one node alone.
func (st *State) NodeArgument(n *SwarmNode) string {
	if st.hasOwnHostname(n) {
		return words.Argument(n.Hostname)
	}
	return n.ID
}

// ComingHome returns the home on a declared host that gets its ID when it joins.
func (st *State) ComingHome(block, hostname string) Home {
	if st.IsHostnameShared(hostname) {
		return HomeOfBlock(block)
	}
	return HomeNamed(hostname)
}
