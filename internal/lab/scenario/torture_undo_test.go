//go:build lab && torture

package scenario

import (
	"bufio"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
)

// TestUndoAndSilentLosses checks on one PostgreSQL that no restore goes without its undo unasked, and that no run or
// status calls lost data or a lost service protected.
func TestUndoAndSilentLosses(t *testing.T) {
	s := newWALShopInLab(t, "undo")
	s.sql("alter system set max_slot_wal_keep_size = '1GB'")
	s.sql("alter system set max_prepared_transactions = 2")
	s.sql("create table orders as select generate_series(1, 500) n")
	s.restartsDatabase()
	s.appliesWithoutAlarm()
	first := regexp.MustCompile(`\d{8}T\d{6}Z-\w{6}`).FindString(s.does("backup", "list").stdout)

	s.undoesTwoPhaseDelete()
	s.restoresEmptiedDatabase()
	s.asksBeforeDroppingTheUndo(first)
	s.finishesRestoreElsewhere(first)
	s.losesWorkerDuringBackup()
}

func (s *walShop) restartsDatabase() {
	s.t.Helper()
	s.on("m1", "docker service update -q --no-resolve-image --force shop_db")
	s.succeeds("w1", inDatabase("psql -c 'select 1'"))
}

func (s *walShop) expectOrders(want string) {
	s.t.Helper()
	if got := s.sql("select count(*) from orders"); got != want {
		s.t.Fatalf("the table has %s orders, want %s", got, want)
	}
}

// printedRestore returns the flags of the first restore in an output, with its approval.
func (s *walShop) printedRestore(r result) []string {
	s.t.Helper()
	s.t.Log(r.both())
	flags := regexp.MustCompile(`requeen apply (-restore=.*)`).FindStringSubmatch(r.both())
	if flags == nil {
		s.t.Fatal("no restore is printed")
	}
	return append(strings.Fields(flags[1]), "-approve="+diag.DataReplaced)
}

func (s *walShop) undoesTwoPhaseDelete() {
	s.sql("begin; delete from orders where n > 20; prepare transaction 'purge'")
	s.sql("begin; create table payments (n int); prepare transaction 'coordinated'")
	s.sql("insert into orders values (0)")
	s.sql("commit prepared 'purge'")
	s.sql("commit prepared 'coordinated'")
	s.commitsAndAwaitsTheTimer()
	restored := s.appliesWithoutAlarm(s.printedRestore(s.does("backup", "history", "shop_db", "-table", "orders"))...)
	s.prints(restored, `Rolled back the prepared transaction "purge"`, `at that time: "coordinated" in database "postgres"`)
	s.expectOrders("501")
	if pending := s.sql("select gid from pg_prepared_xacts"); pending != "coordinated" {
		s.t.Errorf("the prepared transactions are %q", pending)
	}
	s.sql("rollback prepared 'coordinated'")
}

func (s *walShop) restoresEmptiedDatabase() {
	s.sql("insert into orders values (-1)")
	s.commitsAndAwaitsTheTimer()
	s.on("m1", "docker service scale -d shop_db=0")
	s.succeeds("w1", `test -z "$(docker ps -qf name=shop_db)"`)
	s.on("w1", "find /var/lib/docker/volumes/shop_pgdata/_data -mindepth 1 -delete")
	s.on("m1", "docker service scale -d shop_db=1")
	s.succeeds("w1", inDatabase("psql -c 'select 1'"))
	status := s.exitsWith(2, "status")
	s.prints(status, "at risk", "lacks the backed-up database in volume.shop_pgdata")
	s.appliesWithoutAlarm(s.printedRestore(status)...)
	s.expectOrders("502")
}

func (s *walShop) asksBeforeDroppingTheUndo(backup string) {
	s.on("m1", "mount -t tmpfs -o size=3m tmpfs /var/lib/requeen")
	defer s.on("m1", "umount /var/lib/requeen")
	s.refuses([]string{diag.NoUndo, "no manager's state can be copied"},
		"apply", "-auto-approve", "-approve="+diag.DataReplaced, "-restore="+backup, "-only=volume.shop_pgdata")
	s.expectOrders("502")
}

// runsUntil starts an apply, and calls act once a line of its output has all of the words. It returns the whole output.
func (s *walShop) runsUntil(words []string, act func(*os.Process), flags ...string) (output string, status int) {
	s.t.Helper()
	cmd := s.command(nil, append([]string{"apply", "-auto-approve"}, flags...)...)
	out, err := cmd.StdoutPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	hasActed := false
	for lines := bufio.NewScanner(out); lines.Scan(); {
		output += lines.Text() + "\n"
		if !hasActed && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(lines.Text(), w) }) {
			act(cmd.Process)
			hasActed = true
		}
	}
	if err := cmd.Wait(); !hasActed {
		s.t.Fatalf("no line has %q; %v:\n%s", words, err, output)
	}
	s.t.Log(output)
	return output, cmd.ProcessState.ExitCode()
}

func (s *walShop) finishesRestoreElsewhere(backup string) {
	s.runsUntil([]string{"restore volume.shop_pgdata", "done"}, func(p *os.Process) { must(s.t, p.Kill()) },
		"-approve="+diag.DataReplaced, "-restore="+backup, "-only=volume.shop_pgdata")
	must(s.t, os.RemoveAll(s.journal)) // as on another machine
	finished := s.appliesWithoutAlarm("-lock-timeout=10m")
	s.prints(finished, "back up application.shop", "To undo the restore")
	s.expectOrders("500")
	if latest := s.run("plan", "-restore=latest", "-only=volume.shop_pgdata"); hasText(latest.both(), "Restored from backup "+backup) {
		s.t.Errorf("no backup has followed the restore:\n%s", latest.both())
	}
	_, finished.stdout, _ = strings.Cut(finished.stdout, "To undo the restore")
	s.appliesWithoutAlarm(s.printedRestore(finished)...)
	s.expectOrders("502")
}

func (s *walShop) losesWorkerDuringBackup() {
	output, status := s.runsUntil([]string{"read ", "done"}, func(p *os.Process) {
		must(s.t, p.Signal(syscall.SIGSTOP)) // The run must not end before Docker does.
		s.on("w1", "systemctl stop docker.socket docker")
		must(s.t, p.Signal(syscall.SIGCONT))
	}, "-backup")
	if status != 0 || hasText(output, "1 protected") || !hasText(output, "shop_db") || !strings.HasSuffix(output, " attention.\n") {
		s.t.Errorf("the run exits %d, and does not name the service that is down", status)
	}
}
