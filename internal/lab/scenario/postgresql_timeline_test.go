//go:build lab && torture

package scenario

import (
	"fmt"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
)

// TestPostgreSQLArchiverSurvivesRestores restores a server whose archive_command refuses to overwrite a file. At first
// the archive lies too deep for requeen's search, like a remote one.
func TestPostgreSQLArchiverSurvivesRestores(t *testing.T) {
	const archive = "/archive/a/b/c/d"
	h := newPostgresHost(t, "pgtli")
	h.on("m1", "install -d -o 999 -g 999 /srv"+archive)
	h.query("pg15", "alter system set archive_mode = on")
	h.query("pg15", fmt.Sprintf("alter system set archive_command = 'test ! -f %[1]s/%%f && cp %%p %[1]s/%%f'", archive))
	h.query("pg15", fmt.Sprintf("alter system set restore_command = 'cp %s/%%f %%p'", archive))
	h.on("m1", "docker stop pg15 && docker rm pg15")
	h.starts("pg15", "15", "-v /srv/archive:/archive", "")
	h.archivesOn(1)
	commits := h.query("pg15", "select count(*) from pgbench_history")
	h.does("apply", "-auto-approve", "-backup")
	online := h.newestBackupID()
	h.archivesOn(1)

	restore := func(backup string, timeline int, flags ...string) {
		t.Helper()
		r := h.does(append([]string{"apply", "-auto-approve", "-approve=" + diag.DataReplaced, "-restore=" + backup}, flags...)...)
		h.prints(r, fmt.Sprintf("PostgreSQL of pg15 continues on timeline %d", timeline))
		h.inEachServer(`[ "$(psql -Atc 'select count(*) from pgbench_history')" = ` + commits + " ]")
		h.archivesOn(timeline)
	}
	// Without the lock no backup is made, so only the replaced data show the last timeline.
	restore(online, 2, "-only=volume.pg15", "-lock=false", "-skip-backup")
	restore(online, 3, "-only=volume.pg15", "-lock=false", "-skip-backup")

	// Now only a backup shows it.
	h.does("apply", "-auto-approve", "-backup")
	h.on("m1", "docker rm -f pg15 && docker volume rm pg15")
	restore(online, 4, "-only=missing")

	// Now only the archive does, and the copy is that of a stopped server.
	h.query("pg15", "insert into unlogged_rows default values")
	commits = h.query("pg15", "select count(*) from pgbench_history")
	h.on("m1", "docker stop pg15")
	h.run("apply", "-auto-approve", "-backup")
	cold := h.newestBackupID()
	h.on("m1", "docker start pg15 && ln -s a/b/c/d /srv/archive/near && touch /srv"+archive+"/00000007.history")
	h.archivesOn(4)
	restore(cold, 8, "-only=volume.pg15", "-lock=false", "-skip-backup")
	if rows := h.query("pg15", "select count(*) from unlogged_rows"); rows != "1" {
		t.Errorf("the unlogged table of the stopped server has %s rows", rows)
	}
	h.on("m1", "! docker ps -a --format '{{.Names}}' | grep requeen-replay")
}

// archivesOn writes some WAL segments, and expects the server to archive them on a timeline without a failure.
func (h *postgresHost) archivesOn(timeline int) {
	h.t.Helper()
	h.inEachServer("for segment in 1 2 3; do pgbench -n -t 5 && psql -c 'select pg_switch_wal()' || exit; done")
	h.succeeds("m1", "! ls "+postgresVolume+"/data/pg_wal/archive_status | grep ready")
	got := h.query("pg15", "select failed_count, left(last_archived_wal, 8) from pg_stat_archiver")
	if want := fmt.Sprintf("0|%08X", timeline); got != want {
		h.t.Fatalf("the archiver's failures and timeline are %s, want %s", got, want)
	}
}

func (h *postgresHost) newestBackupID() (id string) {
	h.t.Helper()
	repo := h.opened()
	defer repo.Close()
	list, err := repo.List(h.ctx)
	must(h.t, err)
	for _, b := range list {
		id = max(id, b.ID)
	}
	return id
}
