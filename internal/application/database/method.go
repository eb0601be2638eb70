package database

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// These are the methods for copying a running database that are not specific to one kind. Each backup tool adds another
// method.
const (
	// BySnapshot means that the server wrote its data into one file, which it never modifies afterwards.
	BySnapshot = "snapshot"
	// ByOldSnapshot means that the server could not be made to write a snapshot, so its snapshot file may be of any age
	// or missing.
	ByOldSnapshot = "old-snapshot"
	// ByNothing means that the server is configured to persist no data, so there is nothing to copy.
	ByNothing = "nothing"
	// ByPause means that the database's containers were paused while its files were copied on their host.
	ByPause = "pause"
	// ByFileAlone means that a SQLite file is mounted by itself, so the copy lacks the log with the latest writes,
	// which stays inside the container.
	ByFileAlone = "without-log"
	// ByReading means that the files were read while the database ran, so the copy may be inconsistent.
	ByReading = "none"
)

// BackupTool describes a database's native backup tool, which copies a running server into a data directory that a server can
// start from.
type BackupTool struct {
	// ManifestMethodName is the tool's name in manifests.
	ManifestMethodName string
	// CopyMethodPhrase completes the sentence "It is copied …".
	CopyMethodPhrase string
	// RequiredFilePatterns are glob patterns of the files that a server needs in order to start from the copy.
	RequiredFilePatterns []string
	// FileToDropFromOutput is a file to drop from the tool's output, because a restored server would never delete it.
	FileToDropFromOutput string
	// FollowedLogSymlink is the name of the log directory, which the tool copies even if the data directory only has a
	// symbolic link to it.
	FollowedLogSymlink string
	// UsesScratchDirectory reports that the tool first writes its copy into the scratch directory, which gives all files a new
	// modification time.
	UsesScratchDirectory bool
}

const (
	// ScratchDirectory is the directory in a server's container where a backup tool may write its temporary copy.
	ScratchDirectory = "/var/tmp/requeen-copy"
	// CopyCompleteMarker is the last text that a successful BackupToolTarCommand writes to standard error.
	CopyCompleteMarker = "requeen-whole"
)

// BackupToolTarCommand returns the command that copies a server's data directory with the kind's backup tool, and writes the
// copy to standard output as a tar archive. The command must run as the server's user, and exits when its standard
// input is closed.
func (k Kind) BackupToolTarCommand(directory string) []string {
	return k.scriptCommand("copy", directory, ScratchDirectory)
}

// SnapshotMethod describes how to make an in-memory server, such as Redis, write all its data to a file.
type SnapshotMethod struct {
	// ConnectionArgsAndEnv returns the arguments and environment variables that the kind's script needs to connect to the server.
	ConnectionArgsAndEnv func(ServerContainerInfo) (args, env []string)
	// FailureRemedy is the advice for a failed snapshot. It consists of sentences, without the final full stop.
	FailureRemedy string
	// IsBestEffort reports that a backup succeeds without a new snapshot, and only puts the application at risk.
	IsBestEffort bool
}

// ServerContainerInfo describes the container of a running server, as far as that is needed to work out how to log in.
type ServerContainerInfo struct {
	// Command and Env are the container's command line and environment.
	Command, Env []string
	// DataDirectory is the server's data directory.
	DataDirectory string
	// ProcessTitle is the process title, which is the command line that the server displays.
	ProcessTitle string
	// ListenAddresses are the socket paths and ADDRESS:PORT pairs on which the server listens.
	ListenAddresses []string
	// ReadFile returns the output of ReadFileCommand for a file in the container, or "" if the command fails.
	ReadFile func(name string) string
}

// ReadFileCommand returns the command that prints the first megabyte of a regular file in a container. name may also be a
// program in the container's PATH.
func ReadFileCommand(name string) []string {
	return []string{
		"sh", "-c", `[ -f "$1" ] || set -- "$(command -v "$1")"; [ -f "$1" ] && head -c 1000000 <"$1"`,
		"requeen", name,
	}
}

// CopyMethodFromSnapshotOutput returns the copy method to use for a server, given the output of its SnapshotCommand.
func CopyMethodFromSnapshotOutput(answer string) string {
	switch strings.TrimSpace(answer) {
	case "log": // The server would start from its append-only log, so a snapshot can't replace the log.
		return ByPause
	case "nothing":
		return ByNothing
	}
	return BySnapshot
}

