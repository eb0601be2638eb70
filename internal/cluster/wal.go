package cluster

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/schema"
)

// StoresWAL reports whether any backup block has a point_in_time block.
func StoresWAL(cfg *schema.Config) bool {
	return slices.ContainsFunc(cfg.Backups, func(b schema.Backup) bool { return b.PointInTime != nil })
}

// WALArchive returns the base backups and the WAL of a database, from the repositories of the backup block that stores
// that WAL. The archive is empty if no block does.
func WALArchive(cfg *schema.Config, st *state.State, database string) walchain.Archive {
	block := cfg.WALBackup(database)
	return walchain.Of(database, lists.Filter(st.Repositories, func(r state.Repository) bool {
		return block != nil && block.HasPlace(r.Name)
	})...)
}

// RestoreArgumentForLostData returns the value of -restore that brings lost sources back from a backup with as many of
// their writes as possible. A restore by ID replays no WAL, so that is the time at which the WAL of their databases ends.
//
// It is the backup's ID if no one time serves all of those databases, or if one of them has lost rows since, which a
// replay would lose again. The plan of that restore then names the command for each database (RQ497).
func (bh *BackupHistory) RestoreArgumentForLostData(backupID string, sourceIDs ...string) string {
	if !StoresWAL(bh.Declared) {
		return backupID
	}
	backups := bh.ReadableManifestsOfSwarm()
	slices.SortFunc(backups, func(a, b state.Backup) int { return strings.Compare(b.ID, a.ID) })
	var ends []time.Time
	for _, source := range sourceIDs {
		// A restore takes a source that the backup could not read from an earlier one.
		backup := lists.Find(backups, func(b state.Backup) bool { return b.ID <= backupID && b.Holds(source) })
		if backup.ID == "" {
			continue
		}
		if bh.HasLostRowsSince(source, backup.TakenAt) {
			return backupID
		}
		ends = append(ends, bh.endsOfWALAfter(backup, *backup.Source(source))...)
	}
	// A time selects only among the backups before it.
	named := lists.Find(backups, func(b state.Backup) bool { return b.ID == backupID })
	if end := walchain.CommonEnd(ends); end.After(named.TakenAt) {
		return state.TimeArgument(end)
	}
	return backupID
}

// endsOfWALAfter returns the latest time to which each database with a point_in_time block in a backup's source can be
// restored. That time is zero if no WAL follows the database's copy.
func (bh *BackupHistory) endsOfWALAfter(backup state.Backup, held state.BackupData) (ends []time.Time) {
	for _, db := range held.PostgreSQLPrimaries() {
		name := cmp.Or(db.Name, bh.Observed.PostgreSQLAsOf(backup.ID, held.ID(), db.Directory).Name)
		if bh.Declared.WALBackup(name) == nil {
			continue
		}
		var end time.Time
		if base, isBase := walchain.BaseIn(backup.ID, held, name); isBase {
			end = WALArchive(bh.Declared, bh.Observed, name).LatestTimeWithBasesUpTo(base)
		}
		ends = append(ends, end)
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

// WALGoal returns the goal that the WAL of a database is stored.
func WALGoal(database string) Goal { return Goal{Value: "store the WAL of " + database} }
