package data

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// RefuseMemberThatPeersOverwrite returns a refusal if r replaces the data of a working member of a replicated database,
// which would then copy the current data from a running peer again.
func (p *Planner) RefuseMemberThatPeersOverwrite(goal cluster.Goal, r Restore) *cluster.Unmet {
	if !p.In.Config.Capabilities().RestoresParts {
		return nil
	}
	replaced := lists.Filter(r.fileSources(), func(d RestoredSource) bool {
		return d.BackupRecord.AsMember() != nil && !d.OnlyIfMissing && !d.IsDestinationEmpty()
	})
	for _, d := range replaced {
		id := d.BackupRecord.ID()
		for _, store := range lists.Filter(r.From.Backup.ReplicatedStoresOf(id), state.ReplicatedStore.IsShown) {
			member := lists.Find(store, func(o *state.BackupData) bool { return o.ID() == id })
			peers := p.peersThatOverwrite(r, store, member)
			if len(peers) == 0 || p.mayCatchUp(r, member, peers) {
				continue
			}
			services := lists.SortedUnique(lists.Map(peers, func(o *state.BackupData) string { return o.AsMember().Service }))
			return &cluster.Unmet{Code: diag.DataUnfit, About: goal, Node: d.Destination.Node,
				Reason: fmt.Sprintf("%s is a member of %s. It would copy the current data from %s again, which undoes the restore.",
					id, store.Words(), words.Some(services)),
				Remedy: "To only repair this member, stop it, and then plan again. To discard the later writes of all members, " +
					"restore them together: " + p.Offer(p.requestWithPeers(r, d))}
		}
	}
	return nil
}

// peersThatOverwrite returns the running members outside r whose data a restored member would take.
func (p *Planner) peersThatOverwrite(r Restore, store state.ReplicatedStore, member *state.BackupData) []*state.BackupData {
	sameData := lists.Filter(store, func(o *state.BackupData) bool { return o == member || store.HaveSameData(member, o) })
	restoresPrimary := slices.ContainsFunc(sameData, func(o *state.BackupData) bool {
		return includesSource(r.Sources, o.ID()) && o.AsMember().Role == database.Primary
	})
	followsPeers := member.AsMember().Role != "" && !restoresPrimary
	if electsNewest := database.ReplacementMemberStartsEmpty(store.Kind()); !electsNewest && !followsPeers {
		return nil
	}
	return lists.Filter(sameData, func(o *state.BackupData) bool {
		isSameServer := o.AsMember().Service == member.AsMember().Service && o.Node == member.Node
		return !isSameServer && !includesSource(r.Sources, o.ID()) && p.isMemberRunning(o)
	})
}

// mayCatchUp reports whether the restore of one member is a repair, whose purpose is to get the data of its peers.
func (p *Planner) mayCatchUp(r Restore, member *state.BackupData, peers []*state.BackupData) bool {
	if !p.isMemberRunning(member) || p.hasMemberFault(member.ID()) {
		return true
	}
	newer := p.Cluster.History.NewestUsableBackup(func(b *state.Backup) bool {
		return b.ID > r.From.Backup.ID && b.Kind == state.KindRegular && b.Holds(member.ID())
	})
	if member.AsMember().IsRefilled() { // No backup shows whether a PostgreSQL standby follows its primary.
		isOwnPrimary := func(o *state.BackupData) bool { return o.Application == member.Application }
		return newer == nil || !slices.ContainsFunc(peers, isOwnPrimary)
	}
	if newer == nil {
		return false
	}
	last := newer.Source(member.ID())
	hasStoppedServing := last.AsMember() == nil || last.AsMember().Role == "" && member.AsMember().Role != ""
	return hasStoppedServing || last.IsSuspect() && !last.HasLostRows()
}

// hasMemberFault reports whether an earlier restore has found that the member with the given source does not serve.
func (p *Planner) hasMemberFault(id string) bool {
	swarm := p.Cluster.Observed.Swarm
	return swarm != nil && slices.ContainsFunc(state.PendingWorkInSwarm(swarm).Debts, func(d state.Debt) bool {
		return slices.ContainsFunc(d.Faults, func(f state.Fault) bool {
			return f.Kind == state.FaultMember && slices.Contains(f.Sources, id)
		})
	})
}

// requestWithPeers returns the plan's request, extended by the peers of all members that r restores.
func (p *Planner) requestWithPeers(r Restore, d RestoredSource) cmdline.Restore {
	ids := lists.Map(r.Sources, func(o RestoredSource) string { return o.BackupRecord.ID() })
	peers := lists.Filter(r.From.Backup.WithPeers(ids...), func(id string) bool { return !slices.Contains(ids, id) })
	request := cmdline.PlanRestore(p.argumentForSameState(r, d))
	if only := p.OnlyAsTyped(); len(only) > 0 {
		request.Only = lists.AppendIfAbsent(slices.Clone(only), peers...)
	}
	return request.Excluding(lists.Filter(p.ExcludeAsTyped(), func(pattern string) bool {
		return !slices.ContainsFunc(peers, func(id string) bool { return state.AnyPatternMatchesID([]string{pattern}, id) })
	})...)
}
