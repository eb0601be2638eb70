//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestAHostWithOtherSettings moves and recovers a swarm with userns-remap and a listen address onto a host that has
// neither, and whose ports are taken. It types what the refusals print.
func TestAHostWithOtherSettings(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "hosts", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}
	const (
		remap    = `mkdir -p /etc/docker; echo '{"userns-remap": "default", "default-address-pools": [{"base": "172.30.0.0/16", "size": 24}]}' >/etc/docker/daemon.json; `
		readNote = "docker exec $(docker ps -qf name=^web) cat /files/note"
	)
	old := s.address("m1")
	s.on("m1", "set -e; docker swarm leave --force; "+remap+"echo dockremap:300000:70000 | tee /etc/subuid >/etc/subgid; systemctl restart docker; "+
		"docker swarm init --advertise-addr "+old+" --listen-addr "+old)
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", `set -e
docker run --rm -v files:/files localhost/box:1 sh -c 'echo kept >/files/note; chown -R 1000 /files; chmod 700 /files'
docker service create -qd --no-resolve-image --stop-signal KILL --name web --user 1000 -p mode=host,published=8080,target=80 --mount src=files,dst=/files localhost/box:1 sleep 9999999
docker run -d --name proxy --restart always --stop-signal KILL -p 8081:80 localhost/box:1 sleep 9999999`)
	s.succeeds("m1", readNote)
	s.initialisesForMove()
	s.does("apply", "-auto-approve")

	next := s.declaresSuccessor()
	s.on(next, "docker volume create files; for port in 8080 8081; do systemd-run -u listener$port systemd-socket-activate -l $port cat; done")
	s.succeeds(next, "ss -lnt | grep -q :8080 && ss -lnt | grep -q :8081")
	differences := []string{"RQ299", "userns-remap", "dockremap:300000:70000", "proxy publishes port 8081/tcp", "172.30.0.0/16"}
	refused := s.refuses(nil, cutOver...)
	s.prints(refused, append(differences, "web publishes port 8080/tcp", "cluster.listen_addr names "+old, "already has a volume files")...)
	s.on("m1", readNote)

	must(t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	s.manager, s.members = next, []string{next}
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.prints(s.does("backup", "get", "-config", "-out", "recovered", "-url", "file://"+s.repository(), "-identity", s.identity(), "-host", "m1=ssh://root@"+s.address(next)),
		s.address(next)+":2377")
	s.adopts("recovered/lab.rq.hcl")
	refused = s.run("plan")
	s.prints(refused, differences...)
	printed := regexp.MustCompile(`sed -i .*? systemctl restart docker`).FindString(strings.Join(strings.Fields(refused.both()), " "))
	s.on(next, "systemctl stop listener8081; "+remap+printed)
	s.refuses([]string{"RQ299", "web publishes port 8080/tcp"}, "plan") // only the opened backup has the services
	s.on(next, "systemctl stop listener8080")
	s.applies(0)
	if note := s.on(next, readNote); note != "kept" {
		t.Errorf("web reads %q", note)
	}
}
