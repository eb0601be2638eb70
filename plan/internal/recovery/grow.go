package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// withoutCrashed leaves out the nodes whose engines fail for a cause that a join does not remove.
func (p *rejoinStrategy) withoutCrashed(list []*cluster.Node) []*cluster.Node {
	return slices.DeleteFunc(list, func(n *cluster.Node) bool {
		u := cantStart(p.Draft, n, diag.NodeDiffers, goalBack(n), cluster.CausedBySwarmDirectory, cluster.CausedBySwarmObjects)
		if u != nil && !cluster.IsUnexpectedlyInactive(p.Cluster.Declared, n) { // of which StartInactiveNodes says it
			p.AddUnmetGoal(*u)
		}
		return u != nil
	})
}

// grow brings declared nodes back into a swarm that answers: managers that a
// recovery fenced, managers that hold this cluster's certificates and are in no
// swarm, and nodes that a recovered swarm refuses. Nodes that were never in it are
// joined by hand so far.
func (p *rejoinStrategy) grow() {
	if !p.Cluster.Quorum.IsSwarmUsable() || p.IsAnotherRunActive() {
		return
	}
	list := lists.Filter(p.Cluster.Membership.Managers(), p.returns)
	for _, n := range p.Cluster.Membership.Workers() {
		if p.stray(n) || cluster.IsHeldWorker(n) {
			list = append(list, n)
		}
	}
	list = p.withoutCrashed(append(list, p.unjoinedWorkers()...))
	p.fencedMembers()
	left := p.withLostEntries(p.Cluster.Quorum.EntriesLeftByRecovery())
	if p.Sim.Margin().Spare < 0 {
		list, left = p.withoutJoins(list), nil
	}
	if len(list)+len(left) == 0 {
		p.deliverKey()
		return
	}
	names := lists.Map(list, func(n *cluster.Node) string { return n.Declared.Name })
	if len(names) > 0 && p.DeferGoalIfClusterLocked(cluster.Goal{Value: words.List(names) + " back in the swarm"}) {
		p.NodesWithOtherActiveRun = append(p.NodesWithOtherActiveRun, names...) // it may be the recovery itself that holds them
		return
	}
	p.createRecoveryInPlan(document.RungGrow, "")
	list = p.underOne(list)
	for _, n := range p.Cluster.Membership.Nodes {
		for _, old := range left[n] {
			p.replaceOldNodeEntry(n, old)
		}
	}
	for _, n := range list {
		switch {
		case n.IsManager():
			p.growManager(n)
		case isJoinableWorkerOutsideSwarm(n):
			p.joinNewWorkersTogether(n)
		default:
			p.growWorker(n)
		}
	}
	p.deliverKey()
}

// withoutJoins leaves those that are members of the swarm already, and says of the others that
// they wait. A swarm answers, and too few managers are up to let anybody join: one whose promotion
// has not come to its end counts as soon as it is a manager.
func (p *rejoinStrategy) withoutJoins(list []*cluster.Node) []*cluster.Node {
	var missing []string
	anew := ""
	for _, v := range p.Cluster.Quorum.Voters {
		if v.Up {
			continue
		}
		missing = append(missing, v.Label())
		if n := v.Node; !v.Entry.Votes() && n != nil && n.FencedBy() == "" { // an engine demotes only members of its raft
			anew += fmt.Sprintf(" If %[1]s does not become a manager, let it join again. On %[1]s: %[2]s. %[3]s", n.Declared.Name, n.Aside(),
				cluster.OnManager("docker node rm --force "+p.Cluster.Membership.UniqueHostnameOrID(v.Entry)))
		}
	}
	remedy := "Bring " + words.List(missing) + " back first, then plan again." + anew
	tally := p.Cluster.Quorum.Tally()
	return slices.DeleteFunc(list, func(n *cluster.Node) bool {
		if n.IsManager() && p.Cluster.Quorum.VoterOf(n) != nil && !p.joinsAnew(n) {
			return false
		}
		p.AddUnmetGoal(cluster.Unmet{Code: diag.NotHealthy, About: goalBack(n), Node: n.Declared.Name, Remedy: remedy,
			Reason: fmt.Sprintf("%s can join only when enough managers are up: %d of %d are, and %d are needed.",
				n.Declared.Name, tally.Up, tally.Managers, tally.Needed())})
		return true
	})
}

