package pgbackup

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strings"
	"time"
)

const controlFile = "global/pg_control"

// alwaysExcludedPatterns lists the patterns of the files that no base backup copies: the files that Stop replaces, and
// those that PostgreSQL's manual says to leave out.
var alwaysExcludedPatterns = []string{
	controlFile, "pg_wal", "backup_label", "tablespace_map", "backup_manifest",
	"postmaster.pid", "postmaster.opts", "postgresql.auto.conf.tmp", "current_logfiles.tmp",
	"pg_replslot/*", "pg_dynshmem/*", "pg_notify/*", "pg_serial/*", "pg_snapshots/*", "pg_stat_tmp/*", "pg_subtrans/*",
	"pgsql_tmp*", "base/pgsql_tmp*", "global/pg_internal.init*", "base/*/pg_internal.init*",
	"base/*/t[0-9]*_[0-9]*", // These are temporary tables.
}

// maxExcludedUnloggedRelations limits how many unlogged relations get an exclusion pattern, since every file is matched against
// every pattern. Any further unlogged relations are copied, which does no harm.
const maxExcludedUnloggedRelations = 100

// excludePatterns returns the patterns of the files to leave out of the backup. Besides alwaysExcludedPatterns, these
// cover the content of unlogged relations, which a restored server replaces with their init forks.
func excludePatterns(data fs.FS) ([]string, error) {
	initForks, err := fs.Glob(data, "base/[0-9]*/[0-9]*_init")
	patterns := slices.Clone(alwaysExcludedPatterns)
	for _, fork := range initForks[:min(len(initForks), maxExcludedUnloggedRelations)] {
		relation := strings.TrimSuffix(fork, "_init")
		// The pattern matches further segments, _fsm and _vm.
		patterns = append(patterns, relation, relation+"[._][0-9fv]*")
	}
	return patterns, err
}

// readControlFileUntilValid returns the content of pg_control, and retries until its checksum is valid. A read can overlap with
// the server's write, and replaying the WAL would not repair this file.
func readControlFileUntilValid(data fs.FS) ([]byte, error) {
	const attempts, interval = 20, 10 * time.Millisecond
	for range attempts {
		content, err := fs.ReadFile(data, controlFile)
		if err != nil || hasValidChecksum(content) {
			return content, err
		}
		time.Sleep(interval)
	}
	return nil, fmt.Errorf("%s has no valid checksum", controlFile)
}

// hasValidChecksum reports whether the content of pg_control includes the CRC-32C of the preceding fields. It searches
// for the checksum, whose offset differs between PostgreSQL versions but is always in the first sector.
func hasValidChecksum(control []byte) bool {
	const firstOffset, sectorSize = 128, 512
	table := crc32.MakeTable(crc32.Castagnoli)
	for offset := firstOffset; offset+crc32.Size <= min(len(control), sectorSize); offset += crc32.Size {
		if crc32.Checksum(control[:offset], table) == binary.NativeEndian.Uint32(control[offset:]) {
			return true
		}
	}
	return false
}
