//go:build lab && torture

package scenario

import (
	"regexp"
	"strings"
	"testing"
)

// TestRuinedData shows that data which can be copied, but are ruined, end in a message.
func TestRuinedData(t *testing.T) {
	s := newWatchedServer(t, "data_mariadb data_queue")
	s.on("m1", `touch -d '1 month ago' /srv/uploads/*
		docker service create -d --name proxy --stop-signal SIGKILL localhost/sqlite:1 sleep 9999999
		docker service create -d --name wiki --stop-signal SIGKILL --mount src=wiki,dst=/wiki localhost/sqlite:1 sleep 9999999
		docker run -d --name tool --network none -v tool:/data localhost/sqlite:1 sh -c 'echo note >/data/note; exec sleep 9999999'`)
	s.succeeds("m1", "head -c 3000000 /dev/urandom >/var/lib/docker/volumes/wiki/_data/page")
	s.sql("insert into a(t) select 'order' from generate_series(2, 100000); create table sessions as select generate_series(1, 500000)")
	s.sql("create table invoices as select generate_series(1, 3000)")
	s.sql("create table clients as select generate_series(1, 3000); create table history as select generate_series(1, 9000) n; analyze")
	s.succeeds("m1", s.in("sqlite", `sqlite3 /data/app/main.db 'insert into a select value from generate_series(1, 20000)'`))
	s.on("m1", s.in("redis", `/ask eval "for i = 1, 20000 do redis.call('set', i, i) end" 0`))
	s.night(0, 1)
	s.sql("truncate sessions; alter table clients rename to customers")
	s.night(0, 1, "has lost a table with 3000 rows in PostgreSQL of data_postgres, unless that was renamed")

	s.purgesAndTruncates()
	s.losesRows()
	s.crashesAtEveryStart()

	s.on("m1", "docker rm -f tool")
	s.night(0, 1, "tool is gone")
	if r := s.run("status", "-json"); regexp.MustCompile(`"name":\s*"tool",\s*"state":\s*"protected"`).MatchString(r.stdout) {
		t.Errorf("status has an application that is gone:\n%s", r.both())
	}
	s.on("m1", "docker service rm proxy")
	s.night(0, 1, "proxy is gone")
	s.on("m1", "docker service update -d --mount-add src=wiki2,dst=/wiki wiki")
	s.succeeds("m1", "docker ps -q --filter volume=wiki2 | grep .")
	s.night(0, 1, "wiki has a new or empty volume")
	s.on("m1", `for file in /srv/uploads/*; do echo xyz >"$file"; done`)
	s.night(0, 1, "Most old files of directory./srv/uploads were rewritten")
	s.night(0, 1)
	s.deploysAfterThePlan()
}

// deploysAfterThePlan removes an image that the backup is about to read.
func (s watchedServer) deploysAfterThePlan() {
	const deploy = `docker rm -f web; docker rmi -f localhost/web:new; date +%N >/tmp/release
		tar -C /tmp -c release | docker import - localhost/web:new && docker create --name web localhost/web:new /release`
	s.edit(`"image.*"`, `"image.*:1"`)
	s.on("m1", deploy)
	s.does("plan", "-backup", "-out", "backup.plan")
	s.on("m1", deploy)
	s.does("apply", "backup.plan")
	s.phone.arrives(1)
	s.prints(s.does("backup", "show", "latest", "-json"), s.on("m1", "docker inspect -f '{{.Image}}' web"))
}

func (s watchedServer) sql(statement string) {
	s.t.Helper()
	s.on("m1", s.in("postgres", `/sql "`+statement+`"`))
}

func (s watchedServer) answers(service, command, want string) {
	s.t.Helper()
	s.succeeds("m1", `[ "$(`+s.in(service, command)+`)" = "`+want+`" ]`)
}

// purgesAndTruncates runs the printed command, which has to bring back the rows that came after the purge.
func (s watchedServer) purgesAndTruncates() {
	s.sql("delete from history where n > 500")
	s.prints(s.night(0, 1, "has 500 of 9000 rows left"), "history")
	s.sql("insert into invoices select generate_series(1, 500)")
	s.night(0, 1)
	s.sql("truncate invoices")
	r := s.night(0, 0, "data is at risk: volume.data_postgres has 0 of 3500 rows left")
	status, rows := s.run("status", "-all"), s.does("backup", "rows")
	s.t.Log(r.stdout, status.stdout, rows.stdout)
	s.prints(status, "invoices)", "history")
	if strings.Contains(rows.stdout, "clients") {
		s.t.Error("a rename is shown as a loss")
	}
	s.applies(0, strings.Fields(regexp.MustCompile(`-restore=\S+ -only=volume.data_postgres`).FindString(r.stdout))...)
	s.answers("postgres", "/sql 'select count(*) from invoices'", "3500")
	if r := s.run("status", "-all"); strings.Contains(r.both(), "0 of 3500 rows") {
		s.t.Errorf("status reports the repaired loss:\n%s", r.both())
	}
	s.night(0, 1, "data is protected again")
}

func (s watchedServer) losesRows() {
	s.sql("truncate a")
	s.on("m1", s.in("sqlite", "sqlite3 /data/app/main.db 'delete from a'"))
	s.on("m1", s.in("redis", "/ask flushall"))
	losses := []string{"volume.data_postgres has", "volume.data_redis has 0 of", "volume.data_sqlite has 0 of"}
	s.prints(s.night(0, 0, "rows left in a table of PostgreSQL"), losses...)
	s.sql("insert into a(t) select 'order' from generate_series(1, 500); create table notes as select generate_series(1, 90000)")
	s.prints(s.night(0, 0), losses...)

	_, choices, _ := strings.Cut(s.does("plan", "-verbose", "-restore=latest").stdout, "[RQ191]")
	if choices = strings.Join(strings.Fields(choices), " "); !strings.Contains(choices, "Rows are missing from ") || !strings.Contains(choices, "restore the older copy") {
		s.t.Errorf("a recovery names no table, or offers no older copy: %s", choices)
	}
	s.applies(0, "-restore=latest", "-only=application.data")
	s.answers("postgres", "/check", "100000 0")
	s.answers("sqlite", "/check", "20000 0")
	s.answers("redis", "/ask dbsize", "20000")
	s.night(0, 1, "data is protected again")
}

// crashesAtEveryStart removes the log with the last checkpoint, as two servers on one directory may. The backup
// begins at once, so its plan meets a task that is starting and has not failed yet.
func (s watchedServer) crashesAtEveryStart() {
	s.on("m1", "docker service scale -d data_postgres=0")
	s.succeeds("m1", `[ -z "$(docker ps -q --filter name=data_postgres)" ]`)
	s.on("m1", "rm /var/lib/docker/volumes/data_postgres/_data/15/docker/pg_wal/0* && docker service scale -d data_postgres=1")
	s.night(0, 0, "data is at risk: volume.data_postgres holds PostgreSQL of data_postgres, which can't start")
	s.night(0, 0)
	s.applies(0, "-restore=latest", "-only=volume.data_postgres")
	s.answers("postgres", "/check", "100000 0")
	s.night(0, 1, "data is protected again")
}
