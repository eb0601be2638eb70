package plan

import (
	"fmt"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// restoreAsked plans the restore that the operator asks for, which goes back in
// time where the swarm is well.
func (p *recovering) restoreAsked() {
	if len(p.busy) > 0 {
		return
	}
	goal := cluster.RestoreGoal(p.in.Restore)
	if id, name := halfMade(p.cluster); id != "" {
		onto := "NODE"
		if p.in.Onto != "" && p.in.Onto != name {
			onto = p.in.Onto
		}
		p.unmet(Unmet{Code: diag.LeftoverStuck, About: goal, Node: name,
			Reason: fmt.Sprintf("Recovery %s was interrupted after it had replaced a manager's state, and %s waits for it. It must be finished before another one can start.", id, name),
			Remedy: fmt.Sprintf("Finish it first: requeen apply, without -restore. Then plan this restore again. If Docker does not start on %[1]s any more, switch %[1]s off instead, and restore on another manager: %[2]s", name, p.restores.Command(p.in.Restore, onto))})
		return
	}
	if p.unplaced(goal) {
		return
	}
	if p.in.Restore == "latest" && p.restores.RefusesClock(goal) {
		return
	}
	c, why := p.restores.AskedBackup()
	if c == nil {
		p.unmet(p.restores.NoBackup(goal, why))
		return
	}
	if p.restores.RefusesPartial(goal, c.Backup, nil) {
		return
	}
	c = p.restores.WithNewer(c)
	target := p.restorable(c, "You asked to restore backup "+c.Backup.ID)
	if target == nil {
		return
	}
	for _, v := range p.cluster.Voters {
		if v.Up && (v.Node == nil || v.Node != target && !v.Node.Fenceable()) {
			p.unmet(Unmet{Code: diag.UndeclaredManager, About: goal,
				Reason: fmt.Sprintf("Manager %s is up, and requeen can't stop it. After the restore there would be two swarms with the same ID.", v.Label()),
				Remedy: "Declare it with a connection, or demote and remove it. Then plan again."})
			return
		}
	}
	p.sim.GivenUp = true
	p.restoreSteps(c, target)
}

// madeAnew says so where the swarm that answers was begun after a backup of it was taken. So does a
// manager start that has lost its raft log and kept its certificates: with the same ID, and empty.
func (p *planner) madeAnew() {
	if !p.cluster.Usable() {
		return
	}
	s := p.cluster.Observed.Swarm
	c := p.restores.NewestUsable(func(b *state.Backup) bool { return b.Epoch == s.Epoch || s.Epoch == "" })
	if c == nil || !s.CreatedAt.After(c.Backup.TakenAt.Add(cluster.MaxSkew)) {
		return
	}
	p.unmet(Unmet{Code: diag.NotHealthy, About: cluster.Goal{Value: "the swarm holds what it held before"},
		Reason: fmt.Sprintf("The swarm has the same ID as in backup %s, but it is a new one%s. That happens when a manager starts without its raft log.", c.Backup.ID, cluster.BegunWords(p.cluster.Observed)),
		Remedy: "To restore the old swarm and keep the current application data: requeen plan -only=swarm -restore=latest. To keep the new swarm instead, deploy everything again, then type: requeen apply -backup, and requeen plan -only=swarm -restore=ID with the ID of that new backup."})
}

// checks plans the commands of recovery.verify, each a step of its own, so that a
// run that one of them ended goes on with it. They come after everything that the
// recovery changes, which is what they judge, and before the fresh backup: no
// manager is stopped again in a swarm that does not serve.
func (p *planner) checks() {
	from := p.checkedFrom()
	if from == nil || p.sim.Margin().Spare < 0 { // who comes back then is yet to join: that plan has them
		return
	}
	for _, command := range p.cluster.Rules().Verify {
		s := p.step(from, Check, Safe, checkTimeout, "Runs your check on the machine that runs requeen. The recovery is done only if it succeeds: `%s`", command)
		s.Command = command
	}
}

// isRecoveryRefused reports whether the swarm needs a recovery, and the plan has said why it has none.
func (p *planner) isRecoveryRefused() bool { return p.judged && p.plan.Recovery == nil }

// recover takes the lowest rung of the ladder that brings a swarm back that has
// no leader, and says why the lower ones do not.
func (p *recovering) recover() {
	if p.cluster.Usable() || p.mended() || len(p.busy) > 0 {
		return
	}
	before := len(p.plan.Unmet)
	defer func() { p.judged = len(p.plan.Unmet) > before }()
	if p.endSwap() {
		return
	}
	switch p.cluster.Condition.Name {
	case Foreign:
		if p.cluster.Identity.Problem == nil && p.cluster.Identity.Replaces == "" && p.cluster.Observed.Swarm == nil {
			p.rungStart() // the others may be a quorum; who is elsewhere could not be fenced
		}
		return
	case Forked, Split:
		return
	case Unknown:
		if !p.cluster.OnlyOutOfReach() {
			if !p.unplaced(p.goalLeader()) && !p.restoreCut() && (!p.cluster.LogsLost() || !p.closedLog()) {
				p.silent()
			}
			return
		}
	case AbsentAll:
		if len(p.cluster.InState(NodeDamaged)) > 0 && p.restoreCut() {
			return
		}
	}
	if p.rungStart() {
		return
	}
	if p.unplaced(p.goalLeader()) || !p.lostForGood() {
		return
	}
	list, one := p.ofNewestEpoch(p.cluster.Survivors())
	if !one {
		return
	}
	if out, by := p.cluster.LeftOut(); out != nil {
		p.unmet(p.chooseState(out, by))
		return
	}
	if len(list) == 0 || p.cluster.Allowed(schema.AllowRestore) && list[0].Host.SwarmDir.Raft.Damage != nil && p.backupBeyond(list[0].Host.SwarmDir.Raft) != nil {
		if !p.closedLog() && !p.managedElsewhere() {
			p.rungRestore()
		}
		return
	}
	p.rungForce(list)
}

// startAway plans that declared nodes which the swarm lists, and which take no part in
// it, take part again: stopped engines are started, engines that forgot their swarm are
// restarted, managers that wait for their key are unlocked. It comes before backups and
// before the shape, since every manager more is one that may fail meanwhile. What a cut
// run has stopped, and what a recovery holds, has steps of its own; an engine whose unit
// is masked is not known to be stopped, and so stays as it is.
func (p *planner) startAway() {
	if !p.cluster.Usable() || p.sim.Margin().Spare < 0 || len(p.busy) > 0 || p.plan.Recovery != nil || p.in.Restore != "" {
		return
	}
	planned := map[string]bool{}
	for _, s := range p.plan.Steps {
		planned[s.Node] = planned[s.Node] || s.Kind.StartsEngine()
	}
	for _, list := range [][]*cluster.Node{p.cluster.Managers(), p.cluster.Workers()} {
		for _, n := range list {
			if p.wantsNode(n.Declared.Name) && !planned[n.Declared.Name] && p.cluster.StaysAway(n) {
				p.bringIn(n)
			}
		}
	}
}
