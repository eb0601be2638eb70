//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

// troubledApplications are a container with a network and an anonymous volume, and a service that crashes two seconds
// after each start on the files that it has now.
const troubledApplications = `set -e
docker service ls -q | xargs -r docker service rm
docker network create blog
docker run -d --name blog --stop-signal KILL --network blog -e WORD=kept -v blog:/files -v /own localhost/box:1 sleep 9999999
docker exec blog sh -c 'echo page >/files/page; echo own >/own/file'
docker service create -q --no-resolve-image --stop-signal KILL --name wiki --mount src=wiki,dst=/files localhost/box:1 \
	sh -c '[ -e /files/bad ] || exec sleep 9999999; sleep 2; exit 3'
echo bad >/var/lib/docker/volumes/wiki/_data/bad`

// TestRestoreTroubles restores a container that is pruned meanwhile, and a service that crashes on its files.
func TestRestoreTroubles(t *testing.T) {
	s := moving{rolledBack{databases{&shop{swarm: newSwarm(t, lab.Options{Name: "prune", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}}}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", troubledApplications)
	s.initialisesForMove()
	s.does("apply", "-auto-approve")
	restore := func(only string) []string {
		return []string{"apply", "-auto-approve", "-approve=" + diag.DataReplaced, "-restore=latest", "-only=" + only}
	}
	for _, next := range [][]string{{"abandon", "-auto-approve"}, {"apply", "-auto-approve", "-approve=" + diag.DataReplaced}} {
		s.killedAt("restore-volume", restore("volume.blog")...)
		s.on("m1", "docker container prune -f && docker network prune -f")
		s.prints(s.does(next...), "has been recreated")
		if has := s.on("m1", `docker exec blog sh -c 'echo $WORD $(cat /files/page /own/file)'; ls /var/lib/requeen/stopped`); has != "kept page own" {
			t.Fatalf("after %s the container has: %s", next[0], has)
		}
	}
	s.refuses([]string{diag.ServicesDown, "wiki does not run", "non-zero exit (3)"}, restore("volume.wiki")...)
}
