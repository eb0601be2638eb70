//go:build lab && torture

package scenario

import (
	"strings"
	"testing"
)

// TestCrashLoop shows that a backup tells a crash loop from a refused login, whatever its plan has observed.
func TestCrashLoop(t *testing.T) {
	const directory = "/var/lib/docker/volumes/data_postgres/_data/15/docker"
	s := newWatchedServer(t, "data_mariadb data_queue data_redis data_sqlite")
	s.sql("insert into a(t) select 'order' from generate_series(2, 100000)")
	s.night(0, 1)
	crashOnce := func() {
		killed := strings.TrimSpace(s.on("m1", "docker kill $(docker ps -q --filter name=data_postgres)"))
		s.succeeds("m1", "docker ps -q --filter name=data_postgres | grep -v "+killed)
	}

	s.on("m1", "cp "+directory+"/pg_hba.conf /root/ && echo 'local all all reject' >"+directory+"/pg_hba.conf")
	crashOnce()
	s.run("apply", "-backup", "-auto-approve")
	if manifest := s.does("backup", "show", "latest", "-json").stdout; strings.Contains(manifest, `"crashing"`) {
		t.Errorf("one crash and a refused login count as a crash loop:\n%s", manifest)
	}
	s.on("m1", "cat /root/pg_hba.conf >"+directory+"/pg_hba.conf")
	crashOnce()
	s.answers("postgres", "/check", "100000 0")
	s.run("apply", "-backup", "-auto-approve")

	// The plan is saved before the first start, so it can not have seen a failure.
	s.on("m1", "docker service scale -d data_postgres=0")
	s.succeeds("m1", `[ -z "$(docker ps -q --filter name=data_postgres)" ]`)
	s.on("m1", "rm "+directory+"/pg_wal/0*")
	s.does("plan", "-backup", "-out", "backup.plan")
	s.on("m1", "docker service scale -d data_postgres=1")
	s.prints(s.run("apply", "backup.plan"), "can't start")
	if r := s.run("status"); r.status == 0 {
		t.Errorf("a database in a crash loop is protected:\n%s", r.both())
	}
	s.applies(0, "-restore=latest", "-only=volume.data_postgres")
	s.answers("postgres", "/check", "100000 0")

	s.loopsSlowlyOutsideTheSwarm()
}

// loopsSlowlyOutsideTheSwarm has a container whose starts outlast the time in which a first start proves itself.
func (s watchedServer) loopsSlowlyOutsideTheSwarm() {
	s.on("m1", `mkdir -p /srv/old/global && echo 12345678 >/srv/old/global/pg_control && echo 15 >/srv/old/PG_VERSION
		docker run -d --name slow --network none --restart always -v /srv/old:/data localhost/postgres:1 sh -c 'sleep 25; exit 1'`)
	s.succeeds("m1", `[ "$(docker inspect -f '{{.RestartCount}}' slow)" -gt 0 ]`)
	s.prints(s.run("apply", "-backup", "-auto-approve"), "PostgreSQL of slow", "No backup has a good copy")
}
