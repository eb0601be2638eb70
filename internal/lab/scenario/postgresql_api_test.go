//go:build lab && torture

package scenario

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/requeen/requeen/internal/application/database"
)

// TestPostgreSQLBackupAPI interrupts incremental backups of PostgreSQL, and restores them in each way.
func TestPostgreSQLBackupAPI(t *testing.T) {
	h := newPostgresHost(t, "pgapi")
	fetched := h.usesCountedBucket()
	h.on("m1", installResticGate)
	step := func(name string, f func()) {
		t.Run(name, func(sub *testing.T) {
			h.t = sub
			defer func() { h.t = t }()
			f()
		})
	}
	step("terminated session", h.followsABaseBackup)
	step("restarted container", func() { h.restores(h.fallsBackAfter("docker restart pg15 && " + awaitPostgres)) })
	step("removed WAL", h.losesItsWAL)
	step("killed run", h.leavesNothingWhenKilled)
	step("restores", func() { h.restoresInEachWay(fetched) })
	step("WAL on another volume", h.hasWALOnAnotherVolume)
}

const (
	// installResticGate lets /run/hold stop the next restic before it reads. It goes on when /run/held is removed.
	installResticGate = `mkdir -p /usr/local/bin && cat >/usr/local/bin/restic <<'END'
#!/bin/sh
case "$*" in *' backup --json '*) ! mv /run/hold /run/held 2>/dev/null || while [ -e /run/held ]; do sleep 0.1; done ;; esac
exec /usr/bin/restic "$@"
END
chmod 755 /usr/local/bin/restic`

	awaitPostgres  = `timeout 120 sh -c "until docker exec pg15 psql -c ''; do sleep 0.5; done"`
	backupSessions = "pg_stat_activity where application_name = 'requeen'"
	postgresVolume = "/var/lib/docker/volumes/pg15/_data"
)

func (h *postgresHost) awaitsSlotsAndSessions(count int) {
	h.t.Helper()
	h.succeeds("m1", fmt.Sprintf(`docker exec pg15 psql -Atc "select (select count(*) from pg_replication_slots), count(*) from %s" |
		grep -x '%d|%[2]d'`, backupSessions, count))
}

// startsHeldBackup returns a run whose backup is open on the server, and whose restic waits.
func (h *postgresHost) startsHeldBackup() (*exec.Cmd, *bytes.Buffer) {
	h.t.Helper()
	h.on("m1", "docker exec pg15 pgbench -n -t 20 && touch /run/hold")
	run, output := h.command(nil, "apply", "-auto-approve", "-backup"), &bytes.Buffer{}
	run.Stdout, run.Stderr = output, output
	must(h.t, run.Start())
	h.succeeds("m1", "test -e /run/held")
	h.awaitsSlotsAndSessions(1)
	return run, output
}

// fallsBackAfter runs a script while a backup is open, and expects the source to be read again by pg_basebackup.
func (h *postgresHost) fallsBackAfter(script string, cause ...string) postgresBackup {
	h.t.Helper()
	run, output := h.startsHeldBackup()
	h.on("m1", script)
	h.on("m1", "docker exec pg15 pgbench -n -t 20")
	before := h.commits()
	h.on("m1", "rm /run/held")
	err := run.Wait()
	h.t.Log(output)
	must(h.t, err)
	h.prints(result{stdout: output.String()}, append(cause, "PostgreSQL of pg15 can't be copied by pg_backup_start")...)
	h.awaitsSlotsAndSessions(0)
	return postgresBackup{h.newestBy(database.ByBaseBackup), before}
}

// followsABaseBackup expects no alarm when the method changes, and the earlier backup still to restore.
func (h *postgresHost) followsABaseBackup() {
	const link = postgresVolume + "/data/server.crt" // pg_basebackup itself skips it
	h.on("m1", "ln -s /etc/image "+link)
	earlier := h.fallsBackAfter(`docker exec pg15 psql -c "select pg_terminate_backend(pid) from ` + backupSessions + `"`)
	h.backsUpByAPI()
	h.hasNoAlarm(h.does("status"))
	h.on("m1", "rm "+link)
	h.restores(earlier)
	h.on("m1", "readlink "+link+" | grep -x /etc/image")
}

func (h *postgresHost) losesItsWAL() {
	h.fallsBackAfter(`docker exec pg15 sh -ec "
		psql -c 'alter system set max_slot_wal_keep_size = 1' -c 'select pg_reload_conf()'
		for segment in 1 2 3 4 5; do psql -c 'select next_generation()' -c 'select pg_switch_wal()' -c checkpoint; done"`,
		"than max_slot_wal_keep_size lets it keep (1MB)")
	h.on("m1", "docker exec pg15 psql -c 'alter system reset max_slot_wal_keep_size' -c 'select pg_reload_conf()'")
}

