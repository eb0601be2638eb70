package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/recovery"
	"github.com/requeen/requeen/plan/internal/wal"
	"github.com/requeen/requeen/schema"
)

// Planner adds the steps and hazards of backups to a draft plan.
type Planner struct {
	*draft.Draft
	Data             *DataBackupPlanner
	CopyAndPrune     *CopyAndPrunePlanner
	SettingsComparer *SettingsComparer
	WAL              wal.Planner

	finder   *latest.Finder
	hosts    *hosts.Checks
	recovery *recovery.Planner
}

// DataBackupPlanner plans the steps that back up application data.
type DataBackupPlanner struct {
	*draft.Draft
	finder *latest.Finder
}

// CopyAndPrunePlanner plans which backups are copied between repositories, and which are deleted.
type CopyAndPrunePlanner struct {
	*draft.Draft
	data *DataBackupPlanner
}

// SettingsComparer compares the configured backup blocks with the settings that are currently applied.
type SettingsComparer struct {
	*draft.Draft
	copyAndPrune *CopyAndPrunePlanner
}

// NewPlanner returns a Planner that adds to the draft d.
func NewPlanner(d *draft.Draft, finder *latest.Finder, checks *hosts.Checks, r *recovery.Planner) *Planner {
	sources := &DataBackupPlanner{d, finder}
	repositories := &CopyAndPrunePlanner{d, sources}
	return &Planner{d, sources, repositories, &SettingsComparer{d, repositories}, wal.Planner{Draft: d}, finder, checks, r}
}

// MoveBackupReason is the reason that a plan gives for a backup which a move to new hosts requires.
const MoveBackupReason = "the move needs it"

// ComputeBackupNeeds sets p.Needs to the state of each backup block, including whether a backup is due or requested. move
// is the move whose data is copied ahead from a new backup, or nil.
func (p *Planner) ComputeBackupNeeds(move *cluster.Move) {
	isForMove := func(block string) bool { return move != nil && move.Block == block }
	p.BackupNeeds = p.Cluster.DueBackups.Needs(p.In.Now, func(block string) bool {
		return p.In.Backup && !slices.Contains(p.In.Made, block) || isForMove(block)
	})
	for _, n := range p.BackupNeeds {
		if isForMove(n.Block.Name) {
			n.Reason = MoveBackupReason
		}
		if p.In.First {
			n.Block.Consistency, n.Block.Keep = schema.ConsistencyLive, nil
		}
	}
	p.applyApplicationSelection()
}

// ReportBlockedBackups adds an unmet goal for each backup block whose state can't be determined, whose newest backup is
// suspect, or whose due backup can't be stored.
func (p *Planner) ReportBlockedBackups() {
	for _, n := range p.TargetedBackupNeeds() {
		if n.Repo == nil {
			p.AddUnmetBackup(n, cluster.UnmetForUnusableRepository(p.Cluster.Observed, n))
			continue
		}
		p.CopyAndPrune.unlookedCopies(n)
		switch {
		case p.In.AsOf != "":
			n.Due = false // A past view of the repository can't show whether a backup is due now.
		case n.Unsure != nil:
			p.AddUnmetBackup(n, UnmetForUnreadableBackup(n))
		case n.Suspect != nil:
			p.AddUnmetBackup(n, unmetForSuspectBackup(n))
		case n.Due:
			p.ReportIfCannotLockOrSign(n)
		}
	}
}

// PlanWALSlots adds the steps that the point_in_time blocks need before a backup, which may make that backup due.
func (p *Planner) PlanWALSlots() {
	notDue := lists.Filter(p.TargetedBackupNeeds(), func(n *cluster.Need) bool { return !n.Due })
	p.WAL.PlanSlots()
	for _, n := range notDue {
		if n.Due {
			p.ReportIfCannotLockOrSign(n)
		}
	}
}

// PlanDueBackupsUnlessRecovering adds the steps of the backups that are due, unless the plan has a recovery.
func (p *Planner) PlanDueBackupsUnlessRecovering() {
	for _, n := range p.TargetedBackupNeeds() {
		isWaiting := n.Due && !n.Met && !n.Unmet
		if isWaiting && p.Plan.Recovery == nil {
			p.PlanBackup(n)
		}
	}
}

// PruneOnly adds the steps that delete old backups, for a plan that does nothing else.
func (p *Planner) PruneOnly() {
	p.BackupNeeds = p.Cluster.DueBackups.Needs(p.In.Now, nil)
	p.CopyAndPrune.pruneAlone()
}

// ReportBackupsWaitingForSwarm adds an unmet goal for each due backup that must wait until the swarm has a leader, or
// until nodes have rejoined.
func (p *Planner) ReportBackupsWaitingForSwarm() {
	if p.Cluster.Quorum.IsSwarmUsable() {
		p.reportBackupsWaitingForNodes(p.TargetedBackupNeeds())
		return
	}
	for _, n := range p.TargetedBackupNeeds() {
		if !n.Due || n.Met || n.Unmet {
			continue
		}
		u := cluster.Unmet{
			Code:   diag.NotHealthy,
			About:  n.Goal(),
			Remedy: "Bring the swarm back first, then plan again.",
			Reason: fmt.Sprintf("%s. The cluster is %s, and a new backup needs a reachable leader.",
				words.Capital(n.Reason), p.Cluster.Quorum.Condition.Name),
		}
		if p.Plan.Recovery.MakesCluster() && n.Repo != nil && !p.In.NoLock {
			u.Reason = words.Capital(n.Reason) + ". The next plan makes the backup."
		}
		if p.recovery.StepsRestoreLeader() {
			u.Remedy = "Run requeen apply to bring the swarm back, then plan again."
		}
		p.AddUnmetBackup(n, u)
	}
}

