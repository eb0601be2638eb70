package plan

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"sort"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/newhost"
)

// patience is for how long no leader must have been seen before a quorum is
// called lost where the disks don't tell (safety rule 27).
const patience = 120 * time.Second

// lostForGood tells whether the quorum can be called lost: at once where that is certain,
// else after patience. Where it can't yet, it says until when to wait.
func (p *recovering) lostForGood() bool {
	if stall := p.cluster.Observed.Stall; stall != nil && len(stall.Behind) >= p.cluster.Needed() {
		p.unmet(Unmet{Code: diag.Stalled, About: p.goalLeader(), Node: stall.Leader,
			Reason: fmt.Sprintf("The log of %s does not get to %s. They are a quorum without it, so no new cluster is needed.", stall.Leader, words.List(stall.Behind)),
			Remedy: fmt.Sprintf("Check the network of %s, such as its MTU. Or stop Docker there, so that the others elect a leader.", stall.Leader)})
		return false
	}
	if p.cluster.Condition.Name == Stalled {
		return !p.waits(fmt.Sprintf("So far %s, but it may still be on its way", p.gone()))
	}
	return p.cluster.Lost() || !p.waits(fmt.Sprintf("No leader answers, and electing a new one can take two minutes (%s)", p.gone()))
}

// waits tells whether it is too early to judge, and says until when.
func (p *recovering) waits(why string) bool {
	since := p.cluster.Observed.FirstLookedAt
	if since.IsZero() {
		since = p.cluster.Observed.ObservedAt
	}
	until := since.Add(patience)
	if !p.in.Now.Before(until) {
		return false
	}
	p.plan.UndecidedUntil = until.UTC()
	p.undecided(fmt.Sprintf("%s. It is too early to call the swarm lost before %s", why, until.UTC().Format("15:04:05 UTC")),
		"Wait until then; requeen plan does so by itself. Or bring those managers back.")
	return true
}

// silent waits for engines that run and give no answer: for some time after a
// quorum was lost an engine answers nobody.
func (p *recovering) silent() {
	for _, n := range p.cluster.Managers() {
		if n.Host.Looked == state.Present && n.Host.Service.Runs() && n.Host.Engine.Answered != state.Present {
			p.waits(fmt.Sprintf("An engine does not answer for some time after the quorum is lost (%s)", p.gone()))
			return
		}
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

// unreadLogs names the members whose logs were not read to their end and without which it is not
// known that every acknowledged write is in the chosen log (safety rule 9). The log of a manager
// that was removed says nothing of what was written since: count is how many of members were read.
func (p *recovering) unreadLogs(list []*cluster.Node) (missing []string, count int, enough bool) {
	members := list[0].Host.SwarmDir.Raft.Members
	read, damaged, whole := map[string]bool{}, map[string]string{}, 0
	for i, n := range list {
		if d := n.Host.SwarmDir.Raft.Damage; i > 0 && d != nil { // where it ended is not known
			damaged[n.NodeID()] = " (damaged)"
			if d.Committed > 0 {
				damaged[n.NodeID()] = fmt.Sprintf(" (damaged; entries up to %d were committed)", d.Committed)
			}
			continue
		}
		read[n.NodeID()] = true
		whole++
	}
	for _, m := range members {
		if read[m.NodeID] {
			count++
		} else {
			missing = append(missing, p.cluster.MemberName(m)+damaged[m.NodeID])
		}
	}
	if len(members) == 0 {
		count = whole
		for _, n := range p.cluster.Managers() {
			if !read[n.NodeID()] || n.NodeID() == "" {
				missing = append(missing, n.Declared.Name+damaged[n.NodeID()])
			}
		}
	}
	return missing, count, count >= p.cluster.LogsNeeded()
}

// closedLog says so where a manager has a raft log that could not be read, and tells
// whether one has: it may reach further than every backup (safety rule 4).
func (p *recovering) closedLog() bool {
	found := false
	for _, n := range p.cluster.Managers() {
		if !cluster.HoldsUnread(n) {
			continue
		}
		found = true
		p.unmet(Unmet{Code: diag.NotHealthy, About: p.goalLeader(), Node: n.Declared.Name, Because: n.Cause(cluster.LogProblem),
			Reason: words.Sentence(fmt.Sprintf("%s has a swarm state that can't be read, and that may be newer than every backup. So no backup is restored over it: %s", n.Declared.Name, words.Clause(n.Host.SwarmDir.RaftProblem.Text))),
			Remedy: "Fix what the message names, then plan again. If that is impossible, restore a backup, which moves that state aside: requeen plan -restore=latest"})
	}
	return found
}

func (p *recovering) unfencedHazards(step int) {
	for _, u := range p.plan.Recovery.Unfenced {
		if u.Acknowledged {
			continue
		}
		if u.Node == "" && p.plan.Recovery.Rung == RungRestore {
			p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.ManagerUnfenced, Step: step, Remedy: "If it is off and stays off, approve this code. " + cluster.BesideOldManagers([]string{u.Address}),
				Text: "The manager at " + u.Address + " is not in the configuration, so requeen can't stop it. If it answers, no new cluster is made."})
			continue
		}
		why := "can't be reached"
		if n := p.cluster.Node(u.Node); n != nil && n.Host.Answers {
			why = "runs, but requeen can't log in there"
		}
		if n := p.cluster.Node(u.Node); n != nil && n.Elsewhere != nil {
			why = "is blocked by a recovery of cluster " + n.Elsewhere.Cluster
		}
		p.hazard(diag.ManagerUnfenced, step, u.Node, "%s %s, so requeen can't stop it. If it is still running, there will be two swarms", cmp.Or(u.Node, "The manager at "+u.Address), why)
	}
}

