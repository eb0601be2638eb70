package restore

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// MustPrecedePendingRestores reports whether the refill of a replacement host has to precede the continuation of
// interrupted restores and recoveries. Those would join the host, or point constraints to it, while it lacks data that
// they do not restore. This happens if a node was lost after its data had been restored.
func (p *ReplacementHostRestorer) MustPrecedePendingRestores() bool {
	if !p.isRefillPossible() {
		return false
	}
	hosts, awaited := p.joinedReplacementsLackingData()
	isOfSwarm := func(r *cluster.PendingRestore) bool { return r.IsOfSwarm() }
	if p.planner.pendingRecoveryRestore() != nil || slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed), isOfSwarm) {
		hosts = append(hosts, p.joinableEmptyHosts()...)
	}
	if len(hosts) == 0 {
		return false
	}
	newest := p.finder.NewestUsable(p.finder.IsFullApplicationBackup)
	if newest == nil {
		return false
	}
	b := p.withBestCopies(newest).Backup
	return slices.ContainsFunc(b.Data, func(held state.BackupData) bool {
		n := p.Cluster.Membership.Successor(held.Node, held.NodeID)
		isLocalData := held.Kind != state.DataImage && !held.Shared && !held.Missing
		if !isLocalData || !p.isNodeDownOrRemoved(held.NodeID) {
			return false
		}
		if !slices.Contains(hosts, n) || p.isAwaitedByPendingRestore(held.ID()) {
			return false
		}
		isLacking := n.Fresh() ||
			slices.Contains(awaited, held.ID()) && n.ContentAt(p.places.RestoreLocationOf(b, held)).IsMissingOrEmpty()
		isNeeded := !p.places.IsEmptyAnonymousVolume(held) && !p.places.SkipsSourceAlthoughWanted(b, held, p.FlagsSelectPart)
		return isLacking && isNeeded && p.FlagsSelectPart(held.ID())
	})
}

// isRestoredByContinuation reports whether the plan already restores a source to its host, as the continuation of an
// interrupted restore.
func (p *ReplacementHostRestorer) isRestoredByContinuation(d data.RestoredSource) bool {
	return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		isOfSource := s.Kind == document.RestoreVolume && s.DataRestore.Kind == d.BackupRecord.Kind &&
			s.DataRestore.Name == d.BackupRecord.Name
		return isOfSource && s.Node == d.Node.Declared.Name
	})
}

// isAwaitedByPendingRestore reports whether an interrupted restore keeps its services stopped until a source is
// restored. Unlike a refill, the continuation of that restore also stops the services that have been scaled up in the
// meantime.
func (p *ReplacementHostRestorer) isAwaitedByPendingRestore(id string) bool {
	return slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed), func(r *cluster.PendingRestore) bool {
		return slices.Contains(r.Sources, id) && !r.Ending
	})
}

// mayRestoreDumpOrContainer reports whether a refill may restore a dump or a container: the part is selected, and no
// interrupted recovery is going to restore it.
func (p *ReplacementHostRestorer) mayRestoreDumpOrContainer(id string) bool {
	return p.FlagsSelectPart(id) &&
		(p.planner.pendingRecoveryRestore() == nil || !cluster.IsRestorePending(p.Cluster.Observed, id))
}

// pendingRecoveryBackup returns the backup that an interrupted recovery restores, or nil if there is no such recovery
// or its backup is unavailable.
func (p *ReplacementHostRestorer) pendingRecoveryBackup() *lineage.Candidate {
	r := p.planner.pendingRecoveryRestore()
	if r == nil {
		return nil
	}
	c, _ := p.finder.BackupByID(r.Backup)
	if c != nil {
		c, _ = p.planner.withBackupsOfInterruptedRestore(c, r)
	}
	return c
}
