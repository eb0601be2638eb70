package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// unfenced tells of managers from before a recovery that have not come back. Nobody could
// keep them from running, and their certificates are still good: only another CA shuts out
// a host that nobody can reach (safety rule 10).
func (j *judge) unfenced() {
	s := j.in.State.Swarm
	if s.Epoch == "" {
		return
	}
	seen := j.seenSince()
	for _, n := range s.Nodes {
		anew := slices.ContainsFunc(s.Nodes, func(o state.SwarmNode) bool { return o.ID != n.ID && o.Hostname == n.Hostname && o.Ready() })
		if n.Role != schema.RoleManager || n.Votes() || n.Ready() || anew || seen[n.ID] {
			continue
		}
		if h := j.in.State.Host(j.declared(n.ID)); h != nil && h.Looked == state.Present {
			continue // the plan fences it, or a recovery has
		}
		name, away := cmp.Or(n.Hostname, n.ID), ""
		for _, o := range s.Nodes {
			if o.ID != n.ID && !o.Ready() && away == "" {
				away = fmt.Sprintf(" The CA rotation finishes only when %s is back too.", cmp.Or(o.Hostname, o.ID))
			}
		}
		j.find(NeedsHand, diag.ManagerUnfenced, j.declared(n.ID), fmt.Sprintf("%s was a manager before the recovery and has not been seen since, so requeen could not stop it. If it still runs with other old managers, they form a second swarm.", name),
			fmt.Sprintf("Bring it back, and the next plan rejoins it to the swarm. If it is gone for good, lock it out.%s On a manager: docker node rm --force %s && docker swarm ca --rotate", away, n.ID))
	}
}

// seenSince are the entries of nodes whose hosts were read, and hold nothing of them any more: a new disk,
// or another machine. Why such a host is not in the swarm, its difference says.
func (j *judge) seenSince() map[string]bool {
	c, seen := cluster.Join(j.in.Config, j.in.State), map[string]bool{}
	for _, n := range c.Membership.Nodes {
		for _, m := range c.Membership.EntriesBeforeRecovery(n) {
			seen[m.ID] = true
		}
	}
	return seen
}

// declared is the node's name in the configuration, "" where it has none that is known.
func (j *judge) declared(id string) string {
	for _, h := range j.in.State.Hosts {
		if h.IsNode(id) {
			return h.Name
		}
	}
	return ""
}

// saidDead tells of a node that the configuration calls gone for good, and that is back: the next
// recovery would go by that word, should it be out of reach for a moment then (safety rule 10).
func (j *judge) saidDead(n Node) {
	if r := j.in.Config.Recovery; r != nil && slices.Contains(r.AssumeDead, n.Name) {
		j.find(NeedsHand, "", n.Name, fmt.Sprintf("%s is listed in assume_dead, but it is running. The next recovery would treat it as dead without asking.", n.Name),
			"Remove "+n.Name+" from recovery { assume_dead }.")
	}
}
