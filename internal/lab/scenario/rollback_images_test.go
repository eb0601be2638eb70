//go:build lab && torture

package scenario

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// registryFunctions push releases and make services. A release shares no layer with a stored image: containerd's store
// can't save a pulled image whose layer was loaded before.
const registryFunctions = `set -e
echo $password | docker login -u shop --password-stdin $registry >/dev/null 2>&1
push() { docker run --name built localhost/box:1 sh -c "echo $2 >/release"; docker export built | docker import - $registry/$1; docker rm built; docker push -q $registry/$1; }
create() { docker service create -q --with-registry-auth --stop-signal KILL --name "$@"; }
write() { echo $1 >/var/lib/docker/volumes/site/_data/version; }
`

const firstDeployment = `create site --no-resolve-image --mount src=site,dst=/data $registry/site:latest sleep 9999999
create proxy --no-resolve-image $registry/site:latest sleep 9999999
create gone $registry/gone:1 sleep 9999999
write 1
docker network create first; docker network create second
docker run -d --name app1 --stop-signal KILL --network first localhost/box:1 sleep 9999999
docker run -d --name app2 --stop-signal KILL --network second localhost/box:1 sleep 9999999`

type movedTag struct {
	*shop
	registry string
}

// TestRollbackOfAMovedTag restores services whose tags have moved in a private registry, on both image stores.
func TestRollbackOfAMovedTag(t *testing.T) {
	s := movedTag{shop: &shop{swarm: newSwarm(t, lab.Options{Name: "images", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}
	var err error
	s.registry, err = s.lab.StartRegistry(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.script("r1", "push site 1; push gone:1 gone")
	s.script("m1", firstDeployment)
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit(initApplications, "\n  applications { images = \"local\" }")
	s.does("backup", "run", "state")
	subnet := func(name string) string {
		return s.on("m1", "docker network inspect -f '{{(index .IPAM.Config 0).Subnet}}' "+name)
	}
	first, second, bridge := subnet("first"), subnet("second"), subnet("docker_gwbridge")

	// The old store: the backup holds only the digest.
	s.on("m1", "docker service rm proxy; docker service update -q --no-resolve-image --image localhost/box:1 gone")
	s.releases("2")
	s.on("r1", "docker exec registry rm -r /images/docker/registry/v2/repositories/gone")
	tasks := s.on("m1", "docker ps -q")
	s.refuses([]string{"RQ297", "Service gone could not start"}, "apply", "-restore=latest", "-only=application.gone", "-auto-approve", rollbackApproval)
	s.on("r1", "docker stop -t0 registry")
	s.refuses([]string{"RQ459", "Nothing was stopped", "docker pull"}, "apply", "-restore=latest", "-only=application.site", "-skip-backup", "-auto-approve", rollbackApproval)
	if now := s.on("m1", "docker ps -q"); now != tasks {
		t.Errorf("the containers were %s, and are %s", tasks, now)
	}
	site := s.on("m1", "docker ps -q --filter name=^site")
	s.on("m1", "docker rm -f app1")
	s.refuses([]string{"can't be pulled"}, "apply", "-restore=latest", "-only=application.site,application.app1", "-skip-backup", "-auto-approve", rollbackApproval)
	s.on("m1", "docker exec app1 true && docker exec "+site+" grep 2 /data/version")
	s.on("r1", "docker start registry")
	back := s.applies(0, "-verbose", "-restore=latest", "-only=application.site")
	s.prints(back, "site:latest@sha256:")
	s.bringsImageFirst(back, `Pulling \S*site\S*@sha256:\S+`)
	s.serves("1")
	s.applies(0, "-restore=latest", "-only=service.proxy")
	s.ranOnly("proxy", "1")

	// A recovery onto containerd's store, where another network has the subnet of the first.
	s.replacesHost(true)
	s.on("m1", fmt.Sprintf("docker network create --subnet %s other; docker network create --subnet %s another", first, bridge))
	s.on("m1", "docker network create --subnet 172.30.0.0/16 -o com.docker.network.bridge.name=docker_gwbridge docker_gwbridge")
	s.prints(s.does("plan"), "RQ194", "is not in the backup, on its nodes or in a registry")
	s.prints(s.applies(1), "Service gone does not run")
	s.serves("1")
	s.ranOnly("proxy", "1")
	if now := subnet("second"); now != second {
		t.Errorf("the second network has %s, want %s", now, second)
	}

	// There the backup holds the image itself.
	s.on("m1", "docker service rm gone proxy; docker rm -f app1 app2")
	s.releases("3")
	s.does("backup", "run", "state")
	s.releases("4")
	s.bringsImageFirst(s.applies(0, "-verbose", "-restore=latest", "-only=application.site", "-skip-backup"), `Loading image\.\S*site\S*`)
	s.on("m1", "docker service ls | grep site:requeen-")
	s.serves("3")
	s.replacesHost(false)
	s.applies(0)
	s.serves("3")
	s.ranOnly("site", "3")

	// The tag moves after apply has confirmed the plan.
	s.releases("5")
	s.does("backup", "run", "state")
	planned := s.does("plan", "-restore=latest", "-only=application.site", "-skip-backup", "-out", "late.plan")
	digest := regexp.MustCompile(`Digest: (\S+)`).FindStringSubmatch(planned.stdout)
	const confirmed = 2 // journal writes: the run begins, and then its first step
	run := s.pausedAfter(confirmed, "apply", "-digest", digest[1], "late.plan")
	s.script("r1", "push site 6")
	run.goesOn()
	exit, hasFailed := errors.AsType[*exec.ExitError](<-run.ended)
	if !hasFailed || exit.ExitCode() != 1 || !hasText(run.says(), "its task on m1 has the image") {
		t.Errorf("want exit 1 for the other image, got %v:\n%s", exit, run.says())
	}
}

// bringsImageFirst checks that a verbose run notes an action on an image, and stops the application only afterwards.
func (s movedTag) bringsImageFirst(r result, action string) {
	s.t.Helper()
	if !regexp.MustCompile(action + ` before anything is stopped.* scale site to 0 started`).MatchString(oneLine(r.stdout)) {
		s.t.Errorf("the run lacks %s before its stop:\n%s", action, r.both())
	}
}

func (s movedTag) script(node, text string) {
	s.t.Helper()
	s.on(node, fmt.Sprintf("registry=%s password=%s\n%s%s", s.registry, lab.RegistryPassword, registryFunctions, text))
}

// releases pushes and deploys a release of site, and removes the images of all others from its node.
func (s movedTag) releases(release string) {
	s.t.Helper()
	s.script("r1", "push site "+release)
	s.script("m1", "docker service update -q --force --no-resolve-image --image $registry/site:latest site; docker system prune -af; docker logout $registry; write "+release)
	s.serves(release)
}

// serves checks that site has the image and the data of a release.
func (s movedTag) serves(release string) {
	s.t.Helper()
	if found := s.on("m1", "docker exec $(docker ps -q --filter name=^site) cat /release /data/version | xargs"); found != release+" "+release {
		s.t.Fatalf("image and data are of %q, want %s", found, release)
	}
}

// ranOnly checks that no container of a service was ever made of another release.
func (s movedTag) ranOnly(service, release string) {
	s.t.Helper()
	if found := s.on("m1", "for c in $(docker ps -aq --filter name=^"+service+"); do docker cp $c:/release - | tar xO; done | sort -u"); found != release {
		s.t.Errorf("%s has run %q, want only %s", service, found, release)
	}
}

func (s movedTag) replacesHost(hasContainerdStore bool) {
	s.t.Helper()
	must(s.t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, "m1"))
	s.on("m1", fmt.Sprintf(`echo '{"features": {"containerd-snapshotter": %t}}' >/etc/docker/daemon.json; systemctl restart docker`, hasContainerdStore))
}
