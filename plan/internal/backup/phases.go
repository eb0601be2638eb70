package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/recovery"
	"github.com/requeen/requeen/schema"
)

// Planner adds backups to a plan.
type Planner struct {
	*draft.Draft
	Data         *Data
	Repositories *Repositories
	Protection   *Protection

	finder   *latest.Finder
	hosts    *hosts.Checks
	recovery *recovery.Planner
}

// Data plans how the applications' data are read.
type Data struct {
	*draft.Draft
	finder *latest.Finder
}

// Repositories plans which backups are copied, and which are deleted.
type Repositories struct {
	*draft.Draft
	data *Data
}

// Protection compares the backup blocks with those in force.
type Protection struct {
	*draft.Draft
	repositories *Repositories
}

// NewPlanner returns the Planner of a draft.
func NewPlanner(d *draft.Draft, finder *latest.Finder, checks *hosts.Checks, r *recovery.Planner) *Planner {
	sources := &Data{d, finder}
	repositories := &Repositories{d, sources}
	return &Planner{d, sources, repositories, &Protection{d, repositories}, finder, checks, r}
}

// NeededByMove is the reason of a backup that a move asks for.
const NeededByMove = "the move needs it"

// FindNeeds finds out which backups are due or asked for. move is the one whose backup is copied ahead, or nil.
func (p *Planner) FindNeeds(move *cluster.Move) {
	isForMove := func(block string) bool { return move != nil && move.Block == block }
	p.Needs = p.Cluster.DueBackups.Needs(p.In.Now, func(block string) bool {
		return p.In.Backup && !slices.Contains(p.In.Made, block) || isForMove(block)
	})
	for _, n := range p.Needs {
		if isForMove(n.Block.Name) {
			n.Reason = NeededByMove
		}
		if p.In.First {
			n.Block.Consistency, n.Block.Keep = schema.ConsistencyLive, nil
		}
	}
	p.limitToApplications()
}

// JudgeNeeds reports the backups that can't be judged, or can't be stored.
func (p *Planner) JudgeNeeds() {
	for _, n := range p.Wanted() {
		if n.Repo == nil {
			p.UnmetNeed(n, cluster.UnmetForUnusableRepository(p.Cluster.Observed, n))
			continue
		}
		p.Repositories.unlookedCopies(n)
		switch {
		case p.In.AsOf != "":
			n.Due = false // only the present shows whether it is
		case n.Unsure != nil:
			p.UnmetNeed(n, UnsureNeed(n))
		case n.Suspect != nil:
			p.UnmetNeed(n, suspectNeed(n))
		case n.Due:
			p.MayStore(n)
		}
	}
}

// PlanDue plans the backups that are due, unless the plan has a recovery.
func (p *Planner) PlanDue() {
	for _, n := range p.Wanted() {
		if n.Due && !n.Met && !n.Unmet && p.Plan.Recovery == nil {
			p.Backup(n)
		}
	}
}

// PruneOnly plans that backups are deleted, in a plan that does nothing else.
func (p *Planner) PruneOnly() {
	p.Needs = p.Cluster.DueBackups.Needs(p.In.Now, nil)
	p.Repositories.pruneAlone()
}

// ReportWaiting reports the backups that wait for a leader, or for nodes that come back.
func (p *Planner) ReportWaiting() {
	if p.Cluster.Quorum.IsSwarmUsable() {
		p.afterRecovery(p.Wanted())
		return
	}
	for _, n := range p.Wanted() {
		if !n.Due || n.Met || n.Unmet {
			continue
		}
		u := cluster.Unmet{Code: diag.NotHealthy, About: n.Goal(), Remedy: "Bring the swarm back first, then plan again.",
			Reason: fmt.Sprintf("%s. The cluster is %s, and a new backup needs a leader that answers.", words.Capital(n.Reason), p.Cluster.Quorum.Condition.Name)}
		if p.Plan.Recovery.MakesCluster() && n.Repo != nil && !p.In.NoLock {
			u.Reason = words.Capital(n.Reason) + ". The next plan makes it."
		}
		if p.recovery.BringsLeader() {
			u.Remedy = "Run requeen apply to bring the swarm back, then plan again."
		}
		p.UnmetNeed(n, u)
	}
}

