package database

import "slices"

// The methods by which any kind may be copied while it runs. Each Tool is a further one.
const (
	BySnapshot    = "snapshot"     // the server writes its data into one file, which it never changes
	ByOldSnapshot = "old-snapshot" // the server could not be made to write its data, and its file may be of any age
	ByPause       = "pause"        // its containers are paused while its files are copied on their host
	ByReading     = "none"         // its files were read while it ran, and may be torn
)

// Tool is a database's own way to a data directory from which a server can start.
type Tool struct {
	Method string   // its name in manifests
	Words  string   // the end of the sentence "It is copied …"
	Parts  []string // patterns of files without which no server starts
	Omits  string   // a file of the copy that the server would keep for ever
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

// Container is how a server was started.
type Container struct {
	Args, Env []string // of the container
	Title     string   // the command line that the server shows, with Server.NeedsTitle
}

// LogAnswer is the output of a SnapshotCommand whose server would start from its log, which no snapshot replaces.
const LogAnswer = "log"

// SnapshotCommand has a server write its snapshot. It runs as the server's user, with the variables env.
func (k Kind) SnapshotCommand(c Container) (command, env []string) {
	args, env := k.Snapshot.Login(c)
	return k.command("snapshot", args...), env
}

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
		return "from an old snapshot"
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
