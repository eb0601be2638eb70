package changes

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestTheLogOfAMountedFileIsInItsCopy(t *testing.T) {
	host, root, step := t.TempDir(), t.TempDir(), CompareOptions{CopiesDir: t.TempDir()}
	must(t, os.WriteFile(host+"/notes.db", nil, 0o600))
	must(t, os.Link(host+"/notes.db", root+"/app.db"))
	client := exec.CommandContext(t.Context(), "sqlite3", "-bail", root+"/app.db")
	in, err := client.StdinPipe()
	must(t, err)
	out, err := client.StdoutPipe()
	must(t, errors.Join(err, client.Start()))
	t.Cleanup(func() { _ = client.Wait() })
	answers := bufio.NewScanner(out)
	run := func(statements string) {
		_, err := fmt.Fprintln(in, statements+"; select 'done';")
		for must(t, err); answers.Scan() && answers.Text() != "done"; {
			t.Log(answers.Text())
		}
	}
	run("pragma journal_mode=wal; pragma cache_size=5; create table notes(n)")
	tree, err := RecordBaseline(Source{Path: host + "/notes.db"})
	must(t, err)
	t.Cleanup(tree.Close)
	tree.MountedSQLite = MountedSQLiteFile{Root: root, Path: "app.db"}

	const insert = "insert into notes select randomblob(1000) from generate_series(1, 500)"
	for _, c := range [][2]string{
		{insert, "500"},
		{"begin; " + insert, "500"},
		{"commit", "1000"},
		{"pragma wal_checkpoint; delete from notes where rowid = 1", "999"}, // older frames follow
		{"delete from notes where rowid > 11; vacuum", "10"},
	} {
		run(c[0])
		if isStill(t, tree, step) || !isStill(t, tree, CompareOptions{}) {
			t.Fatalf("%s: the change is not seen, or does not end", c[0])
		}
		got, err := exec.Command("sqlite3", step.CopiesDir+"/"+tree.CopiedOrStaleEntries()[0].Copy, "pragma integrity_check; select count(*) from notes").CombinedOutput()
		if err != nil || strings.TrimSpace(string(got)) != "ok\n"+c[1] {
			t.Errorf("%s: %v: %s", c[0], err, got)
		}
	}
	for _, other := range []string{root + "/gone", host} {
		tree.MountedSQLite.Root = other
		run(insert + "; pragma wal_checkpoint")
		if _, err := tree.CompareAndCopyChanges(t.Context(), step); !errors.Is(err, ErrCopyFailed) {
			t.Errorf("without the process: %v", err)
		}
	}
}
