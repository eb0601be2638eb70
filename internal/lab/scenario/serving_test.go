//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// servingScript runs a PostgreSQL with a standby that uses a slot, and a Mosquitto. The entrypoint fills an empty standby.
const servingScript = `set -e
cat >/root/pair.yml <<'END'
version: "3.8"
x-server: &server
  image: localhost/postgres:1
  user: "999:999"
  stop_signal: SIGINT
  environment: {PGDATA: /var/lib/postgresql/data, PATH: "/usr/lib/postgresql/15/bin:/bin"}
  deploy: {endpoint_mode: dnsrr}
services:
  primary:
    <<: *server
    volumes: ["primary:/var/lib/postgresql"]
    command:
      - sh
      - -ec
      - |
        if [ ! -e $$PGDATA/PG_VERSION ]; then
          initdb --no-sync --no-locale --wal-segsize=1
          printf '%s\n' 'create table notes(n int)' "create role copier replication login password 'it''s a secret'" | postgres --single postgres
          echo 'host replication copier all scram-sha-256' >>$$PGDATA/pg_hba.conf
        fi
        exec postgres -c listen_addresses='*' -c fsync=off
  standby:
    <<: *server
    volumes: ["standby:/var/lib/postgresql"]
    command:
      - sh
      - -ec
      - |
        until [ -e $$PGDATA/PG_VERSION ]; do PGPASSWORD="it's a secret" pg_basebackup -h primary -U copier -D $$PGDATA -N -R -C -S first -c fast || sleep 1; done
        exec postgres -c fsync=off
volumes: {primary: {}, standby: {}}
END
docker stack deploy --resolve-image never -c /root/pair.yml pair
docker run -d --name broker -v broker:/data localhost/mosquitto:1 /usr/sbin/mosquitto -c /etc/mosquitto.conf`

// aloneScript runs a SQLite whose file is mounted alone, and whose one connection reads statements from a pipe.
const aloneScript = `set -e
mkdir -p /srv/notes && touch /srv/notes/app.db
docker run -d --name notes --stop-signal KILL -v /srv/notes/app.db:/app/app.db localhost/sqlite:1 sh -c 'mkfifo /in; exec /usr/bin/sqlite3 /app/app.db <>/in'`

// TestDatabasesComeBackServing restores what a copy of each server's files alone would leave wrong.
func TestDatabasesComeBackServing(t *testing.T) {
	h := realHost{&shop{swarm: newSwarm(t, lab.Options{Name: "serving", Suite: "sid", Managers: 1}), manager: "m1"}}
	must(t, h.lab.ImportStores(h.ctx, h.manager, func(line string) { t.Log(line) }))
	h.on(h.manager, servingScript)
	h.succeeds(h.manager, inPair("primary", "table notes"))
	h.addsANote("1")
	h.succeeds(h.manager, "docker exec broker /usr/bin/mosquitto_pub -h 127.0.0.1 -q 1 -r -t door -m open")
	id := h.firstBackup()
	t.Log("backed up")

	h.addsANote("2")
	h.on(h.manager, "docker exec broker /usr/bin/mosquitto_pub -h 127.0.0.1 -q 1 -r -t door -m shut")
	t.Log(h.applies(0, "-restore="+id, "-only=application.pair,application.broker").both())
	h.succeeds(h.manager, `[ "$(docker exec broker /usr/bin/mosquitto_sub -h 127.0.0.1 -t door -C 1 -W 2)" = open ]`)
	h.addsANote("2")
	h.succeeds(h.manager, `[ "$(`+inPair("standby", "select received_tli from pg_stat_wal_receiver")+`)" = 2 ]`)
	if active := h.on(h.manager, inPair("primary", "select slot_name from pg_replication_slots where active")); active != "first" {
		t.Errorf("the active slots are %q", active)
	}

	// The standby has a row that the restored primary lacks. Only the printed command may replace it.
	h.prints(h.applies(1, "-restore="+id, "-only=volume.pair_primary"), "first, from pair_standby", "pair_standby on m1 does not serve in PostgreSQL of pair", "it does not follow its primary",
		"requeen apply -restore="+id+" -only=volume.pair_standby")
	h.applies(0, "-restore="+id, "-only=volume.pair_standby")
	h.addsANote("2")
	t.Log("the standby follows again")
	h.prints(h.does("backup", "drill", id, "-only=application.pair"), "proved")
}

