package cluster

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// unobservedNodeDifferences returns the unmet goal of a declared node that matches no entry in the swarm's node list,
// and whose host was not observed.
func (dr *Drift) unobservedNodeDifferences(n *Node) []Unmet {
	name := n.Declared.Name
	candidates := lists.Filter(dr.membership.unclaimedEntries(), func(m *state.SwarmNode) bool { return !m.Down() })
	switch {
	case dr.wasRemovedAsDead(n):
		return nil
	case n.Declared.Connection.None && len(candidates) == 0:
		return []Unmet{notInSwarmDifference(n,
			name+" is not in the swarm, and requeen can't join it, because it has no connection.",
			"Give it a connection, or remove its node block. "+
				"To join it yourself, get the join command on a manager: docker swarm join-token "+n.Declared.Role)}
	case n.Host.Problem == nil: // no connection to the host was attempted
		return nil
	}
	reason := name + " is not in the swarm, and its host can't be checked: "
	if len(candidates) > 0 { // one of them may be this node, under another address and hostname
		reason = "The swarm has no node with the address or the name of " + name + ", and its host can't be checked: "
	}
	remedy := fmt.Sprintf("If %s is gone for good, remove its node block. Otherwise it joins once SSH works. %s",
		name, n.UnreachableHostRemedy())
	u := notInSwarmDifference(n, reason+words.Sentence(n.Host.Problem.Text), remedy)
	u.Because = n.Cause(HostProblem)
	return []Unmet{u}
}

// wasRemovedAsDead reports whether a node was rightly removed from the swarm because of remove_down_after: a backup
// shows that it had joined, and its host still does not answer. If its address has changed, the block declares a new
// host that has to join.
func (dr *Drift) wasRemovedAsDead(n *Node) bool {
	if dr.Declared.Cluster.RemoveDownAfter == 0 || !outOfReach(n) {
		return false
	}
	var newest *state.BackupNode
	var takenAt time.Time
	for _, r := range dr.Observed.Repositories {
		for _, b := range r.Backups {
			listed := lists.FindPointer(b.Nodes, func(o *state.BackupNode) bool { return o.Name == n.Declared.Name })
			if listed != nil && !b.TakenAt.Before(takenAt) {
				newest, takenAt = listed, b.TakenAt
			}
		}
	}
	return newest != nil && (newest.Address == "" || newest.Address == n.Declared.Address)
}

// UnreachableHostRemedy returns the remedy for a node whose host can't be checked.
func (n *Node) UnreachableHostRemedy() string {
	problem := n.Host.Problem
	if problem == nil {
		return diag.Remedy(diag.HostUnreachable)
	}
	remedy := cmp.Or(problem.Remedy, diag.Remedy(cmp.Or(problem.Code, diag.HostUnreachable)))
	if problem.Code != diag.HostKeyUnknown {
		return remedy
	}
	return "Its host key is not in known_hosts. " + strings.TrimSpace(remedy) +
		"\nCI trusts only the known_hosts file next to the configuration. " +
		"Accept the key on your own machine, and commit the files that this command writes: requeen init -ci=FORGE"
}
