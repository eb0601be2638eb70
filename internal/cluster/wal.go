package cluster

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/schema"
)

// StoresWAL reports whether any backup block has a point_in_time block.
func StoresWAL(cfg *schema.Config) bool {
	return slices.ContainsFunc(cfg.Backups, func(b schema.Backup) bool { return b.PointInTime != nil })
}

// WALRepositories returns the names of the repositories that may have a database's WAL: those of the backup block that
// stores it, or that of a copy's original.
func WALRepositories(cfg *schema.Config, database string) []string {
	if cfg.IsCopy() {
		return []string{cfg.Cluster.CopyOf.Repository}
	}
	if block := cfg.WALBackup(database); block != nil {
		return block.Places()
	}
	return nil
}

// WALArchive returns the base backups and the WAL of a database, from its WALRepositories.
func WALArchive(cfg *schema.Config, st *state.State, database string) walchain.Archive {
	names := WALRepositories(cfg, database)
	return walchain.Of(database, lists.Filter(st.Repositories, func(r state.Repository) bool {
		return slices.Contains(names, r.Name)
	})...)
}

// RestoreArgumentForLostData returns the value of -restore that brings lost sources back from a backup with as many of
// their writes as possible, which includes the stored WAL of their databases.
//
// It is only the backup's ID if one of those databases has lost rows since, which a replay would lose again.
func (bh *BackupHistory) RestoreArgumentForLostData(backupID string, sourceIDs ...string) string {
	if !StoresWAL(bh.Declared) {
		return backupID
	}
	named := bh.NewestUsableBackup(func(b *state.Backup) bool { return b.ID == backupID })
	if named == nil {
		return backupID
	}
	argument := backupID
	for _, id := range sourceIDs {
		q := restorepoint.Of(restorepoint.ByID(id), restorepoint.Recovery)
		q.Replays = true
		point := bh.Choose(q.In(func(b *state.Backup) bool { return !b.TakenAt.After(named.TakenAt) }))
		if point.Backup != nil && bh.HasLostRowsSince(id, point.Backup.TakenAt) {
			return backupID
		}
		if slices.ContainsFunc(point.Databases, func(r restorepoint.Reach) bool { return r.Until.After(named.TakenAt) }) {
			argument = cmdline.WithWAL(backupID)
		}
	}
	return argument
}

// HasLostRowsSince reports whether a backup after a time has found that a database in a source has lost rows. A loss
// does not count if the stored WAL shows that a restore has undone it.
func (bh *BackupHistory) HasLostRowsSince(source string, since time.Time) bool {
	return slices.ContainsFunc(bh.ReadableManifestsOfSwarm(), func(b state.Backup) bool {
		hasLoss := b.TakenAt.After(since) && b.Holds(source) && b.Source(source).HasLostRows()
		return hasLoss && !bh.isUndone(&b, source)
	})
}

// isUndone reports whether a recovery passes over a backup's copy of a source because a restore has undone it.
func (bh *BackupHistory) isUndone(b *state.Backup, source string) bool {
	q := restorepoint.Of(restorepoint.ByID(source), restorepoint.Recovery)
	q.Replays = true
	point := bh.Choose(q.In(func(o *state.Backup) bool { return !o.TakenAt.After(b.TakenAt) }))
	return point.Backup != nil && slices.ContainsFunc(point.PassedOver(), func(s restorepoint.Skip) bool {
		return s.Backup.ID == b.ID && s.Cause == restorepoint.Undone
	})
}

// RestoreArgumentToRepeat returns the value of -restore that repeats an interrupted restore of some of its sources.
func (bh *BackupHistory) RestoreArgumentToRepeat(r state.RestoreRecord, sourceIDs ...string) string {
	for _, target := range r.ReplayTo { // A restore has only one target.
		if !target.IsZero() {
			return state.TimeArgument(target)
		}
	}
	named := lists.Find(bh.ReadableManifestsOfSwarm(), func(b state.Backup) bool { return b.ID == r.Backup })
	isNotReplayed := func(database string) bool {
		_, isReplayed := r.ReplayTo[database]
		return !isReplayed
	}
	// A database that was restored without its WAL to undo a loss of rows would lose them again.
	avoidsLoss := slices.ContainsFunc(named.Data, func(held state.BackupData) bool {
		return slices.Contains(sourceIDs, held.ID()) && bh.HasLostRowsSince(held.ID(), named.TakenAt) &&
			slices.ContainsFunc(restorepoint.DatabasesWithWAL(bh.Declared, bh.Observed, named.ID, held), isNotReplayed)
	})
	if len(r.ReplayTo) == 0 || avoidsLoss {
		return r.Backup
	}
	return cmdline.WithWAL(r.Backup)
}

// WALGoal returns the goal that the WAL of a database is stored.
func WALGoal(database string) Goal { return Goal{Value: "store the WAL of " + database} }