// PlanAfterRecovery ends a recovery with a backup of the new cluster: none of the old
// epoch counts for it. It is of the last manager that came back with its own node
// ID, which follows; where there is none, FollowRecovery plans it.
func (p *Planner) PlanAfterRecovery() {
	r := p.Plan.Recovery
	if !r.MakesCluster() || p.In.NoLock {
		return // without the lock the next plan that takes it makes the backup
	}
	var from *cluster.Node
	for _, s := range p.Plan.Steps {
		if s.Kind == document.Join && s.Join.Keep && s.Join.Role == schema.RoleManager {
			from = p.Cluster.Membership.Node(s.Node)
		}
	}
	spare := p.Sim.Margin().Spare > 0 // with none to spare nobody is stopped
	if from != nil && p.Sim.NeedsKey(cmp.Or(from.NodeID(), from.State.NodeID)) && !cluster.NeedsUnlockKey(p.Cluster.Observed, from) {
		from = nil // some managers were sealed and some not: whether it needs the key is seen once it is back
	}
	for _, n := range p.Needs {
		if n.Adopted != "" { // that copy is of the cluster that was
			n.Met, n.Adopted, n.AdoptedAt = false, "", time.Time{}
		}
		if n.Unmet || n.Met || n.Repo == nil {
			continue
		}
		n.Due, n.Reason = true, "the new cluster has no backup yet"
		if u := p.signNeeded(n); u != nil {
			p.UnmetNeed(n, *u)
			continue
		}
		if n.Block.Applications != nil && !p.recovery.BringsApplications && p.finder.NewestUsable(p.finder.ProtectsApplications) != nil {
			continue // the next plan brings them back, and ReportWaiting says to make it
		}
		if n.Block.Applications != nil {
			n.Due, p.Plan.FirstBackups = false, append(p.Plan.FirstBackups, n.Block.Name)
			continue
		}
		if from == nil || !spare || n.Block.From != "" && n.Block.From != schema.FromFollower && n.Block.From != from.Declared.Name {
			continue
		}
		n.Met = true
		p.backupSteps(n, choice{&cluster.Voter{ID: from.Host.SwarmDir.NodeID, Node: from},
			fmt.Sprintf("%s was picked: a follower that is back", from.Declared.Name)})
	}
}

// RecheckData looks again at the data that could not be read, once the plan has brought nodes
// back.
func (p *Planner) RecheckData() {
	if p.Plan.Recovery != nil {
		return // no manager is stopped beside that
	}
	for _, n := range p.Wanted() {
		if n.Newest == nil || n.Due || n.Unmet {
			continue
		}
		if p.Cluster.DueBackups.MarkDueForData(n, p.In.Now); n.Due {
			p.MayStore(n)
		}
	}
}

// ReportLateData are the unmet goals of data of which no young backup is there, and which this
// plan does not read.
func (p *Planner) ReportLateData() {
	if !p.Cluster.Quorum.IsSwarmUsable() || p.Plan.Recovery != nil || p.IsBusy() {
		return
	}
	for _, n := range p.Wanted() {
		if slices.Contains(p.Plan.FirstBackups, n.Block.Name) {
			continue // that backup is planned once the services run
		}
		if n.Repo == nil || n.Unmet {
			continue
		}
		var withoutRestic []cluster.Coverage
		for _, s := range n.Coverage {
			isUnread := s.Late && !s.Durability.IsDisposable() && !p.Data.reads(n.Block.Name, s.ID())
			switch {
			case isUnread && p.Cluster.Sources.ResticLack(s.Source).Exists():
				withoutRestic = append(withoutRestic, s)
			case isUnread || s.Elsewhere != "":
				p.Unmet(p.lateSource(n, s))
			}
		}
		p.lateForRestic(n, withoutRestic)
	}
}

// limitToApplications turns the backups that are asked for into quick ones, and reports patterns that match no application.
func (p *Planner) limitToApplications() {
	for _, n := range p.Wanted() {
		if n.Asked && len(p.In.Quick) > 0 {
			p.makeQuick(n)
		} else if unmatched := p.Cluster.Sources.UnmatchedPatterns(n.Block.Included(), nil); len(unmatched) > 0 {
			p.Hazard(diag.IncludeUnmatched, 0, "", "Backup %q includes %s, but there is no such application", n.Block.Name, words.List(unmatched))
		}
	}
}
