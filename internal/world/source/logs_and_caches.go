package source

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// These patterns recognise logs and caches by their paths, in lower case. docs/reference/sources.md summarises the
// rule.
var (
	logAndCacheDirectories = append(state.LogAndCacheDirectoryNames(),
		"pg_wal", "pg_xlog", "pg_stat", "pg_stat_tmp", "pg_subtrans", "pg_replslot", "pgsql_tmp",
		"#innodb_redo", "#innodb_temp", "#clone", "diagnostic.data", "wal", "translog",
		"performance_schema", // These are most of a small MySQL's files, and a clone and its restore lack them.
	)

	logAndCacheFilePatterns = newNamePatterns(
		"*[._]log", "*[._]log.[0-9]*", "*[._]log-[0-9]*", "*.log.gz", "*.log.xz", "*.log.zst", "*.log.bz2", "*.log.zip",
		"*.log.old", "*.err", "*.tmp", "*.pid", "sess_*", "sessionid*",
		"pg_internal.init", "postmaster.opts", "backup_label*", "tablespace_map*",
		"*bin.[0-9][0-9][0-9][0-9][0-9][0-9]", "*binlog.[0-9]*", "ib_logfile*", "ibtmp*", "*.dblwr",
		"undo_[0-9][0-9][0-9]", "undo[0-9][0-9][0-9]", "galera.cache",
		"wiredtigerlog.*", "wiredtigerpreplog.*", "wiredtigertmplog.*", "wiredtigerhs.wt",
		"*-wal", "*-shm", "*.*-journal", "*.aof", "temp-*.rdb")

	// databaseFilePatterns matches files that count as data in any directory, such as the tables of a schema named "logs", and
	// Kafka's segments.
	databaseFilePatterns = newNamePatterns("pg_control", "ibdata1", "*.ibd", "*.myd", "collection-*.wt", "*.sqlite",
		"*.sqlite3", strings.Repeat("[0-9]", 20)+".log")
)

// looseGitObjectPattern matches the paths of loose Git objects, which disappear when git gc moves them into a pack.
var looseGitObjectPattern = regexp.MustCompile(`(^|/)objects/[0-9a-f]{2}/[0-9a-f]{38,62}$`)

// isLogOrCacheFile reports whether a regular file is a log or a cache, judging by its relative path in lower case. It
// does not apply the exception for databaseFilePatterns.
func isLogOrCacheFile(file string) bool {
	dir, name := path.Split(file)
	for part := range strings.SplitSeq(dir, "/") {
		if slices.Contains(logAndCacheDirectories, part) {
			return true
		}
	}
	if logAndCacheFilePatterns.match(name) || strings.HasSuffix(dir, "framework/sessions/") {
		return true
	}
	return len(name) >= 38 && looseGitObjectPattern.MatchString(file)
}

// logAndCacheRuleDigest returns a short digest of the built-in patterns for logs and caches, together with a source's
// own patterns. Counts of files are comparable only if they were made under the same digest.
func logAndCacheRuleDigest(patterns []string) string {
	rule := fmt.Appendf(nil, "%q %q %q %q", logAndCacheDirectories, logAndCacheFilePatterns,
		databaseFilePatterns, lists.SortedUnique(patterns))
	sum := sha256.Sum256(rule)
	return hex.EncodeToString(sum[:4])
}

// globWithLiteralPrefilter is a glob pattern together with its longest literal part. Searching for the literal first is
// much faster than matching, which matters because every file of a source is tested, even during a pause.
type globWithLiteralPrefilter struct{ pattern, literal string }

type namePatterns []globWithLiteralPrefilter

var globWildcardPattern = regexp.MustCompile(`\*|\[.*?\]`)

func newNamePatterns(patterns ...string) namePatterns {
	return lists.Map(patterns, func(pattern string) globWithLiteralPrefilter {
		literal := slices.MaxFunc(globWildcardPattern.Split(pattern, -1), func(a, b string) int { return len(a) - len(b) })
		return globWithLiteralPrefilter{pattern, literal}
	})
}

func (list namePatterns) match(name string) bool {
	for _, p := range list {
		if strings.Contains(name, p.literal) {
			if matches, _ := path.Match(p.pattern, name); matches {
				return true
			}
		}
	}
	return false
}
