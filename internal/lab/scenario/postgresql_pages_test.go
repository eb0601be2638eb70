//go:build lab && torture

package scenario

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
)

// TestPostgreSQLCorruptPages damages pages on the server's disk. Each method has to find them, and the alarm has to last
// until they are restored, rebuilt or dropped.
func TestPostgreSQLCorruptPages(t *testing.T) {
	h := newPostgresHost(t, "pgpages")
	h.on("m1", installResticGate)
	h.query("pg15", "create table invoices (n int primary key) with (autovacuum_enabled = false); "+
		"insert into invoices select generate_series(1, 50000)")
	h.query("pg15", "vacuum freeze invoices")
	good := h.backsUpByAPI()
	unchanged := h.query("pg15", "select pg_relation_filepath('unchanged')")
	wasRead := watchReads(t, h.lab.Disk("m1", "volumes/pg15/_data/data", unchanged))

	const table = "corrupt pages in PostgreSQL of pg15 (table postgres.invoices)"
	h.overwritesPageOf("invoices")
	for range 2 { // The file does not change before the second backup.
		h.refuses([]string{diag.SourcesFailed, table, "pg15 is at risk"}, "apply", "-auto-approve", "-backup")
	}
	if wasRead() {
		t.Error("an unchanged, valid file was read again")
	}
	h.prints(h.run("status"), table, "-restore="+good.ID+" -only=volume.pg15")
	manifests, err := filepath.Glob(filepath.Join(h.repository(), h.lab.Name(), "*", "manifest.json"))
	must(t, err)
	newest, err := os.ReadFile(manifests[len(manifests)-1])
	must(t, err)
	if !bytes.Contains(newest, []byte("corrupt_files")) || bytes.Contains(newest, []byte("invoices")) {
		t.Errorf("the manifest has to name the file, and not the table:\n%s", newest)
	}

	run, output := h.startsHeldBackup()
	h.query("pg15", "select pg_terminate_backend(pid) from "+backupSessions)
	h.on("m1", "rm /run/held")
	if err := run.Wait(); run.ProcessState.ExitCode() != 1 {
		t.Errorf("the run with pg_basebackup ends with %v", err)
	}
	h.prints(result{stdout: output.String()}, "can't be copied by pg_backup_start", table)

	h.prints(h.does("plan", "-restore=latest", "-only=volume.pg15"), "from the older backup "+good.ID, "it has corrupt pages")
	h.applies(0, "-restore=latest", "-only=application.pg15")
	h.holds(good.before)
	h.hasNoAlarm(h.does("status"))
	if rows := h.query("pg15", "select count(*) from invoices"); rows != "50000" {
		t.Errorf("the restored table has %s rows", rows)
	}

	const index = "(index postgres.invoices_pkey of table postgres.invoices)"
	h.overwritesPageOf("invoices_pkey")
	h.refuses([]string{index}, "apply", "-auto-approve", "-backup")
	h.on("m1", "docker stop pg15")
	h.prints(h.run("apply", "-auto-approve", "-backup"), "pg15 is at risk", "an earlier backup found corrupt pages")
	h.on("m1", "docker start pg15 && "+awaitPostgres)
	h.query("pg15", "reindex index invoices_pkey")
	h.backsUpByAPI()

	h.edit("incremental = true", "incremental = false")
	h.overwritesPageOf("unchanged")
	h.refuses([]string{"(table postgres.unchanged)", "copied by pg_basebackup"}, "apply", "-auto-approve", "-backup", "-verbose")
	h.query("pg15", "drop materialized view unchanged")
	h.hasNoAlarm(h.does("apply", "-auto-approve", "-backup"))
	h.hasNoAlarm(h.does("status"))
}

// overwritesPageOf fills a page of a table or index with garbage, which pg_basebackup takes for a recently written page.
func (h *postgresHost) overwritesPageOf(relation string) {
	h.t.Helper()
	h.query("pg15", "checkpoint")
	file := h.query("pg15", "select pg_relation_filepath('"+relation+"')")
	h.on("m1", fmt.Sprintf("yes garbage | dd of=%s/data/%s bs=8192 seek=100 count=1 iflag=fullblock conv=notrunc", postgresVolume, file))
}
