//go:build lab

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

var (
	workerService = panelLayout{asServices, "/srv/%s", "", "proxy", "public", "", ""}
	workerProject = panelLayout{asProject, "/srv/%s", ".", "proxy", "public", "", ""}
)

// placeScripts defines functions for shapes that the lab's clients can't write. They want name.
const placeScripts = `box=` + lab.BoxImage + `
container() { docker run -d --restart always --stop-signal KILL --name $name --label part=$name/$name "$@" $box sleep 9999999; }
on_subpath() {
	docker run --rm -v common:/common $box mkdir /common/$name
	body='{"Image": "'$box'", "StopSignal": "KILL", "Cmd": ["sleep", "9999999"], "Labels": {"part": "'$name/$name'"}, "HostConfig": {"RestartPolicy": {"Name": "always"},
		"Mounts": [{"Type": "volume", "Source": "common", "Target": "/files/data", "VolumeOptions": {"Subpath": "'$name'"}}]}}'
	{ printf 'POST /containers/create?name=%s HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s' $name ${#body} "$body"
	timeout 60 sh -c "until docker inspect $name >/dev/null 2>&1; do sleep 0.2; done"; } | docker system dial-stdio
	docker start $name
}
`

// workerApplications returns applications on a worker, whose data lie in unusual places.
func workerApplications() (subjects, bystanders []*drawnApplication) {
	subjects = []*drawnApplication{
		{panelLayout: workerService, name: "cedar", shapes: []string{"database-and-other-data"}},
		{panelLayout: workerProject, name: "ginkgo", shapes: []string{"bind-in-panel-dir", "writable-mount"}},
		{name: "larch", script: "on_subpath"},
		{name: "oak", script: "mkdir -p /srv/ginkgo/files/uploads/oak; docker volume create -o type=none -o o=bind -o device=/srv/ginkgo/files/uploads/oak oak; container -v oak:/files/data"},
		{name: "spruce", script: "mkdir -p /srv/spruce; touch /srv/spruce/main.db; " +
			"docker run -d --restart always --stop-signal KILL --name spruce --label part=spruce/spruce -v /srv/spruce/main.db:/data/app/main.db localhost/sqlite:1 " +
			`sh -ec 'sed /sleep/d /start | sh -e; [ -p /in ] || mkfifo /in; exec sqlite3 -cmd "select count(*) from a" /data/app/main.db <>/in'`},
		{panelLayout: panelLayout{form: asServices}, name: "pine", script: "docker service create -qd --no-resolve-image --stop-signal KILL --constraint node.role==worker " +
			"--name pine --container-label part=pine/pine --replicas 2 --mount 'src=pine-{{.Task.Slot}},dst=/files/data' $box sleep 9999999"},
	}
	bystanders = []*drawnApplication{{name: "maple", script: "on_subpath"}, {name: "willow", script: "container -v willow:/files/data"}}
	for _, a := range slices.Concat(subjects, bystanders) {
		a.isOnWorker = true
		a.addShapes()
	}
	return subjects, bystanders
}

// weeklyWillow is a second backup block, which alone holds a volume.
const weeklyWillow = `
backup "weekly" {
  repository  = "backups"
  max_age     = "168h"
  incremental = true
  swarm { consistency = "live" }
  applications { include = ["application.willow"] }
}
`

// otherEngine gives a host another data root, other address pools, and the default image store in place of the lab's.
const otherEngine = `set -e; mkdir -p /etc/docker
echo '{"data-root": "/var/lib/elsewhere", "default-address-pools": [{"base": "172.30.0.0/16", "size": 24}]}' >/etc/docker/daemon.json
systemctl restart docker`

func (s *roundTrip) recoversOnOtherEngines(backedUp facts) {
	get := []string{"backup", "get", "-config", "-out", "recovered", "-url", "file://" + s.repository(), "-identity", s.identity()}
	s.members = nil
	for _, lost := range []struct {
		host *string
		role string
	}{{&s.manager, "manager"}, {&s.worker, "worker"}} {
		must(s.t, s.lab.Break(s.ctx, *lost.host, lab.Destroy, lab.BreakOptions{}))
		n, err := s.lab.AddNode(s.ctx, lost.role)
		must(s.t, err)
		s.on(n.Name, otherEngine)
		get = append(get, "-host", fmt.Sprintf("%s=ssh://root@%s", *lost.host, n.Address))
		*lost.host, s.members = n.Name, append(s.members, n.Name)
	}
	must(s.t, os.RemoveAll(s.journal))
	must(s.t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.does(get...)
	s.adopts("recovered/lab.rq.hcl")
	s.finishes(s.applies(0))
	const imageIDs = ` image$|compose\.image$` // each image store has IDs of its own
	s.awaits(20*time.Second, s.observes, func(seen facts) []string { return backedUp.with(imageIDs, seen).differences(seen) })
}
