package database

import (
	_ "embed" // the scripts
	"slices"
)

// supportedKinds lists every supported kind of database. If two kinds match a process, the first one wins.
var supportedKinds = []Kind{postgreSQL, mySQL, mariaDB, mongoDB, redis, valkey, sqlite, mosquitto, dragonfly}

// Kind holds everything that is specific to one kind of database, such as PostgreSQL.
type Kind struct {
	// Name identifies the kind in configurations and manifests, such as "postgresql".
	Name string
	// DisplayName names the kind in messages, such as "PostgreSQL".
	DisplayName string
	// RecognitionRules holds the rules that recognise a running server. It is empty for SQLite, which has no server.
	RecognitionRules ServerRecognitionRules
	// SaveOnlyProcessName is the name of a process that a backup only asks to save its data before the files are read.
	// Such a kind has no Server, and a manifest lists it only if saving has failed.
	SaveOnlyProcessName string
	// IsCache reports that most servers of this kind are meant to start empty, so a server without a volume needs no
	// warning.
	IsCache bool

	// SupportsReplication reports that several servers of this kind may form one replicated database, and that each can be asked
	// for its Standing.
	SupportsReplication bool

	// ShellFunctions defines the shell functions that run in the database's container. It is appended to common.sh, which lists
	// the functions.
	ShellFunctions string
	// NativeBackupTool and Snapshot describe how a running server is copied, and at most one of them is set. If neither
	// is set, the server is paused while its files are copied.
	NativeBackupTool BackupTool
	Snapshot         SnapshotMethod
	// PossibleCopyOmissions are the categories of data that a copy may lack. If there are any, Script must define the function
	// "survey".
	PossibleCopyOmissions []OmittedDataCategory

	// SupportsDump reports that Script defines the functions "dump" and "restore", so that a database block may use
	// this kind.
	SupportsDump bool
	// AlternativeDumpKindName is the name of another kind that a database block may use for a server of this kind.
	AlternativeDumpKindName string
	// DumpMarkers are used to check that a dump from the kind's usual dump program is complete.
	DumpMarkers CompleteDumpMarkers
	// IsDataFile reports whether a file holds the database's data, given its first FileHeaderSize bytes. It is set only for
	// kinds for which `requeen backup dump` outputs a backed-up file unchanged instead of starting a server.
	IsDataFile func(name string, head []byte) bool
}

// CompleteDumpMarkers are the texts that a complete dump contains near its beginning and near its end. Begin is at the start of
// a line.
type CompleteDumpMarkers struct{ Begin, End string }

// Kinds returns all supported kinds of databases.
func Kinds() []Kind { return slices.Clone(supportedKinds) }

// KindByName returns the kind with the given name. It returns the zero Kind for an unknown name, which the backup of a newer
// release may contain.
func KindByName(name string) Kind {
	if at := slices.IndexFunc(supportedKinds, func(k Kind) bool { return k.Name == name }); at >= 0 {
		return supportedKinds[at]
	}
	return Kind{}
}

// DumpableKindNames returns the names of the kinds that can be dumped, which are those that a database block may use.
func DumpableKindNames() (names []string) {
	for _, k := range supportedKinds {
		if k.SupportsDump {
			names = append(names, k.Name)
		}
	}
	return names
}

// MatchesDumpKind reports whether a database block with the given kind name can dump a server of this kind.
func (k Kind) MatchesDumpKind(name string) bool {
	return name != "" && (name == k.Name || name == k.AlternativeDumpKindName)
}

//go:embed common.sh
var commonScript string

// ExitStatusMissingTool is the exit status with which a StartAndTestCopyCommand reports that the image lacks a tool
// that the test needs.
const ExitStatusMissingTool = 69

// scriptCommand returns the command line that calls a function of the kind's script.
func (k Kind) scriptCommand(function string, args ...string) []string {
	return append([]string{"sh", "-c", commonScript + k.ShellFunctions + function + ` "$@"`, "requeen", k.Name}, args...)
}

// DumpCommand returns the command that writes a dump of all databases and accounts of a running server to standard
// output.
func (k Kind) DumpCommand() []string { return k.scriptCommand("dump") }

// LoadDumpCommand returns the command that loads a dump from standard input into a running server.
func (k Kind) LoadDumpCommand() []string { return k.scriptCommand("restore") }

// StartAndTestCopyCommand returns the command that starts a server on a copy of its data directory and runs a test query. program
// is the path of the server's executable, and libraries lists the libraries to preload.
func (k Kind) StartAndTestCopyCommand(program, libraries, directory string) []string {
	return k.scriptCommand("start_copy", program, libraries, directory)
}

// StartAndDumpCopyCommand returns a command that works like StartAndTestCopyCommand, and also writes a dump to standard
// output. An empty database or table selects all of them.
func (k Kind) StartAndDumpCopyCommand(program, libraries, directory, database, table string) []string {
	return k.scriptCommand("start_copy", program, libraries, directory, "dump", database, table)
}
