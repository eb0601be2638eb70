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
	Name: MySQL, DisplayName: "MySQL", ShellFunctions: mySQLScript, SupportsReplication: true,
	RecognitionRules: innoDBRecognitionRules(false),
	NativeBackupTool: BackupTool{
		ManifestMethodName: ByClone, CopyMethodPhrase: "by its clone plugin",
		RequiredFilePatterns: []string{"ibdata1", "mysql.ibd"}, UsesScratchDirectory: true,
	},
	SupportsDump: true,
	DumpMarkers:  CompleteDumpMarkers{Begin: "-- MySQL dump ", End: "-- Dump completed"},
}

var mariaDB = Kind{
	Name: MariaDB, DisplayName: "MariaDB", ShellFunctions: mySQLScript, SupportsReplication: true,
	RecognitionRules: innoDBRecognitionRules(true),
	NativeBackupTool: BackupTool{
		ManifestMethodName: ByMariaDBBackup, CopyMethodPhrase: "by mariadb-backup",
		RequiredFilePatterns: []string{"ibdata1", "mysql/*.frm"},
		UsesScratchDirectory: true,
	},
	SupportsDump: true, AlternativeDumpKindName: MySQL,
	DumpMarkers: CompleteDumpMarkers{Begin: "-- MariaDB dump ", End: "-- Dump completed"},
}

// innoDBRecognitionRules returns the rules that recognise a MariaDB server if hasAria is true, and a MySQL server otherwise. Both
// use the same process names, but only MariaDB has the Aria storage engine.
func innoDBRecognitionRules(hasAria bool) ServerRecognitionRules {
	return ServerRecognitionRules{
		ProcessNames:     []string{"mysqld", "mariadbd"},
		EntriesToInspect: []string{"mysql", "aria_log_control", "ibdata1", "ib_logfile0", "#innodb_redo"},
		MatchesDataDirectory: func(d FileTypesByName) bool {
			return d["mysql"].IsDirectory && d["aria_log_control"].IsFile == hasAria
		},
		HasFilesOutsideDataDirectory: func(d FileTypesByName) bool {
			hasLog := d["ib_logfile0"].IsFile || d["#innodb_redo"].IsDirectory
			return !d["ibdata1"].IsFile || !hasLog
		},
		DataFilePattern: regexp.MustCompile(
			`\.(ibd|ibu|frm|sdi|MYD|MAD)$|(^|/)(ibdata|ib_logfile|#ib_redo|undo_?\d|aria_log)[^/]*$`),
	}
}
