package data

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// formerNodes returns the nodes that existed at the time of backup b, and the earlier node IDs and hostnames that a
// placement constraint still uses. A hostname that two hosts have had is cleared in the result.
func (p *DestinationResolver) formerNodes(b *state.Backup) []cluster.FormerNode {
	list, earlier := p.Cluster.Membership.BackupNodesWithSuccessors(b, b.Opening.Content()),
		p.Cluster.Membership.FormerNodeIdentities()
	all := slices.Concat(list, earlier)
	for _, f := range earlier {
		isListed := slices.ContainsFunc(list, func(o cluster.FormerNode) bool {
			return o.NodeID == f.NodeID && o.Hostname == f.Hostname
		})
		if !isListed && p.isNamedInConstraints(f) {
			list = append(list, f)
		}
	}
	return lists.Map(list, func(f cluster.FormerNode) cluster.FormerNode {
		if p.Cluster.Membership.IsHostnameAmbiguous(f, all) {
			f.Hostname = ""
		}
		return f
	})
}

// isNamedInConstraints reports whether any service's placement constraints refer to the former node ID or hostname f.
func (p *DestinationResolver) isNamedInConstraints(f cluster.FormerNode) bool {
	renamed := []state.Succession{{
		FormerID:       f.NodeID,
		ID:             PlaceholderNodeID(f.Successor),
		FormerHostname: f.Hostname,
		Hostname:       f.Successor.Host.Hostname,
	}}
	return slices.ContainsFunc(p.Cluster.Observed.Swarm.Applications, func(a state.Application) bool {
		return !slices.Equal(placement.RewriteConstraintsToSuccessors(a.Constraints, renamed), a.Constraints)
	})
}
