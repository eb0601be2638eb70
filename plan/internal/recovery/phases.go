package recovery

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/schema"
)

// Planner adds the steps of a swarm recovery to a plan.
type Planner struct {
	*strategyBase
	// hasReportedObstacle is set if PlanRecovery has added an unmet goal, which explains why the swarm is not fully
	// recovered now.
	hasReportedObstacle bool
}

// NewPlanner returns a Planner that adds its steps to d.
func NewPlanner(d *draft.Draft, finder *latest.Finder, checks *hosts.Checks, restores *restore.Planner) *Planner {
	l := &strategyBase{Draft: d, finder: finder, hosts: checks, restores: restores, data: restores.Data}
	l.starting = &startManagersStrategy{l}
	l.forcing = &forceNewClusterStrategy{l}
	l.restoring = &restoring{strategyBase: l}
	l.rejoining = &rejoinStrategy{l}
	l.takeover, l.containers = &clusterReplacement{strategyBase: l}, &newClusterContainerAnalyzer{l}
	return &Planner{strategyBase: l}
}

// PlanRecovery plans the recovery of a swarm that has no leader. It chooses the least invasive strategy that works:
// starting the existing managers, forcing a new cluster from a survivor, or restoring a backup. If none can be used
// now, it adds unmet goals that explain why.
func (p *Planner) PlanRecovery() {
	if p.Cluster.Quorum.IsSwarmUsable() || p.StepsRestoreQuorum() || p.IsAnotherRunActive() {
		return
	}
	before := len(p.Plan.Unmet)
	defer func() { p.hasReportedObstacle = len(p.Plan.Unmet) > before }()
	if p.forcing.endSwap() {
		return
	}
	switch p.Cluster.Quorum.Condition.Name {
	case cluster.Foreign:
		identity := p.Cluster.Membership.Identity
		if identity.Problem == nil && identity.Replaces == "" && p.Cluster.Observed.Swarm == nil {
			// The other managers may be a quorum. Only a start is possible, because a manager that is in another swarm
			// can't be fenced.
			p.starting.rungStart()
		}
		return
	case cluster.Forked, cluster.Split:
		return
	case cluster.Unknown:
		if !p.Cluster.Quorum.IsBlockedOnlyByUnreachableHosts() {
			p.reportUnknownSwarmCondition()
			return
		}
	case cluster.AbsentAll:
		if len(p.Cluster.Membership.ManagersInState(cluster.NodeDamaged)) > 0 && p.reportRaftStateLeftSetAside() {
			return
		}
	}
	if p.starting.rungStart() {
		return
	}
	if p.reportUnknownDataRoots(p.LeaderGoal()) || !p.confirmQuorumIsLost() {
		return
	}
	list, one := p.survivorsOfNewestEpoch(p.Cluster.RaftLogs.ManagersWithUsableLogs())
	if !one {
		return
	}
	if out, by := p.Cluster.RaftLogs.ManagerWithLostCommits(); out != nil {
		p.AddUnmetGoal(p.chooseState(out, by))
		return
	}
	if len(list) == 0 || p.prefersBackupToDamagedSurvivor(list[0]) {
		if !p.reportUnreadableRaftLogs() && !p.reportManagersSeenAsWorkers() {
			p.restoring.rungRestore()
		}
		return
	}
	p.forcing.rungForce(list)
}

// reportUnknownSwarmCondition adds an unmet goal for the first known reason why the swarm's condition can't be determined.
func (p *Planner) reportUnknownSwarmCondition() {
	if p.reportUnknownDataRoots(p.LeaderGoal()) || p.reportRaftStateLeftSetAside() {
		return
	}
	if p.Cluster.RaftLogs.AreAllLost() && p.reportUnreadableRaftLogs() {
		return
	}
	p.deferPlanIfEngineUnresponsive()
}

// prefersBackupToDamagedSurvivor reports whether to restore a backup instead of using the best surviving manager. That
// is the case if restores are allowed, the survivor's raft log is damaged, and a backup is newer than that log.
func (p *Planner) prefersBackupToDamagedSurvivor(survivor *cluster.Node) bool {
	if !cluster.AllowsRecovery(p.Cluster.Declared, schema.AllowRestore) {
		return false
	}
	log := survivor.Host.SwarmDir.Raft
	return log.Damage != nil && p.backupBeyond(log) != nil
}

