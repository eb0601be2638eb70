//go:build lab && torture

package scenario

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

const (
	// hourlyWALBlock leaves it to the test to start the runs.
	hourlyWALBlock = "  point_in_time {\n    databases = [\"database.shop_db\"]\n    every     = \"1h\"\n  }\n"
	metricsDir     = "/var/lib/exporter/text"
)

// walServer is a single server with PostgreSQL and a schedule.
type walServer struct {
	*shop
	bucketDir, unit string
	messages        chan string
}

// TestSlotsAndWALAlarms covers what keeps a replication slot from filling a disk, killed WAL runs, and a schedule's
// metrics.
func TestSlotsAndWALAlarms(t *testing.T) {
	s := newWALServer(t)
	s.sql("select pg_create_physical_replication_slot('debezium')")
	s.prints(s.run("plan"), diag.WALRefused, "also applies to its slot debezium")
	s.setsLimit("'1GB'")
	s.prints(s.does("apply", "-auto-approve"), "also applies to its slot debezium")
	s.hasMetrics()

	s.reportsKilledRuns()
	s.rebootsWithoutAlarm()
	s.reportsUnwritableTextfile()
	s.namesPatroni()
	s.dropsUnlimitedSlotWithoutStorage()

	must(t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	must(t, os.RemoveAll(s.journal))
	must(t, s.lab.Heal(s.ctx, "m1"))
	s.applies(0)
	s.hasMetrics()

	s.reportsSlotWithoutBlock()
	s.hasNoMessage()
}

func newWALServer(t *testing.T) *walServer {
	t.Helper()
	s := &walServer{shop: &shop{swarm: newSwarm(t, lab.Options{Name: "slot", Suite: "sid", Managers: 1}), manager: "m1"}}
	s.unit = "requeen-wal-" + s.lab.Name() + ":state.service"
	must(t, s.lab.ImportPostgreSQL(s.ctx, "m1", func(line string) { t.Log(line) }))
	s.on("m1", `docker service create -d --no-resolve-image --name shop_db --label com.docker.stack.namespace=shop --dns 127.0.0.1 \
		--constraint node.hostname==m1 --mount src=shop_pgdata,dst=/var/lib/postgresql --stop-signal INT -u postgres \
		-e PGDATA=/var/lib/postgresql/data -e PGHOST=/tmp -e PATH=/usr/lib/postgresql/15/bin:/bin localhost/postgres15:1 \
		sh -c `+singleQuoted(postgresStartScript))
	s.succeeds("m1", inDatabase("psql -c 'create table orders as select 1'"))

	here, err := s.lab.Operator()
	must(t, err)
	bucket, bucketDir := s.bucketAt(here)
	phone, messages := phoneAt(t, here)
	s.bucketDir, s.messages, s.env = bucketDir, messages, append(s.env, "ALERT_URL=ntfy://"+phone+"/shop?scheme=http")
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"), "-repository", bucket,
		"-identity", s.identity(), "-notify", "ALERT_URL", "-schedule", time.Now().Add(12*time.Hour).Format("15:04"))
	s.adopts("written/cluster.rq.hcl")
	s.edit("  schedule {\n", hourlyWALBlock+"  schedule {\n    textfile = \""+metricsDir+"/requeen.prom\"\n")
	return s
}

func (s *walServer) sql(statement string) string {
	s.t.Helper()
	return s.on("m1", inDatabase("psql -qAtc "+singleQuoted(statement)))
}

func (s *walServer) setsLimit(value string) {
	s.t.Helper()
	s.sql("alter system set max_slot_wal_keep_size = " + value)
	s.sql("select pg_reload_conf()")
}

func (s *walServer) expectSlot(want bool) {
	s.t.Helper()
	if have := s.sql("select 1 from pg_replication_slots where slot_name = 'requeen_wal'") != ""; have != want {
		s.t.Errorf("the server has requeen's slot: %v, want %v", have, want)
	}
}

func (s *walServer) hasProblem(texts ...string) {
	s.t.Helper()
	r := s.run("status")
	if s.prints(r, texts...); r.status != diag.ExitChanges {
		s.t.Errorf("status exits %d:\n%s", r.status, r.both())
	}
}

func (s *walServer) hasNoMessage() {
	s.t.Helper()
	for len(s.messages) > 0 {
		s.t.Errorf("a message without a cause:\n%s", <-s.messages)
	}
}

func (s *walServer) awaitsMessage(texts ...string) {
	s.t.Helper()
	s.eventually(2*time.Minute, "a message", func() (bool, error) { return len(s.messages) > 0, nil })
	s.prints(result{stdout: <-s.messages}, texts...)
}

// hasMetrics expects metrics that another user can read, and that show nothing of the apply that has written them.
func (s *walServer) hasMetrics() {
	s.t.Helper()
	text := s.on("m1", "runuser -u nobody -- cat "+metricsDir+"/requeen.prom")
	s.t.Log(text)
	s.prints(result{stdout: text}, "requeen_observed_timestamp_seconds{", `application="shop",verdict="protected"} 1`)
	s.does("status")
}

func (s *walServer) awaitsEndOfRun() {
	s.t.Helper()
	s.succeeds("m1", "systemctl show -P ActiveState "+s.unit+" | grep -qx -e inactive -e failed")
}

