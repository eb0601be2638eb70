package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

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

// checkedFrom is the manager that the commands are told of: the one out of which
// the cluster is made, else the last that comes back; nil where nothing does.
func (p *planner) checkedFrom() *cluster.Node {
	r := p.plan.Recovery
	if r == nil {
		return nil
	}
	var last *cluster.Node
	for _, s := range p.plan.Steps {
		n := p.cluster.Node(s.Node)
		if s.OfRecovery() && (last == nil || n.IsManager()) {
			last = n
		}
	}
	if last != nil && r.Node != "" {
		return p.cluster.Node(r.Node)
	}
	return last
}

// otherSwarmHazard reports a copy of the swarm on other hosts that has made a backup since the swarm's own last one.
func (p *planner) otherSwarmHazard() {
	if b := p.cluster.StoredByAnother(); b != nil && p.in.Restore == "" {
		p.hazard(diag.OtherSwarmStores, 0, "", "Another copy of this swarm has made backup %s on %s, as after a trial. It does not count for this one", b.ID, cmp.Or(b.Address, b.Node))
	}
}

// recoverySummary says out of what the swarm is brought back, and names the steps where these are few kinds.
func (p *planner) recoverySummary() string {
	r := p.plan.Recovery
	if r == nil {
		return ""
	}
	var parts []string
	steps := 0
	for _, s := range p.plan.Steps {
		if s.OfRecovery() || s.RestoresData() || s.BringsObjects() {
			steps++
		}
		word := verb(s) + " " + words.List(append([]string{s.Node}, s.With...))
		if s.OfRecovery() && (len(parts) == 0 || parts[len(parts)-1] != word) {
			parts = append(parts, word)
		}
	}
	list, in := strings.Join(parts, ", "), ", in "+words.Count(steps, "step", "steps")
	what := map[Rung]string{
		RungStart: "1 recovery, with the existing managers: " + list, RungForce: "1 recovery, from the state of " + r.Node + in,
		RungRestore: "1 recovery, from backup " + r.Backup + in, RungGrow: "nodes come back: " + list,
	}[r.Rung]
	m := p.plan.Steps[len(p.plan.Steps)-1].Margin
	return fmt.Sprintf("%s; then %d of %s, quorum %d", what, m.Up, words.Count(m.Managers, "manager", "managers"), m.Quorum)
}
