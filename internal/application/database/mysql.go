package database

import (
	_ "embed" // the script
	"regexp"
)

// These are the kind names of MySQL and MariaDB, and the copy methods of their native tools.
const (
	MySQL   = "mysql"
	MariaDB = "mariadb"
	// ByClone means that MySQL's clone plugin copied the InnoDB files, with the log that makes them consistent.
	ByClone = "clone"
	// ByMariaDBBackup means that mariadb-backup copied the server's files and log, and made them consistent.
	ByMariaDBBackup = "mariadb-backup"
)

//go:embed mysql.sh
var mySQLScript string

var mySQL = Kind{
	Name: MySQL, DisplayName: "MySQL", Script: mySQLScript, SupportsReplication: true,
	Server: innoDBServer(false),
	Tool: BackupTool{
		Method: ByClone, Description: "by its clone plugin",
		RequiredFiles: []string{"ibdata1", "mysql.ibd"}, UsesScratchDirectory: true,
	},
	SupportsDump: true,
	DumpMarkers:  DumpMarkers{Begin: "-- MySQL dump ", End: "-- Dump completed"},
}

var mariaDB = Kind{
	Name: MariaDB, DisplayName: "MariaDB", Script: mySQLScript, SupportsReplication: true,
	Server: innoDBServer(true),
	Tool: BackupTool{
		Method: ByMariaDBBackup, Description: "by mariadb-backup", RequiredFiles: []string{"ibdata1", "mysql/*.frm"},
		UsesScratchDirectory: true,
	},
	SupportsDump: true, DumpAlias: MySQL,
	DumpMarkers: DumpMarkers{Begin: "-- MariaDB dump ", End: "-- Dump completed"},
}

// innoDBServer returns the rules that recognise a MariaDB server if hasAria is true, and a MySQL server otherwise. Both
// use the same process names, but only MariaDB has the Aria storage engine.
func innoDBServer(hasAria bool) Server {
	return Server{
		ProcessNames:     []string{"mysqld", "mariadbd"},
		EntriesToInspect: []string{"mysql", "aria_log_control", "ibdata1", "ib_logfile0", "#innodb_redo"},
		MatchesDataDirectory: func(d DirectoryEntries) bool {
			return d["mysql"].IsDirectory && d["aria_log_control"].IsFile == hasAria
		},
		HasFilesOutsideDataDirectory: func(d DirectoryEntries) bool {
			hasLog := d["ib_logfile0"].IsFile || d["#innodb_redo"].IsDirectory
			return !d["ibdata1"].IsFile || !hasLog
		},
		DataFilePattern: regexp.MustCompile(
			`\.(ibd|ibu|frm|sdi|MYD|MAD)$|(^|/)(ibdata|ib_logfile|#ib_redo|undo_?\d|aria_log)[^/]*$`),
	}
}
