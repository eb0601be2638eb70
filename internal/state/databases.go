package state

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
)

// PostgreSQL and SQLite are aliases of two database kinds. Package database defines all kinds, and a new kind needs no
// alias here.
const (
	PostgreSQL = database.PostgreSQL
	SQLite     = database.SQLite
)

// These constants are aliases of the methods by which a backup copies a running database; see Database.Method.
const (
	ByBaseBackup  = database.ByBaseBackup  // pg_basebackup sends all files
	ByOldSnapshot = database.ByOldSnapshot // the server wrote no new snapshot, so an earlier one is copied
	BySnapshot    = database.BySnapshot    // the server is made to write a snapshot, which is copied
	ByNothing     = database.ByNothing     // the server is a cache that stores no data
	ByFileAlone   = database.ByFileAlone   // a SQLite file that is mounted alone is copied without its WAL
	ByPause       = database.ByPause       // the files are read while the container is paused
	ByReading     = database.ByReading     // the files are read while the server may write, so they may be inconsistent
)

// DatabaseIDPrefix is the prefix in database.SERVICE, by which -only and -exclude select the source that holds a service's
// database.
const DatabaseIDPrefix = "database"

// LocalDatabase is a database server that was found running in a container on a host.
type LocalDatabase struct {
	Kind      string `json:"kind"`      // the kind of database, such as postgresql
	Container string `json:"container"` // the ID of the server's container
	User      string `json:"user"`      // the user that runs the server, as UID:GID
	Directory string `json:"directory"` // the path of the data directory inside the container
	// Paths are the host paths at which the server's data directory is visible.
	Paths []string `json:"paths,omitempty"`
	// Spread reports that some of the database's files lie outside its data directory, or on another mount.
	Spread bool `json:"spread,omitempty"`
	// LinkedLog reports that the only files outside the data directory are the write-ahead log behind a symbolic link,
	// which the database's backup tool follows.
	LinkedLog bool `json:"linked_log,omitempty"`
	// AppendOnly reports that a Redis or Valkey server keeps an append-only file, which it would load at its next
	// start.
	AppendOnly bool `json:"append_only,omitempty"`
	// HasWALSlot reports that a PostgreSQL server has the replication slot of a point_in_time block.
	HasWALSlot bool `json:"has_wal_slot,omitempty"`
	// WAL is set for a PostgreSQL server that a point_in_time block names.
	WAL     *WALServer `json:"wal,omitempty"`
	Program string     `json:"program,omitempty"` // the path of the server's executable in the container
	// MajorVersion is the version in the file PG_VERSION of a PostgreSQL server.
	MajorVersion int `json:"major_version,omitempty"`
	// Title is the process title that a Redis or Valkey server shows in place of its command line.
	Title string `json:"-"`
	// Addresses are the socket paths and ADDRESS:PORT pairs on which a Redis or Valkey server listens in its container.
	Addresses []string `json:"-"`
}

// In returns the server's data directory relative to the host directory dir, such as "." or "./data". It returns "" if
// the data directory is not inside dir.
func (d LocalDatabase) In(dir string) string {
	for _, p := range d.Paths {
		if dir != "" && IsPathWithin(p, dir) {
			return "." + strings.TrimPrefix(p, strings.TrimSuffix(dir, "/"))
		}
	}
	return ""
}

// Database describes a database in a volume or directory, and the method by which a backup copies it.
type Database struct {
	Kind string `json:"kind"` // the kind of database, such as postgresql
	// Name is the name of the service or standalone container that runs the database.
	Name string `json:"name"`
	// Method is how the database is copied: the name of its own tool (such as pg_basebackup or clone), snapshot,
	// old-snapshot, without-log (for a SQLite file that is mounted alone), nothing (for a cache that stores no data),
	// pause or none.
	Method string `json:"method"`
	// Lacks is a phrase that names what the method leaves out of the copy, such as "its replication slots". The copy
	// still counts as good.
	Lacks string `json:"lacks,omitempty"`
	// Role is the replication role of a PostgreSQL server at the time of the backup: primary or secondary.
	Role string `json:"role,omitempty"`
	// Timeline is the highest timeline that a PostgreSQL server knew of. It is absent for the first timeline. A restore
	// of any backup of that server continues on a higher one.
	Timeline int `json:"timeline,omitempty"`
	// MajorVersion is the version in the file PG_VERSION of a PostgreSQL server. Earlier releases did not record it.
	MajorVersion int `json:"major_version,omitempty"`
	// Pages is set if the backup has verified the checksums of a PostgreSQL server's data pages.
	Pages *PageCheck `json:"pages,omitempty"`
	// WAL is set for the online copy of a PostgreSQL primary, on which stored WAL can be replayed.
	WAL *WALBase `json:"wal,omitzero"`

	// A backup records the remaining fields for a server, so that a drill can start it.

	Image     string `json:"image,omitempty"`     // the ID of the server's image
	Program   string `json:"program,omitempty"`   // the path of the server's executable in its image
	User      string `json:"user,omitempty"`      // the user that runs the server, as UID:GID
	Directory string `json:"directory,omitempty"` // the data directory's path within the backed-up source
	Libraries string `json:"libraries,omitempty"` // the libraries that the server loads at its start
}

