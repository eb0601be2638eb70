//go:build lab

package scenario

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state/walchain"
)

const pointInTimeBlock = `  point_in_time {
    databases = ["database.shop_db"]
    every     = "10s"
  }
`

// walShop is a swarm whose worker runs PostgreSQL as the service shop_db, and whose manager runs the schedule.
type walShop struct {
	*shop
	bucket, bucketDir string
	messages          chan string
}

// TestPointInTime adds a point_in_time block to init's configuration, and restores a database under pgbench. make
// torture adds a copy, another timeline, a killed upload, damaged WAL, a lost slot, a drill and the loss of all hosts.
func TestPointInTime(t *testing.T) {
	s := newWALShop(t)
	s.prints(s.run("plan"), diag.WALRefused, "max_slot_wal_keep_size")
	s.sql("alter system set max_slot_wal_keep_size = '1GB'")
	s.sql("select pg_reload_conf()")
	s.prints(s.appliesWithoutAlarm(), "create-slot")
	s.expectSlots(1)

	target, later := s.commitsForSomeSeconds(), s.commitsForSomeSeconds()
	s.commitsAndAwaitsTheTimer()
	if torture() {
		s.copiesAsOf(later)
	}
	s.undoesRestoreUnderWriter(target)
	s.restoresTo(target)
	if torture() {
		s.restoresTo(later) // This time lies on the timeline that the first restore has left.
		s.bringsDroppedDatabaseBack()
	}
	s.undoesDeletionFromThePage()
	if torture() {
		s.restoresLastStoredCommit()
		s.killedUploadLosesNothing()
		s.damagedWALChangesNothing()
		s.lostSlotRaisesAlarm()
		s.verifiesAndDrills()
		s.nightChecksAndReplaysWAL()
	}
	s.replacesWorkerWithAllCommits()
	if torture() {
		s.recoversWithAllCommits()
		s.recoversUpToDamage()
	}
	if len(s.messages) > 0 {
		t.Errorf("a message without a cause:\n%s", <-s.messages)
	}

	s.edit(pointInTimeBlock, "")
	s.prints(s.appliesWithoutAlarm(), "drop-slot")
	s.expectSlots(0)
	if units := s.on("m1", "systemctl list-units --all --no-legend --plain 'requeen-wal-*'"); units != "" {
		t.Errorf("m1 still has the units:\n%s", units)
	}
}

func newWALShop(t *testing.T) *walShop {
	t.Helper()
	return newWALShopInLab(t, "pitr")
}

func newWALShopInLab(t *testing.T, name string) *walShop {
	t.Helper()
	options := lab.Options{Name: name, Suite: "sid", Managers: 1, Workers: 1}
	s := &walShop{shop: &shop{swarm: newSwarm(t, options), manager: "m1", worker: "w1"}}
	must(t, s.lab.ImportPostgreSQL(s.ctx, "w1", func(line string) { t.Log(line) }))
	s.on("m1", `docker service create -d --no-resolve-image --name shop_db --label com.docker.stack.namespace=shop --dns 127.0.0.1 \
		--constraint node.hostname==w1 --mount src=shop_pgdata,dst=/var/lib/postgresql --stop-signal INT -u postgres \
		-e PGDATA=/var/lib/postgresql/data -e PGHOST=/tmp -e PATH=/usr/lib/postgresql/15/bin:/bin localhost/postgres15:1 \
		sh -c `+singleQuoted(strings.Replace(postgresStartScript, "exec postgres", "exec postgres -c track_commit_timestamp=on", 1)))
	s.succeeds("w1", inDatabase("pgbench -iq && psql -c 'create extension amcheck' -c 'alter table pgbench_history add id serial'"))

	here, err := s.lab.Operator()
	must(t, err)
	s.bucket, s.bucketDir = s.bucketAt(here)
	phone, messages := phoneAt(t, here)
	s.messages, s.env = messages, append(s.env, "ALERT_URL=ntfy://"+phone+"/shop?scheme=http")
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"), "-repository", s.bucket,
		"-identity", s.identity(), "-notify", "ALERT_URL", "-schedule", time.Now().Add(12*time.Hour).Format("15:04"))
	s.adopts("written/cluster.rq.hcl")
	s.edit("  schedule {\n", pointInTimeBlock+"  schedule {\n")
	return s
}

