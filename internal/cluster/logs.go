package cluster

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"sort"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Allowed tells whether the configuration lets a recovery take a rung. Where it
// says nothing, engines are started and managers unlocked, and no more.
func (c *Cluster) Allowed(word string) bool {
	if c.Rules().Allow == nil {
		return word == schema.AllowStart || word == schema.AllowUnlock
	}
	return slices.Contains(c.Rules().Allow, word)
}

// Members is how many managers the swarm has, as the furthest log tells, else as they are
// declared.
func (c *Cluster) Members() int {
	if list := c.logMembers(); list != nil {
		return len(list)
	}
	return len(slices.DeleteFunc(c.Managers(), (*Node).onlyWorks))
}

// Votes tells whether a declared manager is a member by the furthest log: one that has not
// joined yet, or was removed, neither makes a quorum nor is missing in one.
func (c *Cluster) Votes(n *Node) bool {
	list := c.logMembers()
	return list == nil && !n.onlyWorks() || slices.ContainsFunc(list, n.isMember)
}

// logMembers are those that the furthest log names, nil where none could be opened. What a
// cut recovery has prepared names one, and no swarm has written it.
func (c *Cluster) logMembers() []state.Member {
	var best *Node
	cut := c.Cut()
	for _, n := range c.Managers() {
		if epoch, known := n.Epoch(); known && !cut[epoch] && c.Survives(n) && (best == nil || Further(n, best)) {
			best = n
		}
	}
	if best == nil {
		return nil
	}
	return best.Host.SwarmDir.Raft.Members
}

// RolledBack are the managers whose disks were put back to an older state, as RolledBack tells of logs.
func (c *Cluster) RolledBack() (list []*Node) {
	var logs []*state.RaftReport
	cut := c.Cut()
	for _, n := range c.Managers() {
		if epoch, known := n.Epoch(); known && !cut[epoch] && c.Survives(n) {
			logs = append(logs, n.Host.SwarmDir.Raft)
		}
	}
	back := RolledBack(logs)
	for _, n := range c.Managers() {
		if slices.Contains(back, n.Host.SwarmDir.Raft) {
			list = append(list, n)
		}
	}
	return list
}

// LeftOut is a manager that knows entries to be committed which the furthest log lacks, with the manager
// that has that one; nil where there is none. Disks were put back to an older state, and their managers
// have gone on without it, in a new term.
func (c *Cluster) LeftOut() (out, by *Node) {
	by = c.Furthest()
	for _, n := range c.Managers() {
		if log := n.Host.SwarmDir.Raft; c.Survives(n) && Opened(log) && log.Commit > by.Host.SwarmDir.Raft.Index && log.Epoch == by.Host.SwarmDir.Raft.Epoch && c.Votes(n) {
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

// Unfinished is the newest recovery that was cut before its new cluster was made, and that
// holds a host or has replaced something; "" where there is none.
func (c *Cluster) Unfinished() string {
	newest := ""
	for id := range c.Cut() {
		newest = max(newest, id)
	}
	return newest
}

// SeenCut tells whether a host shows that a recovery was cut before it made its cluster. Where
// all that are in sight are fenced, it may live on another one, and a second cluster of its epoch
// could not be told from it.
func (c *Cluster) SeenCut(id string) bool {
	return slices.ContainsFunc(c.Managers(), func(n *Node) bool {
		phase := n.Phase(id)
		return phase != "" && phase != state.RecoveryFenced
	})
}

// Cut are all those recoveries.
func (c *Cluster) Cut() map[string]bool {
	over, begun := map[string]bool{}, map[string]bool{}
	for _, n := range c.Nodes {
		for _, r := range n.Host.Recoveries {
			if r.Cluster != c.Declared.Cluster.Name || r.Idle() {
				continue
			}
			begun[r.ID] = true
			over[r.ID] = over[r.ID] || r.Phase == state.RecoveryLifted && LivedOn(n, r.ID) || c.lived(r.ID)
		}
	}
	maps.DeleteFunc(begun, func(id string, _ bool) bool { return over[id] })
	return begun
}

// lived tells whether anything but the records of a recovery shows that its cluster was made: a
// backup of it, or a log that one of its managers has written.
func (c *Cluster) lived(epoch string) bool {
	return slices.ContainsFunc(c.Manifests(), func(b state.Backup) bool { return b.Epoch == epoch && b.Kind == state.KindRegular }) ||
		slices.ContainsFunc(c.Nodes, func(n *Node) bool {
			of, known := n.Epoch()
			return known && of == epoch && (n.Host.SwarmDir.HasStateFile || len(n.Host.SwarmDir.Raft.Members) > 1)
		})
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

// Rules are the recovery block's, empty where there is none.
func (c *Cluster) Rules() schema.Recovery {
	if c.Declared.Recovery == nil {
		return schema.Recovery{}
	}
	return *c.Declared.Recovery
}

// Survives tells whether a manager's log was read and is this cluster's.
func (c *Cluster) Survives(n *Node) bool {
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

// Furthest is the manager whose log reaches furthest, nil where none was read.
func (c *Cluster) Furthest() *Node {
	var best *Node
	for _, n := range c.Managers() {
		if c.Survives(n) && (best == nil || Further(n, best)) {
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

// Survivors are the managers out of whose logs a cluster can be made, the
// furthest first.
func (c *Cluster) Survivors() []*Node {
	list := lists.Filter(c.Managers(), c.Survives)
	sort.SliceStable(list, func(i, j int) bool { return Further(list[i], list[j]) })
	return list
}

// WouldLead are those of the managers that are down which must not take part before there is a
// leader: their disks were rolled back, and with the ones that run, or start now, they would be a
// quorum without the furthest log.
func (c *Cluster) WouldLead(need int, running, down []*Node) (list []*Node) {
	back, old := c.RolledBack(), 0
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