// DrillDatabase is the result of a drill's attempt to start a database server from a backup.
type DrillDatabase struct {
	Kind    string `json:"kind"`              // the kind of database, such as postgresql
	Name    string `json:"name"`              // the name of the database's service or standalone container
	Started bool   `json:"started,omitempty"` // whether the server started and answered
	Untried string `json:"untried,omitempty"` // why the drill did not try to start the server, if it did not
	// ReplayedUntil is set if the drill has replayed the server's stored WAL up to that time.
	ReplayedUntil time.Time `json:"replayed_until,omitzero"`
	// Said is the last output of a server that failed to start. It may quote stored data, so manifests omit it.
	Said string `json:"said,omitempty"`
}

// Words returns the database's name for messages, such as "PostgreSQL of shop_db".
func (d DrillDatabase) Words() string { return Database{Kind: d.Kind, Name: d.Name}.Words() }

// Databases returns the drill's results for the databases of all sources.
func (d *Drill) Databases() (list []DrillDatabase) {
	for _, source := range d.Data {
		if source.Databases != nil {
			list = append(list, *source.Databases...)
		}
	}
	return list
}

// Method returns the copy method that a backup tries first for this server.
func (d LocalDatabase) Method() string {
	if d.AppendOnly {
		return ByPause
	}
	return DefaultCopyMethod(d.Kind)
}

// CanBeCopiedBy reports whether a copy method is usable for the server: the method reaches all of the server's files,
// or is ByReading, which promises no consistency.
func (d LocalDatabase) CanBeCopiedBy(method string) bool {
	_, isTool := database.BackupToolForMethod(method)
	reachesAllFiles := !d.Spread || d.LinkedLog && isTool
	return reachesAllFiles || method == ByReading
}

// IsCache reports whether the server is probably a cache, which is meant to start empty.
func (d LocalDatabase) IsCache() bool { return database.KindByName(d.Kind).IsCache && !d.AppendOnly }

// DefaultCopyMethod returns the copy method that a backup tries first for most databases of a kind.
func DefaultCopyMethod(kind string) string { return database.KindByName(kind).PreferredCopyMethod() }

// Words returns the database's name for messages, such as "PostgreSQL of shop_db".
func (d Database) Words() string {
	if title := database.KindByName(d.Kind).DisplayName; title != d.Name {
		return title + " of " + d.Name
	}
	return d.Name
}

// MethodWords returns a phrase that describes how the database is copied, for the end of a sentence.
func (d Database) MethodWords() string {
	if d.Lacks != "" {
		return database.DescribeCopyMethod(d.Method) + ", without " + d.Lacks
	}
	return database.DescribeCopyMethod(d.Method)
}

// Expected returns d with the copy method that the next backup will probably end up using, given the last backup of its
// source. If the preferred method failed last time, it is tried again, but usually fails again.
func (d Database) Expected(last BackupData) Database {
	for _, previous := range last.Databases {
		toolHasFailed := d.IsByTool() && previous.Method == ByPause
		hadNoSnapshot := d.Method == BySnapshot && previous.Method == ByNothing
		isSameDatabase := previous.Kind == d.Kind && previous.Name == d.Name
		if isSameDatabase && (toolHasFailed || hadNoSnapshot) {
			d.Method = previous.Method
		}
	}
	return d
}

// Incrementally returns d with the copy method that an incremental backup tries first.
func (d Database) Incrementally() Database {
	if d.Method == ByBaseBackup {
		d.Method = database.ByBackupAPI
	}
	return d
}

// IsByTool reports whether the database is copied by its own backup tool, such as pg_basebackup, which produces a new
// data directory.
func (d Database) IsByTool() bool {
	_, found := database.BackupToolForMethod(d.Method)
	return found
}

// IsFlawed reports whether the database's copy may be inconsistent, or may lack writes from before the backup.
func (d Database) IsFlawed() bool { return d.Method == ByReading || d.IsStale() }

// IsFlawedOrCorrupt reports whether the copy is flawed, or is a faithful copy of a database with corrupt pages.
func (d Database) IsFlawedOrCorrupt() bool { return d.IsFlawed() || d.HasCorruptPages() }

// IsStale reports whether the database's copy lacks recent writes, which the server kept in memory or in its container
// instead of on a mount.
func (d Database) IsStale() bool { return d.Method == ByOldSnapshot || d.Method == ByFileAlone }

// Flaw describes a flawed or corrupt copy of the database for a message: a phrase that continues "the backup has", and
// the remedy. source is the ID of the volume or directory that holds the database.
func (d Database) Flaw(source string) (description, remedy string) {
	if d.HasCorruptPages() {
		return d.describeCorruptPages(), corruptPagesRemedy
	}
	if d.Method == ByOldSnapshot {
		return "no new snapshot of " + d.Words() + ", since the server could not be made to write one",
			database.KindByName(d.Kind).Snapshot.FailureRemedy
	}
	if d.Method == ByFileAlone {
		return d.Words() + " without its latest writes: its file is mounted alone, " +
			"so its -wal file is in the container", SQLiteFileMountRemedy
	}
	return "no consistent copy of " + d.Words() + ", only its files as they were read",
		"To stop the database during the backup, give " + source + " a block with quiesce"
}

// SQLiteFileMountRemedy is the advice for a SQLite file that is mounted without its directory. It explains how to move the
// write-ahead log out of the container.
const SQLiteFileMountRemedy = "Stop the container with docker stop. If it is a task, first pause each node that can run " +
	"it with docker node update --availability pause, so that no new task starts. If the container still has the " +
	"-wal file, copy it next to the database file with docker cp -a. Then mount the directory that contains both " +
	"files instead, and make those nodes active again"
