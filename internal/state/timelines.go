package state

import (
	"maps"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
)

// PostgreSQLPrimaries returns the PostgreSQL servers in a copy that need a new timeline after a restore. If none was
// running, it returns an entry without a name or method for each data directory, whose files have to show the role.
// Next to a running server, other data directories are taken for the user's own copies.
func (d BackupData) PostgreSQLPrimaries() (servers []Database) {
	running := lists.Filter(d.Databases, func(db Database) bool { return db.Kind == PostgreSQL })
	if len(running) > 0 {
		return lists.Filter(running, func(db Database) bool {
			return db.Role != database.Secondary && db.Directory != ""
		})
	}
	for _, i := range d.Instances {
		if i.Kind == PostgreSQL {
			servers = append(servers, Database{Kind: PostgreSQL, Directory: i.Directory})
		}
	}
	return servers
}

// CanStartTimeline reports whether the WAL in a PostgreSQL server's copy may be replayed to start a new timeline. Files
// that were read while the server wrote to them are left as they are.
func (d Database) CanStartTimeline() bool { return d.Method != ByReading }

// PostgreSQLRecords returns what the backups record of the running PostgreSQL whose data directory is in a copy. That
// includes its standbys, which may have been promoted, and the server under another source's name.
func (s *State) PostgreSQLRecords(held BackupData, directory string) (records []Database) {
	mark := held.InstanceMark(directory)
	for _, r := range s.Repositories {
		for i := range r.Backups {
			for _, d := range r.Backups[i].Data {
				records = append(records, lists.Filter(d.Databases, func(db Database) bool {
					if db.Kind != PostgreSQL {
						return false
					}
					if other := d.InstanceMark(db.Directory); mark != "" && other != "" {
						return other == mark
					}
					return d.ID() == held.ID() && path.Clean(db.Directory) == path.Clean(directory)
				})...)
			}
		}
	}
	return records
}

// PostgreSQLAsOf returns the record of the PostgreSQL that last ran in a directory of a source before a backup. If no
// earlier backup has one, it returns the oldest record, or the zero value. A later record may be of another version.
func (s *State) PostgreSQLAsOf(backup, source, directory string) Database {
	isThere := func(db Database) bool {
		return db.Kind == PostgreSQL && path.Clean(db.Directory) == path.Clean(directory)
	}
	byBackup := map[string]Database{}
	for _, r := range s.Repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			if d := b.Source(source); d != nil && slices.ContainsFunc(d.Databases, isThere) {
				byBackup[b.ID] = lists.Find(d.Databases, isThere)
			}
		}
	}
	chosen := ""
	for _, id := range slices.Sorted(maps.Keys(byBackup)) {
		if chosen == "" || id <= backup {
			chosen = id
		}
	}
	return byBackup[chosen]
}

// HoldsPostgreSQLPrimary reports whether a backup of the source has a PostgreSQL that gets a new timeline in a restore.
func (s *State) HoldsPostgreSQLPrimary(source string) bool {
	for _, r := range s.Repositories {
		for i := range r.Backups {
			if d := r.Backups[i].Source(source); d != nil && len(d.PostgreSQLPrimaries()) > 0 {
				return true
			}
		}
	}
	return false
}

// InstanceMark returns the mark of the database instance in a directory of the copy, or "" if none is recorded.
func (d BackupData) InstanceMark(directory string) string {
	at := slices.IndexFunc(d.Instances, func(i Instance) bool { return path.Clean(i.Directory) == path.Clean(directory) })
	if at < 0 {
		return ""
	}
	return d.Instances[at].Mark
}

// PostgreSQLServers is PostgreSQLPrimaries with the running standbys.
func (d BackupData) PostgreSQLServers() []Database {
	return append(d.PostgreSQLPrimaries(), lists.Filter(d.Databases, func(db Database) bool {
		return db.Kind == PostgreSQL && db.Role == database.Secondary && db.Directory != ""
	})...)
}