func inPair(service, query string) string {
	return "docker exec $(docker ps -qf name=pair_" + service + `) psql -Atc "` + query + `"`
}

// addsANote adds a row on the primary, and waits until the standby has so many.
func (h realHost) addsANote(rows string) {
	h.t.Helper()
	h.on(h.manager, inPair("primary", "insert into notes values (1)"))
	h.succeeds(h.manager, `[ "$(`+inPair("standby", "select count(*) from notes")+`)" = `+rows+` ]`)
}

// TestSQLiteMountedAlone expects a backup to have the rows in a container's log, and a restore not to replay a later log.
func TestSQLiteMountedAlone(t *testing.T) {
	h := realHost{&shop{swarm: newSwarm(t, lab.Options{Name: "alone", Suite: "sid", Managers: 1}), manager: "m1"}}
	must(t, h.lab.ImportStores(h.ctx, h.manager, func(line string) { t.Log(line) }))
	run := func(statements, rows string) {
		t.Helper()
		h.succeeds(h.manager, `docker exec notes sh -c 'test -p /in && echo "`+statements+`" >/in'`)
		h.succeeds(h.manager, `[ "$(docker exec notes /usr/bin/sqlite3 /app/app.db 'select count(*) from notes')" = `+rows+` ]`)
	}
	h.on(h.manager, aloneScript)
	run("pragma journal_mode=wal; create table notes(n); insert into notes select randomblob(999) from generate_series(1, 500);", "500")
	id := h.firstBackup()
	run("delete from notes where rowid > 10;", "10")
	t.Log(h.applies(0, "-restore="+id, "-only=application.notes").both())
	run("select count(*) from notes;", "500")

	// A writer that never rests is paused, and its copy comes back where container and file are gone.
	h.on(h.manager, `docker exec -d notes sh -c 'while :; do echo "update notes set n = randomblob(999) where rowid % 7 = 0;"; done >/in'`)
	h.does("backup", "run", "state")
	h.on(h.manager, "docker rm -f notes && rm /srv/notes/app.db")
	h.applies(0, "-restore=latest", "-only=application.notes")
	run("select count(*) from notes;", "500")
	if said := h.on(h.manager, "docker exec notes /usr/bin/sqlite3 /app/app.db 'pragma integrity_check'"); said != "ok" {
		t.Error(said)
	}
	h.does("backup", "drill", id, "-only=application.notes")

	// A move would leave the log behind.
	configuration, err := os.ReadFile(filepath.Join(h.dir, "lab.rq.hcl"))
	must(t, err)
	h.declaresSuccessor()
	h.refuses([]string{"mounted without its directory"}, "plan", "-cut-over")
	h.configure(string(configuration))

	// The log of a stopped container is not copied. The printed remedy keeps its rows.
	run("delete from notes where rowid > 400;", "400")
	h.on(h.manager, "docker stop notes")
	h.refuses([]string{"mounted alone"}, "backup", "run", "state", "-only=application.notes")
	h.on(h.manager, "docker cp -a notes:/app/app.db-wal /srv/notes/ && docker rm notes")
	h.on(h.manager, strings.Replace(aloneScript, "/srv/notes/app.db:/app/app.db", "/srv/notes:/app", 1))
	run("select count(*) from notes;", "400")

	// A service's log would go with its task, so a backup does not stop it.
	h.on(h.manager, `mkdir /srv/task && touch /srv/task/app.db && docker service create -q --name task --stop-signal KILL --no-resolve-image `+
		`--mount type=bind,src=/srv/task/app.db,dst=/app/app.db localhost/sqlite:1 `+
		`sh -c '(echo "pragma journal_mode=wal; create table notes(n); insert into notes values (1);"; sleep 9999) | /usr/bin/sqlite3 /app/app.db'`)
	const hasItsRow = `[ "$(docker exec $(docker ps -qf name=task) /usr/bin/sqlite3 /app/app.db 'select count(*) from notes')" = 1 ]`
	h.succeeds(h.manager, hasItsRow)
	h.edit(`backup "state" {`, `backup "state" {
  directory "task" {
    node    = "m1"
    path    = "/srv/task"
    quiesce = ["task"]
  }`)
	h.refuses([]string{"quiesce would lose the writes in /app/app.db-wal", "docker cp -a"}, "apply", "-backup", "-auto-approve")
	h.on(h.manager, hasItsRow)
}
