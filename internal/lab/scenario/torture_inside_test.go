//go:build lab && torture

package scenario

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
)

// slotsScript starts three replicas on m1 and one on w1, which is not how the swarm spreads four. Each writes its slot into its volume, unless an earlier task has.
const slotsScript = `docker node update --availability pause w1 && docker service create --quiet --no-resolve-image --restart-delay 1s --stop-grace-period 1s --name shard --replicas 3 --env SLOT={{.Task.Slot}} \
	--mount 'type=volume,source=shard-{{.Task.Slot}},target=/data' localhost/box:1 sh -c '[ -e /data/born ] || echo $SLOT $HOSTNAME >/data/born; exec sleep 100000' &&
	docker node update --availability active w1 && docker service scale shard=4`

// TestEachTaskMeetsItsVolume rolls a service with a volume for each slot back.
func TestEachTaskMeetsItsVolume(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "slots", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", slotsScript)
	seen := func() string {
		const read = `for id in $(docker ps -qf name=shard); do docker exec $id cat /data/born; done; true`
		return strings.Join(lists.SortedUnique(strings.Split(s.on("m1", read)+"\n"+s.on("w1", read), "\n")), ", ")
	}
	born := seen()
	if strings.Count(born, ",") != 3 {
		t.Fatalf("the four tasks have %q", born)
	}
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)

	s.applies(0, "-restore=latest", "-only=application.shard")
	s.eventually(time.Minute, "each task to have its volume", func() (bool, error) { return seen() == born, nil })
}
