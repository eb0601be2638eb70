package state

import (
	"strings"

	"github.com/requeen/requeen/internal/application/database"
)

// Two kinds of databases. Package database has all kinds, and a new one needs no name here.
const (
	PostgreSQL = database.PostgreSQL
	SQLite     = database.SQLite
)

// Methods by which a database is copied while it runs.
const (
	ByBaseBackup  = database.ByBaseBackup
	ByOldSnapshot = database.ByOldSnapshot
	BySnapshot    = database.BySnapshot
	ByNothing     = database.ByNothing
	ByFileAlone   = database.ByFileAlone
	ByPause       = database.ByPause
	ByReading     = database.ByReading
)

// DatabasePart is the kind by which -only and -exclude name a source after its database's service.
const DatabasePart = "database"

// LocalDatabase is a database server that runs in a container.
type LocalDatabase struct {
	Kind      string `json:"kind"`      // such as postgresql
	Container string `json:"container"` // its ID
	User      string `json:"user"`      // of the server, as UID:GID
	Directory string `json:"directory"` // of its files, in the container
	// Paths are those at which the host sees that directory.
	Paths []string `json:"paths,omitempty"`
	// Spread reports that some of its files lie outside of that directory, or on another mount.
	Spread bool `json:"spread,omitempty"`
	// LinkedLog reports that it is spread only by a link to its write-ahead log, which its tool follows.
	LinkedLog bool `json:"linked_log,omitempty"`
	// AppendOnly reports that Redis or Valkey keeps an append-only file, from which it would start.
	AppendOnly bool   `json:"append_only,omitempty"`
	Program    string `json:"-"` // the server's path in the container
	// Title is what the server shows as its command line, of Redis and Valkey.
	Title string `json:"-"`
	// Addresses are those at which Redis or Valkey listens in its container: paths of sockets, and ADDRESS:PORT.
	Addresses []string `json:"-"`
}

// In returns the database's directory relative to a directory of the host, "" where it lies elsewhere.
func (d LocalDatabase) In(dir string) string {
	for _, p := range d.Paths {
		if dir != "" && Within(p, dir) {
			return "." + strings.TrimPrefix(p, strings.TrimSuffix(dir, "/"))
		}
	}
	return ""
}

// Database is a database in a volume or directory, with the method of its copy.
type Database struct {
	Kind string `json:"kind"` // such as postgresql
	// Name is that of its service, or of its container outside the swarm.
	Name   string `json:"name"`
	Method string `json:"method"` // the database's tool (such as pg_basebackup or clone), snapshot, old-snapshot, without-log (of a SQLite file that is mounted alone), nothing (of a cache that stores no data), pause or none
	// Lacks is what a backup's copy does not have, in words, such as "its replication slots". That is no flaw.
	Lacks string `json:"lacks,omitempty"`
	// Role is primary or secondary, of a PostgreSQL in a backup.
	Role string `json:"role,omitempty"`

	// Of a server in a backup, for a drill to start it.

	Image     string `json:"image,omitempty"`     // its ID
	Program   string `json:"program,omitempty"`   // the server's path in that image
	User      string `json:"user,omitempty"`      // UID:GID
	Directory string `json:"directory,omitempty"` // of its files in the archive
	Libraries string `json:"libraries,omitempty"` // that it loads at its start
}

// DrillDatabase is what came of starting a database from a backup.
type DrillDatabase struct {
	Kind    string `json:"kind"`              // such as postgresql
	Name    string `json:"name"`              // of its service, or of its container outside the swarm
	Started bool   `json:"started,omitempty"` // and has answered
	Untried string `json:"untried,omitempty"` // why it was not tried
	// Said is what one wrote last that did not start. That may be of the data, so it is in no manifest.
	Said string `json:"said,omitempty"`
}

// Words returns the database as a message names it.
func (d DrillDatabase) Words() string { return Database{Kind: d.Kind, Name: d.Name}.Words() }

// Databases returns those of all sources of a drill.
func (d *Drill) Databases() (list []DrillDatabase) {
	for _, source := range d.Data {
		if source.Databases != nil {
			list = append(list, *source.Databases...)
		}
	}
	return list
}

// Method returns the method that is tried first.
func (d LocalDatabase) Method() string {
	if d.AppendOnly {
		return ByPause
	}
	return UsualMethod(d.Kind)
}

// CanBeCopiedBy reports whether a method reaches all of the server's files, or claims no consistency.
func (d LocalDatabase) CanBeCopiedBy(method string) bool {
	_, isTool := database.ToolOf(method)
	return !d.Spread || d.LinkedLog && isTool || method == ByReading
}

// IsCache reports whether the server is probably meant to start empty.
func (d LocalDatabase) IsCache() bool { return database.Named(d.Kind).IsCache && !d.AppendOnly }

// UsualMethod returns the method that is tried first for most databases of a kind.
func UsualMethod(kind string) string { return database.Named(kind).Method() }

// Words returns the database as a message names it: PostgreSQL of shop_db.
func (d Database) Words() string {
	if title := database.Named(d.Kind).Title; title != d.Name {
		return title + " of " + d.Name
	}
	return d.Name
}

// MethodWords returns how the database is copied, as the end of a sentence.
func (d Database) MethodWords() string {
	if d.Lacks != "" {
		return database.MethodWords(d.Method) + ", without " + d.Lacks
	}
	return database.MethodWords(d.Method)
}

// Expected returns the database with the method that its next copy will probably have. A tool that has failed in
// the last copy of its source is tried again, and mostly fails again.
func (d Database) Expected(last BackupData) Database {
	for _, held := range last.Databases {
		hasFallenBack := d.IsByTool() && held.Method == ByPause || d.Method == BySnapshot && held.Method == ByNothing
		if held.Kind == d.Kind && held.Name == d.Name && hasFallenBack {
			d.Method = held.Method
		}
	}
	return d
}

// Incrementally returns the database with the method that an incremental backup tries first.
func (d Database) Incrementally() Database {
	if d.Method == ByBaseBackup {
		d.Method = database.ByBackupAPI
	}
	return d
}

// IsByTool reports whether the database's own tool makes a new data directory for the copy.
func (d Database) IsByTool() bool {
	_, found := database.ToolOf(d.Method)
	return found
}

// IsFlawed reports whether the copy may be torn, or lack what was written before the backup.
func (d Database) IsFlawed() bool { return d.Method == ByReading || d.IsStale() }

// IsStale reports whether the copy lacks what the database keeps outside its mounts.
func (d Database) IsStale() bool { return d.Method == ByOldSnapshot || d.Method == ByFileAlone }

// Flaw returns what a backup has of a database whose copy is flawed, and the remedy. source is the ID of its source.
func (d Database) Flaw(source string) (has, remedy string) {
	if d.Method == ByOldSnapshot {
		return "no new snapshot of " + d.Words() + ", since the server could not be made to write one",
			database.Named(d.Kind).Snapshot.Remedy
	}
	if d.Method == ByFileAlone {
		return d.Words() + " without its latest writes: its file is mounted alone, so its -wal file is in the container", LoneSQLiteRemedy
	}
	return "no consistent copy of " + d.Words() + ", only its files as they were read", "To stop it meanwhile, give " + source + " a block with quiesce"
}

// LoneSQLiteRemedy moves the log of a SQLite file that is mounted alone out of its container.
const LoneSQLiteRemedy = "Stop the container with docker stop; if it is a task, first pause each node that can run it with docker node update --availability pause, so that no new one starts. If it still has the -wal file, copy that beside the database with docker cp -a. Then mount their directory instead, and make those nodes active again"