// mostTerm is the highest raft term that is believed of a manifest: elections come to a
// few million a year. What a repository says is not proved before it is opened, and a
// term near the largest number would leave no room for the elections to come. A wrong
// one below it costs nothing, and neither does a wrong raft ID: nobody has it.
const mostTerm = 1 << 48

// evidence gathers of every log that was read, and of every manifest of this swarm in
// every repository, what the prepared log must know: raft IDs that may never be members
// again, and terms that it must be above (safety rule 1). Also a manifest whose backup
// is damaged or not signed tells, for it only adds caution.
func (p *recovering) evidence(r *Recovery, own string) {
	add := func(report *state.RaftReport) {
		r.TermAbove = max(r.TermAbove, report.Term, report.VotedTerm)
		ids := slices.Clone(report.EverSeen)
		for _, m := range report.Members {
			ids = append(ids, m.RaftID)
		}
		for _, id := range append(ids, report.RaftID) {
			if id != "" && id != own && !slices.Contains(r.RaftIDs, id) {
				r.RaftIDs = append(r.RaftIDs, id)
			}
		}
	}
	for _, n := range p.cluster.Nodes {
		if log := n.Host.SwarmDir.Raft; log != nil {
			add(log)
		}
	}
	for _, b := range p.cluster.Manifests() {
		if max(b.Raft.Term, b.Raft.VotedTerm) > mostTerm {
			p.hazard(diag.ImplausibleTerm, 0, "", "Backup %s claims raft term %d, which is impossible. The claim is ignored", b.ID, b.Raft.Term)
			b.Raft.Term, b.Raft.VotedTerm = 0, 0
		}
		add(&b.Raft)
	}
	sort.Strings(r.RaftIDs)
}

// unfenced are the managers that can't be reached: declared ones, and those that no
// node block names and that the log, the swarm's own list, or a node that is in touch
// with them does (safety rule 8).
func (p *recovering) unfenced(target *cluster.Node, members []state.Member) []Unfenced {
	var list []Unfenced
	add := func(u Unfenced) {
		if !slices.ContainsFunc(list, func(have Unfenced) bool { return have.Address == u.Address }) {
			list = append(list, u)
		}
	}
	_, port, _ := net.SplitHostPort(p.plan.Recovery.Address)
	for _, n := range p.cluster.Managers() {
		if n == target || n.Fenceable() {
			continue
		}
		add(Unfenced{Node: n.Declared.Name, Address: net.JoinHostPort(n.Declared.Address, port), Acknowledged: p.cluster.SaidDead(n)})
	}
	if s := p.cluster.Observed.Swarm; s != nil {
		for _, m := range s.Nodes {
			if m.ManagerAddr != "" {
				members = append(slices.Clip(members), state.Member{NodeID: m.ID, Addr: m.ManagerAddr})
			}
		}
	}
	for _, peer := range p.cluster.Observed.OutOfSight(p.cluster.Identity.ID) {
		members = append(slices.Clip(members), state.Member{NodeID: peer.NodeID, Addr: peer.Addr})
	}
	for _, m := range members {
		var unseen *cluster.Node
		known := slices.ContainsFunc(p.cluster.Nodes, func(n *cluster.Node) bool {
			switch {
			case (m.NodeID == "" || n.NodeID() != m.NodeID) && !cluster.SameHost(m.Addr, n.Declared.Address):
				return false
			case p.cluster.Observed.Swarm == nil && !n.IsManager() && n.Host.Looked != state.Present:
				unseen = n // it is declared a worker, and nobody could see that it is one
				return false
			}
			return true
		})
		switch {
		case known || m.NodeID != "" && m.NodeID == target.NodeID():
		case unseen != nil:
			add(Unfenced{Node: unseen.Declared.Name, Address: m.Addr, Acknowledged: p.cluster.SaidDead(unseen)})
		default:
			add(Unfenced{Address: m.Addr})
		}
	}
	return list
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

// remedyThere is the remedy for what keeps a recovery from a host. That of the table for a full
// disk has a way out for backups alone.
func remedyThere(code string) string {
	if code == diag.NoRoom {
		return "Free space there, then plan again."
	}
	return diag.Remedy(code)
}
