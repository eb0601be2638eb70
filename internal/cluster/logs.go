package cluster

import (
	"cmp"
	"net"
	"slices"
	"sort"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// RaftLogs compares the raft logs that were read from the managers' disks. They show the members and the newest state
// of a swarm that does not answer.
type RaftLogs struct {
	Declared *schema.Config
	Observed *state.State

	membership *Membership
	recoveries *Recoveries
}

// AllowsRecovery reports whether recovery.allow permits a recovery strategy. By default it permits only starting
// engines and unlocking managers.
func AllowsRecovery(cfg *schema.Config, word string) bool {
	if RecoveryRules(cfg).Allow == nil {
		return word == schema.AllowStart || word == schema.AllowUnlock
	}
	return slices.Contains(RecoveryRules(cfg).Allow, word)
}

// MemberCount returns how many managers the furthest log names, or else how many are declared.
func (rl *RaftLogs) MemberCount() int {
	if list := rl.members(); list != nil {
		return len(list)
	}
	return len(slices.DeleteFunc(rl.membership.Managers(), (*Node).onlyWorks))
}

// IsMember reports whether the furthest log names a declared manager as a member. A manager that has not joined yet, or
// was removed, neither counts for the quorum nor is missing from it.
func (rl *RaftLogs) IsMember(n *Node) bool {
	list := rl.members()
	return list == nil && !n.onlyWorks() || slices.ContainsFunc(list, n.isMember)
}

// members returns the members that the furthest log names, or nil if no log could be opened. It ignores a log that an
// interrupted recovery has prepared, which names one member and which no swarm has written.
func (rl *RaftLogs) members() []state.Member {
	var best *Node
	cut := rl.recoveries.Interrupted()
	for _, n := range rl.membership.Managers() {
		if epoch, known := n.Epoch(); known && !cut[epoch] && HasUsableLog(n) && (best == nil || Further(n, best)) {
			best = n
		}
	}
	if best == nil {
		return nil
	}
	return best.Host.SwarmDir.Raft.Members
}

// RolledBackManagers returns the managers whose disks were reverted to an older state; see the function RolledBack.
func (rl *RaftLogs) RolledBackManagers() (list []*Node) {
	var logs []*state.RaftReport
	cut := rl.recoveries.Interrupted()
	for _, n := range rl.membership.Managers() {
		if epoch, known := n.Epoch(); known && !cut[epoch] && HasUsableLog(n) {
			logs = append(logs, n.Host.SwarmDir.Raft)
		}
	}
	back := RolledBack(logs)
	for _, n := range rl.membership.Managers() {
		if slices.Contains(back, n.Host.SwarmDir.Raft) {
			list = append(list, n)
		}
	}
	return list
}

// ManagerWithLostCommits returns a manager that has committed entries which the furthest log lacks, and the manager
// with the furthest log. Both are nil if there is none. It happens when disks were reverted to an older state, and
// their managers have continued in a new term without that manager.
func (rl *RaftLogs) ManagerWithLostCommits() (out, by *Node) {
	by = rl.FurthestManager()
	for _, n := range rl.membership.Managers() {
		if log := n.Host.SwarmDir.Raft; HasUsableLog(n) && Opened(log) && log.Commit > by.Host.SwarmDir.Raft.Index &&
			log.Epoch == by.Host.SwarmDir.Raft.Epoch && rl.IsMember(n) {
			return n, by
		}
	}
	return nil, nil
}

// RolledBack are those of the managers' logs that end before an entry which the furthest one knows to be
// committed, where they are a majority: a majority had that entry once, so that disks were put back to an
// older state, as by snapshots of the machines. Without the furthest log these managers would elect a
// leader that lacks what came since.
func RolledBack(logs []*state.RaftReport) (back []*state.RaftReport) {
	var last *state.RaftReport
	for _, log := range logs {
		if Opened(log) && (last == nil || cmp.Or(cmp.Compare(log.Term, last.Term), cmp.Compare(log.Index, last.Index), cmp.Compare(log.Commit, last.Commit)) > 0) {
			last = log
		}
	}
	if last == nil {
		return nil
	}
	for _, log := range logs {
		if Opened(log) && log.Damage == nil && log.Epoch == last.Epoch && log.Index < last.Commit &&
			slices.ContainsFunc(last.Members, func(m state.Member) bool { return m.RaftID == log.RaftID }) {
			back = append(back, log)
		}
	}
	if len(back) < state.Majority(len(last.Members)) {
		return nil
	}
	return back
}

// LivedOn tells whether a host that a recovery let go shows that the new cluster
// was made: docker-state.json says that it is in a swarm again; a log of another
// epoch or of several members was written since; and what lacks a part, or is
// gone, was lost since, for an engine is let go on a whole directory only.
func LivedOn(n *Node, id string) bool {
	d := n.Host.SwarmDir
	if d.HasStateFile || d.Presence == state.Absent || Missing(n) != "" {
		return true
	}
	return d.Raft != nil && (d.Raft.Epoch != id || len(d.Raft.Members) > 1)
}

// Phase is how far a recovery has come on a host, "" where it has not been.
func (n *Node) Phase(id string) state.RecoveryPhase {
	for _, r := range n.Host.Recoveries {
		if r.ID == id {
			return r.Phase
		}
	}
	return ""
}

// RecoveryRules returns the recovery block, or an empty one if the configuration has none.
func RecoveryRules(cfg *schema.Config) schema.Recovery {
	if cfg.Recovery == nil {
		return schema.Recovery{}
	}
	return *cfg.Recovery
}

// HasUsableLog reports whether a manager's log was read and belongs to this cluster.
func HasUsableLog(n *Node) bool {
	log := n.Host.SwarmDir.Raft
	return n.Doubt == nil && n.Host.Looked == state.Present && log != nil && log.Index > 0 && keepsLog(n)
}

// keepsLog tells whether a manager's raft log is there with its key. Out of that a cluster can be
// made: what certificate and root CA told is in the log, too.
func keepsLog(n *Node) bool {
	d := n.Host.SwarmDir
	return d.Presence == state.Present && d.HasRaft && d.HasKey && (d.Role == schema.RoleManager || d.NodeID == "")
}

// Further orders by what raft goes by: the last entry's term, then its index,
// then what the disk knows to be committed; then the name. Only logs of one epoch
// compare; a later epoch's term is lifted far above all before it, so that it
// comes first here, and ofNewestEpoch leaves out the rest.
func Further(a, b *Node) bool {
	x, y := a.Host.SwarmDir.Raft, b.Host.SwarmDir.Raft
	if c := cmp.Or(cmp.Compare(y.Term, x.Term), cmp.Compare(y.Index, x.Index), cmp.Compare(y.Commit, x.Commit)); c != 0 {
		return c < 0
	}
	if whole := x.Damage == nil; whole != (y.Damage == nil) {
		return whole
	}
	if whole := Missing(a) == ""; whole != (Missing(b) == "") {
		return whole
	}
	if ill := a.Diagnosis().Crashed; ill != b.Diagnosis().Crashed {
		return !ill
	}
	return a.Declared.Name < b.Declared.Name
}

// FurthestManager returns the manager whose log reaches furthest, or nil if no log was read.
func (rl *RaftLogs) FurthestManager() *Node {
	var best *Node
	for _, n := range rl.membership.Managers() {
		if HasUsableLog(n) && (best == nil || Further(n, best)) {
			best = n
		}
	}
	return best
}

// HoldsUnread tells whether a manager has a raft log that is whole, as far as is known, and could
// not be read.
func HoldsUnread(n *Node) bool {
	d := n.Host.SwarmDir
	return n.Doubt == nil && n.Host.Looked == state.Present && d.Raft == nil && d.RaftProblem != nil && keepsLog(n)
}

// SameHost tells whether an address, with or without a port, is that of a declared node.
func SameHost(addr, address string) bool {
	a, b := net.ParseIP(state.HostOf(addr)), net.ParseIP(address)
	return a != nil && b != nil && a.Equal(b)
}

// ManagersWithUsableLogs returns the managers from whose logs a cluster can be created, with the furthest log first.
func (rl *RaftLogs) ManagersWithUsableLogs() []*Node {
	list := lists.Filter(rl.membership.Managers(), HasUsableLog)
	sort.SliceStable(list, func(i, j int) bool { return Further(list[i], list[j]) })
	return list
}

// UnsafeToStart returns the managers in down that must not start before there is a leader. Their disks were rolled
// back, and together with the rolled-back managers that run or start now they would form a quorum without the furthest
// log.
func (rl *RaftLogs) UnsafeToStart(need int, running, down []*Node) (list []*Node) {
	back, old := rl.RolledBackManagers(), 0
	for _, n := range back {
		if slices.Contains(running, n) {
			old++
		}
	}
	for _, n := range back {
		if !slices.Contains(down, n) {
			continue
		}
		if old++; old >= need {
			list = append(list, n)
		}
	}
	return list
}

// markActingManagers marks the managers of a swarm without a leader that are declared as workers: somebody promoted
// them by hand, or the configuration was edited and not applied yet. A recovery treats them as managers, because their
// logs may be the furthest, their engines count for the quorum, and beside a new cluster they would form a second one.
// They get their declared role once the swarm answers.
func (rl *RaftLogs) markActingManagers() {
	if rl.Observed.Swarm != nil {
		return
	}
	for _, n := range rl.membership.Nodes {
		d := n.Host.SwarmDir
		n.acting = !n.IsManager() && n.Host.Looked == state.Present && d.HasRaft && d.Role == schema.RoleManager &&
			(rl.membership.Identity.ID == "" || d.ClusterID == rl.membership.Identity.ID)
	}
	members := rl.members()
	if len(members) == 0 {
		return // which of them the swarm has is not known
	}
	for _, n := range rl.membership.Nodes {
		n.acting = n.Declared.Role != schema.RoleManager && slices.ContainsFunc(members, n.isMember)
	}
}

// AreAllLost reports whether no manager could still be healthy, and no log that was read can recreate the swarm.
// Waiting or observing again then brings nothing back.
func (rl *RaftLogs) AreAllLost() bool {
	for _, n := range rl.membership.Managers() {
		running := n.Host.Engine.InSwarm() // on files that are gone
		gone := n.State.State == NodeEmpty || n.State.State == NodeDamaged && !running
		if !gone && !IsAssumedDead(rl.Declared, n) {
			return false
		}
	}
	return rl.FurthestManager() == nil
}

// QuorumSize returns how many of the members make a quorum.
func (rl *RaftLogs) QuorumSize() int { return state.Majority(rl.MemberCount()) }

// RequiredLogCount returns how many of the members' logs must be read to see every acknowledged write. If fewer were
// read, the other members are a quorum, and may have acknowledged a write by themselves.
func (rl *RaftLogs) RequiredLogCount() int { return rl.MemberCount() - rl.QuorumSize() + 1 }