func (s *walServer) timer() string { return strings.TrimSuffix(s.unit, ".service") + ".timer" }

func (s *walServer) stopsTimer() {
	s.t.Helper()
	s.on("m1", "systemctl stop "+s.timer())
	s.awaitsEndOfRun()
}

const signalServer = "docker kill $(docker ps -qf name=shop_db) -s "

// startsHangingRun starts a run that waits for a server which does not answer.
func (s *walServer) startsHangingRun() {
	s.t.Helper()
	s.on("m1", signalServer+"STOP && systemctl start --no-block "+s.unit)
	s.succeeds("m1", "docker top $(docker ps -qf name=shop_db) | grep -q psql")
}

func (s *walServer) storesAgain() {
	s.t.Helper()
	s.awaitsEndOfRun()
	s.on("m1", signalServer+"CONT && systemctl start "+s.unit)
}

func (s *walServer) reportsKilledRuns() {
	s.t.Helper()
	alarm := func(value string) string {
		return "grep -q '^requeen_wal_alarm.* " + value + "$' " + metricsDir + "/requeen.wal-state.prom"
	}
	s.succeeds("m1", alarm("0")) // the timer's first run
	s.awaitsEndOfRun()
	for _, signal := range []string{"TERM", "KILL"} {
		s.startsHangingRun()
		s.on("m1", "kill -"+signal+" $(systemctl show -P MainPID "+s.unit+")")
		s.awaitsMessage("shop_db is at risk", diag.WALNotStored, "was killed")
		s.succeeds("m1", alarm("1"))
		s.storesAgain()
		s.awaitsMessage("is stored again")
	}

	dropIn := "/run/systemd/system/" + s.unit + ".d"
	s.on("m1", "mkdir "+dropIn+" && printf '[Service]\\nTimeoutStartSec=2\\n' >"+dropIn+"/short.conf && systemctl daemon-reload")
	s.on("m1", signalServer+"STOP && ! systemctl start "+s.unit)
	s.awaitsMessage("took too long")
	s.on("m1", "rm -r "+dropIn+" && systemctl daemon-reload")
	s.storesAgain()
	s.awaitsMessage("is stored again")
	s.on("m1", alarm("0"))
}

// rebootsWithoutAlarm reboots the host in the middle of a run.
func (s *walServer) rebootsWithoutAlarm() {
	s.t.Helper()
	s.startsHangingRun()
	s.on("m1", "touch /run/before-reboot && systemd-run --on-active=1 --timer-property=AccuracySec=100ms systemctl reboot")
	s.succeeds("m1", "! test -e /run/before-reboot && "+inDatabase("psql -c ''"))
	s.stopsTimer()
	s.storesAgain()
	s.hasNoMessage()
	s.on("m1", "systemctl start "+s.timer())
}

func (s *walServer) reportsUnwritableTextfile() {
	s.t.Helper()
	s.on("m1", "rm -r "+metricsDir+" && touch "+metricsDir+" && systemctl start "+s.unit)
	s.hasProblem(diag.MetricsNotWritten, metricsDir, "not a directory")
	s.refuses([]string{"can't write its metrics"}, "apply", "-auto-approve")
	s.on("m1", "rm "+metricsDir)
	s.does("apply", "-auto-approve")
	s.hasMetrics()
}

func (s *walServer) namesPatroni() {
	s.t.Helper()
	s.stopsTimer() // Its run would create the slot again.
	s.sql("select pg_drop_replication_slot('requeen_wal')")
	s.prints(s.run("plan"), "ignore_slots")
	s.prints(s.run("status", "-all"), diag.SlotDropped, "ignore_slots")
	s.prints(s.does("backup", "wal", "state"), "ignore_slots")
	s.expectSlot(true)
}

func (s *walServer) dropsUnlimitedSlotWithoutStorage() {
	s.t.Helper()
	must(s.t, os.Rename(s.bucketDir, s.bucketDir+".away"))
	s.refuses([]string{diag.WALNotStored}, "backup", "wal", "state")
	s.expectSlot(true)
	s.setsLimit("-1")
	s.hasProblem(diag.WALRefused, "max_slot_wal_keep_size is not set")
	s.refuses([]string{diag.WALRefused, "has dropped its slot"}, "backup", "wal", "state")
	s.expectSlot(false)
	must(s.t, os.Rename(s.bucketDir+".away", s.bucketDir))
	s.setsLimit("'1GB'")
	s.does("apply", "-auto-approve")
}

// reportsSlotWithoutBlock removes the block while the server is stopped, so that the apply can't drop the slot.
func (s *walServer) reportsSlotWithoutBlock() {
	s.t.Helper()
	s.expectSlot(true)
	s.on("m1", "docker service scale -d shop_db=0")
	s.succeeds("m1", `[ -z "$(docker ps -qf name=shop_db)" ]`)
	s.edit(hourlyWALBlock, "")
	s.does("apply", "-auto-approve")
	s.on("m1", "docker service scale -d shop_db=1")
	s.succeeds("m1", inDatabase("psql -c ''"))
	s.hasProblem(diag.SlotUnused)
	s.does("apply", "-auto-approve")
	s.expectSlot(false)
	s.does("status")
}
