//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

// movedApplications are a stack with a database, and a container outside the swarm. data_web refuses to start on a
// host that has /etc/broken, and its volume is anonymous.
const movedApplications = `set -e
docker service rm data_mariadb data_redis data_queue data_sqlite
docker service create -q --no-resolve-image --stop-signal KILL --name data_web --label com.docker.stack.namespace=data --container-label com.docker.stack.namespace=data \
	--constraint node.hostname==m1 --mount dst=/files --mount type=bind,src=/etc,dst=/host,readonly localhost/box:1 sh -c '[ ! -e /host/broken ] && exec sleep 9999999'
docker service create -q --no-resolve-image --stop-signal KILL --name agent --mode global localhost/box:1 sleep 9999999
docker run -d --name notes-1 --restart always --stop-signal KILL -l com.docker.compose.project=notes -v notes_files:/files localhost/box:1 sleep 9999999`

type moving struct{ rolledBack }

func newMove(t *testing.T, name string, workers int) moving {
	s := moving{rolledBack{databases{&shop{swarm: newSwarm(t, lab.Options{Name: name, Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}}}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	_, err := s.lab.DeployDatabases(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	s.on("m1", movedApplications)
	s.succeeds("m1", s.in("postgres", "/sql 'create table written (n int)'"))
	for range workers {
		_, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "worker", Join: true})
		must(t, err)
	}
	return s
}

// TestMoveOfASwarm moves a server under load, after cut-overs that are killed, fail and are given up.
func TestMoveOfASwarm(t *testing.T) {
	s := newMove(t, "move", 0)
	s.initialisesForMove()
	s.refuses([]string{"RQ290", "nothing to move"}, cutOver...)
	next := s.declaresSuccessor()
	client := s.writesNumbers("m1", next)
	s.prints(s.does("apply", "-auto-approve"), "has copies of 3 sources")
	if has := s.on(next, "docker ps -aq; docker volume ls -q; docker info --format '{{.Swarm.LocalNodeState}}'"); has != "inactive" {
		t.Fatalf("after the copy ahead %s has: %s", next, has)
	}

	s.killedAt("prepare", cutOver...)
	s.refuses([]string{"RQ291"}, "backup", "run", "state")
	s.prints(s.run("status"), "RQ291")
	s.does("abandon", "-auto-approve")
	client.servedBy("m1")

	s.on(next, "touch /etc/broken")
	s.refuses([]string{"RQ460", "data_web does not run"}, cutOver...)
	client.servedBy("m1")
	s.on(next, "rm /etc/broken")

	s.killedAt("resume", cutOver...)
	s.prints(s.does(cutOver...), "DNS", "Remove the block of m1")
	client.servedBy(next)
	must(t, s.lab.Kill(s.ctx, "m1"))
	s.showsProtected()
	must(t, s.lab.StartNode(s.ctx, "m1"))
	s.succeeds("m1", "docker node ls")
	client.servedBy(next)

	s.prints(s.does("abandon", "-move", "-auto-approve"), "is not copied back")
	client.forgets(next)
	client.servedBy("m1")
	if policy := s.on("m1", "docker inspect --format '{{.HostConfig.RestartPolicy.Name}}' notes-1"); policy != "always" {
		t.Errorf("notes-1 has the restart policy %q", policy)
	}
	s.does("backup", "run", "state")
}

// TestMoveWithinASwarm replaces the manager of a living swarm under load.
func TestMoveWithinASwarm(t *testing.T) {
	s := newMove(t, "within", 1)
	s.initialisesForMove()
	next := s.declaresSuccessor()
	client := s.writesNumbers("m1", next)
	s.prints(s.does("apply", "-auto-approve"), "has copies of 3 sources")

	s.killedAt("await-services", cutOver...)
	client.servedBy(next)
	s.on("m1", pruneAll) // the return needs these volumes
	s.does("abandon", "-auto-approve")
	client.forgets(next)
	client.servedBy("m1")
	s.hasNodes("m1", "m1 w1")
	s.hasNoHolders("m1", "w1")
	const listVolumes = "docker volume ls -q --filter name=notes"
	if before := s.on(next, listVolumes); before == "" || s.on(next, "{ "+pruneAll+"; } >/dev/null; "+listVolumes) != before {
		t.Errorf("a prune after the return has deleted the volumes %q on %s", before, next)
	}

	s.prints(s.does(cutOver...), "node.hostname=="+next)
	client.servedBy(next)
	s.hasNodes(next, next+" w1")
	s.hasNoHolders("m1", "w1", next)
	s.showsProtected()
}

func (s moving) hasNodes(manager, want string) {
	s.t.Helper()
	if has := s.on(manager, "docker node ls --format '{{.Hostname}}' | sort | xargs"); has != want {
		s.t.Fatalf("the swarm has the nodes %s, want %s", has, want)
	}
}

func (s moving) removesBlockOf(node string) {
	file := filepath.Join(s.dir, "lab.rq.hcl")
	text, err := os.ReadFile(file)
	must(s.t, err)
	s.configure(regexp.MustCompile(`(?s)node "`+node+`" \{.*?\n\}\n`).ReplaceAllString(string(text), ""))
}

// TestStopsKeepWrites stops Redis for a cut-over in which it can't save, for a backup, and for a restore of other data.
func TestStopsKeepWrites(t *testing.T) {
	s := newCountingServer(t, "stops")
	next := s.declaresSuccessor()
	const snapshot = "/var/lib/docker/volumes/redis/_data/dump.rdb"
	s.on("m1", askMovedRedis+"config set stop-writes-on-bgsave-error no && mkdir "+snapshot)
	s.refuses([]string{"RQ460", "Redis of redis could not save"}, cutOver...)
	s.hasAllCounts("m1", 1)
	s.on("m1", "rmdir "+snapshot)
	moving{rolledBack{databases{s}}}.removesBlockOf(next)

	s.edit("\n  applications {", "\n  volume \"redis\" {\n node = \"m1\"\n quiesce = [\"redis\", \"counter\"]\n}\n  applications {")
	s.does("backup", "run", "state")
	s.hasAllCounts("m1", 2)

	s.on("m1", `docker run -d --name plain --restart always -v plain:/data -v settings:/settings --stop-timeout 3600 localhost/redis:1 \
		sh -c 'echo one >/settings/file; redis-server --dir /data; echo ended'`)
	s.succeeds("m1", "docker exec plain redis-cli -e ping")
	s.does("backup", "run", "state")
	s.on("m1", "docker exec plain redis-cli -e set newer kept")
	s.does("apply", "-restore=latest", "-only=volume.settings,volume.redis", "-auto-approve", "-approve="+diag.DataReplaced)
	s.succeeds("m1", "docker exec plain redis-cli get newer | grep kept")
}