func (h *postgresHost) leavesNothingWhenKilled() {
	run, _ := h.startsHeldBackup()
	must(h.t, run.Process.Kill())
	_ = run.Wait()
	h.awaitsSlotsAndSessions(0)
	h.succeeds("m1", "! docker exec pg15 pidof psql")
	h.on("m1", "rm /run/held && ! docker logs pg15 2>&1 | grep 'terminating any other active server processes'")
	h.does("apply", "-auto-approve")
	h.newestBy(database.ByBackupAPI)
}

func (h *postgresHost) restoresInEachWay(fetched *fetchedPacks) {
	const unchangedBytes = 16_000_000 // which don't compress
	b := h.backsUpByAPI()
	h.on("m1", "docker exec pg15 pgbench -n -t 20")
	before := fetched.all.Load()
	h.restores(b)
	if size := fetched.all.Load() - before; size == 0 || size > unchangedBytes/2 {
		h.t.Errorf("a restore after a few transactions has fetched %d bytes", size)
	}

	h.on("m1", "docker rm -f pg15 && docker volume rm pg15")
	before = fetched.byLinks.Load()
	h.applies(0, "-restore="+b.ID, "-only=missing")
	h.holds(b.before)
	if size := fetched.byLinks.Load() - before; size < unchangedBytes {
		h.t.Errorf("the restore of a removed volume has fetched %d bytes by signed links", size)
	}

	folder := b.Source("volume.pg15").Folder
	byHand := exec.CommandContext(h.ctx, "bash", "-euo", "pipefail", "-c", h.pageBlock("restic"))
	byHand.Env = append(os.Environ(), "cluster="+filepath.Join(h.repository(), h.lab.Name()), "identity="+h.identity(),
		"backup="+b.ID, "source="+folder, "target="+h.lab.Disk("m1", "by-hand"), "RESTIC_CACHE_DIR="+h.t.TempDir())
	if out, err := byHand.CombinedOutput(); err != nil {
		h.t.Fatalf("the restore by hand: %v\n%s", err, out)
	}
	h.on("m1", fmt.Sprintf("docker stop pg15 && rm -r %s && mv /var/lib/docker/by-hand/%s/_data %[1]s && docker start pg15",
		postgresVolume, folder))
	h.holds(b.before)
}

func (h *postgresHost) hasWALOnAnotherVolume() {
	h.on("m1", "docker volume create wal && install -d -o 999 -g 999 /var/lib/docker/volumes/wal/_data/log")
	h.starts("linked", "15", "-v wal:/wal", "--waldir=/wal/log")
	h.servers = []string{"linked"}
	h.inEachServer(postgresFillScript)
	h.startsLoad()
	since := h.on("m1", "date +%s")
	h.backsUpByAPI()
	b := h.backsUpByAPI()
	h.on("m1", "! docker events --since "+since+" --until $(date +%s) -f event=pause | grep . >&2")
	h.hasNoAlarm(h.does("status"))
	refused := h.run("plan", "-restore="+b.ID, "-only=volume.wal")
	if refused.status != 1 || !hasText(refused.both(), "holds the WAL of the PostgreSQL in volume.linked") {
		h.t.Errorf("the restore of the WAL alone is not refused for that reason:\n%s", refused.both())
	}
	for _, only := range []string{"volume.linked", "application.linked"} {
		h.applies(0, "-restore="+b.ID, "-only="+only)
		h.holds(b.before)
		h.backsUpByAPI()
		h.hasNoAlarm(h.does("status"))
	}
}

// fetchedPacks counts the bytes of restic's packs that a bucket has sent.
type fetchedPacks struct{ all, byLinks atomic.Int64 }

// usesCountedBucket replaces the empty repository by a bucket that the node can reach.
func (h *postgresHost) usesCountedBucket() *fetchedPacks {
	h.t.Helper()
	direct, dir := h.bucketAt("127.0.0.1")
	bucket, endpoint, _ := strings.Cut(direct, "=")
	server, err := url.Parse(endpoint)
	must(h.t, err)
	fetched, proxy := &fetchedPacks{}, httputil.NewSingleHostReverseProxy(server)
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.Request.Method == http.MethodGet && strings.Contains(r.Request.URL.Path, "/data/") {
			fetched.all.Add(r.ContentLength)
			if r.Request.URL.Query().Has("X-Amz-Signature") {
				fetched.byLinks.Add(r.ContentLength)
			}
		}
		return nil
	}
	here, err := h.lab.Operator()
	must(h.t, err)
	listener, err := net.Listen("tcp", here+":0")
	must(h.t, err)
	front := &httptest.Server{Listener: listener, Config: &http.Server{Handler: proxy}}
	front.Start()
	h.t.Cleanup(front.Close)
	h.edit("file://"+h.repository(), bucket+"="+front.URL)
	must(h.t, os.RemoveAll(h.repository()))
	must(h.t, os.Symlink(dir, h.repository()))
	return fetched
}
