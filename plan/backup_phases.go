package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// freshBackups ends a recovery with a backup of the new cluster: none of the old
// epoch counts for it. It is of the last manager that came back with its own node
// ID, which follows; where there is none, the next plan takes it.
func (p *planner) freshBackups(needs []*cluster.Need) {
	r := p.plan.Recovery
	if !r.MakesCluster() || p.in.NoLock {
		return // without the lock the next plan that takes it makes the backup
	}
	var from *cluster.Node
	for _, s := range p.plan.Steps {
		if s.Kind == Join && s.Join.Keep && s.Join.Role == schema.RoleManager {
			from = p.cluster.Node(s.Node)
		}
	}
	spare := p.sim.Margin().Spare > 0 // with none to spare nobody is stopped
	if from != nil && p.sim.NeedsKey(cmp.Or(from.NodeID(), from.State.NodeID)) && !p.cluster.Autolocked(from) {
		from = nil // some managers were sealed and some not: whether it needs the key is seen once it is back
	}
	for _, n := range needs {
		if n.Adopted != "" { // that copy is of the cluster that was
			n.Met, n.Adopted, n.AdoptedAt = false, "", time.Time{}
		}
		if n.Unmet || n.Met || n.Repo == nil {
			continue
		}
		n.Due, n.Reason = true, "the new cluster has no backup yet"
		if u := p.signNeeded(n); u != nil {
			p.unmetNeed(n, *u)
			continue
		}
		if n.Block.Applications != nil && !p.bringsApplications && p.restores.NewestUsable(p.restores.ProtectsApplications) != nil {
			continue // the next plan brings them back, and notHealthy says to make it
		}
		if n.Block.Applications != nil {
			n.Due, p.plan.FirstBackups = false, append(p.plan.FirstBackups, n.Block.Name)
			continue
		}
		if from == nil || !spare || n.Block.From != "" && n.Block.From != schema.FromFollower && n.Block.From != from.Declared.Name {
			continue // which notHealthy says
		}
		n.Met = true
		p.backupSteps(n, choice{&cluster.Voter{ID: from.Host.SwarmDir.NodeID, Node: from},
			fmt.Sprintf("%s was picked: a follower that is back", from.Declared.Name)})
	}
}

// dataBack looks again at the data that could not be read, once the plan has brought nodes
// back.
func (p *planner) dataBack(needs []*cluster.Need) {
	if p.plan.Recovery != nil {
		return // no manager is stopped beside that
	}
	for _, n := range p.wanted(needs) {
		if n.Newest == nil || n.Due || n.Unmet {
			continue
		}
		if p.cluster.DataDue(n, p.in.Now); n.Due {
			p.mayStore(n)
		}
	}
}

// lateData are the unmet goals of data of which no young backup is there, and which this
// plan does not read.
func (p *planner) lateData(needs []*cluster.Need) {
	if !p.cluster.Usable() || p.plan.Recovery != nil || len(p.busy) > 0 {
		return
	}
	for _, n := range p.wanted(needs) {
		if slices.Contains(p.plan.FirstBackups, n.Block.Name) {
			continue // that backup is planned once the services run
		}
		if n.Repo == nil || n.Unmet {
			continue
		}
		var withoutRestic []cluster.Coverage
		for _, s := range n.Coverage {
			isUnread := s.Late && !p.reads(n.Block.Name, s.ID())
			switch {
			case isUnread && p.cluster.ResticLack(s.Source).Exists():
				withoutRestic = append(withoutRestic, s)
			case isUnread || s.Elsewhere != "":
				p.unmet(p.lateSource(n, s))
			}
		}
		p.lateForRestic(n, withoutRestic)
	}
}

// limitToApplications turns the backups that are asked for into quick ones, and reports patterns that match no application.
func (p *planner) limitToApplications(needs []*cluster.Need) {
	for _, n := range p.wanted(needs) {
		if n.Asked && len(p.in.Quick) > 0 {
			p.makeQuick(n)
		} else if unmatched := p.cluster.UnmatchedPatterns(n.Block.Included(), nil); len(unmatched) > 0 {
			p.hazard(diag.IncludeUnmatched, 0, "", "Backup %q includes %s, but there is no such application", n.Block.Name, words.List(unmatched))
		}
	}
}
