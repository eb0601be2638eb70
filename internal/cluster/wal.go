package cluster

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/schema"
)

// WALArchive returns the base backups and the WAL of a database, from the repositories of the backup block that stores
// that WAL. The archive is empty if no block does.
func WALArchive(cfg *schema.Config, st *state.State, database string) walchain.Archive {
	block := cfg.WALBackup(database)
	return walchain.Of(database, lists.Filter(st.Repositories, func(r state.Repository) bool {
		return block != nil && block.HasPlace(r.Name)
	})...)
}

// RestoreArgumentForLostData returns the value of -restore that brings lost sources back from a backup with as many of
// their writes as possible. That is the backup's ID, unless stored WAL follows a database in them. A restore by ID
// replays no WAL, so the value is then the time at which the WAL ends.
func (bh *BackupHistory) RestoreArgumentForLostData(backupID string, sourceIDs ...string) string {
	if !slices.ContainsFunc(bh.Observed.Repositories, func(r state.Repository) bool { return len(r.WAL) > 0 }) {
		return backupID
	}
	var ends []time.Time
	for _, source := range sourceIDs {
		ends = append(ends, bh.endsOfWALAfter(backupID, source)...)
	}
	if len(ends) == 0 {
		return backupID
	}
	return state.TimeArgument(slices.MinFunc(ends, time.Time.Compare))
}

// endsOfWALAfter returns the latest time to which each database in a backup's source can be restored. It returns none if
// a later copy has lost rows, because a replay would lose them again.
func (bh *BackupHistory) endsOfWALAfter(backupID, source string) (ends []time.Time) {
	backups := bh.ReadableManifestsOfSwarm()
	backup := lists.Find(backups, func(b state.Backup) bool { return b.ID == backupID && b.Holds(source) })
	if backup.ID == "" || bh.HasLostRowsSince(source, backup.TakenAt) {
		return nil
	}
	held := *backup.Source(source)
	for _, db := range held.PostgreSQLPrimaries() {
		base, isBase := walchain.BaseIn(backupID, held, db.Name)
		if route, exists := WALArchive(bh.Declared, bh.Observed, db.Name).RouteTo(base, time.Time{}); isBase && exists {
			ends = append(ends, route.To)
		}
	}
	return ends
}

// HasLostRowsSince reports whether a backup after a time has found that a database in a source has lost rows.
func (bh *BackupHistory) HasLostRowsSince(source string, since time.Time) bool {
	return slices.ContainsFunc(bh.ReadableManifestsOfSwarm(), func(b state.Backup) bool {
		return b.TakenAt.After(since) && b.Holds(source) && b.Source(source).HasLostRows()
	})
}

// RestoreArgumentToRepeat returns the value of -restore that repeats an interrupted restore of some of its sources.
func (bh *BackupHistory) RestoreArgumentToRepeat(r state.RestoreRecord, sourceIDs ...string) string {
	for _, target := range r.ReplayTo { // A restore has only one target.
		if !target.IsZero() {
			return state.TimeArgument(target)
		}
	}
	if len(r.ReplayTo) == 0 {
		return r.Backup
	}
	return bh.RestoreArgumentForLostData(r.Backup, sourceIDs...)
}
