//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// dumpBlocks store PostgreSQL and MariaDB as dumps alone. The third block takes two tables by commands of its own.
const dumpBlocks = `applications { exclude = ["volume.data_postgres", "volume.data_mariadb"] }
  database "orders" {
    service = "data_postgres"
    kind    = "postgresql"
  }
  database "blog" {
    service = "data_mariadb"
    kind    = "mariadb"
    clients = []
  }
  database "tables" {
    service = "data_postgres"
    dump    = ["sh", "-c", "/tool pg_dump --clean --if-exists -t a -t b postgres | gzip"]
    restore = ["sh", "-c", "gunzip | /tool psql -1 -v ON_ERROR_STOP=1"]
    clients = []
  }`

// TestDumps backs up databases by blocks, and restores them alone, with their stack, and on empty hosts.
func TestDumps(t *testing.T) {
	s := databases{&shop{swarm: newSwarm(t, lab.Options{Name: "dumps", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}}
	_, err := s.lab.DeployDatabases(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	s.startWriters()
	s.on(s.worker, s.in("mariadb", `/sql "create role reader; grant select on shop.a to reader; create user app@localhost identified by 'x'; grant reader to app@localhost; create table old(n int); grant select on shop.old to reader; drop table old"`))
	s.initialises()
	s.edit("applications {}\n", dumpBlocks+"\n")
	acknowledged, r := s.backsUpUnderLoad()
	s.prints(r, "database.orders is a dump of PostgreSQL of data_postgres", "database.blog is a dump of MariaDB of data_mariadb")
	s.prints(s.does("backup", "show", "latest"), "PostgreSQL of data_postgres in database.orders: ", "MariaDB of data_mariadb in database.blog: ")
	if status := s.run("status", "-all").both(); hasText(status, "Not backed up") {
		t.Errorf("a volume beside a dump counts as not backed up:\n%s", status)
	}
	s.on(s.worker, "pkill -STOP -x write")

	s.replacesLivingDatabases(acknowledged)
	s.refusesAnEmptyDump()
	s.continuesAnInterruptedDump(acknowledged)
	s.takesACorrectedCommand(acknowledged)

	s.on(s.manager, "docker stack rm data")
	s.succeeds(s.worker, "docker volume rm data_postgres data_mariadb; ! docker volume inspect data_postgres && ! docker volume inspect data_mariadb")
	s.succeeds(s.manager, "! docker network inspect data_default")
	s.applies(0, "-restore=latest", "-only=stack.data")
	s.holds(acknowledged)

	s.refillsTheWorker(acknowledged)
	s.emptiesHosts()
	s.applies(0)
	s.holds(acknowledged)
	s.on(s.worker, s.in("mariadb", `mariadb -uapp -px -e "set role reader; select count(*) from shop.a"`))
}

// replacesLivingDatabases restores over tables that were made since. Those are in what is set aside.
func (s databases) replacesLivingDatabases(acknowledged map[string]int) {
	s.t.Helper()
	for _, service := range []string{"postgres", "mariadb"} {
		s.on(s.worker, s.in(service, "/sql 'create table later(n int); delete from b'"))
	}
	client := s.on(s.worker, "docker ps -q --filter name=data_redis.")
	s.prints(s.applies(0, "-restore=latest", "-only=database.orders,database.blog"), "previous data is set aside in")
	s.holds(acknowledged)
	for _, service := range []string{"postgres", "mariadb"} {
		s.on(s.worker, "! "+s.in(service, "/sql 'select * from later'"))
	}
	if kept := s.on(s.worker, "grep -li 'create table.*later' /var/lib/requeen/dumps/* | wc -l"); kept != "2" {
		s.t.Errorf("%s of two databases were set aside", kept)
	}
	if s.on(s.worker, "docker ps -q --filter name=data_redis.") == client {
		s.t.Error("a service of the database's stack has run on during the restore")
	}
	file := filepath.Join(s.t.TempDir(), "orders.sql")
	s.does("backup", "dump", "latest", "orders", "-out", file)
	if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), "CREATE TABLE public.a") {
		s.t.Errorf("the written dump has %d bytes, and no table: %v", len(text), err)
	}
}

// refusesAnEmptyDump breaks a command in front of a pipe, which then ends with 0.
func (s databases) refusesAnEmptyDump() {
	s.t.Helper()
	s.edit("-t b postgres |", "-t b misspelt |")
	s.refuses([]string{"database.tables", "dump is empty"}, "apply", "-auto-approve", "-backup")
	s.edit("-t b misspelt |", "-t b postgres |")
}

// continuesAnInterruptedDump kills requeen while a database is fed. No backup takes what that has left.
func (s databases) continuesAnInterruptedDump(acknowledged map[string]int) {
	s.t.Helper()
	s.on(s.worker, s.in("postgres", "/sql 'delete from b'")+" && "+s.in("postgres", "touch /tmp/slow"))
	s.edit(`"gunzip | /tool`, `"if [ -e /tmp/slow ]; then rm /tmp/slow; exec cat >/dev/null </dev/zero; fi; gunzip | /tool`)
	killed := s.command(nil, "apply", "-auto-approve", "-approve=RQ135", "-restore=latest", "-only=database.tables")
	must(s.t, killed.Start())
	s.succeeds(s.worker, "! "+s.in("postgres", "test -e /tmp/slow"))
	must(s.t, killed.Process.Kill())
	_ = killed.Wait()
	s.on(s.worker, s.in("postgres", "killall cat"))
	must(s.t, os.RemoveAll(s.journal)) // as on another machine
	s.applies(0)
	s.holds(map[string]int{"postgres": acknowledged["postgres"]})
	if n, _ := strconv.Atoi(s.on(s.worker, "ls /var/lib/requeen/dumps | grep -c ^tables")); n != 1 {
		s.t.Errorf("the former data are set aside %d times", n)
	}
}

// takesACorrectedCommand lets a restore command fail, which runs only once. The next apply runs the corrected one.
func (s databases) takesACorrectedCommand(acknowledged map[string]int) {
	s.t.Helper()
	const correct, wrong = "fi; gunzip |", "fi; echo >>/tmp/fed; exit 3; gunzip |"
	s.edit(correct, wrong)
	s.refuses([]string{"status 3"}, "apply", "-auto-approve", "-approve=RQ135", "-restore=latest", "-only=database.tables")
	s.on(s.worker, s.in("postgres", "sh -c '[ $(wc -l </tmp/fed) = 1 ]'")+" && "+s.in("postgres", "/sql 'delete from b'"))
	s.edit(wrong, correct)
	s.does("apply", "-auto-approve", "-approve=RQ135")
	s.holds(map[string]int{"postgres": acknowledged["postgres"]})
}

// refillsTheWorker replaces the databases' host in the living swarm.
func (s databases) refillsTheWorker(acknowledged map[string]int) {
	s.t.Helper()
	must(s.t, s.lab.Break(s.ctx, s.worker, lab.Destroy, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, s.worker))
	s.succeeds(s.manager, "docker node ls | grep -w Down")
	s.applies(0)
	s.holds(acknowledged)
}
