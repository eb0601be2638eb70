package database

import (
	_ "embed" // the scripts
	"slices"
)

// table has every kind. Of two kinds that fit a process, the first counts.
var table = []Kind{postgreSQL, mySQL, mariaDB, mongoDB, redis, valkey, sqlite, mosquitto}

// Kind is all that is particular to one kind of database.
type Kind struct {
	Name  string // in configurations and manifests, such as postgresql
	Title string // in messages, such as PostgreSQL
	// Server is how a running one is recognised. It is empty for SQLite, which has no server.
	Server Server
	// Saver is the name of a process that is only asked to save before its files are read. Such a kind has no Server,
	// and a manifest lists it only where that has failed.
	Saver string
	// IsCache reports that most servers are meant to start empty, so one without a volume is no hazard.
	IsCache bool

	// HasMembers reports that servers may be members of one store, and can be asked for their Standing.
	HasMembers bool

	// Script defines shell functions for the kind's container. It follows common.sh, which lists them.
	Script string
	// A kind has a Tool, a Snapshot or neither. With neither it is paused while its files are copied.
	Tool     Tool
	Snapshot Snapshot
	// Omissions are what its copies may lack. With any, Script defines survey.
	Omissions []Omission

	// HasDump reports that Script defines dump and restore, so that a database block may name the kind.
	HasDump bool
	// DumpAlias is another kind by which a database block may name this one.
	DumpAlias string
	// DumpMarks show whether a dump by the kind's usual program is whole.
	DumpMarks Marks
	// IsDataFile is set where backup dump writes a file of the archive as it is, and starts no server. It reports
	// whether a file holds data. head is the file's beginning, of HeadSize bytes.
	IsDataFile func(name string, head []byte) bool
}

// Marks are texts near the beginning and the end of a dump. Begin starts a line.
type Marks struct{ Begin, End string }

// Kinds returns the table.
func Kinds() []Kind { return slices.Clone(table) }

// Named returns the kind of that name. An unknown name, as from a newer release's backup, has an empty row.
func Named(name string) Kind {
	if at := slices.IndexFunc(table, func(k Kind) bool { return k.Name == name }); at >= 0 {
		return table[at]
	}
	return Kind{}
}

// DumpKinds returns the names of the kinds that a database block may have.
func DumpKinds() (names []string) {
	for _, k := range table {
		if k.HasDump {
			names = append(names, k.Name)
		}
	}
	return names
}

// IsDumpedAs reports whether a database block of the kind name dumps a server of this kind.
func (k Kind) IsDumpedAs(name string) bool {
	return name != "" && (name == k.Name || name == k.DumpAlias)
}

//go:embed common.sh
var commonScript string

// StatusUntried is the exit status by which a drill's command says that the image lacks something.
const StatusUntried = 69

// command returns the command line that calls a function of the kind's script.
func (k Kind) command(function string, args ...string) []string {
	return append([]string{"sh", "-c", commonScript + k.Script + function + ` "$@"`, "requeen", k.Name}, args...)
}

// DumpCommand writes a dump of all databases and accounts of a running server to standard output.
func (k Kind) DumpCommand() []string { return k.command("dump") }

// RestoreCommand feeds a running server with a dump from standard input.
func (k Kind) RestoreCommand() []string { return k.command("restore") }

// DrillCommand starts a server on a copy of its files, and asks it something. program is the server's path.
func (k Kind) DrillCommand(program, libraries, directory string) []string {
	return k.command("start_copy", program, libraries, directory)
}

// ExportCommand is DrillCommand that also writes a dump to standard output. database and table are "" for all.
func (k Kind) ExportCommand(program, libraries, directory, database, table string) []string {
	return k.command("start_copy", program, libraries, directory, "dump", database, table)
}
