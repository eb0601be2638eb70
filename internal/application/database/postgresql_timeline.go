package database

import (
	_ "embed" // the script
	"strconv"
	"strings"
)

// A restored PostgreSQL primary must not write WAL under names that it has used before, because its archive would refuse
// the files. So its WAL is replayed as an archive recovery, which starts a new timeline, before its service starts.

//go:embed postgresql_timeline.sh
var timelineScript string

var timelineFunctions = Kind{Name: PostgreSQL, ShellFunctions: timelineScript}

// TimelineInspection describes a restored data directory, and the WAL that its server has written elsewhere.
type TimelineInspection struct {
	// Owner is the owner of the data directory, as UID:GID.
	Owner string
	// HighestTimeline is the highest timeline that has a history file in the other directories, or 0.
	HighestTimeline int
	// ArchivedFiles names the WAL files that the data directory has yet to archive, but that an archive already has.
	// It is empty for the copy of a running server, all of whose WAL counts as archived.
	ArchivedFiles []string
}

// InspectCommand returns the command whose output Add parses. It searches the other directories three levels deep, fails
// if one exists and can't be read, and must run as root.
func (s TimelineStart) InspectCommand(others []string) []string {
	return timelineFunctions.scriptCommand("inspect", append([]string{s.Directory, flagArgument(s.WasRunning)}, others...)...)
}

// Add merges the output of a TimelineStart.InspectCommand into the inspection.
func (i *TimelineInspection) Add(output string) {
	for line := range strings.Lines(output) {
		switch word, value, _ := strings.Cut(strings.TrimSpace(line), " "); word {
		case "owner":
			i.Owner = value
		case "history":
			i.HighestTimeline = max(i.HighestTimeline, timelineOfHistoryFile(value))
		case "archived":
			i.ArchivedFiles = append(i.ArchivedFiles, value)
		}
	}
}

// timelineOfHistoryFile returns the timeline that a name such as 0000000A.history.gz stands for, or 0.
func timelineOfHistoryFile(name string) int {
	digits, _, _ := strings.Cut(name, ".")
	timeline, err := strconv.ParseUint(digits, 16, 16)
	if err != nil {
		return 0
	}
	return int(timeline)
}

// TimelineStart describes how to start a new timeline in a restored data directory.
type TimelineStart struct {
	TimelineInspection
	Directory string
	// WorkDirectory is the path of a directory that the command may create for its own files.
	WorkDirectory string
	// Program is the path of the server's executable, or "" if the command has to search for it.
	Program string
	// WasRunning reports that the backup has copied the directory from a running server.
	WasRunning bool
	// Libraries lists the libraries that the server has preloaded. An extension may need its own to replay its records.
	Libraries string
	// HasStoredWAL reports that stored WAL and the file RecoveryFileName have been added to pg_wal.
	HasStoredWAL bool
}

// Command returns the command that replays the directory's WAL and starts a timeline above HighestTimeline. It prints
// that timeline, or nothing if the directory is not that of a primary which can archive. It must run as the Owner while
// no server uses the directory, and may be interrupted and repeated. It exits with ExitStatusMissingTool if the image
// has no server of the directory's version. With HasStoredWAL, ParseReplayResult parses its output.
func (s TimelineStart) Command() []string {
	return timelineFunctions.scriptCommand("new_timeline", s.arguments()...)
}

// CommandWithTest returns a command that also starts and tests the server afterwards, as Kind.StartAndTestCopyCommand does.
func (s TimelineStart) CommandWithTest() []string {
	return s.commandWithStart("", "", "")
}

// CommandWithDump returns a command that also writes a dump afterwards, as Kind.StartAndDumpCopyCommand does.
func (s TimelineStart) CommandWithDump(database, table string) []string {
	return s.commandWithStart("dump", database, table)
}

func (s TimelineStart) commandWithStart(startArguments ...string) []string {
	functions := Kind{Name: PostgreSQL, ShellFunctions: postgreSQLScript + timelineScript}
	return functions.scriptCommand("replay_and_start", append(startArguments, s.arguments()...)...)
}

func (s TimelineStart) arguments() []string {
	return []string{s.Directory, s.WorkDirectory, s.Program, flagArgument(s.WasRunning), strconv.Itoa(s.HighestTimeline),
		strings.Join(s.ArchivedFiles, " "), s.Libraries, flagArgument(s.HasStoredWAL)}
}

func flagArgument(isSet bool) string {
	if isSet {
		return "1"
	}
	return "0"
}
