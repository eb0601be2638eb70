package database

import (
	_ "embed" // the script
	"regexp"
)

// PostgreSQL and its methods. Both yield its files with the WAL that makes them consistent.
const (
	PostgreSQL   = "postgresql"
	ByBaseBackup = "pg_basebackup"   // the server sends all files
	ByBackupAPI  = "pg_backup_start" // the host reads the changed files while a backup is open
)

var backupAPI = Tool{Method: ByBackupAPI, Words: "by pg_backup_start"}

// BackupSessionCommand prints the real paths of a PostgreSQL's data directory and WAL directory, one per line. It then
// runs the statements of its standard input, up to the first error. It runs as the server's user.
func BackupSessionCommand(directory string) []string {
	return postgreSQL.command("backup_session", directory)
}

//go:embed postgresql.sh
var postgreSQLScript string

//go:embed postgresql_standby.sh
var standbyScript string

// Slots are the words for the replication slots that a copy lacks.
const Slots = "its replication slots"

// Unreachable is the output of a StandbyCommand that has failed because no network leads to the primary.
const Unreachable = "unreachable\n"

// Unknown is the output of a StandbyCommand that has failed because no login shows how the standby replicates.
const Unknown = "unknown\n"

// StandbyCommand prints the Standing of the PostgreSQL of a data directory. It fails for a standby that does not follow its
// primary within a minute. With refills it replaces a standby's data by the primary's instead, and makes its slot. It runs
// as the server's user.
func StandbyCommand(directory string, refills bool) []string {
	kind := postgreSQL
	if kind.Script += standbyScript; refills {
		return kind.command("refill", directory)
	}
	return kind.command("member", directory)
}

var postgreSQL = Kind{
	Name: PostgreSQL, Title: "PostgreSQL", Script: postgreSQLScript, HasMembers: true,
	Server: Server{
		Processes: []string{"postgres", "postmaster", ".postgres-wrapp"}, // the last is Nix's, as in Supabase
		Entries:   []string{"PG_VERSION", "base", "pg_wal", "pg_tblspc"},
		Matches:   func(d Directory) bool { return d["PG_VERSION"].IsFile },
		IsSpread:  func(d Directory) bool { return d["base"].IsLink || d["pg_wal"].IsLink || d["pg_tblspc"].HasEntries },
		DataFiles: regexp.MustCompile(`^(base|global|pg_(wal|xlog|xact|clog|multixact|commit_ts|twophase|logical|tblspc))/`),
	},
	Tool: Tool{Method: ByBaseBackup, Words: "by pg_basebackup", Omits: "backup_manifest", FollowedLink: "pg_wal",
		Parts: []string{"PG_VERSION", "backup_label", "global/pg_control", "pg_wal/0*"}},
	Omissions: []Omission{
		{Word: "unlogged", Words: "the rows of its unlogged tables"}, // a server empties them whenever it starts from its log
		{Word: "slot", Words: Slots, IsOfTool: true},
		{Word: "wal", Words: "the link to its separate WAL directory", IsOfTool: true},
	},
	HasDump:   true,
	DumpMarks: Marks{Begin: "-- PostgreSQL database ", End: " dump complete\n"},
}
