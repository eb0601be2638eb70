//go:build lab

package scenario

import (
	"os/exec"
	"path/filepath"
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
	s.program = filepath.Join(t.TempDir(), "requeen") // without requeen-host beside it, as after go install
	must(t, exec.Command("install", program, s.program).Run())
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", stoppedScript)
	const readData = "docker exec $(docker ps -qf name=db) cat /data/born"
	born := s.on("w1", readData)
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)
	s.on("w1", "/var/lib/requeen/helper-???????????? version")

	s.on("w1", stopEngine)
	s.eventually(time.Minute, "db to be pending", func() (bool, error) {
		return s.on("m1", "docker service ps -f desired-state=running --format '{{.CurrentState}}' db | cut -d' ' -f1") == "Pending", nil
	})
	s.on("m1", stopEngine)
	s.prints(s.applies(0), "1 of 1 service")
	if got := s.on("w1", readData); got != born {
		t.Errorf("db has the data %q, want %q", got, born)
	}
}
