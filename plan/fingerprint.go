package plan

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// fingerprint is what the plan's decisions rest on, and no more.
func fingerprint(c *cluster.Cluster, p *document.Plan, needs []*cluster.Need) document.Fingerprint {
	f := document.Fingerprint{SwarmID: cmp.Or(c.Membership.Identity.Replaces, c.Membership.Identity.ID), Managers: []document.ManagerPrint{}, Hosts: []document.HostPrint{}, NewestBackups: []document.BackupPrint{}}
	if s := c.Observed.Swarm; s != nil {
		f.Epoch, f.Autolock, f.RaftIndexAtLeast = s.Epoch, s.Autolock, cmp.Or(s.LastingIndex, s.VersionIndex)
		f.Managers = managerPrints(c.Quorum, p)
	}
	f.Hosts = hostPrints(c, p)
	f.Entries = entryPrints(c.Membership, p)
	if slices.ContainsFunc(p.Steps, document.Step.ChangesPlacement) && !p.Creates() {
		f.Placed = f.PlacedIn(c.Observed.Swarm)
	}
	if p.Recovery != nil {
		for _, s := range p.Recovery.Survivors {
			f.Survivors = append(f.Survivors, document.SurvivorPrint{Name: s.Node, Term: s.Term, Index: s.Index})
		}
	}
	for _, n := range needs {
		if n.Repo == nil || p.MakesUndo() { // no other backup can stand in for an undo
			continue
		}
		b := document.BackupPrint{Backup: n.Block.Name, Repository: n.Block.Repository, MaxAgeSeconds: int64(n.Block.MaxAge / time.Second), Asked: n.Asked || n.Lacks}
		if n.Here != nil {
			b.ID, b.TakenAt = n.Here.ID, n.Here.TakenAt.UTC()
		}
		f.NewestBackups = append(f.NewestBackups, b)
	}
	return f
}

// hostPrints are the machines that steps touch. One that can't be looked at is among
// them only where its node is removed for that, or taken for lost by a recovery.
func hostPrints(c *cluster.Cluster, p *document.Plan) []document.HostPrint {
	seen, list := map[string]bool{"": true}, []document.HostPrint{}
	for _, s := range p.Steps {
		for _, name := range append([]string{s.Node}, s.With...) {
			n := c.Membership.Node(name)
			if seen[name] || s.Shapes() && n.Host.Looked != state.Present && !c.Drift.IsConsideredDead(n) {
				continue
			}
			seen[name] = true
			list = append(list, document.HostPrint{Name: name, MachineID: n.Host.MachineID, HostKey: n.Host.HostKey, NodeID: n.NodeID(), ClusterID: n.ClusterID(),
				Absent: s.Shapes() && c.Drift.IsConsideredDead(n)})
		}
	}
	if p.Recovery != nil {
		for _, u := range p.Recovery.Unfenced {
			if n := c.Membership.Node(u.Node); n != nil && n.Host.Looked != state.Present && !seen[u.Node] {
				seen[u.Node] = true
				list = append(list, document.HostPrint{Name: u.Node, Absent: true})
			}
		}
	}
	sort.Slice(list, func(i, j int) bool { return list[i].Name < list[j].Name })
	return list
}

// entryPrints are the entries that steps on the shape change.
func entryPrints(membership *cluster.Membership, p *document.Plan) []document.EntryPrint {
	var list []document.EntryPrint
	at := map[string]int{}
	for _, s := range p.Steps {
		m := membership.SwarmEntryByID(s.Entry)
		if !s.Shapes() || m == nil {
			continue
		}
		i, known := at[m.ID]
		if !known {
			i = len(list)
			at[m.ID] = i
			list = append(list, document.EntryPrint{NodeID: m.ID, Name: s.Where()})
		}
		n := membership.NodeByEntryID(m.ID)
		list[i].Down = list[i].Down || s.Kind == document.RemoveNode && m.Lost() && (n == nil || !n.Back)
	}
	sort.Slice(list, func(i, j int) bool { return list[i].NodeID < list[j].NodeID })
	return list
}

// managerPrints are the voters as they were observed, before the plan's own
// steps bring any of them back.
func managerPrints(quorum *cluster.Quorum, p *document.Plan) []document.ManagerPrint {
	list := []document.ManagerPrint{}
	for _, v := range quorum.Voters {
		m := document.ManagerPrint{NodeID: v.ID, Reachable: v.Entry.Reachable()}
		if v.Node != nil {
			m.Name = v.Node.Declared.Name
		}
		for _, s := range p.Steps {
			if s.Kind == document.Stop && s.NodeID == v.ID && len(quorum.Voters) > 1 {
				m.MustNotLead = true
			}
		}
		list = append(list, m)
	}
	return list
}
