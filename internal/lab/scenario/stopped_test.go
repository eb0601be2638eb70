//go:build lab

package scenario

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// stoppedScript starts a service with data, which runs on the node with the label db.
const stoppedScript = `docker node update --label-add db=1 w1 &&
	docker service create -q --no-resolve-image --restart-delay 1s --stop-signal KILL --constraint node.labels.db==1 --name db \
	--mount src=db,dst=/data localhost/box:1 sh -c '[ -e /data/born ] || echo $HOSTNAME >/data/born; exec sleep 86400'`

// TestEveryNodeIsStopped stops a manager and its worker. One apply starts both, and answers for the service and its data.
func TestEveryNodeIsStopped(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "stopped", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", stoppedScript)
	const readData = "docker exec $(docker ps -qf name=db) cat /data/born"
	born := s.on("w1", readData)
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)

	s.on("w1", stopEngine)
	s.eventually(time.Minute, "db to be pending", func() (bool, error) {
		return s.on("m1", "docker service ps -f desired-state=running --format '{{.CurrentState}}' db | cut -d' ' -f1") == "Pending", nil
	})
	s.on("m1", stopEngine)
	s.prints(s.applies(0), "1 of 1 service runs")
	if got := s.on("w1", readData); got != born {
		t.Errorf("db has the data %q, want %q", got, born)
	}

	// The worker stops first and takes no new task, so db has left its data before the manager stops.
	s.on("m1", "docker node update --label-add db=1 m1 && docker node update --availability pause w1")
	s.on("w1", stopEngine)
	s.eventually(time.Minute, "db to run on m1", func() (bool, error) { return s.on("m1", "docker ps -qf name=db") != "", nil })
	s.on("m1", stopEngine)
	const lacksData = "runs on m1 without volume.db, which is on w1"
	s.prints(s.applies(1), lacksData)

	// No backup ends the alarm, and no second try.
	s.refuses([]string{lacksData}, "backup", "run", "state")
	s.refuses([]string{lacksData, "-approve=RQ188:volume.db"}, "apply", "-auto-approve")
	s.says(2, "status", "RQ188")

	// Its owner keeps it there, and undoes the changes of the nodes.
	s.on("m1", `docker service update -q --constraint-rm node.labels.db==1 --constraint-add node.hostname==m1 db &&
		docker node update --label-rm db m1 && docker node update --availability active w1`)
	s.does("apply", "-auto-approve", "-approve=RQ188:volume.db")
	s.does("backup", "run", "state")
	s.says(0, "status", "No problems found")
}