// PlanBackupEndingRecovery ends a recovery with a backup of the new cluster, because no backup from before the recovery counts
// for that cluster. It copies the last manager that rejoined with its own node ID, which is a follower. If there is no
// such manager, DeferSafeBackupsPastRecovery plans the backup.
func (p *Planner) PlanBackupEndingRecovery() {
	r := p.Plan.Recovery
	if !r.MakesCluster() || p.In.NoLock {
		return // Without the lock, the backup is left to the next plan that takes the lock.
	}
	var from *cluster.Node
	for _, s := range p.Plan.Steps {
		if s.Kind == document.Join && s.Join.Keep && s.Join.Role == schema.RoleManager {
			from = p.Cluster.Membership.Node(s.Node)
		}
	}
	spare := p.Sim.Margin().Spare > 0 // No manager is stopped unless the quorum has one to spare.
	if from != nil && p.Sim.NeedsKey(cmp.Or(from.NodeID(), from.State.NodeID)) &&
		!cluster.NeedsUnlockKey(p.Cluster.Observed, from) {
		from = nil // Only some managers were locked. Whether this one needs the unlock key is known once it has rejoined.
	}
	for _, n := range p.BackupNeeds {
		if n.Adopted != "" { // The interrupted run's copy is of the cluster before the recovery.
			n.Met, n.Adopted, n.AdoptedAt = false, "", time.Time{}
		}
		if n.Unmet || n.Met || n.Repo == nil {
			continue
		}
		n.Due, n.Reason = true, "the new cluster has no backup yet"
		if u := p.unmetIfCannotSign(n); u != nil {
			p.AddUnmetBackup(n, *u)
			continue
		}
		if n.Block.Applications != nil && !p.recovery.RestoresApplications &&
			p.finder.NewestUsable(p.finder.IsFullApplicationBackup) != nil {
			// The next plan restores the applications, and ReportBackupsWaitingForSwarm tells the operator to run it.
			continue
		}
		if n.Block.Applications != nil {
			n.Due = false
			p.Plan.FirstBackups = append(p.Plan.FirstBackups, n.Block.Name)
			continue
		}
		if from == nil || !spare {
			continue
		}
		namesManager := n.Block.From != "" && n.Block.From != schema.FromFollower
		if namesManager && n.Block.From != from.Declared.Name {
			continue
		}
		n.Met = true
		p.addSwarmStateBackupSteps(n, choice{&cluster.Voter{ID: from.Host.SwarmDir.NodeID, Node: from},
			fmt.Sprintf("%s was picked: a follower that has rejoined", from.Declared.Name)})
	}
}

// MarkDueIfDataNowReadable marks a backup as due if data that could not be read earlier is readable after the plan has
// brought nodes back.
func (p *Planner) MarkDueIfDataNowReadable() {
	if p.Plan.Recovery != nil {
		return // No manager is stopped during a recovery.
	}
	for _, n := range p.TargetedBackupNeeds() {
		followsSteps := slices.Contains(p.Plan.FirstBackups, n.Block.Name)
		if n.Newest == nil || n.Due || n.Unmet || followsSteps {
			continue
		}
		p.Cluster.DueBackups.MarkDueForData(n, p.In.Now)
		if n.Due {
			p.ReportIfCannotLockOrSign(n)
		}
	}
}

// ReportStaleSources adds an unmet goal for each source that has no recent backup and that this plan does not back up.
func (p *Planner) ReportStaleSources() {
	if !p.Cluster.Quorum.IsSwarmUsable() || p.Plan.Recovery != nil || p.IsAnotherRunActive() {
		return
	}
	for _, n := range p.TargetedBackupNeeds() {
		if slices.Contains(p.Plan.FirstBackups, n.Block.Name) {
			continue // That backup is planned once the services run.
		}
		if n.Repo == nil || n.Unmet {
			continue
		}
		var withoutRestic []cluster.Coverage
		for _, s := range n.Coverage {
			isUnread := s.Late && !s.Durability.IsDisposable() && !p.Data.reads(n.Block.Name, s.ID())
			switch {
			case isUnread && p.Cluster.Sources.ResticProblem(s.Source).Exists():
				withoutRestic = append(withoutRestic, s)
			case isUnread || s.Elsewhere != "":
				p.AddUnmetGoal(p.unmetForStaleSource(n, s))
			}
		}
		p.reportMissingRestic(n, withoutRestic)
	}
}

// applyApplicationSelection turns the requested backups into quick backups if applications are selected. For the other
// backups, it adds a hazard if an include pattern matches no application.
func (p *Planner) applyApplicationSelection() {
	for _, n := range p.TargetedBackupNeeds() {
		if n.Asked && len(p.In.Quick) > 0 {
			p.convertToQuickBackup(n)
		} else if unmatched := p.Cluster.Sources.UnmatchedApplicationPatterns(n.Block.Included(), nil); len(unmatched) > 0 {
			p.AddHazard(diag.IncludeUnmatched, 0, "", "Backup %q includes %s, but there is no such application",
				n.Block.Name, words.List(unmatched))
		}
	}
}