// StartWorkersAndAwaitServices completes a recovery that starts or unlocks the existing managers. It adds the steps
// that start the stopped workers and wait for the services.
func (p *Planner) StartWorkersAndAwaitServices() {
	if r := p.Plan.Recovery; r == nil || r.Rung != document.RungStart || p.Sim.Margin().Spare < 0 {
		return
	}
	var store *state.Store
	if n := p.Cluster.RaftLogs.FurthestManager(); n != nil {
		store = n.Host.SwarmDir.Store
	}
	through := p.managerForVerifyCommands()
	for _, n := range p.Cluster.Membership.Workers() {
		switch {
		case !n.Declared.Connection.None && (n.State.State == cluster.NodeUnknown || n.State.State == cluster.NodeDamaged):
			p.AddHazard(diag.ServiceWontRun, 0, n.Declared.Name,
				"%s is not started, so services that need that node or its data may not run: %s", n.Declared.Name,
				n.State.Reason)
		case isStoppedWorker(n) && isNodeListedOrUnknown(store, n.NodeID()):
			p.bringIn(n)
		}
	}
	p.restores.PlanWaitAfterManagersStart(through, store)
}

// PlanRequestedSwarmRestore plans the restore of the swarm that the operator has requested with -restore. If the swarm
// is healthy, this rolls it back to the time of the backup.
func (p *Planner) PlanRequestedSwarmRestore() {
	if p.IsAnotherRunActive() {
		return
	}
	goal := cluster.RestoreGoal(p.In.Restore)
	if id, name := findUnfinishedRecovery(p.Cluster); id != "" {
		onto := "NODE"
		if p.In.Onto != "" && p.In.Onto != name {
			onto = p.In.Onto
		}
		p.AddUnmetGoal(cluster.Unmet{Code: diag.LeftoverStuck, About: goal, Node: name,
			Reason: fmt.Sprintf("Recovery %s was interrupted after it had replaced a manager's state, and %s waits for it. "+
				"It must be finished before another one can start.", id, name),
			Remedy: fmt.Sprintf("Finish it first: requeen apply, without -restore. Then plan this restore again. "+
				"If Docker does not start on %[1]s any more, switch %[1]s off instead, "+
				"and restore on another manager: %[2]s", name, p.finder.RestoreCommand(p.finder.ArgumentToRepeat(p.In.Restore), onto))})
		return
	}
	if p.reportUnknownDataRoots(goal) {
		return
	}
	if p.In.Restore == "latest" && p.finder.RefuseIfClockIsBehind(goal) {
		return
	}
	c, why := p.finder.RequestedBackup()
	if c == nil {
		p.AddUnmetGoal(p.finder.NoBackupGoal(goal, why))
		return
	}
	if p.finder.RefuseIfBackupIsPartial(goal, c.Backup, nil) {
		return
	}
	c = p.restores.WithNewerPartialBackups(c)
	target := p.restoring.checkRestoreAndPickManager(c, "You asked to restore backup "+c.Backup.ID)
	if target == nil {
		return
	}
	for _, v := range p.Cluster.Quorum.Voters {
		if v.Up && (v.Node == nil || v.Node != target && !v.Node.Fenceable()) {
			p.AddUnmetGoal(cluster.Unmet{Code: diag.UndeclaredManager, About: goal,
				Reason: fmt.Sprintf("Manager %s is up, and requeen can't stop it. "+
					"After the restore there would be two swarms with the same ID.", v.Label()),
				Remedy: "Declare it with a connection, or demote and remove it. Then plan again."})
			return
		}
	}
	p.Sim.GivenUp = true
	p.restoring.restoreSteps(c, target)
}

