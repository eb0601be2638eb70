//go:build lab && torture

package scenario

import (
	"fmt"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// awayScript starts two services on m1. Each writes its first container's name into an empty volume.
const awayScript = `for name in free bound; do
	docker service create -q --no-resolve-image --dns 127.0.0.1 --restart-delay 1s --stop-signal KILL --constraint node.hostname==m1 --name $name \
		--mount src=$name,dst=/data localhost/box:1 sh -c '[ -e /data/born ] || echo $HOSTNAME >/data/born; exec sleep 86400' || exit
done`

// TestRecoveryOfServicesThatWereAway loses all hosts while two services run without their data. One can follow its
// home's copy, and a constraint keeps the other from that.
func TestRecoveryOfServicesThatWereAway(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "away", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", awayScript)
	read := func(name string) string {
		return fmt.Sprintf("docker exec $(docker ps -qf name=%s) cat /data/born", name)
	}
	born := map[string]string{"free": s.on("m1", read("free")), "bound": s.on("m1", read("bound"))}
	hasItsData := func(name string) { s.succeeds("m1", fmt.Sprintf(`[ "$(%s)" = %s ]`, read(name), born[name])) }
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)

	s.on("m1", `for name in free bound; do docker service update -q --constraint-rm node.hostname==m1 --constraint-add node.hostname==w1 $name; done
		docker service update -q --constraint-rm node.hostname==w1 free`)
	s.refuses([]string{"RQ188"}, "backup", "run", "state")
	s.emptiesHosts()
	s.prints(s.applies(1), "bound", "without")
	hasItsData("free")

	const wayBack = "docker service update --constraint-rm node.hostname==w1 --constraint-add node.hostname==m1 bound"
	s.refuses([]string{"runs on w1 without volume.bound, which is on m1", wayBack}, "apply", "-auto-approve")
	s.on("m1", wayBack)
	s.does("apply", "-auto-approve")
	s.on("w1", "test -s /var/lib/docker/volumes/bound/_data/born")
	hasItsData("bound")
}
