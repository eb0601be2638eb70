package recovery

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/newhost"
	"github.com/requeen/requeen/schema"
)

// rungForce makes a new cluster out of the best survivor.
func (p *forceNewClusterStrategy) rungForce(list []*cluster.Node) {
	best := list[0]
	if p.heldSurvivor(best) {
		return
	}
	if !cluster.AllowsRecovery(p.Cluster.Declared, schema.AllowForceNewCluster) && !p.Cluster.Recoveries.HasSwappedDirectory(best) {
		p.reportStrategyNotAllowed(schema.AllowForceNewCluster, fmt.Sprintf("The quorum can't come back (%s). A new cluster could be made from the state of %s", p.gone(), best.Declared.Name))
		return
	}
	if best.Host.SwarmDir.Locked && !cluster.IsUnlockKeyKnown(p.Cluster.Declared, p.Cluster.Observed) {
		p.AddUnmetGoal(*p.hosts.UnmetForMissingUnlockKey(p.LeaderGoal(), best))
		return
	}
	if u := p.notReadyToForce(best); u != nil {
		p.AddUnmetGoal(*u)
		return
	}
	log := best.Host.SwarmDir.Raft
	r := p.createRecoveryInPlan(document.RungForce, best.Declared.Name)
	// A prepared directory, which a cut run has put in place, is of an auto-locked swarm and
	// not sealed: forced without auto-lock, the swarm would lose it. One is sealed still from which
	// auto-lock was taken in the last moment.
	r.ParentEpoch, r.UpToDamage = log.Epoch, log.Damage != nil
	r.Autolock = log.Autolock || best.Host.SwarmDir.Locked && !log.Unlocks
	if log.Epoch == r.ID { // prepared already, by the run that was cut
		r.ParentEpoch = log.ParentEpoch
	}
	p.takeover.setClusterAddresses(r, best)
	p.compared(list)
	p.takeover.evidence(r, log.RaftID)
	r.Unfenced = p.takeover.unfenced(best, log.Members)
	if !p.In.NoLock && p.In.Config.Capabilities().StoresBackups {
		r.Repository = p.safetyRepository()
	}
	r.Expires = p.Plan.PlannedAt.Add(document.Expiry)
	p.takeover = &clusterReplacement{strategyBase: p.strategyBase, newLeader: best, managersWithUsableLogs: list, newSwarmState: best.Host.SwarmDir.Store}
	if phase := best.Phase(r.ID); phase == state.RecoverySwapped || phase == state.RecoveryLifted {
		p.takeover.stateThatMayOmitWorkers = p.takeover.newSwarmState
		runPhases(p.phasesAfterStateSwap())
	} else {
		runPhases(p.phases())
	}
	p.containers.running(p.takeover.newSwarmState, nil)
	p.reportWaitingServices()
}

// reportWaitingServices names the services that an interrupted restore keeps stopped. Only a plan that sees the swarm
// can continue that restore.
func (p *forceNewClusterStrategy) reportWaitingServices() {
	if p.takeover.newSwarmState == nil {
		return
	}
	for _, s := range p.takeover.newSwarmState.Services {
		if s.AwaitsRestore {
			p.Plan.Troubles = append(p.Plan.Troubles, document.Trouble{Name: s.Name, State: string(health.Stopped),
				Code: diag.ServicesDown, Fails: true, Text: "is down: it waits for a restore that is not finished.",
				Remedy: "After this plan, to continue the restore: requeen apply"})
		}
	}
}

func (p *forceNewClusterStrategy) holdSurvivor() {
	best := p.takeover.newLeader
	s := p.addRecoveryStep(best, document.Hold, document.Interrupts, stopOrFenceEngineTimeout, "The quorum can't come back (%s). %s has the newest state that is left (%s). Stops its engine until the new cluster is made",
		p.gone(), best.Declared.Name, position(best.Host.SwarmDir.Raft))
	p.hosts.WarnOfStoppingSurvivorContainers(s.ID, best)
}

func (p *forceNewClusterStrategy) saveSurvivor() {
	p.takeover.planCopyOfOldManagerState(p.takeover.newLeader)
}

func (p *forceNewClusterStrategy) prepareFromSurvivor() {
	best := p.takeover.newLeader
	p.addRecoveryStep(best, document.Prepare, document.Safe, prepareSwarmStateTimeout, "Builds a new swarm state with %s as the only manager, at %s. The current state is not touched yet%s",
		best.Declared.Name, p.Plan.Recovery.Address, p.prepareWords(best))
}

