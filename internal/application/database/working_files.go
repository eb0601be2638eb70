package database

import (
	"regexp"
	"slices"
	"strings"
)

// workingFiles are the files that a store reads at its start, and that harm an older state of it. Text logs and dumps
// are not among them. The paths are relative to the directory that has one of the signs.
var workingFiles = []struct {
	signs []string
	paths *regexp.Regexp
}{
	{[]string{"PG_VERSION"}, regexp.MustCompile(`^(base|global|postmaster\.pid|backup_label|tablespace_map|\w+\.signal|` +
		`pg_(wal|xlog|xact|clog|multixact|commit_ts|twophase|logical|tblspc|subtrans|replslot|serial|snapshots|notify|dynshmem|stat|stat_tmp))(/|$)`)},
	{[]string{"ibdata1"}, regexp.MustCompile(`\.(\d{6}|index|state|info|pid|ibd|ibu|frm|sdi|M[YA][DI])$|` +
		`^(#i|ib(data|tmp|_)|undo_?\d|aria_log|tc\.log|ddl_recovery|galera\.cache|grastate\.dat)`)},
	{[]string{"WiredTiger"}, regexp.MustCompile(`\.wt$|^(WiredTiger|mongod\.lock$|journal(/|$))`)},
	{[]string{"dump.rdb", "appendonly.aof.manifest"}, regexp.MustCompile(`^(appendonly|[^/]*\.aof$)`)},
	{[]string{"CURRENT"}, regexp.MustCompile(`^(\d{6,}\.(log|ldb|sst|blob)|MANIFEST-\d+)$`)},                   // LevelDB, RocksDB
	{[]string{"leader-epoch-checkpoint"}, regexp.MustCompile(`^\d{20}\.`)},                                     // Kafka
	{[]string{"queries.active", "snap/db", "meta/meta.db"}, regexp.MustCompile(`^(wal|wbl|chunks_head)(/|$)`)}, // Prometheus, etcd, InfluxDB 1
	{[]string{"influxd.bolt"}, regexp.MustCompile(`^engine/wal(/|$)`)},
	{[]string{"_state"}, regexp.MustCompile(`^translog(/|$)`)}, // Elasticsearch
	{[]string{"master.mdf"}, regexp.MustCompile(`\.ldf$`)},     // SQL Server
}

// WorkingFiles returns the patterns of the working files of the stores in a directory, relative to that directory.
// has reports whether the directory has an entry.
func WorkingFiles(has func(name string) bool) (patterns []*regexp.Regexp) {
	for _, store := range workingFiles {
		if slices.ContainsFunc(store.signs, has) {
			patterns = append(patterns, store.paths)
		}
	}
	return patterns
}

// SideFiles are the suffixes of the working files beside a database that is one file: those of SQLite, and of DuckDB.
var SideFiles = []string{"-wal", "-shm", "-journal", ".wal"}

// MainFile returns the database to which a file belongs if its name ends in one of SideFiles.
func MainFile(name string) (file string, ok bool) {
	for _, suffix := range SideFiles {
		if file, ok := strings.CutSuffix(name, suffix); ok {
			return file, true
		}
	}
	return "", false
}
