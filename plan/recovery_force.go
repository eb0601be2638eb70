package plan

import (
	"cmp"
	"fmt"
	"net"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// rungForce makes a new cluster out of the best survivor.
func (p *recovering) rungForce(list []*cluster.Node) {
	best := list[0]
	if p.heldSurvivor(best) {
		return
	}
	if !p.cluster.Allowed(schema.AllowForceNewCluster) && !p.cluster.Swapped(best) {
		p.forbidden(schema.AllowForceNewCluster, fmt.Sprintf("The quorum can't come back (%s). A new cluster could be made from the state of %s", p.gone(), best.Declared.Name))
		return
	}
	if best.Host.SwarmDir.Locked && !p.cluster.KeyKnown() {
		p.unmet(*p.noKey(p.goalLeader(), best))
		return
	}
	if u := p.notReadyToForce(best); u != nil {
		p.unmet(*u)
		return
	}
	log := best.Host.SwarmDir.Raft
	r := p.begin(RungForce, best.Declared.Name)
	// A prepared directory, which a cut run has put in place, is of an auto-locked swarm and
	// not sealed: forced without auto-lock, the swarm would lose it. One is sealed still from which
	// auto-lock was taken in the last moment.
	r.ParentEpoch, r.UpToDamage = log.Epoch, log.Damage != nil
	r.Autolock = log.Autolock || best.Host.SwarmDir.Locked && !log.Unlocks
	if log.Epoch == r.ID { // prepared already, by the run that was cut
		r.ParentEpoch = log.ParentEpoch
	}
	p.declaredAddresses(r, best)
	p.compared(list)
	p.evidence(r, log.RaftID)
	r.Unfenced = p.unfenced(best, log.Members)
	if !p.in.NoLock {
		r.Repository = p.safetyRepository()
	}
	r.Expires = p.plan.PlannedAt.Add(document.Expiry)
	defer p.running(best.Host.SwarmDir.Store, nil)
	p.retain(best.Host.SwarmDir.Store, nil)
	if p.goOn(best, list) {
		return
	}
	s := p.step(best, Hold, Interrupts, holdTimeout, "The quorum can't come back (%s). %s has the newest state that is left (%s). Stops its engine until the new cluster is made",
		p.gone(), best.Declared.Name, position(log))
	p.othersEnd(s.ID, best)
	p.saveStep(best)
	p.step(best, Prepare, Safe, prepareTimeout, "Builds a new swarm state with %s as the only manager, at %s. The current state is not touched yet%s",
		best.Declared.Name, r.Address, p.prepareWords(best))
	p.takeOver(best, list)
	p.forceApplications(best)
}

// saveStep stores what a held host holds, where a repository can be used. Where
// none can, the set-aside on the host is the only copy, and the run has no lock
// that others see.
func (p *recovering) saveStep(n *cluster.Node) {
	r := p.plan.Recovery
	if p.in.AsOf != "" {
		p.hazard(diag.NoSharedLock, 0, n.Declared.Name, "The repositories are only read (-as-of), so no safety copy is stored. The only copy of %s's old state stays on it, moved aside", n.Declared.Name)
		return
	}
	if p.in.NoLock {
		p.hazard(diag.NoSharedLock, 0, n.Declared.Name, "No repository is locked (-lock=false), so no safety copy is stored. The only copy of %s's old state stays on it, moved aside, and only the locks on the hosts keep a second run out", n.Declared.Name)
		return
	}
	if r.Repository == "" {
		if len(p.cluster.Declared.Repositories) > 0 {
			p.hazard(diag.NoSharedLock, 0, n.Declared.Name, "No repository can be used now, so no safety copy is stored. The only copy of %s's old state stays on it, moved aside, and only the locks on the hosts keep a second run out", n.Declared.Name)
		}
		return
	}
	if why := p.cannotSign(r.Repository); why != "" {
		p.saveUnsigned(n, why)
		return
	}
	s := p.step(n, Save, Safe, saveTimeout, "Stores a safety copy of %s's state in %q before anything is changed", n.Declared.Name, r.Repository)
	s.Repository = r.Repository
}

// goOn plans what is left of a recovery that was cut after the prepared directory
// had taken its place.
func (p *recovering) goOn(target *cluster.Node, list []*cluster.Node) bool {
	id := p.plan.Recovery.ID
	phase := target.Phase(id)
	if phase != state.RecoverySwapped && phase != state.RecoveryLifted {
		return false
	}
	fenced := p.fence(target)
	if phase == state.RecoverySwapped || target.State.State == NodeStopped {
		p.step(target, Start, Safe, startTimeout, "Continues recovery %s, which was interrupted. Starts %s's engine on its new swarm state", id, target.Declared.Name)
	}
	s := p.step(target, Init, Destructive, initTimeout, "%s", p.initWords(target))
	p.hazard(diag.StateReplaced, s.ID, target.Declared.Name, "Recovery %s was interrupted on %s. This plan makes its new cluster now", id, target.Declared.Name)
	p.unfencedHazards(s.ID)
	p.comeBack(target, fenced, list)
	return true
}

// endSwap ends the exchange of two directories in which a recovery was cut, and tells whether there is one.
// Until then it can't be seen what the manager holds, so that the next plan goes on.
func (p *recovering) endSwap() bool {
	for _, n := range p.cluster.Managers() {
		if n.Doubt != nil || !n.CutInSwap() || !p.cluster.Cut()[n.FencedBy()] {
			continue
		}
		r, name := p.begin(RungForce, n.Declared.Name), n.Declared.Name
		p.declaredAddresses(r, n)
		r.Expires = p.plan.PlannedAt.Add(document.Expiry)
		s := p.step(n, Restore, Destructive, restoreTimeout, "Recovery %s was interrupted while it put the new swarm state in place on %s. Finishes that now. The old state is moved aside, not deleted", r.ID, name)
		p.hazard(diag.StateReplaced, s.ID, name, "Recovery %s was interrupted on %s. This plan puts its new swarm state in place there now", r.ID, name)
		p.unmet(Unmet{Code: diag.NotHealthy, About: p.goalLeader(), Node: name,
			Reason: fmt.Sprintf("The state of %s can be read only after this plan has put it in place.", name),
			Remedy: "Apply this plan, then plan again. The next plan makes the new cluster."})
		return true
	}
	return false
}

// declaredAddresses are those with which the new cluster is made.
func (p *recovering) declaredAddresses(r *Recovery, n *cluster.Node) {
	r.Address = net.JoinHostPort(n.Declared.Address, "2377")
	r.ListenAddr = cmp.Or(p.cluster.Declared.Cluster.ListenAddr, cmp.Or(n.Host.SwarmDir.ListenAddr, cluster.DefaultListen))
	r.DataPathAddr = cmp.Or(p.cluster.Declared.Cluster.DataPathAddr, n.Host.SwarmDir.DataPathAddr)
	if _, port, err := net.SplitHostPort(r.ListenAddr); err == nil {
		r.Address = net.JoinHostPort(n.Declared.Address, port)
	}
}

// safetyRepository is where the survivor's copy goes: the first usable one that a
// backup block names, rather one for which it can be signed; empty where there is none, and then the set-aside is the
// only copy.
func (p *recovering) safetyRepository() string {
	first := ""
	for _, r := range p.cluster.UsedRepositories() {
		if p.cannotSign(r.Name) == "" {
			return r.Name
		}
		first = cmp.Or(first, r.Name)
	}
	return first
}

// prepareWords say what else is done to a survivor's state, as a further sentence; "" where nothing is.
func (p *recovering) prepareWords(n *cluster.Node) string {
	log, parts := n.Host.SwarmDir.Raft, []string{}
	if log.Index > log.Commit {
		parts = append(parts, "keeps the last "+words.Count(int(log.Index-log.Commit), "change", "changes")+", though not marked as committed")
	}
	if log.Damage != nil {
		parts = append(parts, "leaves out what comes after the damage in its log")
	}
	if n.Host.SwarmDir.Locked {
		parts = append(parts, "leaves the node key unencrypted until the new cluster runs")
	}
	if old := state.HostOf(memberAddress(log)); old != "" && !cluster.SameHost(old, n.Declared.Address) {
		parts = append(parts, fmt.Sprintf("changes the address from %s to %s", old, n.Declared.Address))
	}
	switch d := n.Host.SwarmDir; {
	case d.NodeID == "":
		parts = append(parts, "issues a new node certificate for the one that is lost")
	case !d.HasRootCA:
		parts = append(parts, "takes the lost root CA certificate from the log")
	}
	if e := n.Host.SwarmDir.CertificateExpiry; !e.IsZero() && e.Before(p.in.Now) {
		parts = append(parts, "renews its expired certificate")
	} else if p.cluster.Expired(n, 0) {
		parts = append(parts, "renews its certificate, which "+p.cluster.CertificateFault(n))
	}
	if len(parts) == 0 {
		return ""
	}
	return ". Also " + strings.Join(parts, "; ")
}

// memberAddress is the node's own address in the membership.
func memberAddress(r *state.RaftReport) string {
	for _, m := range r.Members {
		if m.RaftID == r.RaftID {
			return m.Addr
		}
	}
	return ""
}

func position(r *state.RaftReport) string {
	return fmt.Sprintf("log term %d, index %d", r.Term, r.Index)
}

// recoveryHazards tells what approving the swap means.
func (p *recovering) recoveryHazards(step int, target *cluster.Node, survivors []*cluster.Node) {
	r := p.plan.Recovery
	if r.Rung == RungForce {
		unread, read, enough := p.unreadLogs(survivors)
		whole := ""
		if log := target.Host.SwarmDir.Raft; enough && cluster.Missing(target) != "" && log.Damage == nil && p.backupBeyond(log) == nil {
			whole = fmt.Sprintf(". Its swarm directory lacks %s, but the log makes up for that: nothing is lost", cluster.Missing(target))
		}
		p.hazard(diag.StateReplaced, step, target.Declared.Name, "The new cluster is made from the state of %s alone. %s%s", target.Declared.Name, p.comparison(), whole)
		if !enough {
			p.hazard(diag.WritesMayBeLost, step, target.Declared.Name, "Recent changes may be lost. Only %d of %d managers' logs could be read, too few to be sure that %s has everything. Not read: %s",
				read, p.cluster.Members(), target.Declared.Name, words.List(unread))
		}
		p.behindBackup(step, target)
	}
	p.unfencedHazards(step)
}

func (p *recovering) comparison() string {
	var parts []string
	for _, s := range p.plan.Recovery.Survivors {
		text := fmt.Sprintf("%s: log term %d, index %d", s.Node, s.Term, s.Index)
		if !s.Chosen {
			text += fmt.Sprintf("; using it instead would lose %s", s.Loses)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ". ")
}

// behindBackup tells of a backup of the same epoch that reaches further.
func (p *recovering) behindBackup(step int, target *cluster.Node) {
	log := target.Host.SwarmDir.Raft
	if c := p.backupBeyond(log); c != nil {
		b := c.Backup
		p.hazard(diag.SurvivorBehind, step, target.Declared.Name, "Backup %s in repository %q is newer (log term %d, index %d) than the state of %s (term %d, index %d)",
			b.ID, c.Repository, b.Raft.Term, b.Raft.Index, target.Declared.Name, log.Term, log.Index)
		return
	}
	p.damagedHazard(step, target)
}

// backupBeyond is a backup of a log's epoch that reaches further than the log, nil where
// there is none.
func (p *recovering) backupBeyond(log *state.RaftReport) *lineage.Candidate {
	for _, r := range p.cluster.Observed.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			if lineage.Fault(b, p.in.Now) != "" || b.Opening != nil && b.Opening.Damaged || b.SwarmID != p.cluster.Identity.ID || b.Epoch != log.Epoch {
				continue
			}
			// A swarm that was rolled back has gone on in a new term, and lacks what was committed before.
			if b.Raft.Term > log.Term || b.Raft.Term == log.Term && b.Raft.Index > log.Index || b.Raft.Commit > log.Index {
				return &lineage.Candidate{Backup: b, Repository: r.Name}
			}
		}
	}
	return nil
}

// damagedHazard tells what is lost where the new cluster is made of a damaged log.
func (p *recovering) damagedHazard(step int, target *cluster.Node) {
	log := target.Host.SwarmDir.Raft
	if log.Damage == nil {
		return
	}
	lost := "Later changes are lost"
	if log.Damage.Committed > log.Index {
		lost = fmt.Sprintf("The entries after that, up to %d, were committed and are lost", log.Damage.Committed)
	}
	p.hazard(diag.WritesMayBeLost, step, target.Declared.Name, "%s's raft log is damaged and can be read only up to entry %d. %s. No backup is newer", target.Declared.Name, log.Index, lost)
}
