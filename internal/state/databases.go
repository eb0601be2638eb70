package state

import (
	"slices"
	"strings"
)

// The kinds of databases that are recognised.
const (
	PostgreSQL = "postgresql"
	MySQL      = "mysql"
	MariaDB    = "mariadb"
	MongoDB    = "mongodb"
	Redis      = "redis"
	Valkey     = "valkey"
	SQLite     = "sqlite"
)

// The methods by which a database is copied while it runs.
const (
	ByBaseBackup    = "pg_basebackup"  // the server sends its files, with the log that makes them consistent
	ByMariaDBBackup = "mariadb-backup" // the tool copies its files and its log, and makes them consistent
	ByClone         = "clone"          // the server copies its InnoDB files, with the log that makes them consistent
	ByOldSnapshot   = "old-snapshot"   // the server could not be made to write its data, and its file may be of any age
	BySnapshot      = "snapshot"       // the server writes its data into one file, which it never changes
	ByPause         = "pause"          // its containers are paused while its files are copied on their host
	ByReading       = "none"           // its files were read while it ran, and may be torn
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
	// AppendOnly reports that Redis or Valkey keeps an append-only file, from which it would start.
	AppendOnly bool   `json:"append_only,omitempty"`
	Program    string `json:"-"` // the server's path in the container
	// Title is what the server shows as its command line, of Redis and Valkey.
	Title string `json:"-"`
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
	Method string `json:"method"` // pg_basebackup, mariadb-backup, clone, snapshot, old-snapshot, pause or none

	// Of a server in a backup, for a drill to start it.

	Image     string `json:"image,omitempty"`     // its ID
	Program   string `json:"program,omitempty"`   // the server's path in that image
	User      string `json:"user,omitempty"`      // UID:GID
	Directory string `json:"directory,omitempty"` // of its files in the archive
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

// UsualMethod returns the method that is tried first for most databases of a kind.
func UsualMethod(kind string) string {
	switch kind {
	case MariaDB:
		return ByMariaDBBackup
	case MySQL:
		return ByClone
	case PostgreSQL:
		return ByBaseBackup
	case Redis, Valkey:
		return BySnapshot
	}
	return ByPause
}

var databaseTitles = map[string]string{PostgreSQL: "PostgreSQL", MySQL: "MySQL", MariaDB: "MariaDB", MongoDB: "MongoDB", Redis: "Redis", Valkey: "Valkey", SQLite: "SQLite"}

// Words returns the database as a message names it: PostgreSQL of shop_db.
func (d Database) Words() string { return databaseTitles[d.Kind] + " of " + d.Name }

// MethodWords returns how the database is copied, as the end of a sentence.
func (d Database) MethodWords() string {
	switch d.Method {
	case ByBaseBackup, ByMariaDBBackup:
		return "by " + d.Method
	case ByClone:
		return "by its clone plugin"
	case ByOldSnapshot:
		return "from an old snapshot"
	case BySnapshot:
		return "from a snapshot of its own"
	case ByPause:
		return "in a short pause"
	}
	return "while it may be written to"
}

// IsByTool reports whether the database's own tool makes a new data directory for the copy.
func (d Database) IsByTool() bool {
	return d.Method == ByBaseBackup || d.Method == ByMariaDBBackup || d.Method == ByClone
}

// IsFlawed reports whether the copy may be torn, or lack what was written before the backup.
func (d Database) IsFlawed() bool { return d.Method == ByReading || d.Method == ByOldSnapshot }

// Flaw returns what a backup has of a database whose copy is flawed, and the remedy. source is the ID of its source.
func (d Database) Flaw(source string) (has, remedy string) {
	if d.Method == ByOldSnapshot {
		return "only an old snapshot of " + d.Words() + ", since the server could not be made to write a new one",
			"Give its container " + d.Kind + "-cli, and the password in " + strings.ToUpper(d.Kind) + "_PASSWORD_FILE. With appendonly yes it needs neither"
	}
	return "no consistent copy of " + d.Words() + ", only its files as they were read", "To stop it meanwhile, give " + source + " a block with quiesce"
}

func (d BackupData) isByTool() bool { return slices.ContainsFunc(d.Databases, Database.IsByTool) }
