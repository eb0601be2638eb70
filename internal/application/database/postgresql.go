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

var backupAPITool = BackupTool{ManifestMethodName: ByBackupAPI, CopyMethodPhrase: "by pg_backup_start"}

// PostgreSQLBackupSessionCommand returns a command that prints the real paths of PostgreSQL's data directory and WAL directory,
// one per line, and then executes the SQL statements from its standard input until one fails. Its session has no
// timeouts, and holds a temporary replication slot if one is free. The command must run as the server's user.
func PostgreSQLBackupSessionCommand(directory string) []string {
	return postgreSQL.scriptCommand("backup_session", directory)
}

//go:embed postgresql.sh
var postgreSQLScript string

//go:embed postgresql_standby.sh
var standbyScript string

// ReplicationSlotsPhrase is the phrase with which messages and manifests name the replication slots that a copy lacks.
const ReplicationSlotsPhrase = "its replication slots"

// UnloggedRowsPhrase is likewise the phrase for the rows of unlogged tables.
const UnloggedRowsPhrase = "the rows of its unlogged tables"

// PrimaryUnreachableOutput is the output of a StandbyStatusOrRebuildCommand that failed because the standby has no
// network route to its primary.
const PrimaryUnreachableOutput = "unreachable\n"

// StandbyStatusUnknownOutput is the output of a StandbyStatusOrRebuildCommand that failed because no available login can read the
// standby's replication status.
const StandbyStatusUnknownOutput = "unknown\n"

// StandbyStatusOrRebuildCommand returns the command that prints the replication status of the PostgreSQL server with
// the given data directory. The command fails for a standby that does not replicate from its primary within a minute.
// If shouldRebuild is true, the command instead replaces a standby's data with the primary's, and creates the standby's
// replication slot. The command must run as the server's user.
func StandbyStatusOrRebuildCommand(directory string, shouldRebuild bool) []string {
	kind := postgreSQL
	kind.ShellFunctions += standbyScript
	if shouldRebuild {
		return kind.scriptCommand("refill", directory)
	}
	return kind.scriptCommand("member", directory)
}

var postgreSQL = Kind{
	Name: PostgreSQL, DisplayName: "PostgreSQL", ShellFunctions: postgreSQLScript, SupportsReplication: true,
	RecognitionRules: ServerRecognitionRules{
		ProcessNames:         []string{"postgres", "postmaster", ".postgres-wrapp"}, // Nix, and so Supabase, uses the last name.
		EntriesToInspect:     []string{"PG_VERSION", "base", "pg_wal", "pg_tblspc", WALSlotEntry},
		MatchesDataDirectory: func(d FileTypesByName) bool { return d["PG_VERSION"].IsFile },
		HasFilesOutsideDataDirectory: func(d FileTypesByName) bool {
			return d["base"].IsLink || d["pg_wal"].IsLink || d["pg_tblspc"].HasEntries
		},
		DataFilePattern: regexp.MustCompile(
			`^(base|global|pg_(wal|xlog|xact|clog|multixact|commit_ts|twophase|logical|tblspc))/`),
	},
	NativeBackupTool: BackupTool{
		ManifestMethodName: ByBaseBackup, CopyMethodPhrase: "by pg_basebackup",
		FileToDropFromOutput: "backup_manifest", FollowedLogSymlink: "pg_wal",
		RequiredFilePatterns: []string{"PG_VERSION", "backup_label", "global/pg_control", "pg_wal/0*"},
	},
	PossibleCopyOmissions: []OmittedDataCategory{
		// A server empties its unlogged tables whenever it recovers from its WAL.
		{SurveyKeyword: "unlogged", Description: UnloggedRowsPhrase},
		{SurveyKeyword: "slot", Description: ReplicationSlotsPhrase, AppliesOnlyToBackupTool: true},
		{SurveyKeyword: "wal", Description: "the link to its separate WAL directory", AppliesOnlyToBackupTool: true},
	},
	SupportsDump: true,
	DumpMarkers:  CompleteDumpMarkers{Begin: "-- PostgreSQL database ", End: " dump complete\n"},
}
