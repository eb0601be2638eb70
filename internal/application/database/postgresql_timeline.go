package database

import (
	_ "embed" // the script
	"strconv"
	"strings"
	"time"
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
	return timelineFunctions.scriptCommand("inspect", append([]string{s.Directory, s.wasRunningArgument()}, others...)...)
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
	// Recovery is zero unless stored WAL has been added to pg_wal.
	Recovery Recovery
}

// Recovery says how far the WAL in pg_wal is replayed. The command fails if the replay ends earlier.
type Recovery struct {
	Timeline int       // Timeline is the one that the replay follows.
	Target   time.Time // Target makes the replay stop before the first commit at or after that time.
	End      uint64    // End is the position that a replay without a Target has to reach.
}

// arguments returns the last arguments of the function new_timeline.
func (r Recovery) arguments() []string {
	switch {
	case r.Timeline == 0:
		return nil
	case r.Target.IsZero():
		return []string{strconv.Itoa(r.Timeline), "", strconv.FormatUint(r.End, 10)}
	}
	return []string{strconv.Itoa(r.Timeline), r.Target.UTC().Format(time.DateTime) + "+00"}
}

// Command returns the command that replays the directory's WAL and starts a timeline above HighestTimeline. It prints
// that timeline, or nothing if the directory is not that of a primary which can archive. It must run as the Owner while
// no server uses the directory, and may be interrupted and repeated. It exits with ExitStatusMissingTool if the image
// has no server of the directory's version.
func (s TimelineStart) Command() []string {
	return timelineFunctions.scriptCommand("new_timeline", s.arguments()...)
}

// CommandWithTest returns a command that also starts and tests the server afterwards, as Kind.StartAndTestCopyCommand does.
func (s TimelineStart) CommandWithTest(libraries string) []string {
	return s.commandWithStart(libraries, "", "", "")
}

// CommandWithDump returns a command that also writes a dump afterwards, as Kind.StartAndDumpCopyCommand does.
func (s TimelineStart) CommandWithDump(libraries, database, table string) []string {
	return s.commandWithStart(libraries, "dump", database, table)
}

func (s TimelineStart) commandWithStart(startArguments ...string) []string {
	functions := Kind{Name: PostgreSQL, ShellFunctions: postgreSQLScript + timelineScript}
	return functions.scriptCommand("replay_and_start", append(startArguments, s.arguments()...)...)
}

func (s TimelineStart) arguments() []string {
	args := []string{s.Directory, s.WorkDirectory, s.Program, s.wasRunningArgument(), strconv.Itoa(s.HighestTimeline),
		strings.Join(s.ArchivedFiles, " ")}
	return append(args, s.Recovery.arguments()...)
}

func (s TimelineStart) wasRunningArgument() string {
	if s.WasRunning {
		return "1"
	}
	return "0"
}
