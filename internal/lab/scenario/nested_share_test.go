//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// nestedShareScript runs a tool that mounts the whole share, and Redis in a directory of it on another node.
const nestedShareScript = `set -e
	mkdir /mnt/nas/db
	service() { docker service create -dq --no-resolve-image --dns 127.0.0.1 --name "$@"; }
	service tool --constraint node.role==manager --stop-signal KILL --mount type=bind,src=/mnt/nas,dst=/all localhost/box:1 sleep 86400
	service db --constraint node.role==worker --stop-signal INT --mount type=bind,src=/mnt/nas/db,dst=/data \
		localhost/redis:1 redis-server --dir /data`

// TestNestedSourceOnAShare backs up, restores and recovers a database inside another service's mount.
func TestNestedSourceOnAShare(t *testing.T) {
	swarm := newSwarm(t, lab.Options{Name: "nest", Suite: "sid", Managers: 1, Workers: 1})
	s := &sharingShop{shop: &shop{swarm: swarm, manager: "m1", worker: "w1"}}
	t.Cleanup(s.stopsShares)
	mountEmptyShare := func() {
		s.nas = filepath.Join(t.TempDir(), "nas")
		must(t, os.Mkdir(s.nas, 0o755))
		s.mounts(s.manager, s.nas, "/mnt/nas")
		s.mounts(s.worker, s.nas, "/mnt/nas")
	}
	const redis = "docker exec $(docker ps -q --filter name=^db) redis-cli "
	write := func(note string) {
		s.succeeds(s.worker, redis+"incr rows && echo "+note+" >/mnt/nas/note")
	}
	has := func(rows, note string) {
		t.Helper()
		s.succeeds(s.worker, redis+"get rows | grep -x "+rows+" && grep -x "+note+" /mnt/nas/note")
	}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	must(t, s.lab.ImportDatabaseImages(s.ctx, s.worker))
	mountEmptyShare()
	s.on(s.manager, nestedShareScript)
	write("one")
	first := "-restore=" + realHost{s.shop}.firstBackup()
	s.on(s.worker, "test -s /mnt/nas/db/dump.rdb") // only the backup has made the server save

	write("two")
	s.applies(0, first, "-only=directory./mnt/nas", "-exclude=directory./mnt/nas/db")
	has("2", "one")

	write("three")
	tool := s.on(s.manager, "docker ps -q")
	s.applies(0, first, "-only=application.db")
	has("1", "three")
	if s.on(s.manager, "docker ps -q") != tool {
		t.Error("the rollback of the database has restarted the tool")
	}

	write("four")
	s.applies(0, first, "-only=directory./mnt/nas")
	has("1", "one")

	s.stopsShares()
	s.movesToNewHosts("sid")
	mountEmptyShare()
	s.applies(0)
	has("1", "one")
}