func inDatabase(script string) string {
	return "docker exec $(docker ps -qf name=shop_db) sh -c " + singleQuoted(script)
}

func (s *walShop) sql(statement string) string {
	s.t.Helper()
	return s.on("w1", inDatabase("psql -qAtc "+singleQuoted(statement)))
}

func (s *walShop) expectSlots(want int) {
	s.t.Helper()
	if got := s.sql("select count(*) from pg_replication_slots"); got != strconv.Itoa(want) {
		s.t.Errorf("the server has %s replication slots, want %d", got, want)
	}
}

// appliesWithoutAlarm expects the run, and the status after it, to find the application protected.
func (s *walShop) appliesWithoutAlarm(flags ...string) result {
	s.t.Helper()
	r := s.does(append([]string{"apply", "-auto-approve"}, flags...)...)
	for _, report := range []result{r, s.run("status")} {
		if report.status != 0 || hasText(report.both(), "at risk") {
			s.t.Errorf("exit %d, or an alarm:\n%s", report.status, report.both())
		}
	}
	return r
}

// ledgerEntry describes the transactions of pgbench that have committed before a time.
type ledgerEntry struct {
	at      time.Time
	commits string
}

func (s *walShop) commitsBefore(at time.Time) string {
	s.t.Helper()
	return s.sql(fmt.Sprintf("select count(*), md5(string_agg(id || ':' || delta, ' ' order by id)) from pgbench_history "+
		"where pg_xact_commit_timestamp(xmin) < to_timestamp(%d)", at.Unix()))
}

// commitsForSomeSeconds runs pgbench, and returns the entry of a second in the middle of its run.
func (s *walShop) commitsForSomeSeconds() ledgerEntry {
	s.t.Helper()
	s.on("w1", inDatabase("pgbench -n -c 2 -R 50 -T 4"))
	seconds, err := strconv.ParseInt(s.sql("select floor(extract(epoch from max(mtime)))::bigint - 1 from pgbench_history"), 10, 64)
	must(s.t, err)
	at := time.Unix(seconds, 0).UTC()
	return ledgerEntry{at, s.commitsBefore(at)}
}

// commitsAndAwaitsTheTimer runs pgbench, and waits until the schedule has stored all of its commits.
func (s *walShop) commitsAndAwaitsTheTimer() ledgerEntry {
	s.t.Helper()
	s.commitsForSomeSeconds()
	at := time.Now().UTC().Truncate(time.Second).Add(time.Second)
	s.eventually(2*time.Minute, "the timer to store the WAL", func() (bool, error) {
		windows := s.windows()
		return len(windows) > 0 && windows[len(windows)-1].Contains(at), nil
	})
	return ledgerEntry{at, s.commitsBefore(at)}
}

func (s *walShop) windows() []walchain.Window {
	s.t.Helper()
	var status struct {
		Backups []struct {
			PointInTime []struct{ Windows []walchain.Window } `json:"point_in_time"`
		}
	}
	must(s.t, json.Unmarshal([]byte(s.run("status", "-json").stdout), &status))
	return status.Backups[0].PointInTime[0].Windows
}

func restoreFlags(at time.Time) []string {
	return []string{"-approve=" + diag.DataReplaced, "-restore=" + at.Format(time.DateTime) + " UTC", "-only=database.shop_db"}
}

func (s *walShop) restoresTo(entry ledgerEntry) {
	s.t.Helper()
	s.prints(s.appliesWithoutAlarm(restoreFlags(entry.at)...), "To undo the restore", "-only=volume.shop_pgdata")
	s.holdsExactly(entry)
	s.expectSlots(1)
}

