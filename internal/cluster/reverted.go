package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
)

// BackupThatRecoveryWouldUse returns the backup from which a recovery would take a source or an application, or nil. It
// leaves out the WAL.
func (bh *BackupHistory) BackupThatRecoveryWouldUse(part string, now time.Time) *state.Backup {
	q := restorepoint.Of(restorepoint.ByID(part), restorepoint.Recovery).OnlyFit()
	if application, isApplication := strings.CutPrefix(part, "application."); isApplication {
		q = restorepoint.Query{}.In(func(b *state.Backup) bool {
			block := bh.Declared.Backup(b.Backup)
			return block != nil && block.Applications != nil && state.IncludesApplication(b.Only, application)
		})
	}
	return bh.ChooserAt(now).Choose(q).Backup
}

// HasBackupSinceRestore reports whether a backup is known to hold a source or application as it is since it was
// restored to an older state.
func (bh *BackupHistory) HasBackupSinceRestore(part state.RevertedPart, now time.Time) bool {
	b := bh.BackupThatRecoveryWouldUse(part.ID, now)
	return b != nil && b.TakenAt.After(part.OutdatedAt)
}

// RestoredPartsAwaitingBackup returns the sources and applications that were restored to an older state and not backed
// up since, so that a recovery would undo the restore. It leaves out those that are no longer backed up, and those
// whose restore is unfinished.
func (ss *Sources) RestoredPartsAwaitingBackup(now time.Time) []state.RevertedPart {
	if ss.Observed.Swarm == nil || ss.Observed.Swarm.Owed == nil {
		return nil
	}
	return lists.Filter(ss.Observed.Swarm.Owed.Reverted, func(part state.RevertedPart) bool {
		return ss.HasSourceOrApplication(part.ID) && !IsRestorePending(ss.Observed, part.ID) &&
			!ss.history.HasBackupSinceRestore(part, now)
	})
}

// HasSourceOrApplication reports whether part, written as for the flag -only, names one of the cluster's sources or applications.
func (ss *Sources) HasSourceOrApplication(part string) bool {
	return slices.ContainsFunc(ss.All, func(s *Source) bool { return s.ID() == part }) ||
		slices.Contains(state.ApplicationIDs(ss.ApplicationNames()), part)
}

// RevertedToBackupID returns the ID of the backup to which a source was reverted since its last backup, or "".
func (bh *BackupHistory) RevertedToBackupID(s *Source, now time.Time) string {
	if bh.Observed.Swarm == nil || bh.Observed.Swarm.Owed == nil {
		return ""
	}
	return lists.Find(bh.Observed.Swarm.Owed.Reverted, func(part state.RevertedPart) bool {
		return part.ID == s.ID() && !bh.HasBackupSinceRestore(part, now)
	}).From
}