// startAndInit makes the cluster of a recovery that was interrupted after the prepared directory had taken its place.
func (p *forceNewClusterStrategy) startAndInit() {
	id, target := p.Plan.Recovery.ID, p.takeover.newLeader
	if target.Phase(id) == state.RecoverySwapped || target.State.State == cluster.NodeStopped {
		p.addRecoveryStep(target, document.Start, document.Safe, hosts.StartDockerTimeout, "Continues recovery %s, which was interrupted. Starts %s's engine on its new swarm state", id, target.Declared.Name)
	}
	s := p.addRecoveryStep(target, document.Init, document.Destructive, initTimeout, "%s", p.takeover.describeClusterInit(target))
	p.AddHazard(diag.StateReplaced, s.ID, target.Declared.Name,
		"Recovery %s was interrupted on %s. This plan makes its new cluster now", id, target.Declared.Name)
	p.takeover.unfencedHazards(s.ID)
}

// endSwap ends the exchange of two directories in which a recovery was cut, and tells whether there is one.
// Until then it can't be seen what the manager holds, so that the next plan goes on.
func (p *forceNewClusterStrategy) endSwap() bool {
	for _, n := range p.Cluster.Membership.Managers() {
		if n.Doubt != nil || !n.CutInSwap() || !p.Cluster.Recoveries.Interrupted()[n.FencedBy()] {
			continue
		}
		r, name := p.createRecoveryInPlan(document.RungForce, n.Declared.Name), n.Declared.Name
		p.takeover.setClusterAddresses(r, n)
		r.Expires = p.Plan.PlannedAt.Add(document.Expiry)
		s := p.addRecoveryStep(n, document.Restore, document.Destructive, swapSwarmDirTimeout, "Recovery %s was interrupted while it put the new swarm state in place on %s. Finishes that now. The old state is moved aside, not deleted", r.ID, name)
		p.AddHazard(diag.StateReplaced, s.ID, name, "Recovery %s was interrupted on %s. "+
			"This plan now puts its new swarm state in place", r.ID, name)
		p.AddUnmetGoal(cluster.Unmet{Code: diag.NotHealthy, About: p.LeaderGoal(), Node: name,
			Reason: fmt.Sprintf("The state of %s can be read only after this plan has put it in place.", name),
			Remedy: "Apply this plan, then plan again. The next plan makes the new cluster."})
		return true
	}
	return false
}

// safetyRepository is where the survivor's copy goes: the first usable one that a
// backup block names, rather one for which it can be signed; empty where there is none, and then the set-aside is the
// only copy.
func (p *forceNewClusterStrategy) safetyRepository() string {
	first := ""
	for _, r := range p.Cluster.History.UsedRepositories() {
		if p.SigningProblem(r.Name) == "" {
			return r.Name
		}
		first = cmp.Or(first, r.Name)
	}
	return first
}