// restoresLastStoredCommit expects every stored commit from latest+wal, and from the advice for a removed volume.
func (s *walShop) restoresLastStoredCommit() {
	s.t.Helper()
	commitsAndStores := func() ledgerEntry {
		s.stopsWALTimer()
		s.commitsForSomeSeconds()
		s.does("backup", "wal", "state")
		return ledgerEntry{time.Now(), s.commitsBefore(time.Now().Add(time.Hour))}
	}
	entry := commitsAndStores()
	s.sql("truncate pgbench_history")
	flags := []string{"-approve=" + diag.DataReplaced, "-only=database.shop_db"}
	s.refuses([]string{diag.OlderCopyUsed, "-restore=latest+wal"}, append([]string{"apply", "-auto-approve", "-restore=latest"}, flags...)...)
	s.does(append([]string{"apply", "-auto-approve", "-restore=latest+wal"}, flags...)...)
	s.holdsExactly(entry)

	entry = commitsAndStores()
	s.on("m1", "docker service scale -d shop_db=0")
	s.succeeds("w1", "docker ps -aq -f volume=shop_pgdata | xargs -r docker rm -f; docker volume rm shop_pgdata")
	s.on("m1", "docker service scale -d shop_db=1")
	s.succeeds("w1", inDatabase("psql -c ''"))
	printed := regexp.MustCompile(`-restore=\S+\+wal -only=volume.shop_pgdata`).FindString(oneLine(s.run("status").both()))
	if printed == "" {
		s.t.Fatal("status offers no restore with all stored WAL")
	}
	s.does(append([]string{"apply", "-auto-approve", "-approve=" + diag.DataReplaced}, strings.Fields(printed)...)...)
	s.holdsExactly(entry)
	s.startsWALTimer()
	s.commitsAndAwaitsTheTimer()
}

// ledgerWriter commits numbered rows until the server stops, and logs each number that the server has acknowledged.
const ledgerWriter = `c=$(docker ps -qf name=shop_db); i=0
while i=$((i + 1)); docker exec $c psql -qc "insert into ledger values ($i)"; do echo $i >>/root/acknowledged; sleep 0.1; done`

// undoesRestoreUnderWriter restores to a time while a client writes, and expects the printed undo to bring back every
// row that the client saw committed.
func (s *walShop) undoesRestoreUnderWriter(entry ledgerEntry) {
	s.t.Helper()
	s.sql("create table ledger (n int)")
	s.on("w1", "systemd-run -q --unit ledger-writer sh -c "+singleQuoted(strings.ReplaceAll(ledgerWriter, "$", "$$")))
	s.succeeds("w1", "test -s /root/acknowledged")
	restored := s.appliesWithoutAlarm(restoreFlags(entry.at)...)
	s.holdsExactly(entry)

	_, undo, _ := strings.Cut(restored.stdout, "To undo the restore:")
	undo, _, _ = strings.Cut(strings.TrimSpace(undo), "\n")
	s.appliesWithoutAlarm(append(strings.Fields(strings.TrimPrefix(undo, "requeen apply")), "-approve="+diag.DataReplaced)...)
	last := s.on("w1", "tail -n 1 /root/acknowledged")
	if kept := s.sql("select count(*) from ledger where n <= " + last); kept != last {
		s.t.Errorf("the undo has brought back %s of %s acknowledged rows", kept, last)
	}
}

// copiesAsOf expects a dump to have an entry's commits, and a restore into another volume to leave the server alone.
func (s *walShop) copiesAsOf(entry ledgerEntry) {
	s.t.Helper()
	at, before := entry.at.Format(time.DateTime)+" UTC", s.sql("select pg_postmaster_start_time()")
	dump := s.does("backup", "dump", at, "shop_db", "-database", "postgres", "-table", "pgbench_history", "-out", "-").stdout
	rows := regexp.MustCompile(`(?m)^\d+\t`).FindAllString(dump, -1)
	if !strings.HasPrefix(entry.commits, strconv.Itoa(len(rows))+"|") {
		s.t.Errorf("the dump has %d rows, want the commits %s", len(rows), entry.commits)
	}
	if torture() {
		s.prints(s.does("apply", "-auto-approve", "-restore="+at, "-only=volume.shop_pgdata=copy"), "Replayed the WAL")
		s.on("w1", "test -e /var/lib/docker/volumes/copy/_data/data/PG_VERSION && docker volume rm copy")
	}
	if s.sql("select pg_postmaster_start_time()") != before {
		s.t.Error("a copy has restarted the server")
	}
}

