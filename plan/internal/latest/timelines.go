package latest

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/plan/internal/wal"
)

// This file keeps the restore of a lost database from undoing an earlier restore that no backup has followed. The WAL
// since that restore is on a new timeline, to which only the backups from before the restored time lead.

// WithCopiesOnNewestTimeline returns c with each lost database whose copy a restore has undone taken from the newest
// backup that leads to the database's newest timeline.
func (p *Finder) WithCopiesOnNewestTimeline(c *lineage.Candidate) *lineage.Candidate {
	if !p.ChoosesBackupAutomatically() || !p.RequestedTime().IsZero() || !cluster.StoresWAL(p.Cluster.Declared) {
		return c
	}
	b := *c.Backup
	b.Data = slices.Clone(b.Data)
	for i, held := range b.Data {
		bases := p.basesReplacingUndoneCopy(c.Backup, held)
		if len(bases) == 0 {
			continue
		}
		// No WAL is replayed on a copy that replaces existing data.
		isLost := p.FlagsSelectPart(selection.PartSwarm) || p.Cluster.Locator.PresenceOnHosts(c.Backup, held) == state.Absent
		base := p.NewestUsable(func(o *state.Backup) bool { return slices.Contains(bases, o.ID) && o.Holds(held.ID()) })
		if isLost && base != nil {
			replaceCopy(&b, &b.Data[i], base.Backup)
			b.Data[i].PassedOver = "a restore has undone it"
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}
}

// basesReplacingUndoneCopy returns the IDs of the backups that lead to the newest timeline of the database in a source
// of b, if a restore has undone that source's copy. It returns nil for a source that also holds the data of others,
// which an older backup would lack.
func (p *Finder) basesReplacingUndoneCopy(b *state.Backup, held state.BackupData) []string {
	backup, takenAt := cmp.Or(held.Earlier, b.ID), b.TakenAt
	if held.Earlier != "" {
		takenAt = held.TakenAt
	}
	databases := wal.Planner{Draft: p.Draft}.DatabasesIn(backup, held)
	if len(databases) != 1 || len(held.Servers()) > 1 || len(held.OtherApplications) > 0 {
		return nil
	}
	return cluster.WALArchive(p.Cluster.Declared, p.Cluster.Observed, databases[0]).BasesReplacing(backup, takenAt, held.Machine)
}

// isReplacedThroughWAL reports whether the replay of c leads to a restore that has undone the copy in the later backup b.
func (p *Finder) isReplacedThroughWAL(c restoredCopy, b *state.Backup) bool {
	undone := b.CopyOf(c.source)
	return len(c.step.Replays()) > 0 && undone != nil && slices.Contains(p.basesReplacingUndoneCopy(b, *undone), c.backup.ID)
}

// noteUndoneCopy explains why c does not come from the newest of the later backups, if a restore has undone that copy.
func (p *Finder) noteUndoneCopy(c restoredCopy, later []*state.Backup) {
	at := slices.IndexFunc(later, func(b *state.Backup) bool { return p.isReplacedThroughWAL(c, b) })
	if at < 0 {
		return
	}
	undone, undo := later[at], later[at].ID
	replay, _ := wal.Planner{Draft: p.Draft}.ReplayAll(undone.ID, *undone.CopyOf(c.source), c.step.Replays()[0].Database)
	if !replay.StoredUntil.IsZero() {
		undo = state.TimeArgument(replay.StoredUntil)
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
		Text: fmt.Sprintf("%s comes from backup %s and its WAL, because the database was restored to a time before backup %s (%s).",
			c.part, c.backup.ID, undone.ID, words.Time(undone.TakenAt)),
		Remedy: "To undo that restore afterwards: " + cmdline.PlanRestore(undo, c.part).String()})
}
