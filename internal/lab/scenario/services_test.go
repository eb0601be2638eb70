//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// servicesSetup adds services to the panel: two with anonymous volumes, one with two tasks, two that finish at once,
// and one that finishes only when it starts for the second time.
const servicesSetup = `set -e
	create() { docker service create -dq --no-resolve-image --stop-signal KILL --name "$@"; }
	docker node update --label-add disk=large "$(docker node ls -qf role=worker)"
	secret=/etc/dokploy/compose/wiki/files/password
	create db --constraint node.role==manager --user 999 --mount dst=/var/lib/postgresql/data --mount type=bind,src=$secret,dst=/run/secrets/shop_password,ro localhost/wiki-db:15 /start
	create media --constraint node.role==worker --constraint node.labels.disk==large --mount dst=/media --mount dst=/unused localhost/notes:1 sleep 9999999
	create cache --constraint node.role==manager --replicas 2 --mount dst=/files localhost/box:1 sleep 9999999
	create mail --constraint node.role==manager --restart-condition none --mount src=outbox,dst=/outbox localhost/box:1 sh -c 'echo sent >>/outbox/log'
	create migration --constraint node.role==worker --restart-condition on-failure --mount src=schema,dst=/schema localhost/notes:1 sh -c 'echo migrated >>/schema/log'
	create import --constraint node.role==manager --restart-condition none --mount src=imports,dst=/imports localhost/box:1 sh -c 'mkdir /imports/begun && exec sleep 9999999; true'`

const serviceDatabase = "volume.db:/var/lib/postgresql/data"

// hasRows waits until the service db answers with all its rows.
func (s *panel) hasRows() {
	s.t.Helper()
	s.succeeds(s.manager, `[ "$(docker exec $(docker ps -qf name=^db.1) psql -Atc 'select count(*) from orders')" = 1000 ]`)
}

// ranOnce asserts that a service has written one line to the log in each of the manager's volumes.
func (s *panel) ranOnce(volumes ...string) {
	s.t.Helper()
	for _, volume := range volumes {
		if lines := s.on(s.manager, "wc -l </var/lib/docker/volumes/"+volume+"/_data/log"); lines != "1" {
			s.t.Errorf("the log in %s has %s lines", volume, lines)
		}
	}
}

// TestServicesComeBackOnOneHost restores anonymous volumes of services in a living swarm, and on the one host that
// replaces two. Services that had finished never run again.
func TestServicesComeBackOnOneHost(t *testing.T) {
	s := newPanel(t, lab.Options{Name: "services", Suite: "sid", Managers: 1, Workers: 1})
	s.on(s.manager, servicesSetup)
	s.succeeds(s.manager, `docker exec $(docker ps -qf name=^db.1) psql -c 'create table orders as select id from generate_series(1, 1000) id'`)
	s.succeeds(s.worker, `docker exec $(docker ps -qf name=^media.1) sh -c 'echo film >/media/film'`)
	s.succeeds(s.manager, `[ "$(docker service ps mail migration | grep -c Complete) $(docker service ps cache import | grep -c 'Running *Running')" = '2 3' ]`)
	s.edit("labels       = {}", "") // the labels are then known from the backup alone
	s.prints(s.does("plan", "-backup"), "No backup holds volume.cache:/files")
	s.applies(0, "-backup")

	s.on(s.manager, `docker exec $(docker ps -qf name=^db.1) psql -c 'delete from orders'`)
	s.applies(0, "-restore=latest", "-only="+serviceDatabase+",volume.outbox")
	s.hasRows()
	s.ranOnce("outbox")

	s.succeeds(s.manager, `docker service rm db; docker volume rm $(docker volume ls -qf name=db_var)`)
	s.applies(0, "-restore=latest", "-only=missing")
	s.hasRows()

	s.destroysHosts()
	must(t, s.lab.Heal(s.ctx, s.manager))
	config, err := os.ReadFile(filepath.Join(s.dir, "lab.rq.hcl"))
	must(t, err)
	s.configure(regexp.MustCompile(`(?s)node "w1" \{.*?\n\}\n`).ReplaceAllString(string(config), ""))
	s.edit(`node "m1" {`, "node \"m1\" {\n  replaces = [\"w1\"]")
	s.refuses([]string{"RQ184"}, "apply", "-auto-approve", "-approve=RQ125")
	s.prints(s.applies(0), "5 of 5 services")
	s.hasRows()
	s.ranOnce("outbox", "schema")
	if film := s.on(s.manager, "docker exec $(docker ps -qf name=^media.1) cat /media/film"); film != "film" {
		t.Errorf("media has %q", film)
	}
	s.nothingToDo()

	s.on(s.manager, "docker service update -d --no-resolve-image --constraint-add node.role==worker media")
	s.succeeds(s.manager, `[ -z "$(docker ps -qf name=^media.1)" ]`)
	s.prints(s.run("status"), "media is down: no active node satisfies node.role==worker")
}
