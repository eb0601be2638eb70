package database

import (
	"bytes"
	_ "embed" // the script
	"path"
	"slices"
	"strings"
)

// SQLite is the kind name of SQLite, which has no server. Its files are recognised by name and header, and the
// containers that use them are paused during the copy.
const SQLite = "sqlite"

//go:embed sqlite.sh
var sqliteScript string

var sqlite = Kind{
	Name: SQLite, DisplayName: "SQLite", ShellFunctions: sqliteScript,
	DumpMarkers: CompleteDumpMarkers{Begin: "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n", End: "\nCOMMIT;\n"},
	IsDataFile: func(name string, head []byte) bool {
		_, is := IsSQLiteDatabaseOrLog(name, head)
		return is
	},
}

const (
	// SQLiteHeader is the text at the start of every SQLite database file. A zero byte follows it.
	SQLiteHeader = "SQLite format 3"
	// FileHeaderSize is the number of bytes from the start of a file that are needed to recognise it as a database file.
	FileHeaderSize = 16
)

var (
	// SQLiteExtensions are the usual extensions of SQLite database files. They match in upper or lower case.
	SQLiteExtensions = []string{".db", ".db3", ".sqlite", ".sqlite3"}
	// SQLiteLogSuffixes are the suffixes that SQLite appends to a database's file name to name its logs. A log reveals a
	// database whatever its extension.
	SQLiteLogSuffixes = []string{"-wal", "-journal"}
)

// MayBeSQLite reports whether the name or path of a regular file suggests a SQLite database, and returns the database's
// file. That is name itself or, if name is a log, the file that the log belongs to. Use IsSQLite to confirm the guess.
func MayBeSQLite(name string) (file string, ok bool) {
	for _, suffix := range SQLiteLogSuffixes {
		if file, ok := strings.CutSuffix(name, suffix); ok {
			return file, true
		}
	}
	if slices.Contains(SQLiteExtensions, strings.ToLower(path.Ext(name))) {
		return name, true
	}
	return "", false
}

// IsSQLite reports whether a file that begins with head is a SQLite database. The first 15 bytes are enough.
func IsSQLite(head []byte) bool { return bytes.HasPrefix(head, []byte(SQLiteHeader)) }

// IsSQLiteDatabaseOrLog reports whether a file that begins with head is a SQLite database, or a SQLite log that may hold changes.
// suffix is "-wal" or "-journal" for a log, and "" for the database itself.
func IsSQLiteDatabaseOrLog(name string, head []byte) (suffix string, is bool) {
	magicBySuffix := map[string]string{"": SQLiteHeader + "\x00", "-wal": "\x37\x7f\x06", "-journal": "\xd9\xd5\x05\xf9"}
	for suffix, magic := range magicBySuffix {
		if strings.HasSuffix(name, suffix) && bytes.HasPrefix(head, []byte(magic)) {
			return suffix, true
		}
	}
	return "", false
}
