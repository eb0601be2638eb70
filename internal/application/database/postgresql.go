package database

import (
	_ "embed" // the script
	"regexp"
)

// These are the kind name of PostgreSQL and its two copy methods. Both methods yield the data files together with the
// WAL that makes them consistent.
const (
	PostgreSQL   = "postgresql"
	ByBaseBackup = "pg_basebackup"   // The server sends all its files.
	ByBackupAPI  = "pg_backup_start" // The host reads the changed files while the server is in backup mode.
)

var backupAPITool = Tool{Method: ByBackupAPI, Words: "by pg_backup_start"}

// BackupSessionCommand returns a command that prints the real paths of PostgreSQL's data directory and WAL directory,
// one per line, and then executes the SQL statements from its standard input until one fails. The command must run as
// the server's user.
func BackupSessionCommand(directory string) []string {
	return postgreSQL.scriptCommand("backup_session", directory)
}

//go:embed postgresql.sh
var postgreSQLScript string

//go:embed postgresql_standby.sh
var standbyScript string

// Slots is the phrase with which messages and manifests name the replication slots that a copy lacks.
const Slots = "its replication slots"

// Unreachable is the output of a StandbyCommand that failed because the standby has no network route to its primary.
const Unreachable = "unreachable\n"

// Unknown is the output of a StandbyCommand that failed because no available login can read the standby's replication
// status.
const Unknown = "unknown\n"

// StandbyCommand returns the command that prints the replication status of the PostgreSQL server with the given data
// directory. The command fails for a standby that does not replicate from its primary within a minute. If refills is
// true, the command instead replaces a standby's data with the primary's, and creates the standby's replication slot.
// The command must run as the server's user.
func StandbyCommand(directory string, shouldRebuild bool) []string {
	kind := postgreSQL
	kind.Script += standbyScript
	if shouldRebuild {
		return kind.scriptCommand("refill", directory)
	}
	return kind.scriptCommand("member", directory)
}

var postgreSQL = Kind{
	Name: PostgreSQL, Title: "PostgreSQL", Script: postgreSQLScript, HasMembers: true,
	Server: Server{
		Processes: []string{"postgres", "postmaster", ".postgres-wrapp"}, // Nix, and so Supabase, uses the last name.
		Entries:   []string{"PG_VERSION", "base", "pg_wal", "pg_tblspc"},
		Matches:   func(d Directory) bool { return d["PG_VERSION"].IsFile },
		IsSpread:  func(d Directory) bool { return d["base"].IsLink || d["pg_wal"].IsLink || d["pg_tblspc"].HasEntries },
		DataFiles: regexp.MustCompile(`^(base|global|pg_(wal|xlog|xact|clog|multixact|commit_ts|twophase|logical|tblspc))/`),
	},
	Tool: Tool{Method: ByBaseBackup, Words: "by pg_basebackup", Omits: "backup_manifest", FollowedLogSymlink: "pg_wal",
		Parts: []string{"PG_VERSION", "backup_label", "global/pg_control", "pg_wal/0*"}},
	Omissions: []Omission{
		// A server empties its unlogged tables whenever it recovers from its WAL.
		{Word: "unlogged", Words: "the rows of its unlogged tables"},
		{Word: "slot", Words: Slots, AppliesOnlyToBackupTool: true},
		{Word: "wal", Words: "the link to its separate WAL directory", AppliesOnlyToBackupTool: true},
	},
	SupportsDump: true,
	DumpMarks:    DumpMarkers{Begin: "-- PostgreSQL database ", End: " dump complete\n"},
}
