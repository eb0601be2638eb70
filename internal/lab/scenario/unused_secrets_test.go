//go:build lab && torture

package scenario

import (
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

const ordersServer = `set -e
docker service ls -q | xargs -r docker service rm
docker secret ls -q | xargs -r docker secret rm
docker config ls -q | xargs -r docker config rm
printf secret | docker secret create password -
docker service create -q --name data_postgres --no-resolve-image --dns 127.0.0.1 --stop-signal INT \
	--secret password -e POSTGRES_USER=shop -e POSTGRES_PASSWORD_FILE=/run/secrets/password \
	--mount src=rows,dst=/var/lib/postgresql localhost/postgres:1 /start
for i in $(seq 25); do
	docker service create -q --detach --name idle$i --no-resolve-image --dns 127.0.0.1 --replicas 0 localhost/postgres:1 /start
done
for i in $(seq 300); do printf value-$i | docker secret create unused-$i - >/dev/null; done`

// TestRecoveryAfterCleanUp loses the only host after unused secrets were removed, and again after most services were.
// Each recovery must have the newest rows. RQ_LAB_RELEASE may name an earlier release that makes the first backups.
func TestRecoveryAfterCleanUp(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "unused", Suite: "sid", Managers: 1}), manager: "m1"}
	must(t, s.lab.ImportDatabaseImages(s.ctx, "m1"))
	s.on("m1", ordersServer)
	query := func(statement string) string {
		t.Helper()
		psql := `docker exec $(docker ps -q --filter name=data_postgres.) /sql `
		return s.on("m1", "timeout 120 sh -c "+singleQuoted("until "+psql+"'select 1' >/dev/null 2>&1; do sleep 0.5; done")+"; "+psql+singleQuoted(statement))
	}
	recoversWith := func(rows string) (planned result) {
		t.Helper()
		s.replaceManager()
		planned = s.does("plan")
		s.applies(0)
		if have := query("select count(*) from orders"); have != rows || strings.Contains(planned.both(), diag.OlderCopyUsed) {
			t.Fatalf("the recovery has %s of %s rows:\n%s", have, rows, planned.both())
		}
		return planned
	}
	current, release := program, os.Getenv("RQ_LAB_RELEASE")
	if release != "" {
		program = release
		t.Cleanup(func() { program = current })
	}
	query("create table orders as select generate_series(1, 100) as id")
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"),
		"-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.does("backup", "run", "state")
	s.on("m1", "docker secret ls -q --filter name=unused- | xargs docker secret rm >/dev/null")
	for _, ids := range []string{"101, 140", "141, 177"} {
		query("insert into orders select generate_series(" + ids + ")")
		r := s.run("backup", "run", "state")
		if t.Logf("the backup exits %d", r.status); r.status != 0 && release == "" {
			t.Fatalf("the backup after the clean-up fails:\n%s", r.both())
		}
	}
	program = current
	if listed := s.does("backup", "list").both(); strings.Contains(listed, "suspect") {
		t.Errorf("a backup is suspect:\n%s", listed)
	}
	recoversWith("177")

	query("insert into orders select generate_series(178, 200)")
	s.on("m1", "docker service ls -q --filter name=idle | xargs docker service rm")
	s.refuses([]string{diag.SuspectBackup}, "backup", "run", "state")
	s.prints(recoversWith("200"), "whose swarm state is suspect")
}
