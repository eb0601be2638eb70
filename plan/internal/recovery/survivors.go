package recovery

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"sort"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// recoveryHazards tells what approving the swap means.
func (p *clusterReplacement) recoveryHazards(step int, target *cluster.Node, survivors []*cluster.Node) {
	r := p.Plan.Recovery
	if r.Rung == document.RungForce {
		unread, read, enough := p.unreadLogs(survivors)
		whole := ""
		if log := target.Host.SwarmDir.Raft; enough && cluster.Missing(target) != "" && log.Damage == nil && p.backupBeyond(log) == nil {
			whole = fmt.Sprintf(". Its swarm directory lacks %s, but the raft log has the same information, "+
				"so nothing is lost", cluster.Missing(target))
		}
		p.AddHazard(diag.StateReplaced, step, target.Declared.Name, "The new cluster is made from the state of %s alone. %s%s", target.Declared.Name, p.comparison(), whole)
		if !enough {
			p.AddHazard(diag.WritesMayBeLost, step, target.Declared.Name, "Recent changes may be lost. Only %d of %d managers' logs could be read, too few to be sure that %s has everything. Not read: %s",
				read, p.Cluster.RaftLogs.MemberCount(), target.Declared.Name, words.List(unread))
		}
		p.behindBackup(step, target)
	}
	p.unfencedHazards(step)
}

