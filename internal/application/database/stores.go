package database

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// markers are patterns of regular files that only a store creates, relative to the store's directory. They show a store
// whatever its process is called, and whether or not that runs. docs/reference/consistency.md lists the stores.
var markers = []string{
	"PG_VERSION",                       // PostgreSQL
	"ibdata1",                          // MySQL, MariaDB
	"WiredTiger",                       // MongoDB
	"*.aof",                            // Redis and its forks; they never change a snapshot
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

// replicated has the kinds of the stores that may have members on several nodes, by their markers.
var replicated = map[string]string{
	"member/snap/db": Etcd, "grastate.dat": galera, "tav.idx": "NATS", ".minio.sys/format.json": "MinIO", "metadata/system.sql": "ClickHouse",
	"_dbs.couch": "CouchDB", "raft_state.json": "Qdrant", "msg_stores/vhosts/*/.vhost": "RabbitMQ", "_state/segments_*": "Elasticsearch",
	"recovery-point-offset-checkpoint": "Kafka",
}

// ReplicatedKind returns the kind of the store with members that one of some files marks, "" for none.
func ReplicatedKind(files []string) string {
	for _, file := range files {
		if _, marker := markerOf(file); replicated[marker] != "" {
			return replicated[marker]
		}
	}
	return ""
}

// Markers returns the patterns of the files by which StoreOf knows a store. None has white space in it.
func Markers() []string { return slices.Clone(markers) }

// StoreOf returns the directory of the store that a regular file marks. Both paths are relative to the same directory.
func StoreOf(file string) (dir string, isMarker bool) {
	dir, marker := markerOf(file)
	return dir, marker != ""
}

func markerOf(file string) (dir, pattern string) {
	name := path.Base(file)
	for _, marker := range markers {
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

// housekeeping matches what MinIO's scanner rewrites about once a minute, and the directories around that.
var housekeeping = regexp.MustCompile(`(^|/)\.minio\.sys/(buckets$|(tmp|buckets/([^/]+/)?\.(usage|bloomcycle|background-heal)[^/]*)(/|$))`)

// IsHousekeeping reports whether a store changes a file or directory without any client, and can do without it.
func IsHousekeeping(file string) bool { return housekeeping.MatchString(file) }