func (p *rejoinStrategy) growManager(n *cluster.Node) {
	anew := p.joinsAnew(n)
	if v := p.Cluster.Quorum.VoterOf(n); v != nil && !anew {
		why := "Starts %s's engine again: an interrupted recovery had stopped it, without changing its state"
		switch {
		case !p.openAtWork(n):
		case n.FencedBy() == "":
			why = "Ends an interrupted recovery on %s, which is active in the swarm again. Its engine keeps running"
		default:
			why = "Allows %[1]s's engine to start again after a reboot. " +
				"Someone joined %[1]s to the swarm while an interrupted recovery was blocking its engine"
		}
		p.addRecoveryStep(n, document.Start, document.Safe, hosts.StartDockerTimeout, why, n.Declared.Name)
		return
	}
	if again := n.Phase(p.Plan.Recovery.ID) == state.RecoveryFenced; !again || n.Host.SwarmDir.HasRaft {
		why, risk := "%s still has the state from before the recovery. Moves that aside, without deleting it, before it joins", document.Safe
		switch {
		case again:
			why, risk = "Someone put %s into a swarm while an interrupted recovery was blocking its engine. "+
				"Stops its engine and moves that state aside, without deleting it, before it joins", document.Interrupts
		case anew:
			why, risk = damagedWords(n)
		case n.State.State == cluster.NodeEmpty:
			why = "%s is declared as manager, but is in no swarm. Stops its engine until it joins"
		case p.stray(n):
			why, risk = p.strayWords(n), document.Interrupts
		}
		p.addRecoveryStep(n, document.Fence, risk, stopOrFenceEngineTimeout, why, n.Declared.Name)
	}
	keep := p.listed(n)
	p.addManagerJoinStep(n, keep, p.Cluster.Observed.Swarm.RootCASHA256)
	if keep {
		return
	}
	if anew {
		p.replaceOldNodeEntry(n, n.Entry.ID)
		return
	}
	if old := p.strayEntry(n); old != "" {
		p.replaceOldNodeEntry(n, old)
	}
	for _, m := range p.Cluster.Observed.Swarm.Nodes {
		if p.Cluster.Membership.IsFormerEntry(n, &m) {
			p.replaceOldNodeEntry(n, m.ID)
		}
	}
}

// fencedMembers names the members of the swarm that a cut recovery holds and that
// can't be started as they are, most often since their raft state is set aside. One
// that joined under its old raft ID without its log would break the promise that
// raft rests on.
func (p *rejoinStrategy) fencedMembers() {
	for _, n := range p.Cluster.Membership.Managers() {
		v, id := p.Cluster.Quorum.VoterOf(n), n.FencedBy()
		if v == nil || id == "" || v.Up || p.returns(n) {
			continue
		}
		p.AddUnmetGoal(cluster.Unmet{Code: diag.LeftoverStuck, About: goalManager(n), Node: n.Declared.Name,
			Reason: fmt.Sprintf("%s is a member of the swarm, but the interrupted recovery %s has moved its state "+
				"aside. It can't continue as the same raft member.", n.Declared.Name, id),
			Remedy: "Remove its entry, and the next plan lets it join again. Type on a manager: docker node demote " + p.Cluster.Membership.UniqueHostnameOrID(v.Entry) + " && docker node rm --force " + p.Cluster.Membership.UniqueHostnameOrID(v.Entry)})
	}
}