// IsInMemory reports whether a server of the kind loses writes if it is killed before it has saved them.
func (k Kind) IsInMemory() bool { return k.Snapshot.ConnectionArgsAndEnv != nil }

// ServerCommandBuilder builds the commands that connect to one running server whose kind has a Snapshot. The commands
// must run as the server's user, with the environment variables in Env.
type ServerCommandBuilder struct {
	Env  []string
	kind Kind
	args []string
}

// NewCommandBuilder works out how to connect to the server in a container. The kind must have a Snapshot.Login function.
func (k Kind) NewCommandBuilder(c ServerContainerInfo) *ServerCommandBuilder {
	args, env := k.Snapshot.ConnectionArgsAndEnv(c)
	return &ServerCommandBuilder{Env: env, kind: k, args: args}
}

// SnapshotCommand returns the command that makes the server write a snapshot while it keeps serving requests.
func (l *ServerCommandBuilder) SnapshotCommand() []string {
	return l.kind.scriptCommand("snapshot", l.args...)
}

// WriteBlockDuration is how long a server blocks writes after a BlockWritesAndSaveCommand. The block expires by itself,
// because requeen may be killed before it has stopped the server.
const WriteBlockDuration = 2 * time.Minute

// BlockWritesAndSaveCommand returns the command that makes the server block writes and save every write that it has acknowledged.
func (l *ServerCommandBuilder) BlockWritesAndSaveCommand() []string {
	return append(l.kind.scriptCommand("save", strconv.FormatInt(WriteBlockDuration.Milliseconds(), 10)), l.args...)
}

// UnblockWritesCommand returns the command that lets the server accept writes again after a BlockWritesAndSaveCommand.
func (l *ServerCommandBuilder) UnblockWritesCommand() []string {
	return l.kind.scriptCommand("unblock", l.args...)
}

// ShutdownCommand returns the command that shuts the server down in the same way as its stop signal.
func (l *ServerCommandBuilder) ShutdownCommand() []string {
	return l.kind.scriptCommand("shut_down", l.args...)
}

// PreferredCopyMethod returns the copy method that a backup tries first for most databases of this kind.
func (k Kind) PreferredCopyMethod() string {
	switch {
	case k.NativeBackupTool.ManifestMethodName != "":
		return k.NativeBackupTool.ManifestMethodName
	case k.Snapshot.ConnectionArgsAndEnv != nil:
		return BySnapshot
	}
	return ByPause
}

// BackupToolForMethod returns the native backup tool that a copy method uses. found is false if the method uses no tool.
func BackupToolForMethod(method string) (tool BackupTool, found bool) {
	if method == backupAPITool.ManifestMethodName {
		return backupAPITool, true
	}
	for _, k := range supportedKinds {
		if method != "" && k.NativeBackupTool.ManifestMethodName == method {
			return k.NativeBackupTool, true
		}
	}
	return BackupTool{}, false
}

// DescribeCopyMethod returns a phrase for a copy method that completes the sentence "It is copied …".
func DescribeCopyMethod(method string) string {
	if tool, found := BackupToolForMethod(method); found {
		return tool.CopyMethodPhrase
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

// CopyAttempt describes one attempt to copy a running database.
type CopyAttempt struct {
	Method string
	// WriterContainers are the containers that write to the database's files.
	WriterContainers []string
	// HasFilesOutsideDataDirectory reports that some of the database's files lie outside its data directory.
	HasFilesOutsideDataDirectory bool
}

// FallbackMethod returns the copy method for this attempt, given that an earlier attempt to copy the same database has
// failed. A tool falls back to a pause, and a pause falls back to reading the live files.
func (a CopyAttempt) FallbackMethod(failed CopyAttempt) string {
	_, isByTool := BackupToolForMethod(a.Method)
	switch {
	case !isByTool && !slices.Equal(a.WriterContainers, failed.WriterContainers):
		// The task was replaced, so try the same method on the new task before accepting a flawed copy.
		return a.Method
	case failed.Method == BySnapshot && a.Method == BySnapshot: // A pause would find no newer data on disk.
		return ByOldSnapshot
	case failed.Method == ByPause || a.Method == ByReading || a.HasFilesOutsideDataDirectory:
		return ByReading
	}
	return ByPause
}
