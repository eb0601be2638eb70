package recovery

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"sort"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// clusterReplacement plans the steps that replace the old cluster with a new one. The force and restore strategies share it, and
// set its fields before they run their phases.
type clusterReplacement struct {
	*strategyBase
	// newLeader is the manager that leads the new cluster.
	newLeader *cluster.Node
	// managersWithUsableLogs lists the managers with usable raft logs. The new cluster is created from the log of the first one.
	managersWithUsableLogs []*cluster.Node
	// newSwarmState is the swarm state of the new cluster, or nil if it could not be read.
	newSwarmState *state.Store
	// stateThatMayOmitWorkers is the swarm state of the new cluster if it may not list all current workers, and nil
	// otherwise.
	stateThatMayOmitWorkers *state.Store
	// servicesWithReplacedData lists the names of the services whose data the recovery replaces.
	servicesWithReplacedData []string
	// fencedManagers lists the managers that the plan stops, and whose old state it sets aside.
	fencedManagers []*cluster.Node
}

// warnSafetyCopyCannotBeSigned adds a warning that no safety copy of a manager's state is stored, because it can't be
// signed. An unsigned copy would not count as a backup, and a recovery must not wait for a key that may be lost. The
// directory that is set aside on the host is then the only copy.
func (p *clusterReplacement) warnSafetyCopyCannotBeSigned(n *cluster.Node, why string) {
	p.AddHazard(diag.NoSignKey, 0, n.Declared.Name,
		"No safety copy of %s's state is stored in repository %q, because it can't be signed: %s. "+
			"The only copy is set aside on %s",
		n.Declared.Name, p.Plan.Recovery.Repository, words.Clause(why), n.Declared.Name)
}

// workerReconnectTimeout is how long a recovery waits for workers to reconnect. The longest measured time was 13
// seconds.
const workerReconnectTimeout = 30 * time.Second

// addWorkerReconnectWaitStep adds a step that waits for the workers which reconnect by themselves, because a manager
// keeps an address that they know. Those workers are not changed, and their tasks keep running.
func (p *clusterReplacement) addWorkerReconnectWaitStep() {
	if !p.keepsAnyManagerAddress(p.managersWithUsableLogs[0].Host.SwarmDir.Raft.Members) {
		return
	}
	joins := map[string]bool{}
	for _, s := range p.Plan.Steps {
		joins[s.Node] = joins[s.Node] || s.Kind == document.Join
	}
	list := lists.Filter(p.Cluster.Membership.Workers(), func(n *cluster.Node) bool {
		return n.Fenceable() && n.Host.Service.Runs() && n.Host.SwarmDir.NodeID != "" && !joins[n.Declared.Name]
	})
	if len(list) == 0 {
		return
	}
	s := p.addRecoveryStep(list[0], document.Await, document.Safe, workerReconnectTimeout,
		"%s by %s; %s containers keep running. Waits up to %s, then lists any node still missing",
		cluster.Names(list)+" "+words.Plural(len(list), "reconnects", "reconnect"),
		words.Plural(len(list), "itself", "themselves"), words.Plural(len(list), "its", "their"),
		words.Span(workerReconnectTimeout))
	for _, n := range list[1:] {
		s.With = append(s.With, n.Declared.Name)
	}
}

// planJoinTokenRotationIfNeeded adds a step that rotates the join tokens. By default it does so only after a restore,
// which brings back tokens that may have been revoked since (safety rule 14). recovery.rotate_join_tokens overrides the
// default.
func (p *clusterReplacement) planJoinTokenRotationIfNeeded() {
	want := p.Plan.Recovery.Rung == document.RungRestore
	if asked := cluster.RecoveryRules(p.Cluster.Declared).RotateJoinTokens; asked != nil {
		want = *asked
	}
	if !want {
		return
	}
	p.addRecoveryStep(p.newLeader, document.RotateJoinTokens, document.Safe, hosts.NodeTimeout,
		"Replaces both join tokens, because the tokens in the backup may be known to others. "+
			"To print the new ones: docker swarm join-token")
}

