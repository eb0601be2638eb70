package recovery

import (
	"fmt"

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

// Planner adds a recovery to a plan.
type Planner struct {
	*ladder
	judged bool // the ladder said why the swarm is not brought back now
}

// NewPlanner returns the Planner of a draft.
func NewPlanner(d *draft.Draft, finder *latest.Finder, checks *hosts.Checks, restores *restore.Planner) *Planner {
	l := &ladder{Draft: d, finder: finder, hosts: checks, restores: restores, data: restores.Data}
	l.starting, l.forcing, l.restoring, l.growing = &starting{l}, &forcing{l}, &restoring{ladder: l}, &growing{l}
	l.takeover, l.containers = &takeover{ladder: l}, &containers{l}
	return &Planner{ladder: l}
}

// ClimbLadder takes the lowest rung of the ladder that brings a swarm back that has
// no leader, and says why the lower ones do not.
func (p *Planner) ClimbLadder() {
	if p.Cluster.Quorum.IsSwarmUsable() || p.Mended() || p.IsBusy() {
		return
	}
	before := len(p.Plan.Unmet)
	defer func() { p.judged = len(p.Plan.Unmet) > before }()
	if p.forcing.endSwap() {
		return
	}
	switch p.Cluster.Quorum.Condition.Name {
	case cluster.Foreign:
		if p.Cluster.Membership.Identity.Problem == nil && p.Cluster.Membership.Identity.Replaces == "" && p.Cluster.Observed.Swarm == nil {
			p.starting.rungStart() // the others may be a quorum; who is elsewhere could not be fenced
		}
		return
	case cluster.Forked, cluster.Split:
		return
	case cluster.Unknown:
		if !p.Cluster.Quorum.IsBlockedOnlyByUnreachableHosts() {
			if !p.unplaced(p.GoalLeader()) && !p.restoreCut() && (!p.Cluster.RaftLogs.AreAllLost() || !p.closedLog()) {
				p.silent()
			}
			return
		}
	case cluster.AbsentAll:
		if len(p.Cluster.Membership.ManagersInState(cluster.NodeDamaged)) > 0 && p.restoreCut() {
			return
		}
	}
	if p.starting.rungStart() {
		return
	}
	if p.unplaced(p.GoalLeader()) || !p.lostForGood() {
		return
	}
	list, one := p.ofNewestEpoch(p.Cluster.RaftLogs.ManagersWithUsableLogs())
	if !one {
		return
	}
	if out, by := p.Cluster.RaftLogs.ManagerWithLostCommits(); out != nil {
		p.Unmet(p.chooseState(out, by))
		return
	}
	if len(list) == 0 || cluster.AllowsRecovery(p.Cluster.Declared, schema.AllowRestore) && list[0].Host.SwarmDir.Raft.Damage != nil && p.backupBeyond(list[0].Host.SwarmDir.Raft) != nil {
		if !p.closedLog() && !p.managedElsewhere() {
			p.restoring.rungRestore()
		}
		return
	}
	p.forcing.rungForce(list)
}

// FinishStart plans the rest of a recovery that starts or unlocks the managers: the stopped workers start too, and
// the run waits for the services.
func (p *Planner) FinishStart() {
	if r := p.Plan.Recovery; r == nil || r.Rung != document.RungStart || p.Sim.Margin().Spare < 0 {
		return
	}
	var store *state.Store
	if n := p.Cluster.RaftLogs.FurthestManager(); n != nil {
		store = n.Host.SwarmDir.Store
	}
	through := p.checkedFrom()
	for _, n := range p.Cluster.Membership.Workers() {
		switch {
		case !n.Declared.Connection.None && (n.State.State == cluster.NodeUnknown || n.State.State == cluster.NodeDamaged):
			p.Hazard(diag.ServiceWontRun, 0, n.Declared.Name, "%s is not started, so services that need it or its data may not run: %s", n.Declared.Name, n.State.Reason)
		case isStoppedWorker(n) && isListed(store, n.NodeID()):
			p.bringIn(n)
		}
	}
	p.restores.AfterStart(through, store)
}

// RestoreAsked plans the restore that the operator asks for, which goes back in
// time where the swarm is well.
func (p *Planner) RestoreAsked() {
	if p.IsBusy() {
		return
	}
	goal := cluster.RestoreGoal(p.In.Restore)
	if id, name := halfMade(p.Cluster); id != "" {
		onto := "NODE"
		if p.In.Onto != "" && p.In.Onto != name {
			onto = p.In.Onto
		}
		p.Unmet(cluster.Unmet{Code: diag.LeftoverStuck, About: goal, Node: name,
			Reason: fmt.Sprintf("Recovery %s was interrupted after it had replaced a manager's state, and %s waits for it. It must be finished before another one can start.", id, name),
			Remedy: fmt.Sprintf("Finish it first: requeen apply, without -restore. Then plan this restore again. If Docker does not start on %[1]s any more, switch %[1]s off instead, and restore on another manager: %[2]s", name, p.finder.Command(p.In.Restore, onto))})
		return
	}
	if p.unplaced(goal) {
		return
	}
	if p.In.Restore == "latest" && p.finder.RefusesClock(goal) {
		return
	}
	c, why := p.finder.AskedBackup()
	if c == nil {
		p.Unmet(p.finder.NoBackup(goal, why))
		return
	}
	if p.finder.RefusesPartial(goal, c.Backup, nil) {
		return
	}
	c = p.restores.WithNewer(c)
	target := p.restoring.restorable(c, "You asked to restore backup "+c.Backup.ID)
	if target == nil {
		return
	}
	for _, v := range p.Cluster.Quorum.Voters {
		if v.Up && (v.Node == nil || v.Node != target && !v.Node.Fenceable()) {
			p.Unmet(cluster.Unmet{Code: diag.UndeclaredManager, About: goal,
				Reason: fmt.Sprintf("Manager %s is up, and requeen can't stop it. After the restore there would be two swarms with the same ID.", v.Label()),
				Remedy: "Declare it with a connection, or demote and remove it. Then plan again."})
			return
		}
	}
	p.Sim.GivenUp = true
	p.restoring.restoreSteps(c, target)
}

// ReportSwarmMadeAnew says so where the swarm that answers was begun after a backup of it was taken. So does a
// manager start that has lost its raft log and kept its certificates: with the same ID, and empty.
func (p *Planner) ReportSwarmMadeAnew() {
	if !p.Cluster.Quorum.IsSwarmUsable() {
		return
	}
	s := p.Cluster.Observed.Swarm
	c := p.finder.NewestUsable(func(b *state.Backup) bool { return b.Epoch == s.Epoch || s.Epoch == "" })
	if c == nil || !s.CreatedAt.After(c.Backup.TakenAt.Add(cluster.MaxSkew)) {
		return
	}
	p.Unmet(cluster.Unmet{Code: diag.NotHealthy, About: cluster.Goal{Value: "the swarm holds what it held before"},
		Reason: fmt.Sprintf("The swarm has the same ID as in backup %s, but it is a new one%s. That happens when a manager starts without its raft log.", c.Backup.ID, cluster.BegunWords(p.Cluster.Observed)),
		Remedy: "To restore the old swarm and keep the current application data: requeen plan -only=swarm -restore=latest. To keep the new swarm instead, deploy everything again, then type: requeen apply -backup, and requeen plan -only=swarm -restore=ID with the ID of that new backup."})
}

// StartAwayNodes plans that declared nodes which the swarm lists, and which take no part in
// it, take part again: stopped engines are started, engines that forgot their swarm are
// restarted, managers that wait for their key are unlocked. It comes before backups and
// before the shape, since every manager more is one that may fail meanwhile. What a cut
// run has stopped, and what a recovery holds, has steps of its own; an engine whose unit
// is masked is not known to be stopped, and so stays as it is.
func (p *Planner) StartAwayNodes() {
	if !p.Cluster.Quorum.IsSwarmUsable() || p.Sim.Margin().Spare < 0 || p.IsBusy() || p.Plan.Recovery != nil || p.In.Restore != "" {
		return
	}
	planned := map[string]bool{}
	for _, s := range p.Plan.Steps {
		planned[s.Node] = planned[s.Node] || s.Kind.StartsEngine()
	}
	for _, list := range [][]*cluster.Node{p.Cluster.Membership.Managers(), p.Cluster.Membership.Workers()} {
		for _, n := range list {
			if p.WantsNode(n.Declared.Name) && !planned[n.Declared.Name] && cluster.IsUnexpectedlyInactive(p.Cluster.Declared, n) {
				p.bringIn(n)
			}
		}
	}
}

// PlanChecks plans the commands of recovery.verify, each a step of its own, so that a
// run that one of them ended goes on with it. They come after everything that the
// recovery changes, which is what they judge, and before the fresh backup: no
// manager is stopped again in a swarm that does not serve.
func (p *Planner) PlanChecks() {
	from := p.checkedFrom()
	if from == nil || p.Sim.Margin().Spare < 0 { // who comes back then is yet to join: that plan has them
		return
	}
	for _, command := range cluster.RecoveryRules(p.Cluster.Declared).Verify {
		s := p.step(from, document.Check, document.Safe, checkTimeout, "Runs your check on the machine that runs requeen. The recovery is done only if it succeeds: `%s`", command)
		s.Command = command
	}
}

// IsRefused reports whether the swarm needs a recovery, and the plan has said why it has none.
func (p *Planner) IsRefused() bool { return p.judged && p.Plan.Recovery == nil }

// RejoinNodes brings declared nodes back into a swarm that answers.
func (p *Planner) RejoinNodes() { p.growing.grow() }

// BringsLeader reports whether the steps so far bring the swarm back.
func (p *Planner) BringsLeader() bool { return p.Mended() || p.Plan.Recovery != nil }

// ReportNoLeader says that the swarm is in trouble, unless the plan fixes that or the ladder has said why not.
func (p *Planner) ReportNoLeader() {
	if p.Cluster.Quorum.IsSwarmUsable() || p.BringsLeader() || p.judged {
		return
	}
	p.Unmet(cluster.Unmet{Code: diag.NotHealthy, About: p.GoalLeader(), Because: cluster.Cause{Of: cluster.ConditionReason}, Remedy: p.Cluster.Quorum.ManualRemedy(),
		Reason: fmt.Sprintf("The cluster is %s: %s", p.Cluster.Quorum.Condition.Name, words.Sentence(p.Cluster.Quorum.Condition.Reason))})
}
