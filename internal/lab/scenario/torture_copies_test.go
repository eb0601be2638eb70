//go:build lab && torture

package scenario

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// createsMarkingService is a shell function. Its service writes its node's name into an empty volume.
const createsMarkingService = `create() {
	docker service create -q --no-resolve-image --dns 127.0.0.1 --restart-delay 1s --stop-signal KILL -e 'NODE={{.Node.Hostname}}' "$@" \
		localhost/box:1 sh -c '[ -e /data/born ] || echo $NODE >/data/born; exec sleep 86400'
}
`

// statusProblem matches a problem of status with its indented lines.
var statusProblem = regexp.MustCompile(`(?m)^Problem: .*(?:\n+ .*)*`)

// printedDocker matches a docker command on a line of its own.
var printedDocker = regexp.MustCompile(`(?m)^\s+(docker .*)$`)

// newMarkedSwarm returns a swarm with the services of a script, and their first backup.
func newMarkedSwarm(t *testing.T, name string, workers int, script string) *shop {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: name, Suite: "sid", Managers: 1, Workers: workers}), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", createsMarkingService+script)
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"),
		"-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)
	return s
}

// runsWithMark waits until a task runs on a node with the data that were first written on origin.
func (s *shop) runsWithMark(node, task, origin string) {
	s.t.Helper()
	s.succeeds(node, fmt.Sprintf("docker exec $(docker ps -qf name=%s) grep -x %s /data/born", task, origin))
}

// TestReplicasGoBackAsPrinted drains one home of two start-first services, and types the remedies. The replicas on the
// other home have to keep running.
func TestReplicasGoBackAsPrinted(t *testing.T) {
	s := newMarkedSwarm(t, "replicas", 2, `set -e
		docker node update --availability pause m1
		create --name same --replicas 2 --update-order start-first --mount src=same,dst=/data
		create --name slots --replicas 2 --update-order start-first --mount 'src=part-{{.Task.Slot}},dst=/data'
		docker node update --availability active m1`)
	const containers = "docker ps -q -f name=same -f name=slots | sort"
	serving := s.on("w2", containers)
	s.on("m1", "docker node update --availability drain w1")
	s.runsWithMark("m1", "same", "m1")
	s.runsWithMark("m1", "slots", "m1")
	s.on("m1", "docker node update --availability active w1")
	s.refuses([]string{"RQ188"}, "apply", "-auto-approve")

	problems := strings.Join(statusProblem.FindAllString(s.run("status").stdout, -1), "\n")
	for _, match := range printedDocker.FindAllStringSubmatch(problems, -1) {
		s.on("m1", match[1])
		if strings.HasPrefix(match[1], "docker stop") {
			s.runsWithMark("w1", "slots", "w1")
		}
	}
	s.runsWithMark("w1", "same", "w1")
	approval := regexp.MustCompile(`-approve=RQ188:volume.part-\d`).FindString(s.run("status").stdout)
	s.does("apply", "-auto-approve", approval)
	s.does("status")
	if now := s.on("w2", containers); now != serving {
		t.Errorf("the containers on w2 were %q, and are %q", serving, now)
	}
	s.on("m1", "cat /var/lib/docker/volumes/same/_data/born /var/lib/docker/volumes/part-?/_data/born")
}