// planCopyOfOldManagerState adds a step that stores a safety copy of a stopped manager's state in a repository. If no
// repository can be used, it adds a warning instead: the directory that is set aside on the host is then the only copy,
// and other runs can't see this run's lock.
func (p *clusterReplacement) planCopyOfOldManagerState(n *cluster.Node) {
	r := p.Plan.Recovery
	if p.Plan.MakesUndo() { // The undo has that state from before its services were stopped.
		return
	}
	if p.In.AsOf != "" {
		p.AddHazard(diag.NoSharedLock, 0, n.Declared.Name,
			"The repositories are read-only (-as-of), so no safety copy is stored. "+
				"The only copy of %s's old state is set aside on that host", n.Declared.Name)
		return
	}
	if p.In.NoLock {
		p.AddHazard(diag.NoSharedLock, 0, n.Declared.Name,
			"No repository is locked (-lock=false), so no safety copy is stored. "+
				"The only copy of %s's old state is set aside on that host, "+
				"and only the locks on the hosts prevent a concurrent run", n.Declared.Name)
		return
	}
	if r.Repository == "" {
		if len(p.Cluster.Declared.Repositories) > 0 && p.In.Config.Capabilities().StoresBackups {
			p.AddHazard(diag.NoSharedLock, 0, n.Declared.Name,
				"No repository can be used now, so no safety copy is stored. "+
					"The only copy of %s's old state is set aside on that host, "+
					"and only the locks on the hosts prevent a concurrent run", n.Declared.Name)
		}
		return
	}
	if why := p.SigningProblem(r.Repository); why != "" {
		p.warnSafetyCopyCannotBeSigned(n, why)
		return
	}
	s := p.addRecoveryStep(n, document.Save, document.Safe, safetyCopyTimeout,
		"Stores a safety copy of %s's state in repository %q before anything is changed", n.Declared.Name, r.Repository)
	s.Repository = r.Repository
}

// setClusterAddresses sets the advertise, listen and data path addresses with which the recovery creates the new
// cluster on node n.
func (p *clusterReplacement) setClusterAddresses(r *document.Recovery, n *cluster.Node) {
	r.Address = net.JoinHostPort(n.Declared.Address, "2377")
	r.ListenAddr = cmp.Or(p.Cluster.Declared.Cluster.ListenAddr, cmp.Or(n.Host.SwarmDir.ListenAddr, cluster.DefaultListen))
	r.DataPathAddr = cmp.Or(p.Cluster.Declared.Cluster.DataPathAddr, n.Host.SwarmDir.DataPathAddr)
	if _, port, err := net.SplitHostPort(r.ListenAddr); err == nil {
		r.Address = net.JoinHostPort(n.Declared.Address, port)
	}
}

// reportBlockedByEarlierRecovery reports whether an earlier recovery, which was interrupted after it had created its
// cluster, keeps a manager's engine from starting. If so, it adds an unmet goal. Only that earlier recovery can release
// the manager, so it can join only after the current recovery has finished.
func (p *clusterReplacement) reportBlockedByEarlierRecovery(n *cluster.Node) bool {
	id := n.FencedBy()
	if id == "" || id == p.Plan.Recovery.ID {
		return false
	}
	p.reportManagerStaysBlocked(n, fmt.Sprintf("The interrupted recovery %s keeps the engine of %s from starting, "+
		"so it can't join with this plan.", id, n.Declared.Name),
		"Run requeen apply to bring the swarm back, then plan again.")
	return true
}

const retainVolumesTimeout = 60 * time.Second

