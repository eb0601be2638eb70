//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

const pulledImage = lab.LoopbackRegistry + "/pulled:1"

// needsScript deploys on the manager: a container whose image only a registry has, a stopped service and a stopped
// container with images of their own, and a Compose project whose files lie in three directories.
const needsScript = `set -e
build() { docker run --name built $BASE sh -c "echo $2 >/release"; docker commit built "$1"; docker rm built; }
build $PULLED first
build localhost/dormant:1 dormant
build localhost/idle:1 idle
until docker push -q $PULLED; do sleep 1; done
docker run -d --name pulled --stop-signal KILL -v notes:/notes $PULLED sh -c '[ -e /notes/n ] || echo old >/notes/n; exec sleep 9999999'
docker service create -dq --no-resolve-image --name dormant --replicas 0 --constraint node.role==manager localhost/dormant:1 sleep 9999999
docker create --name idle localhost/idle:1 cat /release
mkdir -p /srv/app /srv/base /opt/settings
echo 'services: {app: {env_file: [/opt/settings/app.env, "${STAGE}.env"], extends: {file: ../base/common.yml, service: base}}}' >/srv/app/compose.yml
echo 'services: {base: {env_file: base.env}}' >/srv/base/common.yml
echo A=1 >/opt/settings/app.env
echo B=2 >/srv/base/base.env
docker run -d --name app-1 --stop-signal KILL -l com.docker.compose.project=app -l com.docker.compose.service=app \
	-l com.docker.compose.project.working_dir=/srv/app -l com.docker.compose.project.config_files=/srv/app/compose.yml $BASE sleep 9999999`

// TestContainersGetImagesAndFiles shows that containers get their images and their project's files back.
// The seed draws the kind of storage.
func TestContainersGetImagesAndFiles(t *testing.T) {
	isIncremental := drawVariant(t, "archives", "incremental") == "incremental"
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "con", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	must(t, s.lab.StartLoopbackRegistry(s.ctx, s.manager, func(line string) { t.Log(line) }))
	s.on(s.manager, fmt.Sprintf("BASE=%s PULLED=%s\n%s", lab.BoxImage, pulledImage, needsScript))
	s.on(s.worker, "docker run -d --name agent --stop-signal KILL -v state:/state "+lab.BoxImage+" sh -c '[ -e /state/s ] || echo $HOSTNAME >/state/s; exec sleep 9999999'")
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address(s.manager), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	written, err := os.ReadFile(filepath.Join(s.dir, "lab.rq.hcl"))
	must(t, err)
	ownLines := regexp.MustCompile(`(?m)^ *(incremental *=.*|applications \{[^}]*\})$`)
	s.configure(ownLines.ReplaceAllString(string(written), ""))
	s.edit("\n  swarm {", fmt.Sprintf("\nincremental = %t\napplications { exclude = [%q] }\nswarm {", isIncremental, "image."+pulledImage))
	s.prints(s.does("plan"), "/srv/app/compose.yml names ${STAGE}.env")
	s.applies(0)

	s.pullsByDigest()
	s.finishesARefillElsewhere()

	s.on(s.manager, "docker rm -f pulled && docker volume rm notes && docker rmi -f localhost/idle:1 && docker image prune -af")
	if images := s.on(s.manager, "docker image ls"); strings.Contains(images, "dormant") || strings.Contains(images, "idle") {
		t.Fatalf("the host still has the images:\n%s", images)
	}
	for range 2 {
		s.applies(0, "-backup")
	}
	s.newestHolds([]string{"image.localhost/dormant:1", "image.localhost/idle:1"})
	for _, earlier := range s.backups()[1:] {
		s.does("backup", "remove", "-force", "-auto-approve", earlier.ID)
	}

	s.movesToNewHosts("sid")
	s.applies(0)
	const script = "cat /opt/settings/app.env /srv/base/base.env; docker start -a idle; docker run --rm localhost/dormant:1 cat /release"
	if have := s.on(s.manager, script); have != "A=1\nB=2\nidle\ndormant" {
		t.Errorf("the files and the images hold %q", have)
	}
}

// pullsByDigest restores a container whose tag has moved on in the registry, first while that registry is down.
func (s *shop) pullsByDigest() {
	s.t.Helper()
	s.on(s.manager, fmt.Sprintf(`set -e; docker exec pulled sh -c 'echo new >/notes/n'; docker rm -f pulled; docker rmi %[1]s
		docker tag %[2]s %[1]s; docker push -q %[1]s; docker rmi %[1]s; docker stop registry`, pulledImage, lab.BoxImage))
	flags := []string{"-restore=latest", "-only=container.pulled,volume.notes"}
	s.prints(s.applies(1, flags...), "Container pulled on m1 can't be created", "Nothing was stopped or replaced")
	if notes := s.on(s.manager, "cat /var/lib/docker/volumes/notes/_data/n"); notes != "new" {
		s.t.Errorf("the refused restore has left %q in the volume", notes)
	}
	s.succeeds(s.manager, "docker start registry && docker pull -q "+pulledImage+" && docker rmi "+pulledImage)
	s.applies(0, flags...)
	if have := s.on(s.manager, "docker exec pulled cat /release /notes/n"); have != "first\nold" {
		s.t.Errorf("the container has %q", have)
	}
}

// finishesARefillElsewhere kills the run that fills a replaced worker once that has joined, and plans anew without its journal.
func (s *shop) finishesARefillElsewhere() {
	s.t.Helper()
	want := s.on(s.worker, "docker exec agent cat /state/s")
	must(s.t, s.lab.Break(s.ctx, s.worker, lab.Destroy, lab.BreakOptions{}))
	s.prints(s.run("plan", "-restore=latest", "-only=missing"), "container.agent@w1")
	must(s.t, s.lab.Heal(s.ctx, s.worker))
	s.succeeds(s.manager, "docker node ls | grep -q Down")
	s.does("plan", "-out", "refill.plan")
	for s.on(s.worker, "docker info -f '{{.Swarm.LocalNodeState}}'") != "active" {
		if r := s.runWith([]string{killVariable + "=4"}, "apply", "refill.plan"); r.status != -1 {
			s.t.Fatalf("apply was not killed: exit %d\n%s", r.status, r.both())
		}
	}
	must(s.t, os.RemoveAll(s.journal))
	if made := s.on(s.worker, "docker ps -aq --filter name=^agent$"); made != "" {
		s.t.Fatal("the run was killed too late")
	}
	s.prints(s.applies(0), "1 of 1 container")
	if have := s.on(s.worker, "docker exec agent cat /state/s"); have != want {
		s.t.Errorf("the container has %q, want %q", have, want)
	}
}
