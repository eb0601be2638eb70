package database

import (
	"bufio"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

func TestCountsAreParsed(t *testing.T) {
	const output = "Warning: no home\ntable 0 0 locked\ntable 0 0 a view\ntable 0 0 emptied\nskip 0 0 a view\nrows 0 90000 emptied\nrows 100 -1 reset\nrows 100 700 large\nkeys 500 0 db0\n"
	want := Counts{"locked": {Unknown: true}, "emptied": {}, "reset": {Rows: 100, Estimated: true}, "large": {Rows: 700, Estimated: true}, "db0": {Rows: 500}}
	if got, err := ParseRowCounts(output+"end\n", 100); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := ParseRowCounts(output, 100); err == nil {
		t.Error("an interrupted list is accepted")
	}
}

// openSQLite returns a function that runs statements in one session, which stays open.
func openSQLite(t *testing.T, dir string) func(string) {
	cmd := exec.Command("sqlite3", "-bail", filepath.Join(dir, "a.db"))
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = in.Close(), cmd.Wait() })
	lines := bufio.NewScanner(out)
	return func(statements string) {
		_, _ = io.WriteString(in, statements+";\nselect 'done';\n")
		for lines.Scan() {
			if lines.Text() == "done" {
				return
			}
		}
		t.Fatalf("%s has failed", statements)
	}
}

func TestSQLiteIsCountedInItsPages(t *testing.T) {
	for _, settings := range []string{"page_size = 512", "page_size = 65536", "journal_mode = wal", "auto_vacuum = full"} {
		t.Run(settings, func(t *testing.T) {
			dir, long := t.TempDir(), strings.Repeat("long name ", 15)
			run := openSQLite(t, dir)
			run("pragma " + settings + `; pragma synchronous = off; create table orders as select value from generate_series(1, 9999);
				create table large as select value from generate_series(1, 100000); create index i on orders(value); create view v as select 1;
				create table keyed(k primary key) without rowid; insert into keyed select value from generate_series(1, 5000);
				create virtual table search using fts5(a); insert into search values ('a'); create table "` + long + `"(a default '` + strings.Repeat("x", 5000) + `')`)
			want := Counts{"a.db:orders": {Rows: 9999}, "a.db:keyed": {Rows: 5000}, "a.db:search_content": {Rows: 1}, "a.db:" + long: {}}
			for i := range 300 {
				run("create table t" + strconv.Itoa(i) + "(a)")
				want["a.db:t"+strconv.Itoa(i)] = Count{}
			}
			expect := func() {
				t.Helper()
				got, err := CountSQLiteRows(dir, []string{"./a.db"}, 10000)
				large := got["a.db:large"]
				if want["a.db:large"] = large; err != nil || !maps.Equal(got, want) {
					t.Fatalf("got %v, %v", got, err)
				}
				if !large.Estimated || large.Rows < 50000 || large.Rows > 200000 {
					t.Errorf("100,000 rows count as %v", large)
				}
			}
			expect()
			run("delete from orders; drop table t1")
			want["a.db:orders"] = Count{}
			delete(want, "a.db:t1")
			expect()

			run("pragma cache_size = 1; begin; delete from keyed; insert into orders select zeroblob(1000) from generate_series(1, 3000)")
			if strings.HasSuffix(settings, "wal") {
				expect()
			} else if got, err := CountSQLiteRows(dir, []string{"a.db"}, 10000); err == nil {
				t.Errorf("half a transaction counts as %v", got)
			}
			run("rollback; pragma wal_checkpoint(restart); insert into orders values (1)")
			want["a.db:orders"] = Count{Rows: 1}
			expect()

			if err := os.Truncate(filepath.Join(dir, "a.db"), 70000); err != nil {
				t.Fatal(err)
			}
			if got, err := CountSQLiteRows(dir, []string{"a.db"}, 10000); err == nil {
				t.Errorf("a truncated file counts as %v", got)
			}
		})
	}
}
