package database

import _ "embed" // the script

//go:embed postgresql_script.sh
var userScriptFunctions string

// RunScriptCommand returns the command that starts a temporary server on the directory, runs the psql script in a file,
// and removes the former rows from the server's files. It must run as the Owner, in a container without a network.
func (s TimelineStart) RunScriptCommand(file string) []string {
	functions := Kind{Name: PostgreSQL, ShellFunctions: timelineScript + userScriptFunctions}
	return functions.scriptCommand("run_script", s.Directory, s.WorkDirectory, s.Program, s.Libraries, file)
}
