package database

import _ "embed" // the script

// PostgreSQL and its method, by which the server sends its files with the log that makes them consistent.
const (
	PostgreSQL   = "postgresql"
	ByBaseBackup = "pg_basebackup"
)

//go:embed postgresql.sh
var postgreSQLScript string

var postgreSQL = Kind{
	Name: PostgreSQL, Title: "PostgreSQL", Script: postgreSQLScript,
	Server: Server{
		Processes: []string{"postgres", "postmaster"},
		Entries:   []string{"PG_VERSION", "pg_wal", "pg_tblspc"},
		Matches:   func(d Directory) bool { return d["PG_VERSION"].IsFile },
		IsSpread:  func(d Directory) bool { return d["pg_wal"].IsLink || d["pg_tblspc"].HasEntries },
		Signs:     []string{"PG_VERSION"},
	},
	Tool: Tool{Method: ByBaseBackup, Words: "by pg_basebackup", Omits: "backup_manifest",
		Parts: []string{"PG_VERSION", "backup_label", "global/pg_control", "pg_wal/0*"}},
	HasDump:   true,
	DumpMarks: Marks{Begin: "-- PostgreSQL database ", End: " dump complete\n"},
}