// ReportRecreatedSwarm adds an unmet goal if the running swarm was created after one of its own backups was taken. That
// happens when a manager loses its raft log but keeps its certificates: it then starts an empty swarm with the same ID.
func (p *Planner) ReportRecreatedSwarm() {
	if !p.Cluster.Quorum.IsSwarmUsable() {
		return
	}
	s := p.Cluster.Observed.Swarm
	c := p.finder.NewestUsable(func(b *state.Backup) bool { return b.Epoch == s.Epoch || s.Epoch == "" })
	if c == nil || !s.CreatedAt.After(c.Backup.TakenAt.Add(cluster.MaxSkew)) {
		return
	}
	p.AddUnmetGoal(cluster.Unmet{Code: diag.NotHealthy, About: cluster.Goal{Value: "the swarm holds what it held before"},
		Reason: fmt.Sprintf("The swarm has the same ID as in backup %s, but it is a new one%s. "+
			"That happens when a manager starts without its raft log.", c.Backup.ID, cluster.BegunWords(p.Cluster.Observed)),
		Remedy: "To restore the old swarm and keep the current application data: " +
			cmdline.PlanRestore(cmdline.Latest, "swarm").String() + ". " +
			"To keep the new swarm instead, deploy everything again, then type: requeen apply -backup, " +
			"and " + cmdline.PlanRestore(cmdline.AnyBackup, "swarm").String() + " with the ID of that new backup."})
}

// StartInactiveNodes brings back the declared nodes that are members of a working swarm but are inactive. It adds steps
// that start stopped engines, restart engines that have lost their swarm, and unlock locked managers.
//
// It runs before backups and node changes are planned, because each further manager lets the swarm tolerate one more
// failure during those steps. Engines that an interrupted run has stopped, or that a recovery keeps from starting, are
// handled by other steps. An engine whose systemd unit is masked is not known to be stopped, and is left alone.
func (p *Planner) StartInactiveNodes() {
	if !p.Cluster.Quorum.IsSwarmUsable() || p.Sim.Margin().Spare < 0 {
		return
	}
	if p.IsAnotherRunActive() || p.Plan.Recovery != nil || p.In.Restore != "" {
		return
	}
	planned := map[string]bool{}
	for _, s := range p.Plan.Steps {
		planned[s.Node] = planned[s.Node] || s.Kind.StartsEngine()
	}
	for _, list := range [][]*cluster.Node{p.Cluster.Membership.Managers(), p.Cluster.Membership.Workers()} {
		for _, n := range list {
			if p.TargetFlagCoversNode(n.Declared.Name) && !planned[n.Declared.Name] &&
				cluster.IsUnexpectedlyInactive(p.Cluster.Declared, n) {
				p.bringIn(n)
			}
		}
	}
}

// PlanVerifyCommands adds a step for each command in recovery.verify, so that a run can resume at the command that failed. The
// checks follow all changes of the recovery, because they verify those. They precede the first new backup, so that no
// manager is stopped for a backup while the swarm is not working.
func (p *Planner) PlanVerifyCommands() {
	from := p.managerForVerifyCommands()
	if from == nil || p.Sim.Margin().Spare < 0 {
		// Without a quorum, more managers have to join first. The plan that joins them runs the checks.
		return
	}
	for _, command := range cluster.RecoveryRules(p.Cluster.Declared).Verify {
		s := p.addRecoveryStep(from, document.Check, document.Safe, verifyCommandTimeout,
			"Runs your check on the machine that runs requeen. The recovery is done only if it succeeds: `%s`", command)
		s.Command = command
	}
}

// IsNeededRecoveryRefused reports whether the swarm needs a recovery, but the plan only has unmet goals that explain why there is
// none.
func (p *Planner) IsNeededRecoveryRefused() bool {
	return p.hasReportedObstacle && p.Plan.Recovery == nil
}

// RejoinNodes adds the steps that let declared nodes join a working swarm again, after a recovery has left them out.
func (p *Planner) RejoinNodes() { p.rejoining.grow() }

// StepsRestoreLeader reports whether the steps planned so far give the swarm a leader again.
func (p *Planner) StepsRestoreLeader() bool { return p.StepsRestoreQuorum() || p.Plan.Recovery != nil }

// ReportNoLeaderIfUnexplained adds an unmet goal if the swarm is not usable, unless the plan recovers it or already
// explains why it can't.
func (p *Planner) ReportNoLeaderIfUnexplained() {
	if p.Cluster.Quorum.IsSwarmUsable() || p.StepsRestoreLeader() || p.hasReportedObstacle {
		return
	}
	condition := p.Cluster.Quorum.Condition
	p.AddUnmetGoal(cluster.Unmet{
		Code:    diag.NotHealthy,
		About:   p.LeaderGoal(),
		Because: cluster.Cause{Of: cluster.ConditionReason},
		Remedy:  p.Cluster.Quorum.ManualRemedy(),
		Reason:  fmt.Sprintf("The cluster is %s: %s", condition.Name, words.Sentence(condition.Reason)),
	})
}
