package plan

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/newhost"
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

// heldSurvivor tells whether the manager with the newest state is held by a former recovery that has made its cluster,
// or may have made it out of sight: no later one can do anything there, and to go on with that one could make a second
// cluster of its epoch.
func (p *recovering) heldSurvivor(n *cluster.Node) bool {
	id := n.FencedBy()
	if id == "" || p.cluster.Cut()[id] && (n.Phase(id) != state.RecoveryFenced || p.cluster.SeenCut(id)) {
		return false
	}
	remedy := fmt.Sprintf("Let its engine start again, then plan again. On %s: rm %s", n.Declared.Name, strings.Join(n.Host.Service.Holds, " "))
	if first := p.ruleOutNewer(n); first != "" {
		remedy = words.Capital(first) + ". Then plan again."
	}
	p.stays(n, fmt.Sprintf("%s has the newest state that is left, but the interrupted recovery %s keeps its engine from starting.", n.Declared.Name, id), remedy)
	return true
}

// forceApplications brings the applications back after a new cluster was made of a survivor.
func (p *recovering) forceApplications(survivor *cluster.Node) {
	if c := p.restores.FirstCopy(p.restores.NewestUsable(p.restores.ProtectsApplications)); c != nil {
		p.restores.AfterForce(c, survivor, p.completeNodes(c.Backup, survivor.Host.SwarmDir.Store))
	} else if store := survivor.Host.SwarmDir.Store; store != nil && len(store.Applications) > 0 {
		p.restores.AwaitUnprotected(survivor, p.recoveredTarget(&state.Backup{}, store))
	}
}

// compared puts the survivors into the plan with what choosing each would lose.
func (p *recovering) compared(list []*cluster.Node) {
	best := list[0].Host.SwarmDir.Raft
	for i, n := range list {
		r := n.Host.SwarmDir.Raft
		s := Survivor{Node: n.Declared.Name, NodeID: n.NodeID(), Epoch: r.Epoch, Term: r.Term, Index: r.Index, Commit: r.Commit, Chosen: i == 0}
		switch {
		case i == 0:
		case r.Index < best.Index:
			s.Loses = fmt.Sprintf("entries %d to %d, which %s has", r.Index+1, best.Index, list[0].Declared.Name)
		case r.Term < best.Term:
			s.Loses = fmt.Sprintf("the changes of term %d, which %s has", best.Term, list[0].Declared.Name)
		default:
			s.Loses = "nothing"
		}
		p.plan.Recovery.Survivors = append(p.plan.Recovery.Survivors, s)
	}
}

// notReadyToForce says what has to be mended on the survivor's host before its engine is
// stopped, nil where nothing has (safety rule 25): what shows only then costs the
// containers that run there.
func (p *recovering) notReadyToForce(n *cluster.Node) *Unmet {
	if u := cantStart(n, diag.NotHealthy, p.goalLeader(), cluster.OfDirectory); u != nil && !p.cluster.Swapped(n) {
		return u
	}
	looks := []func(*planner, *cluster.Voter) cluster.Obstacle{noClock, noSwarmMode}
	if d := n.Host.SwarmDir; d.FreeBytes > 0 || d.TotalBytes > 0 {
		looks = append(looks, noRoom)
	}
	if _, known := n.Host.SwarmDir.RootRoom(); known {
		looks = append(looks, func(_ *planner, v *cluster.Voter) cluster.Obstacle { return v.Node.LacksRootRoom() })
	}
	for _, look := range looks {
		if o := look(p.planner, &cluster.Voter{Node: n}); o.Code != "" && !p.cluster.Swapped(n) {
			return &Unmet{Code: o.Code, About: p.goalLeader(), Node: n.Declared.Name, Remedy: remedyThere(o.Code),
				Reason: words.Sentence(fmt.Sprintf("The quorum can't come back (%s). A new cluster could be made from the state of %s, but that host %s. Its engine is not stopped until this is fixed", p.gone(), n.Declared.Name, o.Text))}
		}
	}
	if m := newhost.LackedAddress(p.cluster.Declared.Cluster, &n.Host); m != nil {
		return &Unmet{Code: diag.HostUnfit, About: p.goalLeader(), Node: n.Declared.Name, Reason: m.Reason, Remedy: m.Remedy}
	}
	return p.withoutCertificate(n)
}

// withoutCertificate says so where a survivor has lost its node certificate and requeen can't issue
// another one, nil where it can: the CA is in the log.
func (p *recovering) withoutCertificate(n *cluster.Node) *Unmet {
	log, why := n.Host.SwarmDir.Raft, ""
	switch {
	case n.Host.SwarmDir.NodeID != "":
		return nil
	case log.ExternalCA:
		why = "the swarm uses an external CA, and only that can issue a new one"
	case log.RootRotating:
		why = "the swarm's CA was being replaced, so a new certificate may not be trusted"
	default:
		return nil
	}
	return &Unmet{Code: diag.NotHealthy, About: p.goalLeader(), Node: n.Declared.Name,
		Reason: fmt.Sprintf("%s has the swarm's state, but has lost its node certificate: %s.", n.Declared.Name, why),
		Remedy: "If you have a copy of certificates/swarm-node.crt, put it back in " + n.Host.SwarmDir.Path + " there, then plan again. Otherwise restore a backup, which moves that state aside: " + p.restoreNewest()}
}
