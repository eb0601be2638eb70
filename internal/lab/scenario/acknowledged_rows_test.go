//go:build lab && torture

package scenario

import (
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// startFirstPostgres runs PostgreSQL on w1, with the update settings that some panels give every service.
const startFirstPostgres = `set -e
docker service ls -q | xargs -r docker service rm
printf secret | docker secret create password -
docker service create -q --name data_postgres --no-resolve-image --dns 127.0.0.1 --stop-signal INT --constraint node.role==worker \
	--update-order start-first --update-failure-action rollback --rollback-order start-first \
	--secret password -e POSTGRES_USER=shop -e POSTGRES_PASSWORD_FILE=/run/secrets/password \
	--mount src=rows,dst=/var/lib/postgresql localhost/postgres:1 /start`

// TestRestoresKeepAcknowledgedRows restores the definition and the data of a real PostgreSQL.
func TestRestoresKeepAcknowledgedRows(t *testing.T) {
	s := databases{&shop{swarm: newSwarm(t, lab.Options{Name: "acked", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}}
	for _, node := range []string{"m1", "w1"} {
		must(t, s.lab.ImportDatabaseImages(s.ctx, node))
	}
	s.on("m1", startFirstPostgres)
	s.startWriters()
	s.initialises()
	s.applies(0)
	t.Run("start-first", func(t *testing.T) { s.t = t; s.restoresAStartFirstDefinition() })
	t.Run("away from home", func(t *testing.T) { s.t = t; s.restoresTheHomesCopy() })
	s.t = t
}

func (s databases) postgresContainer() string {
	return s.on(s.worker, "docker ps -q --filter name=data_postgres.")
}

// acknowledgedBy waits until a container has ended, and returns how many rows its writer had committed.
func (s databases) acknowledgedBy(container string) map[string]int {
	s.t.Helper()
	n, err := strconv.Atoi(s.on(s.worker, "docker wait "+container+" >/dev/null; docker cp "+container+":/tmp/acknowledged - | tar -xO"))
	must(s.t, err)
	return map[string]int{"postgres": n}
}

func (s databases) restoresAStartFirstDefinition() {
	spec := func(field string) string {
		return s.on("m1", "docker service inspect -f '{{json ."+field+"}}' data_postgres")
	}
	backedUp := spec("Spec")
	hasBackedUpSpec := func() {
		s.t.Helper()
		if now, previous := spec("Spec"), spec("PreviousSpec"); now != backedUp || strings.Contains(previous, "io.requeen") {
			s.t.Errorf("backed up:\n%s\nrestored:\n%s\nprevious:\n%s", backedUp, now, previous)
		}
	}
	s.on("m1", "docker service update -q --no-resolve-image --update-order stop-first --env-add RELEASE=2 data_postgres")
	s.startWriters()
	old := s.postgresContainer()
	s.prints(s.does("plan", "-restore=latest", "-only=service.data_postgres"), "despite start-first")
	s.applies(0, "-restore=latest", "-only=service.data_postgres")
	s.holds(s.acknowledgedBy(old))
	current := s.postgresContainer()
	s.on("w1", `at() { date +%s%N -d "$(docker inspect -f "{{.State.$1}}" $2)"; }; [ $(at FinishedAt `+old+`) -lt $(at StartedAt `+current+`) ]`)
	hasBackedUpSpec()

	// This is what a killed run leaves.
	s.on("m1", "docker service update -d --update-order stop-first --label-add io.requeen.stop-first=order=start-first data_postgres")
	s.applies(0)
	if hasBackedUpSpec(); s.postgresContainer() != current {
		s.t.Error("restoring the update settings has replaced the task")
	}
}

func (s databases) restoresTheHomesCopy() {
	s.on("m1", "docker service update -d --constraint-rm node.role==worker data_postgres")
	s.startWriters()
	old, node := s.postgresContainer(), s.on("w1", "docker info -f '{{.Swarm.NodeID}}'")
	s.on("m1", "docker node update --availability drain "+node)
	acknowledged := s.acknowledgedBy(old)
	s.worker = "m1"
	s.succeeds("m1", s.in("postgres", "/check")+" | grep -x '0 0'")
	s.on("m1", "docker node update --availability active "+node)
	s.prints(s.run("backup", "run", "state"), "RQ188")
	s.prints(s.does("backup", "show", "latest", "-all"), "rows@")
	s.applies(0, "-restore=latest", "-only=database.data_postgres")
	s.holds(acknowledged)
	s.on("w1", "test -e /var/lib/docker/volumes/rows/_data/15/docker/PG_VERSION")
}
