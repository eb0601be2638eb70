//go:build lab && torture

package scenario

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/lab"
)

// valkeyClients are the commands that reach each Valkey of the lab's usual databases, in its container.
var valkeyClients = map[string]string{
	"caprover": "valkey-cli --no-auth-warning -a from-flags",
	"secret":   `valkey-cli --no-auth-warning -a "$(cat /run/secrets/password)"`,
	"relative": "valkey-cli --no-auth-warning -a from-file",
	"socket":   "valkey-cli -s /tmp/valkey.sock",
	"bound":    "valkey-cli -h $(hostname -i) -p 7000",
}

// TestUsualDatabases backs up databases as panels and people set them up, for two nights, and restores them.
func TestUsualDatabases(t *testing.T) {
	t.Run("two nights", func(t *testing.T) {
		s := databases{&shop{swarm: newSwarm(t, lab.Options{Name: "usual", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}
		must(t, s.lab.DeployUsualDatabases(s.ctx, func(line string) { t.Log(line) }))
		s.addsWhatBaseBackupSkips()
		s.succeeds(s.worker, s.in("mariadb", "/check"))
		s.initialises()
		s.edit("applications {}", `applications { exclude = ["image.*"] }`)

		s.prints(s.usualNight(1, database.ByBaseBackup), "MariaDB of data_mariadb can't be copied by mariadb-backup")
		s.edit("  applications {", "  incremental = true\n  applications {")
		s.prints(s.usualNight(2, database.ByBackupAPI), "Copies MariaDB of data_mariadb in a short pause", "Clients of MariaDB of data_mariadb wait")

		drill := s.does("backup", "drill", "-on", s.manager)
		s.prints(drill, "Valkey of data_caprover started", "PostgreSQL of data_postgres started", "Valkey of data_cache was not started: it has no data")
		s.omits(drill, "not unpacked")
		s.prints(s.does("backup", "show", "latest", "-all"), postgresLacks)

		only := "-only=database.data_postgres"
		for service := range valkeyClients {
			s.on(s.worker, s.inValkey(service, "flushall"))
			only += ",database.data_" + service
		}
		s.prints(s.does("plan", "-restore=latest", only), "RQ168", "PostgreSQL of data_postgres is restored "+postgresLacks)
		s.applies(0, "-restore=latest", only)
		for service := range valkeyClients {
			s.succeeds(s.worker, `[ "$(`+s.inValkey(service, "get night")+`)" = 2 ]`)
		}
		s.succeeds(s.worker, s.in("postgres", "/check"))
		if target := s.on(s.worker, s.in("postgres", "readlink "+postgresData+"/server.crt")); target != "/etc/image" {
			t.Errorf("the link leads to %q", target)
		}
		s.dumpsAtAnotherPort()
		s.namesAQueueWithoutAVolume()
	})
}

const (
	postgresData  = "/var/lib/postgresql/15/docker"
	postgresLacks = "without the rows of its unlogged tables and its replication slots"
)

func (s databases) inValkey(service, command string) string {
	return s.in(service, "sh -c '"+valkeyClients[service]+" -e "+command+"'")
}

func (s databases) omits(r result, words ...string) {
	s.t.Helper()
	for _, w := range words {
		if strings.Contains(strings.Join(strings.Fields(r.both()), " "), w) {
			s.t.Errorf("the output has %q:\n%s", w, r.both())
		}
	}
}

// addsWhatBaseBackupSkips gives PostgreSQL an unlogged table, a slot, a link, and a mount for dumps in its data directory.
func (s databases) addsWhatBaseBackupSkips() {
	s.t.Helper()
	s.succeeds(s.worker, s.in("postgres", "/check"))
	s.on(s.worker, s.in("postgres", `/sql "create unlogged table u as select 1"`)+" && "+
		s.in("postgres", `/sql "select pg_create_physical_replication_slot('standby')"`)+" && "+
		s.in("postgres", "ln -s /etc/image "+postgresData+"/server.crt"))
	s.on(s.manager, "mkdir -p /srv/dumps && echo dump >/srv/dumps/a.sql && docker service update -d --mount-add type=bind,src=/srv/dumps,dst="+postgresData+"/backups data_postgres")
	s.succeeds(s.worker, s.in("postgres", "sh -c 'ls "+postgresData+"/backups/a.sql && /check'"))
}

// dumpsAtAnotherPort dumps and feeds a PostgreSQL whose port only its own settings name.
func (s databases) dumpsAtAnotherPort() {
	s.t.Helper()
	const atPort = "/tool psql -p 5433 -qAtc "
	s.on(s.worker, s.in("postgres", `/sql "alter system set port = 5433"`))
	s.on(s.manager, "docker service update -d --force data_postgres")
	s.succeeds(s.worker, s.in("postgres", atPort+"'insert into u values (7)'"))
	s.edit(`  applications { exclude = ["image.*"`, "  database \"orders\" {\n service = \"data_postgres\"\n kind = \"postgresql\"\n clients = []\n }\n"+
		`  applications { exclude = ["image.*", "volume.*", "directory.*"`)
	s.does("apply", "-auto-approve", "-backup")
	s.on(s.worker, s.in("postgres", atPort+"'delete from u'"))
	s.applies(0, "-restore=latest", "-only=database.orders")
	if rows := s.on(s.worker, s.in("postgres", atPort+"'table u'")); rows != "7" {
		s.t.Errorf("the unlogged table has %q", rows)
	}
}

// namesAQueueWithoutAVolume expects a backup to record a Valkey whose append-only file is in its container.
func (s databases) namesAQueueWithoutAVolume() {
	s.t.Helper()
	s.on(s.manager, "docker service update -d --args '--appendonly yes --dir /tmp' data_cache")
	s.succeeds(s.worker, s.in("cache", "ls /tmp/appendonlydir"))
	s.prints(s.run("apply", "-auto-approve", "-backup"), "Valkey of data_cache are not in a named volume")
	s.prints(s.does("backup", "show", "latest"), "Valkey of data_cache, whose files were not in a volume")
}

// usualNight writes the night's number into each Valkey, and expects a backup without a failure.
func (s databases) usualNight(night int, postgresMethod string) result {
	s.t.Helper()
	for service := range valkeyClients {
		s.succeeds(s.worker, s.inValkey(service, fmt.Sprint("set night ", night)))
	}
	r := s.does("apply", "-auto-approve", "-backup")
	methods := map[string]string{"volume.data_cache": database.ByNothing, "volume.data_postgres": postgresMethod}
	for service := range valkeyClients {
		methods["volume.data_"+service] = database.BySnapshot
	}
	s.hasCopiesBy(methods)
	s.prints(r, "unlogged tables: postgres.u", "replication slots: standby")
	s.omits(r, "Redis of data_sentinel", "may not be restorable", "from-flags", "from-file", strings.TrimSpace(lab.Payload(s.lab.Name(), lab.DatabasesSecret)))
	return r
}
