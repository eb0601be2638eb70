//go:build lab && torture

package scenario

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// neighboursScript starts services and containers on subpaths of one volume, a stack, an application whose volume a
// one-shot container fills, and one on a volume with o=bind.
const neighboursScript = `set -e
box=` + lab.BoxImage + `
docker run --rm -v common:/v $box sh -c 'cd /v && for d in db wiki notes; do mkdir $d && echo old >$d/file; done'
create() { # by the API, since the lab's client knows no subpaths
	{ printf 'POST /%s HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s' "$2" ${#3} "$3"
	timeout 60 sh -c "until docker inspect $1 >/dev/null 2>&1; do sleep 0.2; done"; } | docker system dial-stdio
}
mounts() { echo '"Mounts": [{"Type": "volume", "Source": "common", "Target": "/data", "VolumeOptions": {"Subpath": "'$1'"}}]'; }
sleeper='"Image": "'$box'", "StopSignal": "KILL"'
for s in db wiki; do
	create $s services/create '{"Name": "'$s'", "TaskTemplate": {"ContainerSpec": {'"$sleeper, $(mounts $s)"', "Args": ["sleep", "9999999"]}}}'
done
create notes 'containers/create?name=notes' "{$sleeper"', "Cmd": ["sleep", "9999999"], "HostConfig": {'"$(mounts notes)}}"
docker start notes
for s in a b; do docker service create -d --name pair_$s --label com.docker.stack.namespace=pair --stop-signal KILL $box sleep 9999999; done
docker run --name fill -v photos:/p $box sh -c 'echo cat >/p/1'
mkdir -p /srv/bound && echo kept >/srv/bound/file
docker volume create -o type=none -o o=bind -o device=/srv/bound bound
docker run -d --name gallery --stop-signal KILL -v photos:/p -v bound:/b $box sleep 9999999`

const twoRepositories = `
recovery { allow = ["restore"] }
repository "near" {
  url       = "file://%s"
  plaintext = true
}
repository "far" {
  url       = "file://%s"
  plaintext = true
}
backup "state" {
  copies      = ["near", "far"]
  max_age     = "24h"
  incremental = true
  swarm { consistency = "live" }
  applications { exclude = ["volume.photos"] }
}
`

const weeklyBlock = `
backup "weekly" {
  repository  = "far"
  max_age     = "168h"
  incremental = true
  swarm { consistency = "live" }
  applications { include = ["application.gallery"] }
}
`

// TestNeighbours has applications share a volume, blocks share the data, and repositories share the backups.
func TestNeighbours(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "repos", Suite: "sid", Managers: 1}), manager: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", "docker service ls -q | xargs -r docker service rm\n"+neighboursScript)
	s.succeeds("m1", `test "$(docker service ls | grep -c 1/1)" = 4`)
	near, far := t.TempDir(), t.TempDir()
	must(t, syscall.Mount("tmpfs", near, "tmpfs", 0, "size=330m"))
	t.Cleanup(func() { must(t, syscall.Unmount(near, syscall.MNT_DETACH)) })
	hosts := func(address string) string {
		return fmt.Sprintf("cluster \"lab\" {}\nnode \"m1\" {\n  role = \"manager\"\n  address = %q\n  connection { ssh = \"root@%[1]s\" }\n}\n", address) + fmt.Sprintf(twoRepositories, near, far)
	}
	s.configure(hosts(s.address("m1")) + weeklyBlock)
	try := func(status int, args string, words ...string) string {
		t.Helper()
		r := s.run(strings.Fields(args)...)
		for _, word := range words {
			if !strings.Contains(strings.Join(strings.Fields(r.both()), " "), word) {
				t.Errorf("requeen %s does not say %q", args, word)
			}
		}
		if r.status != status {
			t.Errorf("requeen %s exits %d, want %d", args, r.status, status)
		}
		return oneLine(r.both())
	}
	const approved = " -auto-approve -approve=RQ121,RQ125,RQ135,RQ137"
	first := regexp.MustCompile(`Stored backup (\S+) in repository "near"`).FindStringSubmatch(try(0, "apply"+approved))[1]
	s.configure(hosts(s.address("m1")))

	const read = `for c in db.1 wiki.1 notes; do docker exec $(docker ps -qf name=$c) cat /data/file; done | xargs`
	const wiki = "docker ps -qf name=wiki.1"
	s.on("m1", "for d in db wiki notes; do echo new >/var/lib/docker/volumes/common/_data/$d/file; done")
	task := s.on("m1", wiki)
	for _, step := range [][2]string{{"db", "old new new"}, {"notes", "old new old"}} {
		try(0, "apply -restore=latest -only=application."+step[0]+approved)
		if have := s.on("m1", read); have != step[1] || s.on("m1", wiki) != task {
			t.Errorf("after the rollback of %s the files are %q, want %q, and the wiki's task as it was", step[0], have, step[1])
		}
	}

	s.on("m1", "docker service rm db && echo new >/var/lib/docker/volumes/common/_data/db/file")
	try(0, "apply -restore="+first+" -only=application.db"+approved+",RQ561") // no undo has a removed application
	if have := s.on("m1", read); have != "old new old" || s.on("m1", wiki) != task {
		t.Errorf("after db is back the files are %q", have)
	}

	s.on("m1", "docker service rm pair_b")
	try(0, "apply -backup"+approved)
	try(1, "apply -restore=latest -only=stack.pair"+approved, "-only=service.pair_b")

	s.on("m1", "head -c 340m /dev/urandom >/srv/bound/large")
	if out := try(1, "apply -backup"+approved, `"near" had no space`); hasText(out, "leave the source out") || hasText(out, "to exclude") {
		t.Error("a full repository leads to the advice to exclude data")
	}
	try(1, "apply -backup"+approved, `in repository "far"`, `could not be copied to repository "near"`)

	must(t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	server, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "manager", Suite: "sid"})
	must(t, err)
	s.configure(hosts(server.Address))
	out := try(1, "apply -restore=latest"+approved, "volume.photos is not restored", `of block "weekly"`, "docker start -a fill")
	if hasText(out, "The current data of volume") {
		t.Error("an empty host is said to have data")
	}
	s.on(server.Name, "test -s /srv/bound/large")
}
