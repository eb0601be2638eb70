package recovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// blockingRecoveryIDIfReleasable returns the ID of the recovery that keeps a host's engine from starting, if the engine
// can safely be released with the state that it has. That is the case if the recovery has not changed that state, or if
// somebody has joined the host to the cluster that the recovery created. It returns "" otherwise.
func (p *strategyBase) blockingRecoveryIDIfReleasable(n *cluster.Node) string {
	if id := recoveryThatOnlyBlocks(n); id != "" {
		return id
	}
	if !wasJoinedWhileFenced(n) || p.Cluster.Recoveries.HoldsSupersededStateFunc()(n) || p.remedyToRuleOutNewerCluster(n) != "" {
		return ""
	}
	return n.FencedBy()
}

// recoveryThatOnlyBlocks returns the ID of the recovery that keeps a host's engine from starting but has not changed
// its swarm state, so that the engine can simply be released. It returns "" if there is no such recovery.
func recoveryThatOnlyBlocks(n *cluster.Node) string {
	held := ""
	for _, r := range n.Host.Recoveries {
		switch {
		case !r.Held:
		case r.Phase != state.RecoveryBegun && r.Phase != state.RecoveryHeld && r.Phase != state.RecoveryStaged:
			return ""
		default:
			held = max(held, r.ID)
		}
	}
	return held
}

// wasJoinedWhileFenced reports whether a fenced host has the state of the cluster that the fencing recovery created.
// The host can't have had that state when it was fenced, so its engine kept running outside any swarm, and somebody has
// joined it manually.
func wasJoinedWhileFenced(n *cluster.Node) bool {
	id := n.FencedBy()
	epoch, known := n.Epoch()
	return known && epoch == id && n.Phase(id) == state.RecoveryFenced
}

// remedyToRuleOutNewerCluster returns what the operator must do to rule out that a later recovery has created a newer
// cluster than the one that a fenced host belongs to. It returns "" if that is already ruled out. Such a newer cluster
// would rely on the host staying down.
func (p *strategyBase) remedyToRuleOutNewerCluster(held *cluster.Node) string {
	for _, m := range held.Host.SwarmDir.Raft.Members {
		if p.Cluster.Membership.RaftMemberName(m) == m.Addr {
			return "declare the manager at " + m.Addr + " in a node block"
		}
	}
	for _, n := range p.Cluster.Membership.Managers() {
		_, known := n.Epoch()
		d := n.Host.SwarmDir
		switch {
		case known, n.FencedBy() == held.FencedBy(), cluster.IsAssumedDead(p.Cluster.Declared, n):
		case n.Doubt != nil || n.Host.Looked != state.Present || d.Presence == state.Unknown:
			return fmt.Sprintf("check that requeen can reach and inspect %s, "+
				"or name it in recovery { assume_dead } if it is gone for good", n.Declared.Name)
		case d.HasRaft:
			return fmt.Sprintf("make the raft log of %s readable", n.Declared.Name)
		}
	}
	return ""
}

// recoveryIDBlockingMostManagers returns the ID of the recovery that blocks the largest number of managers which could
// otherwise start, or "" if there is none. The newest recovery wins a tie. A plan can release only the managers of one
// recovery, and these are the most likely to form a quorum.
func (p *strategyBase) recoveryIDBlockingMostManagers() string {
	most, held := "", map[string]int{}
	for _, n := range p.Cluster.Membership.Managers() {
		if id := p.blockingRecoveryIDIfReleasable(n); id != "" && starts(p.Cluster.Observed, n) {
			held[id]++
		}
	}
	for id, count := range held {
		if count > held[most] || count == held[most] && id > most {
			most = id
		}
	}
	return most
}

// reportManagerStaysBlocked adds an unmet goal that explains why a manager's engine remains blocked from starting,
// unless the plan already has one for that manager.
func (p *strategyBase) reportManagerStaysBlocked(n *cluster.Node, reason, remedy string) {
	said := func(u cluster.Unmet) bool { return u.Code == diag.LeftoverStuck && u.Node == n.Declared.Name }
	if !slices.ContainsFunc(p.Plan.Unmet, said) {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.LeftoverStuck, About: goalManager(n), Node: n.Declared.Name,
			Reason: reason, Remedy: remedy})
	}
}

func goalManager(n *cluster.Node) cluster.Goal {
	return cluster.GoalManager(n.Declared.Name)
}

// spanSeveralRecoveryEpochs reports whether the managers' states come from more than one epoch, which is the period between two
// recoveries.
func spanSeveralRecoveryEpochs(list []*cluster.Node) bool {
	seen := map[string]bool{}
	for _, n := range list {
		if epoch, known := n.Epoch(); known {
			seen[epoch] = true
		}
	}
	return len(seen) > 1
}

