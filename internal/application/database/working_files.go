package database

import (
	"regexp"
	"slices"
	"strings"
)

// startupFilesByDataStore describes, for each data store, the files that the store reads at startup and that would corrupt
// a restored older state. Text logs and dumps are not among them. A directory belongs to the store if it contains one
// of the signs, and the paths are relative to that directory.
var startupFilesByDataStore = []struct {
	signs []string
	paths *regexp.Regexp
}{
	{[]string{"PG_VERSION"}, regexp.MustCompile(`^(base|global|postmaster\.pid|backup_label|tablespace_map|\w+\.signal|` +
		`pg_(wal|xlog|xact|clog|multixact|commit_ts|twophase|logical|tblspc|subtrans|replslot|serial|snapshots|` +
		`notify|dynshmem|stat|stat_tmp))(/|$)`)},
	{[]string{"ibdata1"}, regexp.MustCompile(`\.(\d{6}|index|state|info|pid|ibd|ibu|frm|sdi|M[YA][DI])$|` +
		`^(#i|ib(data|tmp|_)|undo_?\d|aria_log|tc\.log|ddl_recovery|galera\.cache|grastate\.dat)`)},
	{[]string{"WiredTiger"}, regexp.MustCompile(`\.wt$|^(WiredTiger|mongod\.lock$|journal(/|$))`)},
	{[]string{"dump.rdb", "appendonly.aof.manifest"}, regexp.MustCompile(`^(appendonly|[^/]*\.aof$)`)},
	// LevelDB, RocksDB
	{[]string{"CURRENT"}, regexp.MustCompile(`^(\d{6,}\.(log|ldb|sst|blob)|MANIFEST-\d+)$`)},
	// Kafka
	{[]string{"leader-epoch-checkpoint"}, regexp.MustCompile(`^\d{20}\.`)},
	// Prometheus, etcd, InfluxDB 1
	{[]string{"queries.active", "snap/db", "meta/meta.db"}, regexp.MustCompile(`^(wal|wbl|chunks_head)(/|$)`)},
	// InfluxDB 2
	{[]string{"influxd.bolt"}, regexp.MustCompile(`^engine/wal(/|$)`)},
	// Elasticsearch
	{[]string{"_state"}, regexp.MustCompile(`^translog(/|$)`)},
	// SQL Server
	{[]string{"master.mdf"}, regexp.MustCompile(`\.ldf$`)},
}

// DataStoreStartupFilePatterns returns patterns for the files that the data stores in a directory read at startup, such
// as write-ahead logs. The patterns match paths relative to the directory. has reports whether the directory contains
// an entry.
func DataStoreStartupFilePatterns(has func(name string) bool) (patterns []*regexp.Regexp) {
	for _, store := range startupFilesByDataStore {
		if slices.ContainsFunc(store.signs, has) {
			patterns = append(patterns, store.paths)
		}
	}
	return patterns
}

// AuxiliaryFileSuffixes are the suffixes of the auxiliary files that SQLite and DuckDB keep next to a single-file database.
var AuxiliaryFileSuffixes = []string{"-wal", "-shm", "-journal", ".wal"}

// DatabaseOfAuxiliaryFile returns the database file to which an auxiliary file belongs. ok is false if name does not
// end in one of AuxiliaryFileSuffixes.
func DatabaseOfAuxiliaryFile(name string) (file string, ok bool) {
	for _, suffix := range AuxiliaryFileSuffixes {
		if file, ok := strings.CutSuffix(name, suffix); ok {
			return file, true
		}
	}
	return "", false
}
