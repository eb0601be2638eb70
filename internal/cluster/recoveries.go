package cluster

import (
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Recoveries reconstructs the swarm's recoveries from hosts and backups: which of them were interrupted, and which
// epochs they began.
type Recoveries struct {
	Declared *schema.Config
	Observed *state.State

	membership *Membership
	history    *BackupHistory
}

// LeftRecovery is a recovery that the hosts say was begun and is not at its end.
type LeftRecovery struct {
	ID     string
	Nodes  []string // on which it has begun, by their names in the configuration
	Held   []string // of these, those whose engines it keeps from starting
	Staged []string // and those on which a prepared directory lies beside the swarm directory
	// Stuck says why it can't be given up, "" where its hosts are as they were before, but
	// for what it holds and laid beside.
	Stuck string
	// Unseen says why that can't be told from the hosts alone; the journal of the run
	// tells it.
	Unseen string
}

// Ends tells whether the hosts alone show that it can be given up.
func (l LeftRecovery) Ends() bool { return l.Stuck == "" && l.Unseen == "" }

// Idle tells whether nothing waits for it, and nothing is kept from anything.
func (l LeftRecovery) Idle() bool { return len(l.Held) == 0 && l.Stuck == "" }

// LeftRecoveries are those of the declared hosts, the oldest first.
func LeftRecoveries(cfg *schema.Config, st *state.State) []LeftRecovery {
	c := Join(cfg, st)
	return FindLeftRecoveries(c.Membership, c.Quorum)
}

// FindLeftRecoveries returns the interrupted recoveries that have left something on hosts, oldest first.
func FindLeftRecoveries(ms *Membership, q *Quorum) []LeftRecovery {
	byID := map[string]*LeftRecovery{}
	var ids []string
	for _, n := range ms.Nodes {
		for _, r := range n.Host.Recoveries {
			if r.Phase == state.RecoveryLifted {
				continue
			}
			l := byID[r.ID]
			if l == nil {
				l = &LeftRecovery{ID: r.ID}
				byID[r.ID] = l
				ids = append(ids, r.ID)
			}
			l.Nodes = append(l.Nodes, n.Declared.Name)
			if r.Held {
				l.Held = append(l.Held, n.Declared.Name)
			}
			if r.Staged != "" {
				l.Staged = append(l.Staged, n.Declared.Name)
			}
		}
	}
	slices.Sort(ids)
	var list []LeftRecovery
	for _, id := range ids {
		l := byID[id]
		if l.Stuck = reasonAgainstAbandoning(ms, q, *l); l.Stuck == "" {
			l.Unseen = describeUnobservedCandidate(ms, *l)
		}
		list = append(list, *l)
	}
	return list
}

// reasonAgainstAbandoning returns why a recovery can't be abandoned, or "". An engine that it holds may start again
// only if no other cluster was created, either by the recovery itself or by a later one.
func reasonAgainstAbandoning(ms *Membership, q *Quorum, l LeftRecovery) string {
	for _, n := range ms.Nodes {
		for _, r := range n.Host.Recoveries {
			switch {
			case r.Idle():
			case r.ID == l.ID && r.Phase == state.RecoveryLifted:
				return fmt.Sprintf("It has already restarted Docker on %s", n.Declared.Name)
			case r.ID == l.ID && !r.Untouched():
				return fmt.Sprintf("It has already moved the swarm state of %s aside", n.Declared.Name)
			case r.ID != l.ID && mayBeSuperseded(ms, q, l, r.ID) &&
				(r.Aside != "" || r.Phase == state.RecoverySwapped || r.Phase == state.RecoveryLifted):
				return fmt.Sprintf("Recovery %s may have run after it, and %s may still have the older swarm state", r.ID,
					words.List(l.Held))
			}
		}
	}
	if s := ms.Observed.Swarm; s != nil && s.Epoch != "" && mayBeSuperseded(ms, q, l, s.Epoch) {
		return fmt.Sprintf("The swarm may have been recovered since (epoch %s), "+
			"and %s may still have the older swarm state", s.Epoch, words.List(l.Held))
	}
	return ""
}

// mayBeSuperseded reports whether the recovery by may have created its cluster after l stopped the engines that l
// holds. It came before l if it has released one of those engines, if the log of one belongs to its cluster, or if the
// swarm has one among its managers. Otherwise only the IDs decide, which come from the operators' clocks.
func mayBeSuperseded(ms *Membership, q *Quorum, l LeftRecovery, by string) bool {
	return len(l.Held) > 0 && !LongBefore(by, l.ID) && !slices.ContainsFunc(ms.Nodes, func(n *Node) bool {
		dir, v := n.Host.SwarmDir, q.VoterOf(n)
		member := v != nil && v.Entry != nil && v.Entry.Votes() && v.ID == dir.NodeID
		return slices.Contains(l.Held, n.Declared.Name) && (member || n.Phase(by) == state.RecoveryLifted || dir.Raft != nil && dir.Raft.Epoch == by)
	})
}

// LongBefore tells whether a recovery came before another one by their IDs, whatever the
// clocks of those who planned them.
func LongBefore(id, other string) bool {
	return lineage.EpochStart(other).Sub(lineage.EpochStart(id)) > lineage.MaxOperatorClockSkew
}

// describeUnobservedCandidate returns a sentence about an unobserved manager that may have become the new cluster of a
// recovery that holds other hosts, or "". The recovery would have prepared its directory on that manager.
func describeUnobservedCandidate(ms *Membership, l LeftRecovery) string {
	if len(l.Held) == 0 || len(l.Staged) > 0 || ms.Observed.Swarm != nil {
		return ""
	}
	for _, n := range ms.Managers() {
		if n.Host.Looked != state.Present && !IsAssumedDead(ms.Declared, n) {
			return fmt.Sprintf("%s can't be checked, and the recovery may have started a new cluster on it", n.Declared.Name)
		}
	}
	return ""
}

// WasRecoveredWithout reports whether the swarm was recovered since a manager was in it. Started with its old state,
// the manager could form a second swarm with the same ID, so it joins the new one instead.
func (q *Quorum) WasRecoveredWithout(n *Node) bool {
	s := q.Observed.Swarm
	if s == nil {
		return q.recoveries.HoldsSupersededStateFunc()(n)
	}
	epoch, known := n.Epoch()
	return s.Epoch != "" && n.Host.SwarmDir.HasRaft && q.VoterOf(n) == nil && (!known || epoch != s.Epoch)
}

// HasSwappedDirectory reports whether the newest interrupted recovery has put its prepared directory in place on a
// host. The earlier state is then set aside already, so continuing needs no permission that the interrupted plan did
// not have.
func (rec *Recoveries) HasSwappedDirectory(n *Node) bool {
	phase := n.Phase(rec.NewestInterrupted())
	return phase == state.RecoverySwapped || phase == state.RecoveryLifted
}

// CutInSwap tells whether the recovery that holds a host was cut while it put its prepared directory in
// place: what lies there then may be the old directory, the new one, a part of either or nothing. Where neither
// the prepared directory nor a whole one is left, as on a disk that was replaced, there is nothing to end.
func (n *Node) CutInSwap() bool {
	whole := n.Host.SwarmDir.Presence == state.Present && Missing(n) == ""
	return slices.ContainsFunc(n.Host.Recoveries, func(r state.HostRecovery) bool {
		return r.ID == n.FencedBy() && r.Phase == state.RecoverySwapping && (r.Staged != "" || whole)
	})
}

// FencedBy is the recovery that holds the host's engine, "" if none does.
func (n *Node) FencedBy() string {
	for _, r := range n.Host.Recoveries {
		if r.Held {
			return r.ID
		}
	}
	return ""
}

// UnfinishedOnAnyHost returns the ID of a recovery that has not ended on some host, and that host's name. Both are ""
// if there is none. A recovery that is idle on a host does not count.
func (rec *Recoveries) UnfinishedOnAnyHost() (id, name string) {
	for _, n := range rec.membership.Nodes {
		if id := n.Unlifted(); id != "" {
			return id, n.Declared.Name
		}
	}
	return "", ""
}

// Unlifted is a recovery that is not at its end on the node's host, "" where there is none.
func (n *Node) Unlifted() string {
	for _, r := range n.Host.Recoveries {
		if r.Phase != state.RecoveryLifted && !r.Idle() {
			return r.ID
		}
	}
	return ""
}

// IsHeldWorker reports whether an interrupted recovery holds a worker that is not in the swarm.
func IsHeldWorker(n *Node) bool {
	return n.FencedBy() != "" && n.Fenceable() && (n.Entry == nil || !n.Entry.Ready())
}

// NewestInterrupted returns the ID of the newest recovery in Interrupted, or "".
func (rec *Recoveries) NewestInterrupted() string {
	newest := ""
	for id := range rec.Interrupted() {
		newest = max(newest, id)
	}
	return newest
}

// HasEvidenceOfInterruption reports whether a host shows that a recovery was interrupted before it created its cluster.
// If all observed hosts are only fenced, the cluster may be running on another host, and a second cluster of the same
// epoch could not be distinguished from it.
func (rec *Recoveries) HasEvidenceOfInterruption(id string) bool {
	return slices.ContainsFunc(rec.membership.Managers(), func(n *Node) bool {
		phase := n.Phase(id)
		return phase != "" && phase != state.RecoveryFenced
	})
}

// Interrupted returns the IDs of the recoveries that were interrupted before they created their cluster, and that hold
// a host or have replaced something.
func (rec *Recoveries) Interrupted() map[string]bool {
	over, begun := map[string]bool{}, map[string]bool{}
	for _, n := range rec.membership.Nodes {
		for _, r := range n.Host.Recoveries {
			if r.Cluster != rec.Declared.Cluster.Name || r.Idle() {
				continue
			}
			begun[r.ID] = true
			over[r.ID] = over[r.ID] || r.Phase == state.RecoveryLifted && LivedOn(n, r.ID) || rec.hasCreatedCluster(r.ID)
		}
	}
	maps.DeleteFunc(begun, func(id string, _ bool) bool { return over[id] })
	return begun
}

// hasCreatedCluster reports whether anything besides a recovery's own records shows that its cluster was created: a
// backup of it, or a log that one of its managers has written.
func (rec *Recoveries) hasCreatedCluster(epoch string) bool {
	isOfEpoch := func(b state.Backup) bool { return b.Epoch == epoch && b.Kind == state.KindRegular }
	return slices.ContainsFunc(rec.history.ReadableManifestsOfSwarm(), isOfEpoch) ||
		slices.ContainsFunc(rec.membership.Nodes, func(n *Node) bool {
			of, known := n.Epoch()
			return known && of == epoch && (n.Host.SwarmDir.HasStateFile || len(n.Host.SwarmDir.Raft.Members) > 1)
		})
}
