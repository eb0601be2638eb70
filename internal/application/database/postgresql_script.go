package database

import (
	"embed"
	"errors"
	"slices"
	"strconv"
	"strings"
)

//go:embed postgresql_script.sh
var copyFunctions string

//go:embed postgresql_copy/*.sql
var copyStatements embed.FS

// copyStatementVariables returns a shell assignment for each file of statements, such as sample_sql for sample.sql.
func copyStatementVariables() (assignments string) {
	const directory = "postgresql_copy"
	files, _ := copyStatements.ReadDir(directory) // Embedded files are always readable.
	for _, file := range files {
		text, _ := copyStatements.ReadFile(directory + "/" + file.Name())
		quoted := "'" + strings.ReplaceAll(string(text), "'", `'\''`) + "'"
		assignments += strings.ReplaceAll(file.Name(), ".", "_") + "=" + quoted + "\n"
	}
	return assignments
}

// PrepareCopyCommand returns the command that disconnects the server in the directory from the original's systems. If
// scriptFile is not "", it also runs that psql script, searches all but the public columns for the values that it has
// removed, and removes the former rows from the files. It must run as the Owner, in a container without a network.
func (s TimelineStart) PrepareCopyCommand(scriptFile string, publicColumns []string) []string {
	functions := Kind{Name: PostgreSQL, ShellFunctions: timelineScript + copyStatementVariables() + copyFunctions}
	return functions.scriptCommand("prepare_copy", s.Directory, s.WorkDirectory, s.Program, s.Libraries, scriptFile,
		strings.Join(publicColumns, "\n"))
}

// ServerObject names something in one of a server's databases.
type ServerObject struct{ Database, Name string }

// PreparedCopy is the result of a PrepareCopyCommand.
type PreparedCopy struct {
	// Subscriptions and ForeignServers were switched off.
	Subscriptions, ForeignServers []ServerObject
	// IsUnopened reports that the server could not be started. A setting keeps all its subscriptions from running.
	IsUnopened bool
	// RemovedValues counts the sampled values that the script has changed or deleted.
	RemovedValues int
	// Survivors are the columns that still have such a value. The files must not be used then.
	Survivors []ServerObject
	// UnsearchedViews have failed, or have taken too long.
	UnsearchedViews []ServerObject
}

// ParsePreparedCopy parses the output of a PrepareCopyCommand.
func ParsePreparedCopy(output string) (c PreparedCopy, err error) {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	if lines[len(lines)-1] != "prepared" {
		return c, errors.New("its report is incomplete")
	}
	objects := map[string]*[]ServerObject{
		"subscription": &c.Subscriptions, "server": &c.ForeignServers,
		"survives": &c.Survivors, "unsearched": &c.UnsearchedViews,
	}
	slices.Sort(lines)
	for _, line := range slices.Compact(lines) {
		switch fields := strings.Split(line, "\t"); {
		case len(fields) == 3 && objects[fields[0]] != nil:
			*objects[fields[0]] = append(*objects[fields[0]], ServerObject{fields[1], fields[2]})
		case len(fields) == 2 && fields[0] == "removed":
			c.RemovedValues, err = strconv.Atoi(fields[1])
		case line == "unopened":
			c.IsUnopened = true
		}
	}
	return c, err
}

// IsMaskingProven reports whether the script has removed sampled values, and a complete search has found none of them.
func (c PreparedCopy) IsMaskingProven() bool {
	return c.RemovedValues > 0 && len(c.Survivors) == 0 && len(c.UnsearchedViews) == 0
}
