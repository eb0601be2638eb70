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
	Name: MySQL, Title: "MySQL", Script: mySQLScript, HasMembers: true,
	Server: innoDBServer(false),
	Tool: Tool{
		Method: ByClone, Words: "by its clone plugin", Parts: []string{"ibdata1", "mysql.ibd"}, UsesScratch: true,
	},
	SupportsDump: true,
	DumpMarks:    DumpMarkers{Begin: "-- MySQL dump ", End: "-- Dump completed"},
}

var mariaDB = Kind{
	Name: MariaDB, Title: "MariaDB", Script: mySQLScript, HasMembers: true,
	Server: innoDBServer(true),
	Tool: Tool{
		Method: ByMariaDBBackup, Words: "by mariadb-backup", Parts: []string{"ibdata1", "mysql/*.frm"},
		UsesScratch: true,
	},
	SupportsDump: true, DumpAlias: MySQL,
	DumpMarks: DumpMarkers{Begin: "-- MariaDB dump ", End: "-- Dump completed"},
}

// innoDBServer returns the rules that recognise a MariaDB server if hasAria is true, and a MySQL server otherwise. Both
// use the same process names, but only MariaDB has the Aria storage engine.
func innoDBServer(hasAria bool) Server {
	return Server{
		Processes: []string{"mysqld", "mariadbd"},
		Entries:   []string{"mysql", "aria_log_control", "ibdata1", "ib_logfile0", "#innodb_redo"},
		Matches:   func(d Directory) bool { return d["mysql"].IsDirectory && d["aria_log_control"].IsFile == hasAria },
		IsSpread: func(d Directory) bool {
			hasLog := d["ib_logfile0"].IsFile || d["#innodb_redo"].IsDirectory
			return !d["ibdata1"].IsFile || !hasLog
		},
		DataFiles: regexp.MustCompile(`\.(ibd|ibu|frm|sdi|MYD|MAD)$|(^|/)(ibdata|ib_logfile|#ib_redo|undo_?\d|aria_log)[^/]*$`),
	}
}
