package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/simulation"
)

// orNothing plans a restore that was asked for, and no step at all where it can't be planned: a
// backup of the state that somebody wants to leave would be the newest one afterwards.
func (p *planner) orNothing(needs []*cluster.Need, restore func()) bool {
	before := len(p.plan.Steps)
	if restore(); len(p.plan.Steps) > before {
		return true
	}
	p.plan.Steps, p.sim = p.plan.Steps[:0], simulation.Begin(p.cluster)
	for _, n := range needs {
		n.Met = false // by what a cut run had left
	}
	p.plan.Hazards = slices.DeleteFunc(p.plan.Hazards, func(h Hazard) bool { return h.Step > 0 })
	return false
}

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

// halfMade is a recovery that has replaced a swarm directory and is not at its end:
// its cluster is not made yet, or it still holds managers that are to join. The
// name is that of a manager that waits for it.
func halfMade(c *cluster.Cluster) (id, name string) {
	for _, n := range c.Managers() {
		if n.CutInSwap() {
			return n.FencedBy(), n.Declared.Name
		}
		if c.Swapped(n) && !n.Host.SwarmDir.HasStateFile && n.Host.SwarmDir.Presence == state.Present && cluster.Missing(n) == "" {
			return c.Unfinished(), n.Declared.Name
		}
		if held := n.FencedBy(); held != "" && held != c.Unfinished() && (c.Usable() || c.Furthest() != nil) {
			return held, n.Declared.Name // else no cluster is left that it could join
		}
	}
	return "", ""
}

// restoreCut says so where a recovery was cut once the raft state of managers was set aside, and
// no log is left in its place: which backup it was for, only the operator knows.
func (p *recovering) restoreCut() bool {
	id := p.cluster.Unfinished()
	for _, n := range p.cluster.Managers() {
		if id == "" || n.Phase(id) != state.RecoveryFenced || p.cluster.Furthest() != nil {
			continue
		}
		u := Unmet{Code: diag.LeftoverStuck, About: p.goalLeader(), Node: n.Declared.Name}
		if away := p.cluster.UnseenManagers(); len(away) > 0 {
			u.Reason = words.Sentence(fmt.Sprintf("Recovery %s has moved the swarm state of %s aside. Its new cluster may be running on %s, which can't be checked", id, n.Declared.Name, cluster.Names(away)))
			u.Remedy = fmt.Sprintf("Don't restore anything until you know. Make %s reachable, or name managers that are gone for good in recovery { assume_dead }. Then plan again.", cluster.Names(away))
		} else {
			u.Reason = fmt.Sprintf("Recovery %s was interrupted after it had moved the swarm state of %s aside, and before it had made a new cluster.", id, n.Declared.Name)
			u.Remedy = "The old state is still on the hosts: requeen status lists it. If you had used -restore, plan with the same -restore again to finish it. Otherwise: " + p.restoreNewest()
		}
		p.unmet(u)
		return true
	}
	return false
}

// restoreNewest is what to type for the newest state that a repository holds: the copy of a
// survivor that a cut recovery has stored, where that is newer than every backup.
func (p *recovering) restoreNewest() string {
	if c, _ := p.restores.NewestBackup(true); c != nil && c.Backup.Kind == state.KindSafety {
		return fmt.Sprintf("requeen plan -restore=%s (the state of %s at %s)", c.Backup.ID, c.Backup.Node, words.Time(c.Backup.TakenAt))
	}
	return "requeen plan -restore=latest"
}

// leftHazards tells of prepared directories that nothing will use, and of engines that may
// start again instead of what the plan does to them. While a lock is held a run may be about
// to use one.
func (p *planner) leftHazards() {
	if slices.ContainsFunc(p.cluster.Observed.Repositories, func(r state.Repository) bool { return r.Lock != nil }) {
		return
	}
	for _, l := range p.cluster.Left() {
		if l.Idle() && len(l.Staged) > 0 {
			p.hazard(diag.RecoveryLeft, 0, l.Staged[0], "Recovery %s was interrupted before it replaced anything. The state that it prepared, with all secrets unencrypted, is still on %s", l.ID, strings.Join(l.Staged, ", "))
		}
		if r := p.plan.Recovery; len(l.Held) > 0 && l.Ends() && (r == nil || r.MakesCluster()) {
			p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.RecoveryLeft, Node: l.Held[0], Remedy: "To give it up and let the engine start again: requeen abandon",
				Text: fmt.Sprintf("Recovery %s was interrupted before it replaced anything. It still keeps the engine of %s from starting.", l.ID, words.List(l.Held))})
		}
	}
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
