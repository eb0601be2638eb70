//go:build lab && torture

package scenario

import "testing"

// busyStoreScript runs PostgreSQL under another name, with a health check and steady transfers.
const busyStoreScript = `set -e
docker run -d --name bank -u app -e PGUSER=postgres -v bank:/data --stop-signal INT --health-cmd pg_isready --health-interval 5s localhost/postgres:1 /start renamed
timeout 120 sh -c 'until docker exec bank pg_isready; do sleep 1; done'
docker exec bank pgbench -iq`

// TestBusyStore backs up a server that only its files show, incrementally and as a full archive.
func TestBusyStore(t *testing.T) {
	h := newRealHost(t, "store", "postgres")
	h.on(h.manager, busyStoreScript)
	h.firstBackup()
	h.pausesTheBank()
	h.reportsATornBank()
	h.edit("incremental = true", "incremental = false")
	h.pausesTheBank()
	h.reportsATornBank()

	// A known server in the same volume makes it an archive in an incremental backup, too.
	h.edit("incremental = false", "incremental = true")
	h.on(h.manager, `docker run -d --name inner -u app -e PGUSER=app -e PGDATA=/data/inner -v bank:/data --stop-signal INT localhost/postgres:1 \
		sh -c 'initdb --no-sync --wal-segsize=1; exec postgres'`)
	h.succeeds(h.manager, "docker exec inner psql -c 'create table notes()' postgres")
	h.pausesTheBank()
	h.succeeds(h.manager, "docker exec inner psql -c 'table notes' postgres")
	h.reportsATornBank()
}

func (h realHost) pausesTheBank() {
	h.t.Helper()
	since := h.on(h.manager, "docker exec -d bank pgbench -n -T 600; date +%s")
	h.does("apply", "-auto-approve", "-backup")
	h.on(h.manager, "docker events --since "+since+" --until $(date +%s) -f container=bank -f event=pause | grep pause")
	h.does("status")
	h.applies(0, "-restore=latest", "-only=volume.bank")
	const isBalanced = "select (select sum(abalance) from pgbench_accounts) = sum(delta) from pgbench_history"
	must(h.t, h.await("inside bank psql -Atc '"+isBalanced+"'", "t"))
}

// reportsATornBank has a program of the host write into the store, which no pause stops.
func (h realHost) reportsATornBank() {
	h.t.Helper()
	h.on(h.manager, `cd /var/lib/docker/volumes/bank/_data && head -c 50M /dev/zero >page &&
		systemd-run --unit writer --same-dir sh -c 'while :; do echo 1<>page; done'`)
	h.run("apply", "-auto-approve", "-backup")
	h.hasDisturbedCopies("volume.bank")
	h.on(h.manager, "systemctl stop writer")
	h.prints(h.run("status"), "at risk")
}
