package cluster

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Lineage reads the epochs from backups and hosts. Term and index compare logs of one epoch only (safety rule 5).
func (rec *Recoveries) Lineage() lineage.Lineage {
	return rec.lineageWithTrials().WithoutTrialRestores()
}

func (rec *Recoveries) lineageWithTrials() lineage.Lineage {
	l := lineage.Lineage{}
	if rec.Declared.Capabilities().OwnsHistory { // The epochs in a copy's backups are those of its original.
		l = lineage.New(LineageInput(rec.Declared, rec.membership.Identity.ID, rec.history.ObservedRepositories(), time.Time{}))
	}
	for _, n := range rec.membership.Nodes {
		if r := n.Host.SwarmDir.Raft; Opened(r) {
			l.AddObservedHost(r.Epoch, r.ParentEpoch, n.Declared.Name, true)
			l.AddReplacedEpochs(r.Epoch, r.ReplacedEpochs)
		}
		if a := n.Host.Account; a != nil {
			l.AddObservedHost(a.Epoch, a.ParentEpoch, n.Declared.Name, false)
			l.AddReplacedEpochs(a.Epoch, a.ReplacedEpochs)
		}
	}
	return l
}

// EpochsReplacedByRestoreOf returns the epochs of the declared hosts that end if backup b is restored, apart from its own
// epoch and that epoch's ancestors.
func (rec *Recoveries) EpochsReplacedByRestoreOf(b *state.Backup) []string {
	l := rec.Lineage()
	if s := rec.Observed.Swarm; s != nil && s.ID == b.SwarmID {
		l.AddObservedHost(s.Epoch, s.ParentEpoch, s.SeenFrom, false)
		l.AddReplacedEpochs(s.Epoch, s.ReplacedEpochs)
	}
	return l.DeclaredEpochsBeside(b.Epoch)
}

// LineageInput returns what a lineage is read from without a host.
func LineageInput(cfg *schema.Config, swarmID string, repositories []*state.Repository, now time.Time) lineage.Input {
	isDeclared := func(address string) bool {
		return slices.ContainsFunc(cfg.Nodes, func(n schema.Node) bool { return Canonical(n.Address) == Canonical(address) })
	}
	return lineage.Input{Cluster: cfg.Cluster.Name, SwarmID: swarmID, Repositories: repositories, IsDeclaredAddress: isDeclared, Now: now}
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

// supersededEpochs returns the epochs that are followed by one whose cluster was created.
func (rec *Recoveries) supersededEpochs() map[string]bool {
	l, cut, left := rec.Lineage(), rec.Interrupted(), map[string]bool{}
	for epoch := range l {
		if epoch == "" || cut[epoch] {
			continue
		}
		for _, earlier := range append(l.Predecessors(epoch), "") {
			left[earlier] = true
		}
	}
	return left
}

// HoldsSupersededStateFunc returns a predicate that reports whether a host holds the state of a superseded epoch, or
// may do so because its log could not be read. Such a manager must not lead again. Beside the newer cluster it would be
// a second swarm, and in its place a rollback that nobody has approved.
func (rec *Recoveries) HoldsSupersededStateFunc() func(*Node) bool {
	left := rec.supersededEpochs()
	if len(left) == 0 {
		return func(*Node) bool { return false }
	}
	tookPart := rec.joinedLastRecoveryFunc(left)
	return func(n *Node) bool {
		if epoch, known := n.Epoch(); known {
			return left[epoch]
		}
		return n.Host.SwarmDir.HasRaft && !tookPart(n)
	}
}

// joinedLastRecoveryFunc returns a predicate that reports whether a manager whose log could not be read was in the
// cluster of the last recovery. The evidence is the members that backups and other logs name, and the host's record
// that this recovery or a later one let it join. A manager that nothing names may have joined after the newest backup,
// and then its log was written since.
func (rec *Recoveries) joinedLastRecoveryFunc(left map[string]bool) func(*Node) bool {
	cut, newer, older := rec.Interrupted(), map[string]bool{}, map[string]bool{}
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
	for _, b := range rec.history.ReadableManifestsOfSwarm() {
		if b.Problem != nil || cut[b.Epoch] {
			continue
		}
		names(b.Epoch, b.NodeID, b.Raft.Members)
		if !left[b.Epoch] && b.TakenAt.After(newest) {
			newest = b.TakenAt
		}
	}
	for _, n := range rec.membership.Nodes {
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
			return r.Cluster == rec.Declared.Cluster.Name && r.Phase == state.RecoveryLifted && r.ID >= made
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

// wasSwarmCreatedAfter reports whether the running swarm was created after all of the backups, and lists every manager.
// It is then not an old branch, and only the backups have the earlier state.
func (rec *Recoveries) wasSwarmCreatedAfter(backups []lineage.Candidate) bool {
	for _, one := range backups {
		if !rec.Observed.Swarm.CreatedAt.After(one.Backup.TakenAt.Add(MaxSkew)) {
			return false
		}
	}
	return !slices.ContainsFunc(rec.membership.Managers(), func(n *Node) bool { return n.Entry == nil })
}

// backupsOfLaterEpochs returns the backups whose epochs descend from that of the running swarm or have replaced it,
// except those of trials. A copy has none, because the epochs in its backups are those of its original.
func (rec *Recoveries) backupsOfLaterEpochs() (list []lineage.Candidate) {
	if rec.Observed.Swarm == nil || !rec.Declared.Capabilities().OwnsHistory {
		return nil
	}
	l, live := rec.lineageWithTrials(), rec.Observed.Swarm.Epoch
	for _, r := range rec.Observed.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			isLater := b.Problem == nil && b.SwarmID == rec.membership.Identity.ID && b.Epoch != "" && b.Epoch != live
			if isLater && !rec.ranOnOtherHosts(l, b.Epoch) &&
				(b.ParentEpoch == live || slices.Contains(l.Ancestors(b.ParentEpoch), live) ||
					slices.Contains(b.Raft.ReplacedEpochs, live)) {
				list = append(list, lineage.Candidate{Backup: b, Repository: r.Name})
			}
		}
	}
	return list
}