// returns tells whether a declared manager is out of the swarm and can join it.
func (p *rejoinStrategy) returns(n *cluster.Node) bool {
	h := n.Host
	if n.Doubt != nil || !n.Fenceable() || len(n.Rivals) > 0 {
		return false
	}
	if n.AwaitsRaftAdmission() {
		return false
	}
	if p.joinsAnew(n) {
		return true
	}
	if v := p.Cluster.Quorum.VoterOf(n); v != nil {
		return p.openAtWork(n) || recoveryThatOnlyBlocks(n) != "" && h.SwarmDir.Complete() && h.SwarmDir.Remembers()
	}
	if n.FencedBy() != "" {
		return true
	}
	if p.Cluster.Observed.Swarm.Epoch == "" {
		return false
	}
	if p.stray(n) {
		return true
	}
	switch n.State.State {
	case cluster.NodeOrphaned, cluster.NodeStopped:
		return h.SwarmDir.ClusterID == p.Cluster.Membership.Identity.ID
	case cluster.NodeEmpty:
		if n.Fresh() && slices.ContainsFunc(p.Cluster.Membership.OldEntries(n), cluster.IsVoter) {
			return false // what it was counts for the quorum, and goes before it joins: see shape
		}
		if n.Fresh() && p.restores.Refill.RestoresBeforeJoin() {
			return false // it gets its data before it joins: see shape
		}
		return h.Engine.Swarmless() || letGo(n)
	case cluster.NodeDamaged:
		return letGo(n) && !h.Engine.InSwarm()
	}
	return false
}

// underOne names the recovery after the one that holds the hosts, or is to end on them, since
// only it can let them go. What another one holds, or what it has let go before, comes with a
// later plan.
func (p *rejoinStrategy) underOne(list []*cluster.Node) []*cluster.Node {
	of := func(n *cluster.Node) string {
		if p.openAtWork(n) {
			return fencedBy(n)
		}
		return n.FencedBy()
	}
	id := ""
	for _, n := range list {
		id = max(id, of(n))
	}
	if id == "" {
		return list
	}
	p.Plan.Recovery.ID = id
	return lists.Filter(list, func(n *cluster.Node) bool { return of(n) == id || of(n) == "" && n.Phase(id) == "" })
}

// openAtWork tells whether a recovery is not at its end on a manager that takes part in the swarm. It may hold it yet:
// its engine was in no swarm and ran on, and somebody has joined it. After a reboot it would not start. Or somebody has
// let it start by hand, as a plan says where its log can't be read.
func (p *rejoinStrategy) openAtWork(n *cluster.Node) bool {
	v := p.Cluster.Quorum.VoterOf(n)
	return v != nil && v.Up && n.Host.Engine.Active() && fencedBy(n) != ""
}

// fencedBy is the recovery that holds a host, or has fenced it and is not at its end there, "" where there is none.
func fencedBy(n *cluster.Node) string {
	if id := n.FencedBy(); id != "" {
		return id
	}
	for _, r := range n.Host.Recoveries {
		if r.Phase == state.RecoveryFenced {
			return r.ID
		}
	}
	return ""
}

// letGo tells whether a recovery has let the host's engine go: one that was cut
// before the host had joined leaves it in no swarm, also where the engine did not start.
func letGo(n *cluster.Node) bool {
	for _, r := range n.Host.Recoveries {
		if r.Phase == state.RecoveryLifted || r.Phase == state.RecoveryFenced && !r.Held && n.Host.Engine.Swarmless() {
			return true
		}
	}
	return false
}

// listed tells whether the host's node ID is in the swarm in its role, so that its
// certificates serve, which they don't once they have expired or where they are of
// another root CA (safety rules 2, 12 and 13).
func (p *rejoinStrategy) listed(n *cluster.Node) bool {
	d := n.Host.SwarmDir
	if !p.hasValidCertificate(n, p.Cluster.Observed.Swarm.RootCASHA256) {
		return false
	}
	for _, m := range p.Cluster.Observed.Swarm.Nodes {
		if m.ID == d.NodeID && (m.Role == n.Declared.Role || readmitted(n, &m)) {
			return true
		}
	}
	return false
}

// readmitted tells whether a cut join has taken a manager out of the raft membership: the next
// gives it back its role.
func readmitted(n *cluster.Node, m *state.SwarmNode) bool {
	return n.IsManager() && n.FencedBy() != "" && n.Host.SwarmDir.Role == schema.RoleManager && m.Role == schema.RoleWorker && !m.Ready()
}

// otherRoot tells whether a host trusts another root CA than the cluster's. Where
// either is not known it is not said.
func otherRoot(n *cluster.Node, root string) bool {
	have := n.Host.SwarmDir.RootCASHA256
	return have != "" && root != "" && have != root
}

