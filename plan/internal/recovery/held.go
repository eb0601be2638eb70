package recovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// letsGo is the recovery that holds a host and can let it go as it is, "" where there is none: it has changed nothing
// there, or somebody has joined the host to the cluster that it made.
func (p *ladder) letsGo(n *cluster.Node) string {
	if id := onlyHeld(n); id != "" || !joinedWhileHeld(n) || p.Cluster.Recoveries.HoldsSupersededStateFunc()(n) || p.ruleOutNewer(n) != "" {
		return id
	}
	return n.FencedBy()
}

// onlyHeld is the recovery that holds a host and has changed nothing of its state,
// "" where there is none: the host can be let go as it is.
func onlyHeld(n *cluster.Node) string {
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

// joinedWhileHeld tells whether a fenced host has state of the cluster that was made by the recovery which holds it.
// That was not there when the host was fenced: its engine was in no swarm and ran on, and somebody has joined it.
func joinedWhileHeld(n *cluster.Node) bool {
	id := n.FencedBy()
	epoch, known := n.Epoch()
	return known && epoch == id && n.Phase(id) == state.RecoveryFenced
}

// ruleOutNewer says what to do before it is known that no later recovery has made a newer cluster than the one that
// a held host is in, "" where that is known. The newer one would rest on it that the host stays down.
func (p *ladder) ruleOutNewer(held *cluster.Node) string {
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
			return fmt.Sprintf("make %s readable, or name it in recovery { assume_dead } if it is gone for good", n.Declared.Name)
		case d.HasRaft:
			return fmt.Sprintf("fix what keeps the raft log of %s from being read", n.Declared.Name)
		}
	}
	return ""
}

// mostHeld is the recovery that holds the most managers which can start as they are, the
// newest of several: a plan lets go what one recovery holds, and the quorum may be there.
func (p *ladder) mostHeld() string {
	most, held := "", map[string]int{}
	for _, n := range p.Cluster.Membership.Managers() {
		if id := p.letsGo(n); id != "" && starts(p.Cluster.Observed, n) {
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

// stays says why a manager stays held, unless that was said.
func (p *ladder) stays(n *cluster.Node, reason, remedy string) {
	said := func(u cluster.Unmet) bool { return u.Code == diag.LeftoverStuck && u.Node == n.Declared.Name }
	if !slices.ContainsFunc(p.Plan.Unmet, said) {
		p.Unmet(cluster.Unmet{Code: diag.LeftoverStuck, About: goalManager(n), Node: n.Declared.Name, Reason: reason, Remedy: remedy})
	}
}

func goalManager(n *cluster.Node) cluster.Goal {
	return cluster.GoalManager(n.Declared.Name)
}

// ofSeveralEpochs tells whether managers hold state of more than one.
func ofSeveralEpochs(list []*cluster.Node) bool {
	seen := map[string]bool{}
	for _, n := range list {
		if epoch, known := n.Epoch(); known {
			seen[epoch] = true
		}
	}
	return len(seen) > 1
}

// HoldsOneOfTwo tells whether a host holds one of several versions of the swarm. Those of one alone may be a quorum, as
// where each of two managers was made a new cluster while the other one was out of reach. A version that only
// backups show counts while no swarm answers, unless it has long made none: its hosts may be out of reach, and alive.
func (p *ladder) HoldsOneOfTwo() bool {
	l, cut := p.Cluster.Recoveries.Lineage(), p.Cluster.Recoveries.Interrupted()
	var held, others []string
	for _, epoch := range l.Newest() {
		switch {
		case cut[epoch]:
		case len(l[epoch].Holders) > 0:
			held = append(held, epoch)
		default:
			others = append(others, epoch)
		}
	}
	if len(held) != 1 || p.Cluster.Observed.Swarm != nil {
		return len(held) > 1
	}
	return slices.ContainsFunc(others, func(epoch string) bool { return !l.Outlived(epoch, held[0]) })
}

// hostShowsNewest reports whether a host is in one of the newest epochs. Otherwise only backups have them.
func (p *ladder) hostShowsNewest() bool {
	l := p.Cluster.Recoveries.Lineage()
	return slices.ContainsFunc(l.Newest(), func(epoch string) bool { return l[epoch].Shown })
}

// chooseVersion leaves it to a person which version of the swarm lives on, and tells whether there are several.
func (p *ladder) chooseVersion() bool {
	l := p.Cluster.Recoveries.Lineage()
	var seen []string
	for _, epoch := range l.Newest() {
		on := "in " + l[epoch].Where
		if names := l[epoch].Holders; len(names) > 0 {
			on = "on " + words.List(names)
		} else if l[epoch].Shown {
			on = "on " + l[epoch].Where
		}
		seen = append(seen, cluster.EpochName(epoch)+" "+on)
	}
	if len(seen) < 2 {
		return false
	}
	reason := "There are two versions of the swarm, and nothing shows that one came from the other: "
	remedy := "Decide which one to keep. Keep the engines of the other stopped, move its swarm directories aside, and move its backups out of the repository. Then plan again."
	if len(seen) > 2 {
		reason = fmt.Sprintf("There are %d versions of the swarm, and nothing shows that one came from another: ", len(seen))
		remedy = "Decide which one to keep. Keep the engines of all others stopped, move their swarm directories aside, and move their backups out of the repository. Then plan again."
	}
	if !p.hostShowsNewest() {
		remedy += " If none of them runs anywhere: requeen plan -restore=latest"
	}
	p.Unmet(cluster.Unmet{Code: diag.NotHealthy, About: p.GoalLeader(), Reason: words.Sentence(reason + strings.Join(seen, "; ")), Remedy: remedy})
	return true
}

// ofNewestEpoch leaves the survivors that are of the newest epoch that anything
// shows, and says so of the others. It is false where the history was split, so
// that nobody but a person can choose.
func (p *ladder) ofNewestEpoch(list []*cluster.Node) ([]*cluster.Node, bool) {
	if isGoneEverywhere := len(list)+len(p.Cluster.Membership.UnobservedManagers()) == 0; isGoneEverywhere && !p.hostShowsNewest() {
		return nil, true // no version can be alive, so the choice is that of the latest backup
	}
	if p.chooseVersion() {
		return nil, false
	}
	l := p.Cluster.Recoveries.Lineage()
	newest := l.Newest()
	var kept []*cluster.Node
	for _, n := range list {
		epoch, known := n.Epoch()
		if !known || len(newest) != 1 || epoch == newest[0] {
			kept = append(kept, n)
			continue
		}
		h := document.Hazard{Code: diag.SurvivorBehind, Node: n.Declared.Name, Remedy: diag.Remedy(diag.SurvivorBehind),
			Text: fmt.Sprintf("%s has only old state, from %s, and can't be used: %s is from %s.", n.Declared.Name, cluster.EpochName(epoch), l[newest[0]].Where, cluster.EpochName(newest[0]))}
		if !l[newest[0]].Shown {
			h.Remedy = "Approve this if the swarm was really recovered then. If that recovery was only a trial on other machines, move its backups out of the repository, then plan again."
		}
		p.Plan.Hazards = append(p.Plan.Hazards, h)
	}
	return kept, true
}