// bringsDroppedDatabaseBack dumps a database as of a time at which the next commit is that of its drop, and restores it as
// backup history says. The WAL before it has a tablespace, whose directory only the service's container had.
func (s *walShop) bringsDroppedDatabaseBack() {
	s.t.Helper()
	s.stopsWALTimer() // Its runs commit.
	s.on("w1", inDatabase(`mkdir -p /tmp/disk/space && psql -v ON_ERROR_STOP=1 -c "create tablespace space location '/tmp/disk/space'" \
		-c 'create table brief tablespace space as select 1' -c 'drop table brief' -c 'drop tablespace space' \
		-c 'create database orders' -c '\c orders' -c 'create table paid as select generate_series(1, 500) n'`))
	s.does("backup", "wal", "state") // It records the new names.
	since := time.Now()
	s.sql("update pgbench_accounts set filler = '' where aid <= 2000")
	at := time.Now().UTC().Truncate(time.Second).Add(time.Second)
	s.sql(fmt.Sprintf("select pg_sleep_until(to_timestamp(%d))", at.Unix()))
	s.sql("drop database orders")
	s.startsWALTimer()
	s.commitsAndAwaitsTheTimer()

	dump := s.does("backup", "dump", at.Format(time.DateTime)+" UTC", "shop_db", "-database", "orders", "-out", "-").stdout
	if !strings.Contains(dump, "\n500\n") {
		s.t.Errorf("the dump lacks the last row:\n%s", dump)
	}
	history := s.does("backup", "history", "shop_db", "-since", since.UTC().Format(time.RFC3339))
	s.prints(history, "dropped the database", "updated 2,000 rows of pgbench_accounts", "-database=orders")
	printed := regexp.MustCompile(`-restore=\S+ -only=database.shop_db`).FindString(history.stdout)
	if printed == "" || hasText(history.stdout, "unknown,") {
		s.t.Fatalf("the history has no restore, or is incomplete:\n%s", history.both())
	}
	s.appliesWithoutAlarm(append(strings.Fields(printed), "-approve="+diag.DataReplaced)...)
	if rows := s.on("w1", inDatabase("psql -Atc 'select count(*) from paid' orders")); rows != "500" {
		s.t.Errorf("the restored table has %s rows, want 500", rows)
	}
}

// holdsExactly expects a consistent primary with the entry's commits, and no others.
func (s *walShop) holdsExactly(entry ledgerEntry) {
	s.t.Helper()
	s.succeeds("w1", inDatabase("psql -c ''"))
	if got := s.commitsBefore(time.Now().Add(time.Hour)); got != entry.commits {
		s.t.Fatalf("the server has the commits %s, want those before %s: %s", got, entry.at, entry.commits)
	}
	s.on("w1", inDatabase(`pg_amcheck --heapallindexed --parent-check && cd "$PGDATA" && ! ls *.signal && ! grep ^recovery_ *.conf`))
}

func (s *walShop) replacesWorkerWithAllCommits() {
	s.t.Helper()
	entry := s.commitsAndAwaitsTheTimer()
	s.stopsWALTimer() // Otherwise the lost worker raises an alarm if the replacement takes three intervals.
	must(s.t, s.lab.Break(s.ctx, "w1", lab.Destroy, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, "w1"))
	s.succeeds("m1", "docker node ls | grep -q Down")
	s.applies(0)
	s.holdsExactly(entry)
	s.commitsAndAwaitsTheTimer()
	if r := s.appliesWithoutAlarm(); hasText(r.stdout, "archive-data") {
		s.t.Errorf("the restored server has needed a second backup:\n%s", r.stdout)
	}
}

func (s *walShop) stopsWALTimer() {
	s.t.Helper()
	unit := "requeen-wal-" + s.lab.Name() + ":state"
	s.on("m1", "systemctl stop "+unit+".timer")
	s.succeeds("m1", "systemctl show -P ActiveState "+unit+".service | grep -qx -e inactive -e failed")
}

func (s *walShop) startsWALTimer() {
	s.t.Helper()
	s.on("m1", "systemctl start requeen-wal-"+s.lab.Name()+":state.timer")
}

