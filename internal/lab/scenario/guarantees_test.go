//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// These tests show the cells of the simulator's table of guarantees that need real hosts.

// TestDrillLoadsADump drills a database of which the backup has only a dump and the image.
func TestDrillLoadsADump(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "dumpdr", Suite: "sid", Managers: 1}), manager: "m1"}
	must(t, s.lab.ImportDatabaseImages(s.ctx, "m1"))
	s.on("m1", "printf secret | docker secret create password - && "+
		"docker service create -q --no-resolve-image --dns 127.0.0.1 --name orders --stop-signal INT --secret password "+
		"-e POSTGRES_USER=shop -e POSTGRES_PASSWORD_FILE=/run/secrets/password "+
		"--mount src=orders,dst=/var/lib/postgresql localhost/postgres:1 /start")
	s.succeeds("m1", `docker exec $(docker ps -qf name=orders) /sql "create table sold as select generate_series(1, 500)"`)
	s.initialises()
	s.edit(initApplications, `
  applications { exclude = ["volume.orders"] }
  database "orders" {
    service = "orders"
    kind    = "postgresql"
  }`)
	s.applies(0)
	s.prints(s.does("backup", "drill", "-only=application.orders"),
		"image.localhost/postgres:1", "restored database.orders", "orders is proved")
}

// TestDirectUpload stores, checks and recovers a volume that the host uploads itself.
func TestDirectUpload(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "direct", Suite: "sid", Managers: 1}), manager: "m1"}
	const file = "/var/lib/docker/volumes/books/_data/ledger"
	here, err := s.lab.Operator()
	must(t, err)
	bucket, _ := s.bucketAt(here)
	s.deployBooks()
	written := s.on("m1", "docker start books >/dev/null; head -c 3M /dev/urandom | tee "+file+" | sha256sum")
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.does("init", "-from", "ssh://root@"+s.address("m1"), "-repository", bucket,
		"-new-identity", filepath.Join(t.TempDir(), "identity"))
	s.replaceInConfig(`(?m)^  incremental +=.*`, "  incremental = true\n  direct = true")
	s.applies(0)
	s.does("backup", "verify", "-read-all", "latest")

	must(t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	must(t, s.lab.Heal(s.ctx, "m1"))
	s.applies(0)
	if restored := s.on("m1", "sha256sum <"+file); restored != written {
		t.Errorf("the file had the checksum %s, and has %s", written, restored)
	}
}
