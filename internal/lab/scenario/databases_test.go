//go:build lab

package scenario

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// databases is a swarm that runs the lab's databases on its worker, with the configuration that init writes.
type databases struct{ *shop }

// TestDatabases backs up databases that are written to, and restores them.
func TestDatabases(t *testing.T) {
	s := databases{&shop{swarm: newSwarm(t, lab.Options{Name: "dbs", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}}
	_, err := s.lab.DeployDatabases(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	s.startWriters()
	s.initialises()

	acknowledged, r := s.backsUpUnderLoad()
	s.prints(r, "Copies PostgreSQL of data_postgres by pg_basebackup")
	s.newestHasCopied(map[string]string{
		"postgres": "by pg_basebackup",
		"mariadb":  "by mariadb-backup",
		"redis":    "from a snapshot",
		"queue":    "in a short pause",
		"sqlite":   "in a short pause",
	})
	s.prints(s.does("backup", "drill", "-on", s.manager), "PostgreSQL of data_postgres started", "MariaDB of data_mariadb started",
		"Redis of data_redis started", "Redis of data_queue started")
	s.prints(s.does("status", "-all"), "PostgreSQL of data_postgres: copied by pg_basebackup, last started in a drill", "SQLite of data_sqlite: copied in a short pause, last checked in a drill")
	s.dumps(acknowledged)
	if left := s.on(s.worker, "docker ps -aq --filter name=requeen; docker volume ls -q --filter dangling=true"); left != "" {
		t.Errorf("the drill has left %s", left)
	}
	s.restoresRemovedVolumes(acknowledged)
	s.countsRows()
	if torture() {
		s.fallsBackWithoutALogin()
		s.survivesInterruptions(databaseKinds[0])
		s.failsWithoutAPause()
	}
}

// restoresRemovedVolumes removes the stack and its volumes, and brings both back.
func (s databases) restoresRemovedVolumes(acknowledged map[string]int) {
	s.t.Helper()
	s.on(s.manager, "docker stack rm data")
	s.succeeds(s.worker, "docker volume ls -q | xargs -r docker volume rm")
	s.succeeds(s.manager, "! docker network inspect data_default")
	s.applies(0, "-restore=latest", "-only=missing")
	s.holds(acknowledged)
}

// failsWithoutAPause pauses a Redis that has an append-only file, so that requeen can use neither method. Only the
// catch-up can tell that its files are at rest.
func (s databases) failsWithoutAPause() {
	s.t.Helper()
	s.on(s.worker, "docker pause $(docker ps -q --filter name=data_queue.)")
	defer s.on(s.worker, "docker unpause $(docker ps -q --filter name=data_queue.)") // nothing can end a frozen process
	s.does("apply", "-auto-approve", "-backup")
	s.edit("applications {}", `applications { consistency = "live" }`)
	r := s.run("apply", "-auto-approve", "-backup")
	if s.prints(r, "RQ452", "no consistent copy of Redis of data_queue"); r.status != 1 {
		s.t.Errorf("the run ends with %d", r.status)
	}
	s.prints(s.run("status"), "no consistent copy of Redis of data_queue")
	if paused := s.on(s.worker, "docker ps --filter status=paused --format '{{.Names}}'"); !strings.HasPrefix(paused, "data_queue") || strings.Contains(paused, "\n") {
		s.t.Errorf("paused are %q", paused)
	}
}

// in returns the script that runs a command in a database's container.
func (s databases) in(service, command string) string {
	return fmt.Sprintf("docker exec $(docker ps -q --filter name=data_%s.) %s", service, command)
}

// services returns those of databaseKinds that are deployed.
func (s databases) services() (list []string) {
	deployed := strings.Fields(s.on(s.manager, "docker service ls --format '{{.Name}}'"))
	for _, k := range databaseKinds {
		if slices.Contains(deployed, "data_"+k.service) {
			list = append(list, k.service)
		}
	}
	return list
}

func (s databases) startWriters() {
	s.t.Helper()
	for _, service := range s.services() {
		s.succeeds(s.worker, s.in(service, "/check"))
		s.on(s.worker, strings.Replace(s.in(service, "/write"), "exec", "exec -d", 1))
	}
	for _, service := range s.services() {
		s.succeeds(s.worker, s.in(service, "sh -c '[ $(cat /tmp/acknowledged) -gt 10 ]'"))
	}
}

// backsUpUnderLoad returns how many writes each database had acknowledged before the backup. No write fails,
// no container ends, and no password is shown.
func (s databases) backsUpUnderLoad() (map[string]int, result) {
	s.t.Helper()
	acknowledged, containers := map[string]int{}, s.on(s.worker, "docker ps -q --filter status=running")
	for _, service := range s.services() {
		n, err := strconv.Atoi(s.on(s.worker, s.in(service, "cat /tmp/acknowledged")))
		must(s.t, err)
		acknowledged[service] = n
	}
	r := s.does("apply", "-auto-approve", "-backup")
	if hasText(r.both(), strings.TrimSpace(lab.Payload(s.lab.Name(), lab.DatabasesSecret))) {
		s.t.Error("the run shows the databases' password")
	}
	if now := s.on(s.worker, "docker ps -q --filter status=running"); now != containers {
		s.t.Errorf("the containers were\n%s\nand are\n%s", containers, now)
	}
	for _, service := range s.services() {
		if failures := s.on(s.worker, s.in(service, "cat /tmp/errors")); failures != "" {
			s.t.Errorf("writes to %s have failed: %s", service, failures)
		}
	}
	if log := s.on(s.worker, "docker logs $(docker ps -q --filter name=data_postgres.) 2>&1"); strings.Contains(log, "terminated by signal") {
		s.t.Errorf("PostgreSQL has taken a process for a crashed one:\n%s", log)
	}
	return acknowledged, r
}

// holds expects both counts of each database to be equal, and at least what was acknowledged.
func (s databases) holds(acknowledged map[string]int) {
	s.t.Helper()
	for service, least := range acknowledged {
		s.succeeds(s.worker, s.in(service, "/check"))
		var a, b int
		_, err := fmt.Sscan(s.on(s.worker, s.in(service, "/check")), &a, &b)
		if must(s.t, err); a != b || a < least {
			s.t.Errorf("%s counts %d and %d, and had acknowledged %d", service, a, b, least)
		}
	}
}

// fallsBackWithoutALogin forbids the login that pg_basebackup needs. The copy in a pause is restored by the
// database's name.
func (s databases) fallsBackWithoutALogin() {
	s.t.Helper()
	const rules = "/var/lib/docker/volumes/data_postgres/_data/15/docker/pg_hba.conf"
	s.on(s.worker, "sed -i '/replication/s/scram-sha-256/reject/' "+rules+" && "+s.in("postgres", "/sql 'select pg_reload_conf()'"))
	s.startWriters()
	acknowledged, r := s.backsUpUnderLoad()
	s.prints(r, "PostgreSQL of data_postgres can't be copied by pg_basebackup", "rejects replication connection")
	s.newestHasCopied(map[string]string{"postgres": "in a short pause"})
	s.prints(s.run("status", "-all"), "has not verified the pages of PostgreSQL of data_postgres")
	s.applies(0, "-restore=latest", "-only=database.data_postgres")
	s.holds(map[string]int{"postgres": acknowledged["postgres"]})
	s.on(s.worker, "sed -i '/replication/s/reject/scram-sha-256/' "+rules+" && "+s.in("postgres", "/sql 'select pg_reload_conf()'"))
}