// protectAnonymousVolumes adds steps that protect the anonymous volumes which the new cluster would delete together
// with their containers. They run before any engine is stopped.
func (p *clusterReplacement) protectAnonymousVolumes() {
	if p.newSwarmState == nil {
		return
	}
	volumes := map[string]int{}
	for _, e := range p.containers.endings(p.newSwarmState, p.servicesWithReplacedData) {
		volumes[e.Node] += len(e.AnonymousVolumes)
	}
	for _, n := range p.Cluster.Membership.Nodes {
		if count := volumes[n.Declared.Name]; count > 0 {
			p.addRecoveryStep(n, document.Retain, document.Safe, retainVolumesTimeout,
				"Protects %s, which the new cluster would delete together with their containers. "+
					"Running containers are not touched",
				words.Count(count, "anonymous volume", "anonymous volumes"))
		}
	}
}

// addSwarmDirSwapStep adds the destructive step that replaces the target manager's swarm directory, along with its hazards.
func (p *clusterReplacement) addSwarmDirSwapStep() {
	swap := p.addRecoveryStep(p.newLeader, document.Restore, document.Destructive, swapSwarmDirTimeout,
		"Puts the new swarm state in place on %s. The old state is moved aside, not deleted", p.newLeader.Declared.Name)
	p.recoveryHazards(swap.ID, p.newLeader, p.managersWithUsableLogs)
}

func (p *clusterReplacement) startLeaderEngine() {
	reason := "Starts %s's engine, which is in no swarm yet"
	if p.newLeader.Fresh() {
		reason = "Allows %s's engine to start again, and starts it if it was stopped"
	}
	p.addRecoveryStep(p.newLeader, document.Start, document.Safe, hosts.StartDockerTimeout, reason, p.newLeader.Declared.Name)
}

func (p *clusterReplacement) initCluster() {
	p.addRecoveryStep(p.newLeader, document.Init, document.Safe, initTimeout, "%s", p.describeClusterInit(p.newLeader))
}

// describeClusterInit returns the description of the step that creates the new cluster. It names the managers that
// could not be stopped, and may therefore still be running.
func (p *clusterReplacement) describeClusterInit(target *cluster.Node) string {
	text := fmt.Sprintf("Makes the new cluster at %s, led by %s", p.Plan.Recovery.Address, target.Declared.Name)
	names := lists.Map(p.Plan.Recovery.Unfenced, func(u document.Unfenced) string { return cmp.Or(u.Node, u.Address) })
	if len(names) == 0 {
		return text
	}
	return text + fmt.Sprintf(". First checks again that %s, which could not be stopped, %s really down. "+
		"If one answers, the recovery stops", words.List(names), words.Plural(len(names), "is", "are"))
}

// addStepsFencingOtherManagers adds the steps that stop every reachable manager except the target, and set its old
// state aside. The leader is stopped last.
func (p *clusterReplacement) addStepsFencingOtherManagers() {
	list := p.Cluster.Membership.Managers()
	sort.SliceStable(list, func(i, j int) bool {
		return !p.Cluster.Quorum.IsLeader(list[i]) && p.Cluster.Quorum.IsLeader(list[j])
	})
	for _, n := range list {
		if n == p.newLeader || !n.Fenceable() || p.reportBlockedByEarlierRecovery(n) {
			continue
		}
		if p.Plan.Recovery.Asked && p.Cluster.Quorum.IsLeader(n) {
			p.addRecoveryStep(n, document.Hold, document.Interrupts, stopOrFenceEngineTimeout,
				"Stops the leader, %s, last of all, so that its state is complete", n.Declared.Name)
			p.planCopyOfOldManagerState(n)
		}
		if n.Fresh() {
			p.addRecoveryStep(n, document.Fence, document.Interrupts, stopOrFenceEngineTimeout,
				"%s is in no swarm. Checks that once more, and stops its engine only if it may be in one after all",
				n.Declared.Name)
		} else {
			p.addRecoveryStep(n, document.Fence, document.Interrupts, stopOrFenceEngineTimeout,
				"Stops %s and moves its old state aside, so that it can't clash with the new cluster", n.Declared.Name)
		}
		p.fencedManagers = append(p.fencedManagers, n)
	}
}

