package source

import (
	"path"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
)

var (
	dataStoreMarkerPatterns = newNamePatterns(lists.Map(database.StoreMarkerPatterns(), path.Base)...)

	// writeAheadLogPatterns matches the names of log files without which a data store does not start, or loses its latest
	// writes.
	writeAheadLogPatterns = newNamePatterns("0000"+strings.Repeat("[0-9A-F]", 20), "ib_logfile*", "#ib_redo*", "WiredTigerLog.*",
		"*bin.[0-9][0-9][0-9][0-9][0-9][0-9]", "binlog.[0-9]*", "*.wal", "*.ldf", "CommitLog-*")
)

// isDataStoreMarkerOrWAL reports whether a regular file is a data store's marker file or write-ahead log. Such a file shows
// that its source holds durable data, whatever the source is named.
func isDataStoreMarkerOrWAL(file string) bool {
	if name := path.Base(file); !dataStoreMarkerPatterns.match(name) {
		return writeAheadLogPatterns.match(name)
	}
	_, isMarker := database.StoreDirectoryOfMarker(file)
	return isMarker
}

// rabbitMQNodeFolder returns the RabbitMQ node folder (NAME@HOSTNAME) to which a .vhost file belongs. It returns "" for
// any other file.
func rabbitMQNodeFolder(file string) string {
	if path.Base(file) != ".vhost" {
		return ""
	}
	dir, _ := database.StoreDirectoryOfMarker(file)
	if !strings.Contains(path.Base(dir), "@") || strings.HasSuffix(dir, "-upgrade-backup") {
		return ""
	}
	return dir
}
