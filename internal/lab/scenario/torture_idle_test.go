//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// overlookedData makes the volumes of a job and of a removed service, a cache, and two tasks with anonymous volumes.
const overlookedData = `set -e; box=` + lab.BoxImage + `
job() { docker run --rm --network none -v $1:/d $box sh -c "$2"; }
service() { docker service create -q --no-resolve-image --stop-signal KILL --dns 127.0.0.1 --name "$@"; }
job invoices 'for i in $(seq 100); do echo invoice $i >/d/$i; done'
job spool 'for i in $(seq 100); do echo letter >/d/$i; done'
job scratch 'echo scratch >/d/file'
job blank true
mkdir -p /srv/bound /srv/lower /srv/upper /srv/work
docker volume create -o type=none -o o=bind -o device=/srv/bound bound
job bound 'echo bound >/d/file'
docker volume create -o type=overlay -o device=overlay -o o=lowerdir=/srv/lower,upperdir=/srv/upper,workdir=/srv/work layered
service wiki --mount src=wiki_pages,dst=/d $box sh -c 'echo page >/d/file; exec sleep 9999999'
service chat --mount src=chat_logs,dst=/d $box sh -c 'echo hello >>/d/file; exec sleep 9999999'
service web --replicas 2 --mount dst=/uploads --mount dst=/blank $box sleep 9999999`

// TestOverlookedData follows the data that no running service names, or that only a name marks as worthless.
func TestOverlookedData(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "idle", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", overlookedData)
	s.prints(s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"),
		"-repository", "file://"+s.repository(), "-identity", s.identity()),
		"behind without asking: volume.chat_logs.", "volume.invoices")
	s.adopts("written/cluster.rq.hcl")
	s.prints(s.does("plan"), "Nothing mounts volume.", "volume.invoices (1.1 KiB)")
	s.applies(0)
	s.does("status")

	t.Log("Files in the anonymous volumes of two tasks put their service at risk, until a named volume has them.")
	s.on("m1", `docker exec $(docker ps -qf name=^web.1) sh -c 'echo photo >/uploads/photo'`)
	atRisk := s.run("status")
	if s.prints(atRisk, "web is at risk: no backup holds the files in volume.web:/uploads,", "volume.layered"); atRisk.status != 2 {
		t.Errorf("status exits %d", atRisk.status)
	}
	if named := s.accountsForAllData(map[string]string{"m1": "m1"}); !slices.Equal(named, []string{"volume.web:/uploads"}) {
		t.Errorf("no backup holds %q", named)
	}
	s.on("m1", `set -e; docker run --rm --network none --volumes-from $(docker ps -qf name=^web.1) -v uploads-1:/d `+lab.BoxImage+` cp /uploads/photo /d
docker service update -q --no-resolve-image --mount-add 'src=uploads-{{.Task.Slot}},dst=/uploads' web`)

	t.Log("An emptied volume, a removed volume and a removed service raise no alarm.")
	s.on("m1", "rm /var/lib/docker/volumes/spool/_data/* && docker volume rm scratch && docker service rm wiki")
	s.succeeds("m1", `[ -z "$(docker ps -aqf name=^wiki)" ]`)
	s.does("status")
	s.applies(0, "-backup")
	s.does("status")
	if named := s.accountsForAllData(map[string]string{"m1": "m1"}); len(named) > 0 {
		t.Errorf("no backup holds %q", named)
	}

	t.Log("Idle volumes come back by name, and in a recovery.")
	hasData := func() {
		t.Helper()
		got := s.on(s.manager, "cd /var/lib/docker/volumes; cat invoices/_data/100 wiki_pages/_data/file /srv/bound/file uploads-1/_data/photo")
		if want := "invoice 100 page bound photo"; strings.Join(strings.Fields(got), " ") != want {
			t.Errorf("the volumes have %q, want %q", got, want)
		}
	}
	s.on("m1", "docker volume rm invoices")
	s.applies(0, "-restore=latest", "-only=volume.invoices")
	hasData()
	must(t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	n, err := s.lab.AddNode(s.ctx, "manager")
	must(t, err)
	s.manager, s.members = n.Name, []string{n.Name}
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.does("backup", "get", "-config", "-out", "recovered", "-url", "file://"+s.repository(), "-identity", s.identity(),
		"-host", "m1=ssh://root@"+n.Address)
	s.adopts("recovered/lab.rq.hcl")
	s.applies(0)
	hasData()

	t.Log("Without the line of init, a name gives nothing up.")
	s.edit(`["volume.chat_logs"]`, "[]")
	s.applies(0, "-backup")
	s.edit(`"active"`, `"drain"`)
	s.prints(s.run("plan"), "it needs volume.chat_logs")
	s.edit(`"drain"`, `"active"`)
	s.on(s.manager, "docker service scale -d chat=0")
	s.succeeds(s.manager, "docker container prune -f && docker volume rm chat_logs")
	s.prints(s.refuses(nil, "apply", "-auto-approve", "-backup"), "RQ452", "volume.chat_logs")
}