// killedUploadLosesNothing kills a run while it reads segments over a slow link. The slot must stay where it was, and
// the WAL of the next run must lead to the commits in those segments.
func (s *walShop) killedUploadLosesNothing() {
	s.t.Helper()
	const slotPosition, slowLinkBits = "select restart_lsn from pg_replication_slots", 10_000_000
	s.commitsAndAwaitsTheTimer()
	s.stopsWALTimer()
	entry, kept := s.commitsForSomeSeconds(), s.sql(slotPosition)
	s.sql("select pg_logical_emit_message(true, 'filler', repeat('x', 64 * 1024 * 1024))")

	must(s.t, s.lab.LimitOperatorLink(s.ctx, slowLinkBits))
	run := s.command(nil, "backup", "wal", "state")
	must(s.t, run.Start())
	s.succeeds("w1", "docker top $(docker ps -qf name=shop_db) | grep -q ' cat 0000'")
	must(s.t, run.Process.Kill())
	if err := run.Wait(); err == nil {
		s.t.Fatal("the run has ended before it was killed")
	}
	must(s.t, s.lab.LimitOperatorLink(s.ctx, 0))
	if position := s.sql(slotPosition); position != kept {
		s.t.Errorf("the killed run has moved the slot from %s to %s", kept, position)
	}

	s.startsWALTimer()
	s.commitsAndAwaitsTheTimer()
	s.restoresTo(entry)
}

func (s *walShop) recoversWithAllCommits() {
	s.t.Helper()
	entry := s.commitsAndAwaitsTheTimer()
	s.replacesAllHosts()
	s.applies(0)
	s.holdsExactly(entry)
	s.commitsAndAwaitsTheTimer()
}

func (s *walShop) replacesAllHosts() {
	s.t.Helper()
	for _, node := range []string{"m1", "w1"} {
		must(s.t, s.lab.Break(s.ctx, node, lab.Destroy, lab.BreakOptions{}))
	}
	must(s.t, os.RemoveAll(s.journal))
	s.atOnce([]string{"m1", "w1"}, func(node string) error { return s.lab.Heal(s.ctx, node) })
}

// recoversUpToDamage damages the WAL after a run, and loses all hosts before anything has noticed that. The recovery must
// name a time with all earlier commits, and both ways of going on must be open.
func (s *walShop) recoversUpToDamage() {
	s.t.Helper()
	s.commitsAndAwaitsTheTimer()
	s.stopsWALTimer()
	windows, intact := s.windows(), s.walArchives()
	lastIntact := windows[len(windows)-1].To
	entry := ledgerEntry{lastIntact, s.commitsBefore(lastIntact)}
	s.commitsForSomeSeconds()
	s.does("backup", "wal", "state")
	s.flipsAByteIn(lists.Filter(s.walArchives(), func(file string) bool { return !slices.Contains(intact, file) }))
	s.replacesAllHosts()

	// The time may be earlier than lastIntact, if nothing was committed in between.
	failed := s.applies(1)
	s.prints(failed, diag.WALNotReplayed)
	restore := strings.Fields(regexp.MustCompile(`-restore=\S+Z -only=volume.shop_pgdata`).FindString(failed.both()))
	if len(restore) == 0 {
		s.t.Fatal("the failed recovery names no time")
	}
	s.prints(s.run("plan"), diag.OlderCopyUsed, "damaged or missing")
	s.does(append([]string{"apply", "-auto-approve", "-approve=" + diag.DataReplaced}, restore...)...)
	s.holdsExactly(entry)
	s.does("apply", "-auto-approve") // The failed recovery has not installed the schedule.
	s.commitsAndAwaitsTheTimer()
	for len(s.messages) > 0 { // Without that schedule, the WAL may have been late.
		s.prints(result{stdout: <-s.messages}, "the WAL of shop_db was last stored")
	}
	s.appliesWithoutAlarm()
}

func (s *walShop) walArchives() []string {
	s.t.Helper()
	archives, err := filepath.Glob(filepath.Join(s.bucketDir, "*.wal", "shop_db", "*", "*.age"))
	must(s.t, err)
	return archives
}

func (s *walShop) flipsAByteIn(files []string) {
	s.t.Helper()
	for _, file := range files {
		content, err := os.ReadFile(file)
		must(s.t, err)
		content[len(content)/2] ^= 1
		must(s.t, os.WriteFile(file, content, 0o600))
	}
}

