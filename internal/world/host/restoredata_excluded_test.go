package host

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// treeWith makes a directory whose files all have one content.
func treeWith(t *testing.T, names, content string) string {
	t.Helper()
	top := t.TempDir()
	for name := range strings.FieldsSeq(names) {
		if err := os.MkdirAll(filepath.Dir(top+"/"+name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(top+"/"+name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return top
}

func TestWhichExcludedFilesStay(t *testing.T) {
	for name, c := range map[string]struct{ patterns, old, backup, want string }{ // a file that has stayed ends in +
		"anchored":              {"/media a/*/c", "conf media/1 x/media/2 a/b/c a/c", "conf", "a/b/c+ conf media/1+"},
		"at any depth":          {"*.log [!a]x [[:digit:]]", "a.log new/b.log new/c ax bx 7", "", "7+ a.log+ bx+ new/b.log+"},
		"logs of SQLite":        {"*-wal *-shm *-journal", "a a-wal a-shm b-journal new new-wal my-journal", "a b", "a b my-journal+"},
		"an excluded SQLite":    {"*.db", "a.db a.db-wal b.db", "a.db-wal b.db-wal", "a.db+ a.db-wal+ b.db+"},
		"PostgreSQL":            {"pg_* *.pid *.dump", "d/PG_VERSION d/pg_wal/2 d/postmaster.pid d/pg_log/1 d/x.dump", "d/PG_VERSION d/pg_wal/1", "d/PG_VERSION d/pg_log/1+ d/pg_wal/1 d/x.dump+"},
		"a tool's copy":         {"/log", "PG_VERSION log/1 log/2", "PG_VERSION log/1", "PG_VERSION log/1 log/2+"},
		"an excluded server":    {"/d/*", "d/PG_VERSION d/pg_wal/2", "", "d/PG_VERSION+ d/pg_wal/2+"},
		"MySQL":                 {"binlog.* *.log /logs", "ibdata1 binlog.000002 binlog.index tc.log slow.log logs/b.000001 logs/error", "ibdata1", "ibdata1 logs/error+ slow.log+"},
		"Redis":                 {"appendonlydir", "dump.rdb appendonlydir/appendonly.aof.1.incr.aof", "dump.rdb", "dump.rdb"},
		"LevelDB":               {"*.log", "db/CURRENT db/000007.log 000007.log", "db/CURRENT", "000007.log+ db/CURRENT"},
		"set aside in a folder": {"*.log", "a.requeen-1.directory.a/f", "", "a.requeen-1.directory.a/f+"},
	} {
		t.Run(name, func(t *testing.T) {
			old, restored := treeWith(t, c.old, "+"), treeWith(t, c.backup, "")
			run := func(act, place, other string) string {
				var out strings.Builder
				if err := runExcludedSubcommand([]string{act, backupExclusions{Exclude: strings.Fields(c.patterns)}.jsonArgumentForHelper(), place, other}, &out); err != nil {
					t.Fatal(act, err)
				}
				return strings.Trim(out.String(), "\"\n")
			}
			run("prepare", old, restored)
			if found := run("find", restored, old); (found != "") != strings.Contains(c.want, "+") {
				t.Errorf("before the move a clean-up finds %q", found)
			}
			run("keep", restored, old)
			run("keep", restored, old)
			var got []string
			err := filepath.WalkDir(restored, func(file string, _ fs.DirEntry, err error) error {
				if content, err := os.ReadFile(file); err == nil {
					got = append(got, strings.TrimPrefix(file, restored+"/")+string(content))
				}
				return err
			})
			if found := run("find", restored, old); err != nil || strings.Join(got, " ") != c.want || found != "" {
				t.Errorf("the place has %q, and a clean-up finds %q: %v", got, found, err)
			}
		})
	}
}

func TestAnExcludedFileWithoutADirectoryIsRefused(t *testing.T) {
	err := runExcludedSubcommand([]string{"prepare", backupExclusions{Exclude: []string{"*.log"}}.jsonArgumentForHelper(), treeWith(t, "a/b/c.log", ""), treeWith(t, "a", "")}, io.Discard)
	if err == nil || !strings.Contains(err.Error(), "a/b/c.log is in a,") {
		t.Error(err)
	}
}

func TestPatternsBelow(t *testing.T) {
	got := ExcludePatternsForSubdirectory([]string{"*.log", "/media", "apps/*/cache/", "/apps/blog/x", "/apps/[!b]hop/a/b"}, "apps/shop")
	if !slices.Equal(got, []string{"*.log", "/cache", "/a/b"}) {
		t.Errorf("%q", got)
	}
}
