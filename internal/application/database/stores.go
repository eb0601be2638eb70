package database

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// dataStoreMarkerPatterns are glob patterns of regular files that only a data store creates, relative to the store's
// directory. They reveal a store whatever its process is called, and whether or not that process runs.
// docs/reference/consistency.md lists the stores.
var dataStoreMarkerPatterns = []string{
	"PG_VERSION",                       // PostgreSQL
	"ibdata1",                          // MySQL, MariaDB
	"WiredTiger",                       // MongoDB
	"*.aof",                            // Redis and its forks; their snapshots need no marker, as they never change
	"mastlog.ldf",                      // SQL Server
	".minio.sys/format.json",           // MinIO
	"metadata/system.sql",              // ClickHouse
	"tasks/data.mdb",                   // Meilisearch
	"data.mdb",                         // LMDB
	"meta/meta.db",                     // InfluxDB 1
	"_dbs.couch",                       // CouchDB
	"raft_state.json",                  // Qdrant
	"member/snap/db",                   // etcd
	"*.bolt",                           // bbolt, as of InfluxDB 2
	"*.boltdb",                         // bbolt
	"portainer.db",                     // bbolt
	"msg_stores/vhosts/*/.vhost",       // RabbitMQ
	"queries.active",                   // Prometheus
	"_state/segments_*",                // Elasticsearch, OpenSearch
	"MANIFEST-[0-9][0-9][0-9][0-9]*",   // LevelDB, RocksDB, Pebble
	"KEYREGISTRY",                      // Badger
	"recovery-point-offset-checkpoint", // Kafka
	"grastate.dat",                     // Galera
	"tav.idx",                          // NATS, in a cluster
}

const galera = "Galera"

// replicatedKindByMarker maps the marker pattern of each data store that may have members on several nodes to the
// store's kind name.
var replicatedKindByMarker = map[string]string{
	"member/snap/db":                   Etcd,
	"grastate.dat":                     galera,
	"tav.idx":                          "NATS",
	".minio.sys/format.json":           "MinIO",
	"metadata/system.sql":              "ClickHouse",
	"_dbs.couch":                       "CouchDB",
	"raft_state.json":                  "Qdrant",
	"msg_stores/vhosts/*/.vhost":       "RabbitMQ",
	"_state/segments_*":                "Elasticsearch",
	"recovery-point-offset-checkpoint": "Kafka",
}

// ReplicatedKindFromMarkerFiles returns the kind name of the replicated data store, such as etcd, whose marker file is
// among files. It returns "" if there is no such file.
func ReplicatedKindFromMarkerFiles(files []string) string {
	for _, file := range files {
		if _, marker := matchStoreMarker(file); replicatedKindByMarker[marker] != "" {
			return replicatedKindByMarker[marker]
		}
	}
	return ""
}

// StoreMarkerPatterns returns the glob patterns of the files by which StoreDirectoryOfMarker recognises a data store.
// No pattern contains white space.
func StoreMarkerPatterns() []string { return slices.Clone(dataStoreMarkerPatterns) }

// StoreDirectoryOfMarker reports whether a regular file is the marker file of a data store, and returns the store's
// directory. file and dir are relative to the same directory.
func StoreDirectoryOfMarker(file string) (dir string, isMarker bool) {
	dir, marker := matchStoreMarker(file)
	return dir, marker != ""
}

// matchStoreMarker returns the marker pattern that a file matches, and the directory of the data store that the file
// belongs to. Both are "" if no pattern matches.
func matchStoreMarker(file string) (dir, pattern string) {
	name := path.Base(file)
	for _, marker := range dataStoreMarkerPatterns {
		if matches, _ := path.Match(path.Base(marker), name); !matches {
			continue
		}
		parts := strings.Split(file, "/")
		top := max(0, len(parts)-1-strings.Count(marker, "/"))
		if matches, _ := path.Match(marker, path.Join(parts[top:]...)); matches {
			return path.Clean(path.Join(parts[:top]...)), marker
		}
	}
	return "", ""
}

// housekeepingFilePattern matches the files that MinIO's scanner rewrites about once a minute, and the directories that
// contain them.
var housekeepingFilePattern = regexp.MustCompile(`(^|/)\.minio\.sys/` +
	`(buckets$|(tmp|buckets/([^/]+/)?\.(usage|bloomcycle|background-heal)[^/]*)(/|$))`)

// IsDisposableHousekeepingFile reports whether a path is a file or directory that a data store rewrites by itself, without any
// client, and does not need after a restore.
func IsDisposableHousekeepingFile(file string) bool { return housekeepingFilePattern.MatchString(file) }