// addStepsJoiningFencedManagers adds the steps that join the fenced managers to the new cluster, and replace the old
// node entries of those that get a new ID.
func (p *clusterReplacement) addStepsJoiningFencedManagers() {
	target, survivors := p.newLeader, p.managersWithUsableLogs
	for _, n := range p.fencedManagers {
		if p.Cluster.Quorum.Condition.Name == cluster.Stalled {
			p.leaveManagerOutOfSwarm(n, target)
			continue
		}
		keep := p.canKeepCertificate(n, survivors)
		p.addManagerJoinStep(n, keep, survivors[0].Host.SwarmDir.Raft.RootCASHA256)
		if old := nodeIDInSurvivorLogs(n, survivors); old != "" && !keep {
			p.replaceOldNodeEntry(n, old)
		}
	}
	if old := nodeIDInSurvivorLogs(target, survivors); old != "" && p.Plan.Recovery.FreshIdentity {
		p.replaceOldNodeEntry(target, old)
	}
}

// reportUnreachableManagers adds an unmet goal for each declared manager that the recovery could not reach.
func (p *clusterReplacement) reportUnreachableManagers() {
	for _, u := range p.Plan.Recovery.Unfenced {
		if n := p.Cluster.Membership.Node(u.Node); n != nil && n.IsManager() {
			p.reportMissingManager(n)
		}
	}
}

// leaveManagerOutOfSwarm adds a step that starts a manager's engine outside any swarm, and an unmet goal for that
// manager. It is used when the old swarm's log replication had stalled, because the new cluster could stall in the same
// way if the manager joined.
func (p *clusterReplacement) leaveManagerOutOfSwarm(n, target *cluster.Node) {
	p.addRecoveryStep(n, document.Start, document.Safe, hosts.StartDockerTimeout,
		"Starts %s's engine, in no swarm", n.Declared.Name)
	p.AddUnmetGoal(cluster.Unmet{Code: diag.ManagerGone, About: goalManager(n), Node: n.Declared.Name,
		Reason: fmt.Sprintf("%s stays out of the swarm, so that the new cluster does not stall, too.", n.Declared.Name),
		Remedy: fmt.Sprintf("Fix the network connection between %s and %s. The next plan joins it.",
			target.Declared.Name, n.Declared.Name)})
}

// hasValidCertificate reports whether a host has a complete, valid node certificate that is not known to come from
// another root CA than the one with the given digest.
func (p *strategyBase) hasValidCertificate(n *cluster.Node, root string) bool {
	d := n.Host.SwarmDir
	isComplete := d.Presence == state.Present && d.NodeID != "" && d.HasKey && d.HasRootCA
	return isComplete && !cluster.IsCertificateInvalid(p.Cluster.Observed, n, cluster.MaxSkew) && !otherRoot(n, root)
}

// canKeepCertificate reports whether a manager can join the new cluster with its old certificate, and so keep its node
// ID. The certificate must be valid and from the same root CA, and a survivor's log must list the node ID as a manager
// (safety rules 2, 12 and 13).
func (p *clusterReplacement) canKeepCertificate(n *cluster.Node, survivors []*cluster.Node) bool {
	d := n.Host.SwarmDir
	if d.Role != schema.RoleManager || !p.hasValidCertificate(n, survivors[0].Host.SwarmDir.Raft.RootCASHA256) {
		return false
	}
	return slices.ContainsFunc(survivors, func(s *cluster.Node) bool {
		log := s.Host.SwarmDir.Raft
		isSameNode := func(m state.Member) bool { return m.NodeID == d.NodeID }
		return slices.Contains(log.ManagerNodes, d.NodeID) || slices.ContainsFunc(log.Members, isSameNode)
	})
}

