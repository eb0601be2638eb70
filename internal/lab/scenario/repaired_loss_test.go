//go:build lab && torture

package scenario

import (
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

// TestARepairedLossStaysClosed drops a table of PostgreSQL and restores it as status says. No later disaster may bring
// that advice back, since the restore would discard the newer orders.
func TestARepairedLossStaysClosed(t *testing.T) {
	s := databases{&shop{swarm: newSwarm(t, lab.Options{Name: "repair", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}}
	_, err := s.lab.DeployDatabases(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	s.on("m1", "docker service rm data_mariadb data_queue data_redis data_sqlite")
	sql := func(statement string) string { return s.in("postgres", `/sql "`+statement+`"`) }
	hasOrders := func(count string) { s.succeeds("w1", sql("select count(*) from orders")+" | grep -x "+count) }
	s.succeeds("w1", sql("create table orders as select generate_series(1, 500); create table items as select generate_series(1, 900)"))
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit(initApplications, withoutImages)
	s.does("backup", "run", "state")

	s.on("w1", sql("drop table orders"))
	s.does("backup", "run", "state")
	open := s.run("status", "-all")
	s.prints(open, diag.DataChanged, "has lost a table with 500 rows")
	restore := regexp.MustCompile(`-restore=\S+ -only=volume.data_postgres`).FindString(open.stdout)
	if restore == "" {
		t.Fatalf("status offers no restore:\n%s", open.both())
	}
	s.applies(0, strings.Fields(restore)...)
	hasOrders("500")

	staysClosed := func(when string) {
		r := s.runWith([]string{"XDG_STATE_HOME=" + t.TempDir()}, "status", "-all")
		if strings.Contains(r.both(), restore) || strings.Contains(r.both(), diag.DataChanged) {
			t.Errorf("%s, status reports the repaired loss", when)
		}
	}
	staysClosed("after the restore")
	s.on("w1", sql("insert into orders select generate_series(501, 520)"))
	s.does("backup", "run", "state")
	must(t, s.lab.Kill(s.ctx, "w1"))
	staysClosed("after the loss of the worker")
	must(t, s.lab.Kill(s.ctx, "m1"))
	staysClosed("after the loss of all hosts")

	must(t, s.newDisk("m1"))
	s.atOnce([]string{"m1", "w1"}, func(node string) error { return s.lab.StartNode(s.ctx, node) })
	s.applies(0, "-restore=latest")
	hasOrders("520")
	staysClosed("after the recovery")
}