// prepareWords say what else is done to a survivor's state, as a further sentence; "" where nothing is.
func (p *forceNewClusterStrategy) prepareWords(n *cluster.Node) string {
	log, parts := n.Host.SwarmDir.Raft, []string{}
	if log.Index > log.Commit {
		parts = append(parts, "keeps the last "+words.Count(int(log.Index-log.Commit), "change", "changes")+
			", even if not marked as committed")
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
		parts = append(parts, "replaces the lost node certificate")
	case !d.HasRootCA:
		parts = append(parts, "takes the lost root CA certificate from the log")
	}
	if e := n.Host.SwarmDir.CertificateExpiry; !e.IsZero() && e.Before(p.In.Now) {
		parts = append(parts, "renews its expired certificate")
	} else if cluster.IsCertificateInvalid(p.Cluster.Observed, n, 0) {
		parts = append(parts, "renews its certificate, which "+cluster.DescribeCertificateFault(p.Cluster.Observed, n))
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
func (p *forceNewClusterStrategy) heldSurvivor(n *cluster.Node) bool {
	id := n.FencedBy()
	if id == "" || p.Cluster.Recoveries.Interrupted()[id] && (n.Phase(id) != state.RecoveryFenced || p.Cluster.Recoveries.HasEvidenceOfInterruption(id)) {
		return false
	}
	remedy := fmt.Sprintf("Let its engine start again, then plan again. On %s: rm %s", n.Declared.Name,
		words.Arguments(n.Host.Service.Holds))
	if first := p.remedyToRuleOutNewerCluster(n); first != "" {
		remedy = words.Capital(first) + ". Then plan again."
	}
	p.reportManagerStaysBlocked(n, fmt.Sprintf("%s has the newest state that is left, but the interrupted recovery %s keeps its engine from starting.", n.Declared.Name, id), remedy)
	return true
}

// restoreApplications brings the applications back after a new cluster was made of a survivor.
func (p *forceNewClusterStrategy) restoreApplications() {
	survivor := p.takeover.newLeader
	if c := p.finder.CompletedUsableCopy(p.finder.NewestUsable(p.finder.IsFullApplicationBackup)); c != nil {
		p.restores.PlanAfterForceNewCluster(c, survivor, p.takeover.joinWorkersAndReplaceLostNodes(c.Backup, survivor.Host.SwarmDir.Store))
	} else if store := survivor.Host.SwarmDir.Store; store != nil && len(store.Applications) > 0 {
		p.restores.AwaitServicesWithoutBackup(survivor, p.takeover.recoveredSwarm(&state.Backup{}, store))
	}
}

// compared puts the survivors into the plan with what choosing each would lose.
func (p *forceNewClusterStrategy) compared(list []*cluster.Node) {
	best := list[0].Host.SwarmDir.Raft
	for i, n := range list {
		r := n.Host.SwarmDir.Raft
		s := document.Survivor{Node: n.Declared.Name, NodeID: n.NodeID(), Epoch: r.Epoch, Term: r.Term, Index: r.Index, Commit: r.Commit, Chosen: i == 0}
		switch {
		case i == 0:
		case r.Index < best.Index:
			s.Loses = fmt.Sprintf("entries %d to %d, which %s has", r.Index+1, best.Index, list[0].Declared.Name)
		case r.Term < best.Term:
			s.Loses = fmt.Sprintf("the changes of term %d, which %s has", best.Term, list[0].Declared.Name)
		default:
			s.Loses = "nothing"
		}
		p.Plan.Recovery.Survivors = append(p.Plan.Recovery.Survivors, s)
	}
}

// notReadyToForce says what has to be mended on the survivor's host before its engine is
// stopped, nil where nothing has (safety rule 25): what shows only then costs the
// containers that run there.
func (p *forceNewClusterStrategy) notReadyToForce(n *cluster.Node) *cluster.Unmet {
	if u := cantStart(p.Draft, n, diag.NotHealthy, p.LeaderGoal(), cluster.CausedBySwarmDirectory); u != nil && !p.Cluster.Recoveries.HasSwappedDirectory(n) {
		return u
	}
	looks := []func(*cluster.Voter) cluster.Obstacle{hosts.ClockSkewObstacle, hosts.LiveRestoreObstacle}
	if d := n.Host.SwarmDir; d.FreeBytes > 0 || d.TotalBytes > 0 {
		looks = append(looks, hosts.FreeSpaceObstacle)
	}
	if _, known := n.Host.SwarmDir.RootRoom(); known {
		looks = append(looks, func(v *cluster.Voter) cluster.Obstacle { return v.Node.LacksRootRoom() })
	}
	for _, look := range looks {
		if o := look(&cluster.Voter{Node: n}); o.Code != "" && !p.Cluster.Recoveries.HasSwappedDirectory(n) {
			return &cluster.Unmet{Code: o.Code, About: p.LeaderGoal(), Node: n.Declared.Name, Remedy: remedyThere(o.Code),
				Reason: words.Sentence(fmt.Sprintf("The quorum can't come back (%s). A new cluster could be made from the state of %s, but that host %s. Its engine is not stopped until this is fixed", p.gone(), n.Declared.Name, o.Text))}
		}
	}
	declaredCluster := p.Cluster.Declared.Cluster
	if m := cmp.Or(
		newhost.CheckHostHasClusterAddresses(declaredCluster, &n.Host, state.RoleManager),
		newhost.CheckInitAddressIsUnambiguous(declaredCluster, &n.Host),
	); m != nil {
		return &cluster.Unmet{Code: diag.HostUnfit, About: p.LeaderGoal(), Node: n.Declared.Name, Reason: m.Reason, Remedy: m.Remedy}
	}
	return p.withoutCertificate(n)
}

// withoutCertificate says so where a survivor has lost its node certificate and requeen can't issue
// another one, nil where it can: the CA is in the log.
func (p *forceNewClusterStrategy) withoutCertificate(n *cluster.Node) *cluster.Unmet {
	log, why := n.Host.SwarmDir.Raft, ""
	switch {
	case n.Host.SwarmDir.NodeID != "":
		return nil
	case log.ExternalCA:
		why = "the swarm uses an external CA, and only that CA can issue a new one"
	case log.RootRotating:
		why = "the swarm's CA was being replaced, so a new certificate may not be trusted"
	default:
		return nil
	}
	return &cluster.Unmet{Code: diag.NotHealthy, About: p.LeaderGoal(), Node: n.Declared.Name,
		Reason: fmt.Sprintf("%s has the swarm's state, but has lost its node certificate: %s.", n.Declared.Name, why),
		Remedy: "If you have a copy of certificates/swarm-node.crt, put it back in " + n.Host.SwarmDir.Path + " on that host, then plan again. Otherwise restore a backup, which moves that state aside: " + p.commandToRestoreNewestState()}
}
