package database

import (
	"bytes"
	_ "embed" // the script
	"path"
	"slices"
	"strings"
)

// SQLite has no server. Its files are found by their names and their header, and their users are paused for the copy.
const SQLite = "sqlite"

//go:embed sqlite.sh
var sqliteScript string

var sqlite = Kind{
	Name: SQLite, Title: "SQLite", Script: sqliteScript,
	DumpMarks: Marks{Begin: "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n", End: "\nCOMMIT;\n"},
	IsDataFile: func(name string, head []byte) bool {
		_, is := SQLitePart(name, head)
		return is
	},
}

const (
	// SQLiteHeader begins every database file, followed by a zero.
	SQLiteHeader = "SQLite format 3"
	// HeadSize is how many bytes of a file's beginning are needed to recognise it.
	HeadSize = 16
)

var (
	// SQLiteExtensions end the usual names of database files, in upper or lower case.
	SQLiteExtensions = []string{".db", ".db3", ".sqlite", ".sqlite3"}
	// SQLiteLogs are what the name of a log has after that of its database. A log shows a database of any name.
	SQLiteLogs = []string{"-wal", "-journal"}
)

// MayBeSQLite reports whether a regular file's name suggests a SQLite database, and returns that database's file:
// name itself, or for a log the file that it belongs to. name may be a path. IsSQLite decides.
func MayBeSQLite(name string) (file string, ok bool) {
	for _, suffix := range SQLiteLogs {
		if file, ok := strings.CutSuffix(name, suffix); ok {
			return file, true
		}
	}
	if slices.Contains(SQLiteExtensions, strings.ToLower(path.Ext(name))) {
		return name, true
	}
	return "", false
}

// IsSQLite reports whether a file that begins with head is a SQLite database. head needs only the header's 15 bytes.
func IsSQLite(head []byte) bool { return bytes.HasPrefix(head, []byte(SQLiteHeader)) }

// SQLitePart reports whether a file is a SQLite database, or a log of one that may hold changes. suffix is what a
// log's name has after that of its database.
func SQLitePart(name string, head []byte) (suffix string, is bool) {
	for suffix, magic := range map[string]string{"": SQLiteHeader + "\x00", "-wal": "\x37\x7f\x06", "-journal": "\xd9\xd5\x05\xf9"} {
		if strings.HasSuffix(name, suffix) && bytes.HasPrefix(head, []byte(magic)) {
			return suffix, true
		}
	}
	return "", false
}
