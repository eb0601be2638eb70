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

// The rule that recognises logs and caches by their paths, in lower case. docs/reference/sources.md sums it up.
var (
	transientDirectories = append(state.LogAndCacheNames(),
		"pg_wal", "pg_xlog", "pg_stat", "pg_stat_tmp", "pg_subtrans", "pg_replslot", "pgsql_tmp",
		"#innodb_redo", "#innodb_temp", "#clone", "diagnostic.data", "wal", "translog",
		"performance_schema", // most of a small MySQL's files, which a clone and its restore lack
	)

	transientFiles = newNamePatterns(
		"*[._]log", "*[._]log.[0-9]*", "*[._]log-[0-9]*", "*.log.gz", "*.log.xz", "*.log.zst", "*.log.bz2", "*.log.zip", "*.log.old", "*.err", "*.tmp", "*.pid", "sess_*", "sessionid*",
		"pg_internal.init", "postmaster.opts", "backup_label*", "tablespace_map*",
		"*bin.[0-9][0-9][0-9][0-9][0-9][0-9]", "*binlog.[0-9]*", "ib_logfile*", "ibtmp*", "*.dblwr", "undo_[0-9][0-9][0-9]", "undo[0-9][0-9][0-9]", "galera.cache",
		"wiredtigerlog.*", "wiredtigerpreplog.*", "wiredtigertmplog.*", "wiredtigerhs.wt",
		"*-wal", "*-shm", "*.*-journal", "*.aof", "temp-*.rdb")

	// databaseFiles are data wherever they lie, as the tables of a schema that is called logs, and Kafka's segments.
	databaseFiles = newNamePatterns("pg_control", "ibdata1", "*.ibd", "*.myd", "collection-*.wt", "*.sqlite", "*.sqlite3", strings.Repeat("[0-9]", 20)+".log")
)

// looseGitObject is a file that git gc moves into a pack.
var looseGitObject = regexp.MustCompile(`(^|/)objects/[0-9a-f]{2}/[0-9a-f]{38,62}$`)

// isTransient reports whether a regular file is a log or a cache by its relative path, unless it is one of databaseFiles.
func isTransient(file string) bool {
	dir, name := path.Split(file)
	for part := range strings.SplitSeq(dir, "/") {
		if slices.Contains(transientDirectories, part) {
			return true
		}
	}
	isLooseObject := len(name) >= 38 && looseGitObject.MatchString(file)
	return transientFiles.match(name) || isLooseObject || strings.HasSuffix(dir, "framework/sessions/")
}

// ruleMark returns a digest of the rule with a source's own patterns.
func ruleMark(patterns []string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", transientDirectories, transientFiles, databaseFiles, lists.Set(patterns)))
	return hex.EncodeToString(sum[:4])
}

// namePattern is a pattern with its longest literal part. A search for that is much faster than a match, and every
// file of a source is tested, also during a pause.
type namePattern struct{ pattern, literal string }

type namePatterns []namePattern

var wildcard = regexp.MustCompile(`\*|\[.*?\]`)

func newNamePatterns(patterns ...string) namePatterns {
	return lists.Map(patterns, func(pattern string) namePattern {
		return namePattern{pattern, slices.MaxFunc(wildcard.Split(pattern, -1), func(a, b string) int { return len(a) - len(b) })}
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