// stray tells whether a host holds state that a recovered swarm refuses for ever:
// the swarm does not list its node ID, since it joined after the backup (safety
// rule 12), or trusts another root CA, since that was changed after the backup
// (safety rule 13). Where such hosts have a leader of their own, the cluster is
// split, and nothing is planned.
func (p *rejoinStrategy) stray(n *cluster.Node) bool {
	d, swarm := n.Host.SwarmDir, p.Cluster.Observed.Swarm
	if swarm.Epoch == "" || !n.Fenceable() || len(n.Rivals) > 0 || d.ClusterID == "" || d.ClusterID != p.Cluster.Membership.Identity.ID || d.NodeID == "" {
		return false
	}
	if p.Cluster.Quorum.VoterOf(n) != nil || n.Entry != nil && n.Entry.Ready() {
		return false
	}
	return n.Entry == nil || p.strayEntry(n) != ""
}

// strayEntry is the entry of a stray that is of another root CA: it gets a new one.
// While the root CA is being rotated there are two, and it is not said.
func (p *rejoinStrategy) strayEntry(n *cluster.Node) string {
	if n.Entry == nil || p.Cluster.Observed.Swarm.RootRotating || !otherRoot(n, p.Cluster.Observed.Swarm.RootCASHA256) {
		return ""
	}
	return n.Entry.ID
}

// strayWords say why a stray's engine is stopped; they take its name.
func (p *rejoinStrategy) strayWords(n *cluster.Node) string {
	why := "The cluster no longer knows %s: it joined after the restored backup was made, or its entry was removed"
	if otherRoot(n, p.Cluster.Observed.Swarm.RootCASHA256) {
		why = "%s's certificate is from another root CA, which the cluster does not trust"
	}
	return why + ". Stops its engine, which ends its containers, and moves its state aside, without deleting it, before it joins"
}

// growWorker plans that a worker without a place in the recovered swarm joins it.
func (p *rejoinStrategy) growWorker(n *cluster.Node) {
	if n.Phase(p.Plan.Recovery.ID) != state.RecoveryFenced {
		p.addRecoveryStep(n, document.Fence, document.Interrupts, stopOrFenceEngineTimeout, p.strayWords(n), n.Declared.Name)
	}
	p.addWorkerJoinStep(n, p.listed(n))
	if old := p.strayEntry(n); old != "" {
		p.replaceOldNodeEntry(n, old)
	}
}

// unjoinedWorkers returns the new workers that an interrupted recovery was still to join. Images and
// constraints are planned for the nodes of the swarm, so they join first.
func (p *rejoinStrategy) unjoinedWorkers() []*cluster.Node {
	if p.restores.UnfinishedRecoveryBackup() == nil || p.restores.Refill.RestoresBeforeJoin() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Cluster.Membership.Workers()), func(n *cluster.Node) bool { return !isJoinableWorkerOutsideSwarm(n) })
}

// withLostEntries adds the entries of lost workers whose successors are in the swarm, where a
// recovery was interrupted before it removed them. Their hostnames may differ.
func (p *rejoinStrategy) withLostEntries(left map[*cluster.Node][]string) map[*cluster.Node][]string {
	from := p.restores.UnfinishedRecoveryBackup()
	if from == nil || p.restores.Refill.MustPrecedePendingRestores() {
		return left
	}
	for _, f := range p.Cluster.Membership.BackupNodesWithSuccessors(from.Backup, nil) {
		old, n := p.Cluster.Membership.SwarmEntryByID(f.NodeID), f.Successor
		isLost := old != nil && old.Lost() && !cluster.IsVoter(old)
		isSucceeded := n.MatchedBy == cluster.ByNodeID && n.Entry != old && p.Cluster.Quorum.IsInSwarm(n)
		if isLost && isSucceeded && !slices.Contains(left[n], old.ID) {
			left[n] = append(left[n], old.ID)
		}
	}
	return left
}

