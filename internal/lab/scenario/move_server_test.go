//go:build lab

package scenario

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

var cutOver = []string{"apply", "-cut-over", "-auto-approve"}

// countingApplications are Redis below a shell, which passes no signal on, and two clients that note each answer.
// counter has an anonymous volume, and writes once more as it stops. Nothing stops outsider, which is in no backup.
// The subshell keeps the trap from running between an answer and its note.
const countingApplications = `set -e
create() { docker service create -qd --no-resolve-image --network host --constraint "node.id==$(docker node ls -q)" "$@"; }
create --name redis --mount src=redis,dst=/data --stop-grace-period 1h localhost/redis:1 \
	sh -c 'redis-server --dir /data --bind 127.0.0.1 --save 9999 9999 --requirepass sesame; echo ended'
count='while :; do (n=$(redis-cli -e incr $0) && echo "$n" >>$1); sleep 0.1; done'
create --name counter -e REDISCLI_AUTH=sesame --mount dst=/notes localhost/redis:1 \
	sh -c "trap 'sleep 1; redis-cli incr farewells; exit' TERM; $count" inside /notes/answers
docker run -d --rm --name outsider --network host --stop-signal KILL -e REDISCLI_AUTH=sesame localhost/redis:1 sh -c "$count" outside /tmp/answers`

const (
	askMovedRedis  = "docker exec -e REDISCLI_AUTH=sesame $(docker ps -qf name=^redis) redis-cli -e "
	counterAnswers = "docker exec $(docker ps -qf name=^counter) cat /notes/answers"
)

func (s *shop) initialisesForMove() {
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit("\nrecovery {", "\nrecovery {\n service_timeout = \"30s\"")
}

// declaresSuccessor boots a host that replaces m1, and returns its name.
func (s *shop) declaresSuccessor() string {
	n, err := s.lab.AddNode(s.ctx, "manager")
	must(s.t, err)
	s.edit(`node "m1" {`, fmt.Sprintf("node %q {\n address = %q\n role = \"manager\"\n replaces = [\"m1\"]\n}\nnode \"m1\" {", n.Name, n.Address))
	return n.Name
}

// TestMoveOfAServer moves one manager, which keeps every acknowledged write, its node ID, an anonymous volume, and
// the chunks that are stored.
func TestMoveOfAServer(t *testing.T) {
	s := newCountingServer(t, "moveone")
	id, next := s.on("m1", "docker node ls -q"), s.declaresSuccessor()
	s.prints(s.run("plan", "-verbose"), "the move needs it")
	s.prints(s.does(cutOver...), "The applications run on "+next, "Before you deploy counter again, set the volume")
	s.hasAllCounts(next, 1)
	if now := s.on(next, "docker node ls -q"); now != id {
		t.Errorf("the node had the ID %s, and has %s", id, now)
	}
	backups := s.backups()
	added := func(at int) (sum int64) {
		for _, o := range backups[at].Stored {
			sum += o.Snapshot.Added
		}
		return sum
	}
	if first, last := added(len(backups)-1), added(0); len(backups) != 3 || last == 0 || last > first/10 {
		t.Errorf("of %d backups the first has stored %d bytes, and the one after the move %d", len(backups), first, last)
	}
}

func newCountingServer(t *testing.T, name string) *shop {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: name, Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	must(t, s.lab.ImportDatabaseImages(s.ctx, "m1"))
	s.on("m1", countingApplications)
	s.succeeds("m1", counterAnswers)
	s.initialisesForMove()
	return s
}

// hasAllCounts requires that Redis on a node has every write that it has acknowledged, also those by which counter has
// taken leave in some stops.
func (s *shop) hasAllCounts(node string, stops int) {
	s.t.Helper()
	s.succeeds(node, counterAnswers+" && "+askMovedRedis+"ping")
	before := s.on(node, counterAnswers)
	s.eventually(time.Minute, "another answer", func() (bool, error) { return s.on(node, counterAnswers) != before, nil })
	for key, answers := range map[string]string{"inside": s.on(node, counterAnswers), "outside": s.on("m1", "docker exec outsider cat /tmp/answers")} {
		list := strings.Fields(answers)
		for i, answer := range list {
			if answer != strconv.Itoa(i+1) {
				s.t.Fatalf("answer %d to the client %s was %s", i+1, key, answer)
			}
		}
		if count, _ := strconv.Atoi(s.on(node, askMovedRedis+"get "+key)); count < max(len(list), 1) {
			s.t.Errorf("Redis has %d of the %d writes of the client %s", count, len(list), key)
		}
	}
	if farewells := s.on(node, askMovedRedis+"get farewells"); farewells != strconv.Itoa(stops) {
		s.t.Errorf("in %d stops Redis got %q last writes of its client", stops, farewells)
	}
}