// addManagerJoinStep adds a step that joins a fenced host as a manager. keep selects whether it uses its old certificate, and
// root is the digest of the cluster's root CA.
func (p *strategyBase) addManagerJoinStep(n *cluster.Node, keep bool, root string) {
	reason := "%s joins as a new manager, because it has no valid certificate of this cluster"
	switch d := n.Host.SwarmDir; {
	case keep:
		reason = "%s joins with its old certificate, and so keeps its node ID, labels and availability"
	case otherRoot(n, root):
		reason = "%s joins as a new manager, because its old certificate is from another root CA, " +
			"which the cluster does not trust"
	case d.Presence == state.Present && !d.Bare() && (d.NodeID == "" || !d.HasKey || !d.HasRootCA):
		reason = "%s joins as a new manager, because its old certificate is incomplete"
	}
	p.AddNodeStep(n, document.Step{
		Kind:           document.Join,
		Recovery:       p.Plan.Recovery.ID,
		Risk:           document.Safe,
		TimeoutSeconds: draft.Seconds(hosts.JoinTimeout),
		Reason:         words.Sentence(fmt.Sprintf(reason, n.Declared.Name)),
		Join:           &document.JoinAs{Role: schema.RoleManager, Keep: keep},
	})
}

// reportMissingManager adds an unmet goal for a declared manager that is missing from the new cluster. The message
// includes how many further manager failures the swarm can tolerate.
func (p *clusterReplacement) reportMissingManager(n *cluster.Node) {
	m := p.Sim.Margin()
	stands := "can't tolerate the loss of any"
	if m.Spare > 0 {
		stands = fmt.Sprintf("can tolerate the loss of %d", m.Spare)
	}
	p.AddUnmetGoal(cluster.Unmet{
		Code: diag.ManagerGone, About: goalManager(n), Node: n.Declared.Name, Because: n.BrieflyBecause(),
		Reason: words.Sentence(fmt.Sprintf("%s. After this plan the swarm has %s, and %s", n.Briefly(),
			words.Count(m.Managers, "manager", "managers"), stands)),
		Remedy: fmt.Sprintf("Bring %s back, or declare another node as manager in its place. The next plan joins it.",
			n.Declared.Name)})
}

// rejoinWorkersUnableToReconnect adds the steps that rejoin the workers which can't reconnect to the new cluster by
// themselves. A worker only contacts the addresses of the old managers, so it needs help if none of those is a manager
// again.
//
// A worker with another root CA than the cluster's trusts none of its managers, whatever their addresses (safety rule
// 13). A worker that the restored swarm does not list is rejected (safety rule 12).
func (p *clusterReplacement) rejoinWorkersUnableToReconnect() {
	log, restored := p.managersWithUsableLogs[0].Host.SwarmDir.Raft, p.stateThatMayOmitWorkers
	stays := p.keepsAnyManagerAddress(log.Members)
	areNodesKnown := restored != nil && len(restored.Nodes) > 0
	for _, n := range p.Cluster.Membership.Workers() {
		d := n.Host.SwarmDir
		if !n.Fenceable() || d.Presence != state.Present || d.NodeID == "" || !d.HasKey || !d.HasRootCA {
			continue
		}
		switch {
		case areNodesKnown && !isNodeListedOrUnknown(restored, d.NodeID):
			p.addRecoveryStep(n, document.Fence, document.Interrupts, stopOrFenceEngineTimeout,
				"The new cluster does not know %s, and would refuse it. "+
					"Stops its engine, which ends its containers, and moves its state aside without deleting it",
				n.Declared.Name)
			p.addWorkerJoinStep(n, false)
		case otherRoot(n, log.RootCASHA256):
			p.addRecoveryStep(n, document.Fence, document.Interrupts, stopOrFenceEngineTimeout,
				"%s's certificate is from another root CA, which the cluster does not trust. "+
					"Stops its engine, which ends its containers, and moves its state aside without deleting it",
				n.Declared.Name)
			p.addWorkerJoinStep(n, false)
			p.replaceOldNodeEntry(n, d.NodeID)
		case !stays:
			p.addRecoveryStep(n, document.Fence, document.Interrupts, stopOrFenceEngineTimeout,
				"%s can't find the new cluster by itself, because all manager addresses have changed. "+
					"Stops its engine, which ends its containers, so that it can join again", n.Declared.Name)
			p.addWorkerJoinStep(n, true)
		}
	}
}