// useless says why an engine that is started on the state that a manager's disk holds takes no part
// in the swarm: the state is damaged, or lacks a part. It is empty where nothing of the kind is known.
func useless(n *cluster.Node) string {
	switch d := n.Host.SwarmDir; {
	case n.Host.Looked != state.Present || d.Presence != state.Present || d.Bare() || n.UsesLog():
	case cluster.Missing(n) != "":
		return "its swarm directory lacks " + cluster.Missing(n)
	case d.HasRaft && !d.Remembers() && n.FencedBy() == "":
		return "its swarm directory has no readable docker-state.json, without which an engine forgets its swarm"
	}
	return cluster.Damage(n)
}

// joinsAnew tells whether a manager of the swarm that answers is down for good on the state
// that it has, while the others hold all that it held.
func (p *rejoinStrategy) joinsAnew(n *cluster.Node) bool {
	v := p.Cluster.Quorum.VoterOf(n)
	return v != nil && !v.Up && (useless(n) != "" && !p.full(v) || n.FencedBy() != "" && recoveryThatOnlyBlocks(n) == "")
}

// full tells whether a manager's disk has no room for a raft log: an engine can't repair its own
// there, and a join that fails erases the swarm directory.
func (p *strategyBase) full(v *cluster.Voter) bool {
	d := v.Node.Host.SwarmDir
	return (d.FreeBytes > 0 || d.TotalBytes > 0) && hosts.FreeSpaceObstacle(v).Code != ""
}

// damagedWords say why a manager is held whose state is useless; they take its name.
func damagedWords(n *cluster.Node) (why string, risk document.Risk) {
	reason := cmp.Or(useless(n), "an interrupted recovery has stopped its engine and moved its state aside")
	why = "%s is a manager, but takes no part in the swarm: " + strings.ReplaceAll(strings.TrimSuffix(reason, "."), "%", "%%") +
		". Moves its state aside, without deleting it. It gets a new copy from the other managers, so nothing is lost"
	if n.Host.Engine.Answered != state.Present {
		return why, document.Safe
	}
	return why + ". This stops its engine, which ends its containers", document.Interrupts
}

// deliverKey plans the delivery of a key that a recovery made anew before it was cut:
// until then only the live managers know it. Under that recovery's own ID it is not
// made anew once more.
func (p *rejoinStrategy) deliverKey() {
	cut := p.Cluster.Observed.Swarm.KeyUndelivered
	v := p.Cluster.Quorum.Leader()
	if cut == "" || v == nil || v.Node == nil {
		return
	}
	leader := v.Node
	if p.Sim.Margin().Spare < 0 {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.KeyNotDelivered, About: cluster.Goal{Value: "the unlock key is saved"},
			Reason: "Recovery " + cut + " replaced the unlock key and was then interrupted. Only the running managers know the new key, and too few of them are up to continue.",
			Remedy: "Bring the other managers back, then plan again. Until then, keep what this prints on a manager: docker swarm unlock-key"})
		return
	}
	if p.Plan.Recovery == nil {
		p.createRecoveryInPlan(document.RungGrow, "").ID = cut
	}
	to, lacking := p.hosts.RotatedUnlockKeyDestination()
	if to == nil {
		p.Plan.Recovery = p.onlyWithSteps()
		p.AddUnmetGoal(cluster.Unmet{Code: diag.KeyNotDelivered, About: cluster.Goal{Value: "the unlock key is saved"},
			Reason: words.Sentence("Recovery " + cut + " replaced the unlock key and was then interrupted. Only the running managers know the new key, and it can't be saved, because " + lacking),
			Remedy: "Set recovery { unlock_key_to }, then apply. Until then, keep what this prints on a manager: docker swarm unlock-key"})
		return
	}
	s := p.addRecoveryStep(leader, document.RotateUnlockKey, document.Safe, hosts.KeyTimeout, "Saves the new unlock key. Recovery %s was interrupted before it did so, and only the running managers know the key. It %s", cut, hosts.DescribeUnlockKeyDestination(to))
	s.KeyTo = to
}

// onlyWithSteps is the plan's recovery, nil where no step belongs to it.
func (p *rejoinStrategy) onlyWithSteps() *document.Recovery {
	for _, s := range p.Plan.Steps {
		if s.OfRecovery() {
			return p.Plan.Recovery
		}
	}
	return nil
}
