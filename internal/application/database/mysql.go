package database

import (
	_ "embed" // the script
	"regexp"
)

// MySQL and its fork, with their methods.
const (
	MySQL           = "mysql"
	MariaDB         = "mariadb"
	ByClone         = "clone"          // the server copies its InnoDB files, with the log that makes them consistent
	ByMariaDBBackup = "mariadb-backup" // the tool copies its files and its log, and makes them consistent
)

//go:embed mysql.sh
var mySQLScript string

var mySQL = Kind{
	Name: MySQL, Title: "MySQL", Script: mySQLScript, HasMembers: true,
	Server:    innoDBServer(false),
	Tool:      Tool{Method: ByClone, Words: "by its clone plugin", Parts: []string{"ibdata1", "mysql.ibd"}, UsesScratch: true},
	HasDump:   true,
	DumpMarks: Marks{Begin: "-- MySQL dump ", End: "-- Dump completed"},
}

var mariaDB = Kind{
	Name: MariaDB, Title: "MariaDB", Script: mySQLScript, HasMembers: true,
	Server:  innoDBServer(true),
	Tool:    Tool{Method: ByMariaDBBackup, Words: "by mariadb-backup", Parts: []string{"ibdata1", "mysql/*.frm"}, UsesScratch: true},
	HasDump: true, DumpAlias: MySQL,
	DumpMarks: Marks{Begin: "-- MariaDB dump ", End: "-- Dump completed"},
}

// innoDBServer returns the server of either. They go by the same names, but only MariaDB has the engine Aria.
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
