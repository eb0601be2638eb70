package data

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/newhost"
)

// CompareSuccessors compares the empty ones among some hosts with the nodes of a backup whose places they take.
// Owners are compared with each source, since it may come from another backup.
func (p *Planner) CompareSuccessors(b *state.Backup, services []state.Application, hosts []*cluster.Node) (refusals []cluster.Unmet) {
	containers := lists.Filter(b.Containers, func(c state.BackupContainer) bool { return p.in.Wants(c.ID()) })
	for _, f := range p.cluster.FormerNodes(b, nil) {
		if f.Successor.Fresh() && slices.Contains(hosts, f.Successor) {
			refusals = lists.AppendNew(refusals, p.CompareHost(newhost.Succession{Cluster: p.cluster.Declared.Cluster,
				Old: p.recordedNode(b, f.Name, f.NodeID), Host: &f.Successor.Host, Services: services, Containers: containers})...)
		}
	}
	return refusals
}

// CompareHost returns the differences of a host that refuse a plan, and adds the others as hazards.
func (p *Planner) CompareHost(s newhost.Succession) (refusals []cluster.Unmet) {
	for _, d := range s.Differences() {
		if !d.MayBeWanted {
			refusals = append(refusals, cluster.Unmet{Code: diag.HostUnfit, About: cluster.Goal{Value: "run the applications on " + s.Host.Name}, Reason: d.Reason, Remedy: d.Remedy})
		} else if !slices.ContainsFunc(p.plan.Hazards, func(h document.Hazard) bool { return h.Text == d.Reason }) {
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.HostDiffers, Text: d.Reason, Remedy: d.Remedy})
		}
	}
	return refusals
}

// otherOwners returns why restored files would belong to other users, or nil. A dump has no owners.
func (p *Planner) otherOwners(c *lineage.Candidate, d Restored) *newhost.Difference {
	if d.IsDump() {
		return nil
	}
	return newhost.OtherOwners(p.recordedNode(p.Holder(c, d.Held.Earlier).Backup, d.Held.Node, d.Held.NodeID), &d.Node.Host)
}

// recordedNode returns a node with its settings at the time of a backup. If it was down then, an earlier backup has
// them. Older releases have recorded only the managers' data roots, and one address.
func (p *Planner) recordedNode(b *state.Backup, name, id string) state.BackupNode {
	setupIn := func(b *state.Backup) state.Setup {
		return lists.Find(b.Nodes, func(n state.BackupNode) bool { return n.NodeID == id }).Setup
	}
	old := state.BackupNode{Name: name, NodeID: id, Setup: setupIn(b)}
	if old.Setup.DataRoot != "" {
		return old
	}
	if b.DataRoots[name] == "" {
		if c := p.builder.NewestUsable(func(o *state.Backup) bool { return o.TakenAt.Before(b.TakenAt) && setupIn(o).DataRoot != "" }); c != nil {
			old.Setup = setupIn(c.Backup)
			return old
		}
	}
	old.Setup.DataRoot = b.DataRoots[name]
	old.Setup.Machine = cmp.Or(lists.Find(b.Data, func(d state.BackupData) bool { return d.Node == name }).Machine,
		lists.Find(b.Containers, func(c state.BackupContainer) bool { return c.Node == name }).Machine)
	if b.Node == name {
		old.Setup.Address = state.HostOf(b.Address)
	}
	return old
}
