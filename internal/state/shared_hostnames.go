package state

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// IsHostnameShared reports whether several hosts have the given hostname, counting both the swarm's nodes and the hosts
// that have not joined yet. That happens with hosts cloned from one template. Like Swarm, it ignores case. A node that
// is down counts only if its host may still exist.
func (st *State) IsHostnameShared(hostname string) bool {
	var nodes []SwarmNode // Without a manager that answers, only the hosts can be counted.
	if st.Swarm != nil {
		nodes = st.Swarm.Nodes
	}
	mayExist := func(n *SwarmNode) bool { return !n.Lost() || st.isOnUnobservedHost(n) }
	count := lists.Count(nodes, func(n SwarmNode) bool {
		return strings.EqualFold(n.Hostname, hostname) && mayExist(&n)
	})
	for i := range st.Hosts {
		h := &st.Hosts[i]
		isNodeOfHost := func(n SwarmNode) bool { return h.IsNode(n.ID) && mayExist(&n) }
		if strings.EqualFold(h.Hostname, hostname) && !slices.ContainsFunc(nodes, isNodeOfHost) {
			count++
		}
	}
	return hostname != "" && count > 1
}

// isOnUnobservedHost reports whether a swarm node has the address of a configured host that could not be observed.
func (st *State) isOnUnobservedHost(n *SwarmNode) bool {
	return slices.ContainsFunc(st.Hosts, func(h Host) bool {
		if h.Looked == Present || h.Address == "" {
			return false
		}
		return slices.Contains([]string{n.Addr, HostOf(n.ManagerAddr)}, HostOf(h.Address))
	})
}

// hasUniqueHostname reports whether no other node or configured host has the node's hostname.
func (st *State) hasUniqueHostname(n *SwarmNode) bool {
	return !st.IsHostnameShared(n.Hostname) && (st.Swarm == nil || st.Swarm.hasUniqueHostname(n))
}

// hasUniqueHostname reports whether the node has a hostname that no other node in the swarm's list has.
func (s *Swarm) hasUniqueHostname(n *SwarmNode) bool {
	return n.Hostname != "" && !slices.ContainsFunc(s.Nodes, func(o SwarmNode) bool {
		return o.ID != n.ID && strings.EqualFold(o.Hostname, n.Hostname)
	})
}

// Tie returns a placement constraint that matches only node n, even after all configured hosts have joined. It uses the
// hostname if that is unique, and otherwise the node ID.
func (st *State) Tie(n *SwarmNode) string {
	if st.hasUniqueHostname(n) {
		return "node.hostname==" + n.Hostname
	}
	return "node.id==" + n.ID
}

// NodeArgument returns the argument that selects exactly node n in a docker node command: its shell-quoted hostname if
// that is unique, and otherwise its ID.
func (st *State) NodeArgument(n *SwarmNode) string {
	if st.hasUniqueHostname(n) {
		return words.Argument(n.Hostname)
	}
	return n.ID
}

// ComingHome returns the Home that refers to a host which has not joined the swarm yet, and so has no node ID. It uses
// the hostname if that is unique, and otherwise the name of the host's node block.
func (st *State) ComingHome(block, hostname string) Home {
	if st.IsHostnameShared(hostname) {
		return HomeOfBlock(block)
	}
	return HomeNamed(hostname)
}
