package restore

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// This file keeps the refill of a replacement host from undoing an earlier restore after which no backup was made.

// restoreRecordSinceBackup returns the swarm's record of a restore of the source id that happened after backup b was made, or
// nil.
func (p *ReplacementHostRestorer) restoreRecordSinceBackup(b *state.Backup, id string) *state.RevertedPart {
	if p.planner.pendingRecoveryRestore() != nil { // An unfinished recovery is later than any recorded restore.
		return nil
	}
	return lists.FindPointer(state.PendingWorkInSwarm(p.Cluster.Observed.Swarm).Reverted,
		func(part *state.RevertedPart) bool {
			return part.ID == id && !b.TakenAt.After(part.OutdatedAt)
		})
}

// lastKnownCopy returns the backup and the copy that represent a source's last known state. If the source was completely
// restored from another backup after its newest copy was made, that is the restored copy, provided it is still usable.
// Otherwise it is holder and newest.
func (p *ReplacementHostRestorer) lastKnownCopy(holder *state.Backup, newest state.BackupData) (*state.Backup, state.BackupData) {
	part := p.restoreRecordSinceBackup(holder, newest.ID())
	if part == nil || !part.IsComplete {
		return holder, newest
	}
	c, _ := p.finder.BackupByFullID(part.From)
	if c == nil || !c.Backup.Holds(part.ID) || c.Backup.IsDamaged(part.ID) {
		return holder, newest
	}
	restored := *c.Backup.Source(part.ID)
	restored.TakePlaceOf(newest)
	restored.PassedOver = "" // Nothing is wrong with the newest copy.
	return c.Backup, restored
}

// warnOfRepeatedOrUndoneRestores warns about the earlier restores that the refill repeats, and requires an approval for
// those that it undoes.
func (p *ReplacementHostRestorer) warnOfRepeatedOrUndoneRestores() {
	from := p.choice.restoreBeforeJoin.From.Backup
	for _, d := range slices.Concat(p.choice.restoreBeforeJoin.Sources, p.choice.restoreAfterJoin.Sources) {
		holder := p.places.LendingBackupByID(p.choice.restoreBeforeJoin.From, d.BackupRecord.Earlier).Backup
		for _, id := range append(p.unloadedDumpIDsFor(from, d), d.BackupRecord.ID()) {
			switch part := p.restoreRecordSinceBackup(holder, id); {
			case part == nil:
			case part.From == holder.ID:
				p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
					Code: diag.OlderHoldsData,
					Text: fmt.Sprintf("%s comes from backup %s, "+
						"because it was restored from that backup after its newest backup was made.",
						id, holder.ID),
					Remedy: "To use another backup, restore it after this plan.",
				})
			default:
				p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderCopyUsed,
					Text: fmt.Sprintf("No backup was made after the last restore of %s. "+
						"Restoring backup %s undoes that restore.",
						id, holder.ID),
					Remedy: "Approve this, and repeat that restore afterwards."})
			}
		}
	}
}

// unloadedDumpIDsFor returns the IDs of the dumps in a backup whose database servers use the restored files. It omits
// the dumps that the refill loads.
func (p *ReplacementHostRestorer) unloadedDumpIDsFor(b *state.Backup, files data.RestoredSource) (ids []string) {
	for _, held := range b.Data {
		isFed := func(d data.RestoredSource) bool { return d.BackupRecord.ID() == held.ID() }
		if held.Dump == nil || slices.ContainsFunc(p.choice.restoreAfterJoin.Sources, isFed) {
			continue
		}
		server := p.Cluster.Workloads.ServiceByName(held.Dump.Service)
		if server != nil && data.ServiceMountsSource(server, &files.Destination) {
			ids = append(ids, held.ID())
		}
	}
	return ids
}