// damagedWALChangesNothing expects a restore that needs a damaged batch to fail, and to leave the current data running.
func (s *walShop) damagedWALChangesNothing() {
	s.t.Helper()
	entry := s.commitsAndAwaitsTheTimer()
	s.stopsWALTimer() // Its runs would send an alarm.
	archives := s.walArchives()
	s.flipsAByteIn(archives)
	s.refuses([]string{diag.WALNotReplayed}, append([]string{"apply", "-auto-approve"}, restoreFlags(entry.at.Add(-3*time.Second))...)...)
	s.holdsExactly(entry)
	s.refuses([]string{diag.WALGap}, "backup", "verify", "latest")
	if r := s.run("status"); r.status == 0 || !hasText(r.both(), "is damaged") {
		s.t.Errorf("status exits with %d after damage was found:\n%s", r.status, r.both())
	}
	s.flipsAByteIn(archives)
	s.does("backup", "verify", "latest")
	s.startsWALTimer()
	s.commitsAndAwaitsTheTimer()
	s.appliesWithoutAlarm()
}

func (s *walShop) lostSlotRaisesAlarm() {
	s.t.Helper()
	s.commitsAndAwaitsTheTimer()
	s.stopsWALTimer()
	s.sql("select pg_drop_replication_slot(slot_name) from pg_replication_slots")
	inGap := s.commitsForSomeSeconds()
	s.on("w1", inDatabase("for i in 1 2 3 4 5 6; do pgbench -n -t 1 && psql -c 'select pg_switch_wal()' -c checkpoint; done"))
	s.startsWALTimer()
	s.awaitsMessage(diag.WALGap)
	if r := s.run("status"); r.status == 0 || !hasText(r.both(), diag.WALGap) {
		s.t.Errorf("status exits with %d after a gap:\n%s", r.status, r.both())
	}
	s.appliesWithoutAlarm()
	s.awaitsMessage("shop_db") // the end of the alarm
	s.refuses([]string{diag.TimeNotRestorable}, append([]string{"apply", "-auto-approve"}, restoreFlags(inGap.at)...)...)
}

func (s *walShop) awaitsMessage(text string) {
	s.t.Helper()
	s.eventually(3*time.Minute, "a message", func() (bool, error) { return len(s.messages) > 0, nil })
	s.prints(result{stdout: <-s.messages}, text)
}

func (s *walShop) verifiesAndDrills() {
	s.t.Helper()
	s.commitsAndAwaitsTheTimer()
	s.prints(s.does("backup", "verify", "latest"), "the WAL of shop_db")
	s.prints(s.does("backup", "drill", "-on", "w1"), "WAL")
}

// nightChecksAndReplaysWAL expects a scheduled run to find damage in the day's WAL, and its drill to replay the WAL after
// the new backup. The damage stays, and must hold up nothing that follows.
func (s *walShop) nightChecksAndReplaysWAL() {
	s.t.Helper()
	s.commitsAndAwaitsTheTimer()
	s.stopsWALTimer() // The drill can't decrypt what its runs store.
	archives := s.walArchives()
	s.flipsAByteIn(archives[len(archives)-1:])

	unit := "requeen-schedule-" + s.lab.Name() + ":state.service"
	setFreshUnit := func(from, to string) {
		s.on("m1", fmt.Sprintf(`sed -Ei --follow-symlinks 's/(-fresh=[0-9]+)%s/\1%s/' "$(systemctl show -P FragmentPath %s)"
			systemctl daemon-reload`, from, to, unit))
	}
	setFreshUnit("s", "ns") // Otherwise the run finds a fresh backup.
	s.on("m1", startNight)
	setFreshUnit("ns", "s")
	night := s.on("m1", "journalctl --sync; journalctl -o cat _TRANSPORT=stdout -u 'requeen-schedule-*'")
	s.prints(result{stdout: night}, diag.SourcesDamaged, "a replay of its WAL")
	s.awaitsMessage("Stored WAL of shop_db is damaged")

	s.startsWALTimer()
	s.commitsAndAwaitsTheTimer()
	s.appliesWithoutAlarm()
}
