package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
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
func (ms *Membership) OldEntries(n *Node) []*state.SwarmNode {
	if n.Host.Looked != state.Present || n.Doubt != nil || n.unread() || n.Entry != nil && n.MatchedBy != ByNodeID {
		return nil
	}
	var list []*state.SwarmNode
	for _, m := range ms.index.unmatched[n.Host.Hostname] {
		if n.Host.Hostname != "" && m.Lost() && SameAddress(n.Declared.Address, m) {
			list = append(list, m)
		}
	}
	for _, m := range ms.UnmatchedEntriesAt(n.Declared.Address) {
		if m.ManagerAddr != "" && m.Lost() && !ms.index.rivals[m.ID] && !slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	for _, m := range ms.index.moving[n.Declared.Name] {
		if m.Lost() && !slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	for _, m := range ms.index.lost {
		if !slices.Contains(list, m) && ms.wasRecordedAs(n, m.ID) {
			list = append(list, m)
		}
	}
	slices.SortStableFunc(list, func(a, b *state.SwarmNode) int {
		return cmp.Or(a.ChangedAt.Compare(b.ChangedAt), cmp.Compare(a.ID, b.ID))
	})
	return list
}

// EntriesBeforeRecovery returns a node's OldEntries, and the entries of managers that a recovery has demoted. The
// address of such an entry may mean nothing, and the host may have been renamed since. A host that is in no swarm is
// also recognised by its address.
func (ms *Membership) EntriesBeforeRecovery(n *Node) []*state.SwarmNode {
	if n.Host.Looked != state.Present || n.Doubt != nil || n.unread() {
		return nil
	}
	list := ms.OldEntries(n)
	for _, m := range ms.index.unmatched[n.Host.Hostname] {
		if ms.IsFormerEntry(n, m) && !slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	for _, m := range ms.UnmatchedEntriesAt(n.Declared.Address) {
		if n.IsManager() && n.Fresh() && m.Role == n.Declared.Role && m.Lost() && !ms.index.rivals[m.ID] &&
			!slices.Contains(list, m) {
			list = append(list, m)
		}
	}
	return list
}

// IsConsideredDead reports whether the swarm has seen a node down for longer than cluster.remove_down_after, and its
// host can't be reached. A node that recovery.assume_dead names is only assumed to be dead, and stays listed (safety
// rule 10).
func (dr *Drift) IsConsideredDead(n *Node) bool {
	after, m := dr.Declared.Cluster.RemoveDownAfter, n.Entry
	if after == 0 || m == nil || m.Status != "down" || !m.Lost() || m.ChangedAt.IsZero() || !outOfReach(n) {
		return false
	}
	return !slices.Contains(RecoveryRules(dr.Declared).AssumeDead, n.Declared.Name) && dr.minimumDowntime(m) >= after
}

// minimumDowntime returns how long an entry has been down at least. The managers' clocks have dated the entry, so a
// local clock that runs ahead makes no node dead.
func (dr *Drift) minimumDowntime(m *state.SwarmNode) time.Duration {
	now := dr.Observed.ObservedAt
	for _, v := range dr.quorum.Voters {
		if v.Up && v.Node != nil && v.Node.Host.Looked == state.Present {
			if by := dr.Observed.ObservedAt.Add(v.Node.Host.ClockSkew); by.Before(now) {
				now = by
			}
		}
	}
	return now.Sub(m.ChangedAt)
}

// DeadNodeDifference returns the unmet goal of a node that is considered dead.
func (dr *Drift) DeadNodeDifference(n *Node) Unmet {
	return Unmet{Code: diag.NodeDiffers, About: GoalRemoved(dr.membership, n.Entry), Node: n.Declared.Name,
		Reason: fmt.Sprintf("%s has been down for at least %s, longer than cluster.remove_down_after (%s), and its host can't be reached.",
			n.Declared.Name, words.Span(dr.minimumDowntime(n.Entry)), words.Span(dr.Declared.Cluster.RemoveDownAfter)),
		Remedy: OnManager("docker node demote " + dr.membership.UniqueHostnameOrID(n.Entry) + "; docker node rm --force " +
			dr.membership.UniqueHostnameOrID(n.Entry))}
}

// IsFormerEntry reports whether a node had an entry under another ID: the entry is down, and has the node's role and
// hostname. Clones of an image share a hostname, so their entries are distinguished by the declared nodes and by the
// address.
func (ms *Membership) IsFormerEntry(n *Node, m *state.SwarmNode) bool {
	if IsVoter(m) || m.Ready() || n.Doubt != nil || n.Declared.Role != m.Role || n.Host.Looked != state.Present || n.Host.Hostname != m.Hostname ||
		ms.NodeByEntryID(m.ID) != nil || ms.index.rivals[m.ID] {
		return false
	}
	if SameAddress(n.Declared.Address, m) || n.Entry != nil && placeOf(n.Entry) == placeOf(m) {
		return true
	}
	// A manager without a manager's status was left by a recovery, and may have moved since.
	return n.IsManager() && !slices.ContainsFunc(ms.Nodes, func(o *Node) bool {
		return o != n && o.Host.Hostname == m.Hostname
	})
}

// EntriesLeftByRecovery returns the IDs of the former entries that a recovery has left in the running swarm, for each
// declared node that is in the swarm under a new ID.
func (q *Quorum) EntriesLeftByRecovery() map[*Node][]string {
	if q.Observed.Swarm.Epoch == "" {
		return nil
	}
	list := map[*Node][]string{}
	for i := range q.Observed.Swarm.Nodes {
		m := &q.Observed.Swarm.Nodes[i]
		for _, n := range q.membership.Nodes {
			if q.membership.IsFormerEntry(n, m) && n.MatchedBy == ByNodeID && n.Entry.ID != m.ID && q.IsInSwarm(n) {
				list[n] = append(list[n], m.ID)
			}
		}
	}
	for _, ids := range list {
		sort.Strings(ids)
	}
	return list
}

// IsInSwarm reports whether a node works in the running swarm, in its role.
func (q *Quorum) IsInSwarm(n *Node) bool {
	if n.IsManager() {
		return q.VoterOf(n) != nil
	}
	return n.Entry.Ready()
}
