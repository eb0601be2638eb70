package cluster

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Lineage is how the epochs that are seen follow each other: every force or
// restore opens one. Term and index compare logs of one epoch only (safety rule
// 5).
type Lineage struct {
	parent map[string]string // by epoch
	Where  map[string]string // where an epoch was seen first
	// Holders are the managers that are in an epoch, as they say or as their logs do.
	Holders map[string][]string
	shown   map[string]string    // where, of those that a host shows
	last    map[string]time.Time // when the newest backup of an epoch was taken, safety copies apart
}

// Lineage reads the epochs off hosts and backups.
func (c *Cluster) Lineage() Lineage {
	l := Lineage{parent: map[string]string{}, Where: map[string]string{}, Holders: map[string][]string{}, last: map[string]time.Time{}}
	add := func(epoch, parent, where string) {
		if _, known := l.Where[epoch]; !known {
			l.Where[epoch] = where
		}
		if epoch != "" && l.parent[epoch] == "" {
			l.parent[epoch] = parent
		}
	}
	for _, n := range c.Nodes {
		if r := n.Host.SwarmDir.Raft; r != nil && Opened(r) {
			add(r.Epoch, r.ParentEpoch, n.Declared.Name)
			l.Holders[r.Epoch] = append(l.Holders[r.Epoch], n.Declared.Name)
		}
		if a := n.Host.Account; a != nil {
			add(a.Epoch, a.ParentEpoch, n.Declared.Name)
		}
	}
	l.shown = maps.Clone(l.Where)
	for _, r := range c.Observed.Repositories {
		for _, b := range r.Backups {
			if b.Problem != nil || b.SwarmID != c.Identity.ID || b.Cluster != c.Declared.Cluster.Name || b.Kind == state.KindImported {
				continue // what was imported may come out of a trial: no swarm was left for it
			}
			add(b.Epoch, cmp.Or(b.ParentEpoch, b.Raft.ParentEpoch), "backup "+b.ID)
			if b.Kind != state.KindSafety && b.TakenAt.After(l.last[b.Epoch]) {
				l.last[b.Epoch] = b.TakenAt
			}
		}
	}
	return l
}

// Opened tells whether a log was read with its key: else its epoch is not known.
func Opened(r *state.RaftReport) bool { return r != nil && len(r.Members) > 0 }

// Newest are the epochs that none of the others follows: one, unless the swarm's
// history was split. One that a host shows follows the first, also where nothing shows those between
// any more; of one that only backups show, a person has to decide.
func (l Lineage) Newest() []string {
	followed := map[string]bool{}
	for epoch := range l.Where {
		if epoch != "" {
			followed[l.parent[epoch]] = true
			followed[""] = followed[""] || l.Shown(epoch)
		}
	}
	var list []string
	for epoch := range l.Where {
		if !followed[epoch] {
			list = append(list, epoch)
		}
	}
	sort.Strings(list)
	ends := slices.Clone(list)
	return slices.DeleteFunc(list, func(epoch string) bool {
		return slices.ContainsFunc(ends, func(later string) bool { return l.replaced(epoch, later) })
	})
}

// replaced tells whether a later epoch came in the place of one that no host shows: that one has no
// backup since, and the later one has gone on. Both follow the same epoch where somebody restored one
// of its backups, and then another.
func (l Lineage) replaced(epoch, later string) bool {
	since := BegunAt(later).Add(clocksApart)
	return !l.Shown(epoch) && later > epoch && !l.last[epoch].After(since) && (l.Shown(later) || l.last[later].After(since))
}

// Shown tells whether a host is in an epoch, by its log or by what its engine says.
func (l Lineage) Shown(epoch string) bool { return l.shown[epoch] != "" }

// Outlived tells whether an epoch made backups long after the last one of another, which no host shows.
func (l Lineage) Outlived(epoch, by string) bool {
	return !l.Shown(epoch) && l.last[by].After(l.last[epoch].Add(clocksApart))
}

// Epoch is that of the state that a host holds, where its log was read.
func (n *Node) Epoch() (epoch string, known bool) {
	if r := n.Host.SwarmDir.Raft; r != nil && Opened(r) {
		return r.Epoch, true
	}
	return "", false
}

// leftEpochs are those that another one follows in which a cluster was made.
func (c *Cluster) leftEpochs() map[string]bool {
	l, cut, left := c.Lineage(), c.Cut(), map[string]bool{}
	for epoch := range l.Where {
		if epoch == "" || cut[epoch] {
			continue
		}
		left[""] = true
		for at := l.parent[epoch]; at != "" && !left[at]; at = l.parent[at] {
			left[at] = true
		}
	}
	return left
}

// LeftBehind tells whether a host holds state of an epoch that was left, or may do so where its
// log could not be read. Such a manager must not lead again: beside the newer cluster that would
// be a second swarm, and in its place a way back that nobody approved.
func (c *Cluster) LeftBehind() func(*Node) bool {
	left := c.leftEpochs()
	if len(left) == 0 {
		return func(*Node) bool { return false }
	}
	tookPart := c.tookPart(left)
	return func(n *Node) bool {
		if epoch, known := n.Epoch(); known {
			return left[epoch]
		}
		return n.Host.SwarmDir.HasRaft && !tookPart(n)
	}
}

// tookPart tells whether a manager whose log could not be read was in the cluster that the last
// recovery made. The members that backups and other logs name tell it, and its host, which that
// recovery or a later one let join. One that nothing names may have joined after the newest
// backup: then its log was written since.
func (c *Cluster) tookPart(left map[string]bool) func(*Node) bool {
	cut, newer, older := c.Cut(), map[string]bool{}, map[string]bool{}
	made, newest := "", time.Time{}
	names := func(epoch, id string, members []state.Member) {
		named := newer
		if left[epoch] {
			named = older
		} else {
			made = max(made, epoch)
		}
		named[id] = true
		for _, m := range members {
			named[m.NodeID] = true
		}
	}
	for _, b := range c.Manifests() {
		if b.Problem != nil || cut[b.Epoch] {
			continue
		}
		names(b.Epoch, b.NodeID, b.Raft.Members)
		if !left[b.Epoch] && b.TakenAt.After(newest) {
			newest = b.TakenAt
		}
	}
	for _, n := range c.Nodes {
		if epoch, known := n.Epoch(); known && !cut[epoch] {
			names(epoch, n.NodeID(), n.Host.SwarmDir.Raft.Members)
			if !left[epoch] {
				newest = time.Time{} // it names who joined since, too
			}
		}
	}
	return func(n *Node) bool {
		d := n.Host.SwarmDir
		joined := slices.ContainsFunc(n.Host.Recoveries, func(r state.HostRecovery) bool {
			return r.Cluster == c.Declared.Cluster.Name && r.Phase == state.RecoveryLifted && r.ID >= made
		})
		since := !newest.IsZero() && d.RaftChangedAt.Add(-n.Host.ClockSkew).After(newest)
		return newer[n.NodeID()] || joined || since && !older[n.NodeID()]
	}
}

// EpochName is how a sentence calls an epoch.
func EpochName(epoch string) string {
	if epoch == "" {
		return "the first epoch"
	}
	return "the epoch " + epoch
}

// Manifests are those of this swarm that could be read, in every repository. Another
// swarm may have had the same name.
func (c *Cluster) Manifests() []state.Backup {
	var list []state.Backup
	for _, r := range c.Observed.Repositories {
		for _, b := range r.Backups {
			if b.SwarmID != "" && b.SwarmID == c.Identity.ID && b.Cluster == c.Declared.Cluster.Name {
				list = append(list, b)
			}
		}
	}
	return list
}
