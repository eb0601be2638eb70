package database

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// The methods by which any kind may be copied while it runs. Each Tool is a further one.
const (
	BySnapshot    = "snapshot"     // the server writes its data into one file, which it never changes
	ByOldSnapshot = "old-snapshot" // the server could not be made to write its data, and its file may be of any age or missing
	ByNothing     = "nothing"      // the server is set to store no data, so there are none to copy
	ByPause       = "pause"        // its containers are paused while its files are copied on their host
	ByFileAlone   = "without-log"  // a SQLite file is mounted alone, and the log with its latest writes is in its container
	ByReading     = "none"         // its files were read while it ran, and may be torn
)

// Tool is a database's own way to a data directory from which a server can start.
type Tool struct {
	Method string   // its name in manifests
	Words  string   // the end of the sentence "It is copied …"
	Parts  []string // patterns of files without which no server starts
	Omits  string   // a file of the copy that the server would keep for ever
	// FollowedLink is the directory of the log, which the copy has even if the data directory only links to it.
	FollowedLink string
	// UsesScratch reports that the tool writes its copy into Scratch first. All files have a new time then.
	UsesScratch bool
}

const (
	// Scratch is where, in a server's container, a tool may make its copy.
	Scratch = "/var/tmp/requeen-copy"
	// WholeMark ends the standard error of a CopyCommand that has succeeded.
	WholeMark = "requeen-whole"
)

// CopyCommand writes the Tool's copy of the server's data directory to standard output, as a tar archive. It runs
// as the server's user, and ends when its standard input does.
func (k Kind) CopyCommand(directory string) []string { return k.command("copy", directory, Scratch) }

// Snapshot is how a server is made to write all its data into a file.
type Snapshot struct {
	// Login returns the arguments and the variables with which the script reaches the server.
	Login func(Container) (args, env []string)
	// Remedy is what to do where that fails, as sentences without the last full stop.
	Remedy string
}

// Container is how a server was started, and how it runs.
type Container struct {
	Command, Env []string // of the container
	Directory    string   // of the server's data
	Title        string   // the command line that the server shows
	Addresses    []string // at which it listens: paths of sockets, and ADDRESS:PORT
	// ReadFile returns the output of ReadCommand, "" where that fails.
	ReadFile func(name string) string
}

// ReadCommand prints the beginning of a regular file of a container, or of a program in its PATH.
func ReadCommand(name string) []string {
	return []string{"sh", "-c", `[ -f "$1" ] || set -- "$(command -v "$1")"; [ -f "$1" ] && head -c 1000000 <"$1"`, "requeen", name}
}

// MethodOfAnswer returns the method that follows from the output of a SnapshotCommand.
func MethodOfAnswer(answer string) string {
	switch strings.TrimSpace(answer) {
	case "log": // the server would start from that, and no snapshot replaces it
		return ByPause
	case "nothing":
		return ByNothing
	}
	return BySnapshot
}

// IsInMemory reports whether a server of the kind loses writes if it is killed before it has saved them.
func (k Kind) IsInMemory() bool { return k.Snapshot.Login != nil }

// Login has the commands for a server whose kind has a Snapshot. They run as the server's user, with the variables Env.
type Login struct {
	Env  []string
	kind Kind
	args []string
}

// Login finds out how a server is reached.
func (k Kind) Login(c Container) *Login {
	args, env := k.Snapshot.Login(c)
	return &Login{Env: env, kind: k, args: args}
}

// SnapshotCommand has the server write its snapshot while it serves.
func (l *Login) SnapshotCommand() []string { return l.kind.command("snapshot", l.args...) }

// WriteBlock is how long a server acknowledges no write after a SaveCommand. The block ends by itself, since requeen
// may be killed before it has stopped the server.
const WriteBlock = 2 * time.Minute

// SaveCommand has the server block writes, and save all that it has acknowledged.
func (l *Login) SaveCommand() []string {
	return append(l.kind.command("save", strconv.FormatInt(WriteBlock.Milliseconds(), 10)), l.args...)
}

// UnblockCommand ends the block of a SaveCommand.
func (l *Login) UnblockCommand() []string { return l.kind.command("unblock", l.args...) }

// ShutdownCommand ends the server as its stop signal would.
func (l *Login) ShutdownCommand() []string { return l.kind.command("shut_down", l.args...) }

// Method returns the method that is tried first for most databases of the kind.
func (k Kind) Method() string {
	switch {
	case k.Tool.Method != "":
		return k.Tool.Method
	case k.Snapshot.Login != nil:
		return BySnapshot
	}
	return ByPause
}

// ToolOf returns the tool that a method names.
func ToolOf(method string) (tool Tool, found bool) {
	if method == backupAPI.Method {
		return backupAPI, true
	}
	for _, k := range table {
		if method != "" && k.Tool.Method == method {
			return k.Tool, true
		}
	}
	return Tool{}, false
}

// MethodWords returns the end of the sentence "It is copied …".
func MethodWords(method string) string {
	if tool, found := ToolOf(method); found {
		return tool.Words
	}
	switch method {
	case ByOldSnapshot:
		return "without a new snapshot"
	case ByFileAlone:
		return "without its log"
	case ByNothing:
		return "without its keys, since it is set to store none"
	case BySnapshot:
		return "from a snapshot of its own"
	case ByPause:
		return "in a short pause"
	}
	return "while it may be written to"
}

// Attempt is one try to copy a database.
type Attempt struct {
	Method     string
	Containers []string // that write to its files
	IsSpread   bool     // some of its files lie outside of its directory
}

// MethodAfter returns the method for this attempt, given that an earlier one at the same database has failed.
// A tool falls back to a pause, and a pause to reading the files as they are.
func (a Attempt) MethodAfter(failed Attempt) string {
	_, isByTool := ToolOf(a.Method)
	switch {
	case !isByTool && !slices.Equal(a.Containers, failed.Containers): // the next task deserves a try before a flawed copy
		return a.Method
	case failed.Method == BySnapshot && a.Method == BySnapshot: // a pause would find nothing newer
		return ByOldSnapshot
	case failed.Method == ByPause || a.Method == ByReading || a.IsSpread:
		return ByReading
	}
	return ByPause
}