// addWorkerJoinStep adds a step that joins a host as a worker. keep selects whether it uses its old certificate, and so keeps
// its node ID.
func (p *strategyBase) addWorkerJoinStep(n *cluster.Node, keep bool) {
	at := ""
	if a := p.Plan.Recovery.Address; a != "" {
		at = " at " + a
	}
	reason := n.Declared.Name + " joins" + at + " with its old certificate, and so keeps its node ID and labels."
	if !keep {
		reason = n.Declared.Name + " joins" + at + " as a new worker, because its old certificate is not valid in this cluster."
	}
	p.AddNodeStep(n, document.Step{
		Kind:           document.Join,
		Recovery:       p.Plan.Recovery.ID,
		Risk:           document.Safe,
		TimeoutSeconds: draft.Seconds(hosts.JoinTimeout),
		Reason:         reason,
		Join:           &document.JoinAs{Role: schema.RoleWorker, Keep: keep},
	})
}

// keepsAnyManagerAddress reports whether the new cluster's leader, or a node that the plan joins, has the address of
// one of the old cluster's raft members. It returns true if the old members are not known.
func (p *clusterReplacement) keepsAnyManagerAddress(members []state.Member) bool {
	at := []string{p.Plan.Recovery.Address}
	for _, s := range p.Plan.Steps {
		if s.Kind == document.Join {
			at = append(at, net.JoinHostPort(p.Cluster.Membership.Node(s.Node).Declared.Address, "0"))
		}
	}
	return len(members) == 0 || slices.ContainsFunc(members, func(m state.Member) bool {
		return slices.ContainsFunc(at, func(a string) bool { return cluster.SameHost(m.Addr, state.HostOf(a)) })
	})
}

// planUnlockKeyRotationIfNeeded adds a step that rotates the unlock key of an auto-locked swarm. By default it does so
// only after a restore, which brings back a key that others may have learned since (safety rule 14).
// recovery.rotate_unlock_key overrides the default.
//
// Only the engine can generate a key, and a key that nobody saved would lock out every manager for good. So if the new
// key can't be saved anywhere, planUnlockKeyRotationIfNeeded adds a warning instead.
func (p *clusterReplacement) planUnlockKeyRotationIfNeeded() {
	r, target := p.Plan.Recovery, p.newLeader
	want := r.Rung == document.RungRestore
	if asked := cluster.RecoveryRules(p.Cluster.Declared).RotateUnlockKey; asked != nil {
		want = *asked
	}
	if !want || !r.Autolock && !wasAutolocked(p.managersWithUsableLogs) {
		return
	}
	old, why := "the old key", "as recovery { rotate_unlock_key } says"
	if r.Rung == document.RungRestore {
		old = "the key from the time of the backup"
		why = "because the key from the time of the backup may be known to others"
	}
	to, lacking := p.hosts.RotatedUnlockKeyDestination()
	if to == nil {
		p.AddHazard(diag.UnlockKeyKept, 0, target.Declared.Name,
			"The unlock key is not replaced, because %s. Anyone who has %s can still unlock the managers", lacking, old)
		return
	}
	s := p.addRecoveryStep(target, document.RotateUnlockKey, document.Safe, hosts.KeyTimeout,
		"Replaces the unlock key, %s. The new key is not printed; it %s. "+
			"After that, cluster.unlock_key must be set to the new key", why, hosts.DescribeUnlockKeyDestination(to))
	s.KeyTo = to
}

// wasAutolocked reports whether any survivor's raft log comes from an auto-locked swarm. The log has to be
// consulted, because a directory that an interrupted recovery has put in place is not locked.
func wasAutolocked(survivors []*cluster.Node) bool {
	return slices.ContainsFunc(survivors, func(s *cluster.Node) bool {
		return s.Host.SwarmDir.Raft != nil && s.Host.SwarmDir.Raft.Autolock
	})
}
