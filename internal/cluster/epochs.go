package cluster

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Lineage reads the epochs from backups and hosts. Term and index compare logs of one epoch only (safety rule 5).
func (c *Cluster) Lineage() lineage.Lineage { return c.lineageWithTrials().WithoutTrials() }

func (c *Cluster) lineageWithTrials() lineage.Lineage {
	l := lineage.New(LineageInput(c.Declared, c.Identity.ID, c.PlacesFirst(), time.Time{}))
	for _, n := range c.Nodes {
		if r := n.Host.SwarmDir.Raft; Opened(r) {
			l.Show(r.Epoch, r.ParentEpoch, n.Declared.Name, true)
		}
		if a := n.Host.Account; a != nil {
			l.Show(a.Epoch, a.ParentEpoch, n.Declared.Name, false)
		}
	}
	return l
}

// LineageInput returns what a lineage is read from without a host.
func LineageInput(cfg *schema.Config, swarmID string, repositories []*state.Repository, now time.Time) lineage.Input {
	isDeclared := func(address string) bool {
		return slices.ContainsFunc(cfg.Nodes, func(n schema.Node) bool { return Canonical(n.Address) == Canonical(address) })
	}
	return lineage.Input{Cluster: cfg.Cluster.Name, SwarmID: swarmID, Repositories: repositories, IsDeclared: isDeclared, Now: now}
}

// Selector returns the selector of "latest" among the backups in some repositories. A swarm that was begun after a
// backup of it is not the live one: a manager started without its log, and what the swarm was is in the backups alone.
func (c *Cluster) Selector(repositories []*state.Repository, now time.Time) lineage.Selector {
	live := c.Observed.Swarm
	isBefore := func(b state.Backup) bool {
		return b.Problem == nil && b.Kind == state.KindRegular && live.CreatedAt.After(b.TakenAt.Add(MaxSkew))
	}
	if live != nil && (live.ID != c.Identity.ID || slices.ContainsFunc(c.Manifests(), isBefore)) {
		live = nil
	}
	return lineage.NewSelector(LineageInput(c.Declared, c.Identity.ID, repositories, now), live)
}

// Opened tells whether a log was read with its key: else its epoch is not known.
func Opened(r *state.RaftReport) bool { return r != nil && len(r.Members) > 0 }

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
	for epoch := range l {
		if epoch == "" || cut[epoch] {
			continue
		}
		for _, ancestor := range append(l.Ancestors(epoch), "") {
			left[ancestor] = true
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
		list = slices.Grow(list, len(r.Backups))
		for _, b := range r.Backups {
			if b.SwarmID != "" && b.SwarmID == c.Identity.ID && b.Cluster == c.Declared.Cluster.Name {
				list = append(list, b)
			}
		}
	}
	return list
}