func (p *clusterReplacement) comparison() string {
	var parts []string
	for _, s := range p.Plan.Recovery.Survivors {
		text := fmt.Sprintf("%s: log term %d, index %d", s.Node, s.Term, s.Index)
		if !s.Chosen {
			text += fmt.Sprintf("; using it instead would lose %s", s.Loses)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ". ")
}

// behindBackup tells of a backup of the same epoch that reaches further.
func (p *clusterReplacement) behindBackup(step int, target *cluster.Node) {
	log := target.Host.SwarmDir.Raft
	if c := p.backupBeyond(log); c != nil {
		b := c.Backup
		p.AddHazard(diag.SurvivorBehind, step, target.Declared.Name, "Backup %s in repository %q is newer (log term %d, index %d) than the state of %s (term %d, index %d)",
			b.ID, c.Repository, b.Raft.Term, b.Raft.Index, target.Declared.Name, log.Term, log.Index)
		return
	}
	p.damagedHazard(step, target)
}

// backupBeyond is a backup of a log's epoch that reaches further than the log, nil where
// there is none.
func (p *strategyBase) backupBeyond(log *state.RaftReport) *lineage.Candidate {
	for _, r := range p.Cluster.Observed.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			if lineage.ReasonUnusableAsLatest(b, p.In.Now) != "" || b.Opening != nil && b.Opening.Damaged || b.SwarmID != p.Cluster.Membership.Identity.ID || b.Epoch != log.Epoch {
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
func (p *clusterReplacement) damagedHazard(step int, target *cluster.Node) {
	log := target.Host.SwarmDir.Raft
	if log.Damage == nil {
		return
	}
	lost := "Later changes are lost"
	if log.Damage.Committed > log.Index {
		lost = fmt.Sprintf("The entries after that, up to %d, were committed and are lost", log.Damage.Committed)
	}
	p.AddHazard(diag.WritesMayBeLost, step, target.Declared.Name, "%s's raft log is damaged and can be read only up to entry %d. %s. No backup is newer", target.Declared.Name, log.Index, lost)
}

// unreadLogs names the members whose logs were not read to their end and without which it is not
// known that every acknowledged write is in the chosen log (safety rule 9). The log of a manager
// that was removed says nothing of what was written since: count is how many of members were read.
func (p *clusterReplacement) unreadLogs(list []*cluster.Node) (missing []string, count int, enough bool) {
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
			missing = append(missing, p.Cluster.Membership.RaftMemberName(m)+damaged[m.NodeID])
		}
	}
	if len(members) == 0 {
		count = whole
		for _, n := range p.Cluster.Membership.Managers() {
			if !read[n.NodeID()] || n.NodeID() == "" {
				missing = append(missing, n.Declared.Name+damaged[n.NodeID()])
			}
		}
	}
	return missing, count, count >= p.Cluster.RaftLogs.RequiredLogCount()
}

func (p *clusterReplacement) unfencedHazards(step int) {
	for _, u := range p.Plan.Recovery.Unfenced {
		if u.Acknowledged {
			continue
		}
		if u.Node == "" && p.Plan.Recovery.Rung == document.RungRestore {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.ManagerUnfenced, Step: step, Remedy: "If it is off and stays off, approve this code. " + cluster.RunningOldManagersAdvice,
				Text: "The manager at " + u.Address + " is not in the configuration, so requeen can't stop it. If it answers, no new cluster is made."})
			continue
		}
		why := "can't be reached"
		if n := p.Cluster.Membership.Node(u.Node); n != nil && n.Host.Answers {
			why = "is running, but requeen can't log in to it"
		}
		if n := p.Cluster.Membership.Node(u.Node); n != nil && n.Elsewhere != nil {
			why = "is blocked by a recovery of cluster " + n.Elsewhere.Cluster
		}
		p.AddHazard(diag.ManagerUnfenced, step, u.Node, "%s %s, so requeen can't stop it. If it is still running, there will be two swarms", cmp.Or(u.Node, "The manager at "+u.Address), why)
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
func (p *clusterReplacement) evidence(r *document.Recovery, own string) {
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
	for _, n := range p.Cluster.Membership.Nodes {
		if log := n.Host.SwarmDir.Raft; log != nil {
			add(log)
		}
	}
	for _, b := range p.Cluster.History.ReadableManifestsOfSwarm() {
		if max(b.Raft.Term, b.Raft.VotedTerm) > mostTerm {
			p.AddHazard(diag.ImplausibleTerm, 0, "", "Backup %s claims raft term %d, which is impossible. The claim is ignored", b.ID, b.Raft.Term)
			b.Raft.Term, b.Raft.VotedTerm = 0, 0
		}
		add(&b.Raft)
	}
	sort.Strings(r.RaftIDs)
}

// unfenced are the managers that can't be reached: declared ones, and those that no
// node block names and that the log, the swarm's own list, or a node that is in touch
// with them does (safety rule 8).
func (p *clusterReplacement) unfenced(target *cluster.Node, members []state.Member) []document.Unfenced {
	var list []document.Unfenced
	add := func(u document.Unfenced) {
		if !slices.ContainsFunc(list, func(have document.Unfenced) bool { return have.Address == u.Address }) {
			list = append(list, u)
		}
	}
	_, port, _ := net.SplitHostPort(p.Plan.Recovery.Address)
	for _, n := range p.Cluster.Membership.Managers() {
		if n == target || n.Fenceable() {
			continue
		}
		add(document.Unfenced{Node: n.Declared.Name, Address: net.JoinHostPort(n.Declared.Address, port), Acknowledged: cluster.IsAssumedDead(p.Cluster.Declared, n)})
	}
	if s := p.Cluster.Observed.Swarm; s != nil {
		for _, m := range s.Nodes {
			if m.ManagerAddr != "" {
				members = append(slices.Clip(members), state.Member{NodeID: m.ID, Addr: m.ManagerAddr})
			}
		}
	}
	for _, peer := range p.Cluster.Observed.OutOfSight(p.Cluster.Membership.Identity.ID) {
		members = append(slices.Clip(members), state.Member{NodeID: peer.NodeID, Addr: peer.Addr})
	}
	for _, m := range members {
		var unseen *cluster.Node
		known := slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
			switch {
			case (m.NodeID == "" || n.NodeID() != m.NodeID) && !cluster.SameHost(m.Addr, n.Declared.Address):
				return false
			case p.Cluster.Observed.Swarm == nil && !n.IsManager() && n.Host.Looked != state.Present:
				unseen = n // it is declared a worker, and nobody could see that it is one
				return false
			}
			return true
		})
		switch {
		case known || m.NodeID != "" && m.NodeID == target.NodeID():
		case unseen != nil:
			add(document.Unfenced{Node: unseen.Declared.Name, Address: m.Addr, Acknowledged: cluster.IsAssumedDead(p.Cluster.Declared, unseen)})
		default:
			add(document.Unfenced{Address: m.Addr})
		}
	}
	return list
}

// remedyThere is the remedy for what keeps a recovery from a host. That of the table for a full
// disk has a way out for backups alone.
func remedyThere(code string) string {
	if code == diag.NoRoom {
		return "Free up disk space on that host, then plan again."
	}
	return diag.Remedy(code)
}