// HasCompetingSwarmVersions reports whether the swarm's history has forked, and a host holds one of the competing versions. The
// managers of a single version may be a quorum, for example if each of two managers was forced into a new cluster while
// the other was unreachable.
//
// A version that exists only in backups counts while no swarm answers, because its hosts may be running but
// unreachable. It no longer counts once it has made no backup for a long time.
func (p *strategyBase) HasCompetingSwarmVersions() bool {
	l, cut := p.Cluster.Recoveries.Lineage(), p.Cluster.Recoveries.Interrupted()
	var held, others []string
	for _, epoch := range l.EpochsWithoutSuccessor() {
		switch {
		case cut[epoch]:
		case len(l[epoch].ManagersWithRaftLog) > 0:
			held = append(held, epoch)
		default:
			others = append(others, epoch)
		}
	}
	if len(held) != 1 || p.Cluster.Observed.Swarm != nil {
		return len(held) > 1
	}
	return slices.ContainsFunc(others, func(epoch string) bool { return !l.IsHostlessAndOutlivedBy(epoch, held[0]) })
}

// isNewestEpochOnAnyHost reports whether any host is in one of the swarm's newest epochs. If not, those epochs are
// known only from backups.
func (p *strategyBase) isNewestEpochOnAnyHost() bool {
	l := p.Cluster.Recoveries.Lineage()
	return slices.ContainsFunc(l.EpochsWithoutSuccessor(), func(epoch string) bool { return l[epoch].HasObservedHost })
}

// reportForkedHistory reports whether the swarm's history has forked into several versions. If so, it adds an unmet
// goal that asks the operator to choose one.
func (p *strategyBase) reportForkedHistory() bool {
	l := p.Cluster.Recoveries.Lineage()
	var seen []string
	for _, epoch := range l.EpochsWithoutSuccessor() {
		on := "in " + l[epoch].SeenInHostOrBackup
		if names := l[epoch].ManagersWithRaftLog; len(names) > 0 {
			on = "on " + words.List(names)
		} else if l[epoch].HasObservedHost {
			on = "on " + l[epoch].SeenInHostOrBackup
		}
		seen = append(seen, cluster.EpochName(epoch)+" "+on)
	}
	if len(seen) < 2 {
		return false
	}
	reason := "There are two versions of the swarm, and nothing shows that one came from the other: "
	remedy := "Decide which one to keep. Keep the other version's engines stopped, move its swarm directories aside, " +
		"and move its backups out of the repository. Then plan again."
	if len(seen) > 2 {
		reason = fmt.Sprintf("There are %d versions of the swarm, and nothing shows that one came from another: ", len(seen))
		remedy = "Decide which one to keep. Keep the engines of all other versions stopped, " +
			"move their swarm directories aside, " +
			"and move their backups out of the repository. Then plan again."
	}
	if !p.isNewestEpochOnAnyHost() {
		remedy += " If none of them runs anywhere: " + p.Offer(cmdline.PlanRestore(cmdline.Latest))
	}
	p.AddUnmetGoal(cluster.Unmet{Code: diag.NotHealthy, About: p.LeaderGoal(),
		Reason: words.Sentence(reason + strings.Join(seen, "; ")), Remedy: remedy})
	return true
}

// survivorsOfNewestEpoch returns the surviving managers whose state is from the newest known epoch, and adds a hazard
// for each of the others. The second result is false if the swarm's history has forked, so that the operator has to
// choose a version.
func (p *strategyBase) survivorsOfNewestEpoch(list []*cluster.Node) ([]*cluster.Node, bool) {
	isGoneEverywhere := len(list)+len(p.Cluster.Membership.UnobservedManagers()) == 0
	if isGoneEverywhere && !p.isNewestEpochOnAnyHost() {
		return nil, true // No version can still be running, so the latest backup decides.
	}
	if p.reportForkedHistory() {
		return nil, false
	}
	l := p.Cluster.Recoveries.Lineage()
	newest := l.EpochsWithoutSuccessor()
	var kept []*cluster.Node
	for _, n := range list {
		epoch, known := n.Epoch()
		if !known || len(newest) != 1 || epoch == newest[0] {
			kept = append(kept, n)
			continue
		}
		h := document.Hazard{Code: diag.SurvivorBehind, Node: n.Declared.Name, Remedy: diag.Remedy(diag.SurvivorBehind),
			Text: fmt.Sprintf("%s has only old state, from %s, and can't be used: %s is from %s.",
				n.Declared.Name, cluster.EpochName(epoch), l[newest[0]].SeenInHostOrBackup, cluster.EpochName(newest[0]))}
		if !l[newest[0]].HasObservedHost {
			h.Remedy = "Approve this if the swarm was really recovered then. If that recovery was only a trial " +
				"on other machines, move its backups out of the repository, then plan again."
		}
		p.Plan.Hazards = append(p.Plan.Hazards, h)
	}
	return kept, true
}
