//go:build lab && torture

package scenario

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// composeHostScript turns a manager into a host with live-restore, a Compose project and no swarm.
const composeHostScript = `set -e
docker swarm leave --force
mkdir -p /etc/docker /srv/notes
echo '{"live-restore": true}' >/etc/docker/daemon.json
systemctl restart docker
cd /srv/notes
cat >compose.yml <<END
services:
  app:
    image: ` + lab.BoxImage + `
    command: sleep 9999999
    restart: unless-stopped
    stop_signal: KILL
    volumes: ["data:/data"]
volumes:
  data:
END
docker-compose up -d
docker exec notes-app-1 sh -c 'echo milk >/data/list'`

const removeDockerScript = `set -e
systemctl stop docker.socket docker
tar -cPf /root/docker.tar --remove-files $(which docker dockerd) /etc/init.d/docker $(systemctl show -p FragmentPath --value docker.service docker.socket)
systemctl daemon-reload`

// TestComposeHost backs up a host that had no swarm, beside a second server in the same repository. The recovery
// meets a host without Docker, and then runs on that host itself.
func TestComposeHost(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "door", Suite: "sid", Managers: 1}), manager: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	compose, err := lab.ComposeProgram(s.ctx)
	must(t, err)
	s.installFile("m1", compose, "/usr/local/bin/docker-compose")
	s.on("m1", composeHostScript)
	nas, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "worker", Suite: "sid"})
	must(t, err)
	s.on(nas.Name, nasScript+"\ndocker swarm init --advertise-addr "+nas.Address)
	url := "sftp://nas@" + nas.Address + "/backups/swarm"
	initOf := func(node, out string, flags ...string) []string {
		return append([]string{"init", "-from", "ssh://root@" + s.address(node), "-out", out, "-repository", url, "-identity", s.identity()}, flags...)
	}

	s.refuses([]string{"docker swarm init", "live-restore", "2377"}, initOf("m1", "notes")...)
	const started = "docker inspect -f '{{.State.StartedAt}} {{.State.Running}}' notes-app-1"
	before := s.on("m1", started)
	s.on("m1", `echo '{"live-restore": false}' >/etc/docker/daemon.json && systemctl reload docker`)
	s.succeeds("m1", "docker swarm init")
	if after := s.on("m1", started); after != before {
		t.Errorf("the container was started at %s, and now at %s", before, after)
	}
	s.prints(s.does(initOf("m1", "notes", "-schedule", "03:10")...), "new name m1-")
	s.prints(s.does(initOf(nas.Name, "second")...), "keep block retains")
	s.does("-chdir=notes", "apply", "-auto-approve")
	if night := s.does("-chdir=second", "backup", "run", "state").both(); strings.Contains(night, "partial") {
		t.Errorf("a whole backup is called partial:\n%s", night)
	}
	s.prints(s.does(initOf(nas.Name, "again")...), "no keep block")

	must(t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	server, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "manager", Suite: "sid"})
	must(t, err)
	s.on(server.Name, removeDockerScript)
	s.refuses([]string{"Install Docker"}, initOf(server.Name, "bare")...)
	s.does("backup", "get", "-config", "-out", "prod", "-url", url, "-identity", s.identity(), "-host", "m1=ssh://root@"+server.Address)
	bare := s.run("-chdir=prod", "plan")
	s.prints(bare, "Install Docker")
	if bare.status != 1 || strings.Contains(bare.both(), "assume_dead") {
		t.Errorf("the plan for a host without Docker has steps or other advice: exit %d", bare.status)
	}
	s.on(server.Name, "tar -xPf /root/docker.tar && systemctl daemon-reload && systemctl start docker")
	local := "-host m1=local," + server.Address
	if hasText(s.does("-chdir=prod", "plan").stdout, "downloaded to this machine") {
		t.Error("a small recovery gives advice on traffic")
	}

	restic, err := exec.LookPath("restic")
	must(t, err)
	s.installFile(server.Name, restic, "/usr/local/bin/restic")
	s.installFile(server.Name, program, "/usr/local/bin/requeen")
	s.installFile(server.Name, s.identity(), "/root/identity.txt")
	key := s.on(server.Name, "cd /root/.ssh && ssh-keygen -q -t ed25519 -N '' -f id_ed25519 && ssh-keyscan "+nas.Address+" >>known_hosts 2>/dev/null && cat id_ed25519.pub")
	s.on(nas.Name, "echo '"+key+"' >>"+nasKeys)
	out := s.on(server.Name, "cd /root && requeen backup get -config -out prod -url "+url+" -identity identity.txt "+local+
		" && requeen -chdir=prod apply -auto-approve -approve=RQ121,RQ125 2>&1")
	t.Log(out)
	if hasText(out, "downloaded to this machine") {
		t.Error("a recovery on the new host advises running it there")
	}
	if have := s.on(server.Name, "docker exec notes-app-1 cat /data/list && ls /srv/notes"); have != "milk\ncompose.yml" {
		t.Errorf("the project has %q", have)
	}
	s.on(server.Name, "rm /root/identity.txt && "+startNight)
	s.does("-chdir=prod", "apply", "-auto-approve")
	s.does("-chdir=prod", "status")
}

// installFile copies a file of this machine to a node.
func (s *shop) installFile(node, from, to string) {
	s.t.Helper()
	content, err := os.ReadFile(from)
	must(s.t, err)
	must(s.t, os.WriteFile(s.lab.Disk(node, "installed"), content, 0o700))
	s.on(node, "install -D -m 700 /var/lib/docker/installed "+to)
}
