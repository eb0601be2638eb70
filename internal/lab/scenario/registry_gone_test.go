//go:build lab && torture

package scenario

import (
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// pushOnOneBase pushes images that share their base layer. The image both has two platforms.
const pushOnOneBase = `for name in tagged both:native plain digest late; do
	docker run --name built --network none localhost/box:1 sh -c "echo ${name%:*} >/release"
	docker commit built $registry/$name; docker rm built; docker push -q $registry/$name
done
tar -c /etc/hostname | docker import --platform linux/s390x - $registry/both:foreign
docker push -q $registry/both:foreign
docker manifest create $registry/both:1 $registry/both:native $registry/both:foreign
docker manifest annotate --arch s390x $registry/both:1 $registry/both:foreign
docker manifest push $registry/both:1`

const containerFunctions = `start() { docker run -d --stop-signal KILL --network none --name $1 $2 sleep 9999999; }
build() { mkdir -p /root/$1; cd /root/$1; echo $2 >release; printf 'FROM %s\nCOPY release /\n' $registry/plain >Dockerfile; docker build -q -t localhost/$1 .; }
forgotten() { ! docker image inspect $(docker inspect -f '{{.Image}}' $1); }
`

const deployFromRegistry = containerFunctions + `docker rmi localhost/box:1
create tagged --no-resolve-image $registry/tagged sleep 9999999
create both $registry/both:1 sleep 9999999
docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Image}}' both | grep @sha256
start plain $registry/plain
docker pull -q $registry/digest; start digest $(docker image inspect -f '{{index .RepoDigests 0}}' $registry/digest)
for name in rebuilt changed lost; do build $name $name; start $name localhost/$name; done
build rebuilt rebuilt; forgotten rebuilt
build lost undeployed; forgotten lost`

// TestRecoveryWithoutARegistry recovers with the configuration of init, from and onto both image stores.
func TestRecoveryWithoutARegistry(t *testing.T) {
	s := movedTag{shop: &shop{swarm: newSwarm(t, lab.Options{Name: "noreg", Suite: "current", Managers: 1}), manager: "m1", worker: "m1"}}
	var err error
	s.registry, err = s.lab.StartRegistry(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.script("r1", pushOnOneBase)
	s.script("m1", deployFromRegistry)
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://ops@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.refuses([]string{"1 not protected", "dropped the image of container lost"}, "backup", "run", "state")
	s.script("m1", containerFunctions+"docker rm -f lost; build changed undeployed; forgotten changed")
	s.prints(s.does("backup", "run", "state"), "6 protected")
	var original string
	for _, b := range s.backups() {
		original = max(original, b.ID)
	}

	s.on("r1", "docker stop -t0 registry")
	recovers := func(hasContainerdStore bool, flags ...string) {
		t.Helper()
		s.replacesHost(hasContainerdStore)
		s.applies(0, flags...)
		s.runOwnImages("tagged both plain digest rebuilt changed")
	}
	recovers(false)
	recovers(true)

	// The base layer has come from the classic store, so a pull skips its blob.
	s.on("r1", "docker start registry")
	s.succeeds("m1", "echo "+lab.RegistryPassword+" | docker login -u shop --password-stdin "+s.registry)
	s.script("m1", containerFunctions+"start late $registry/late")
	s.prints(s.does("backup", "run", "state"), "7 protected")
	s.on("m1", "docker rm -f late; docker rmi "+s.registry+"/late; mv /root/.docker /root/login")
	s.prints(s.applies(1, "-restore=latest", "-only=container.late"), "run docker login")
	s.on("m1", "mv /root/login /home/ops/.docker; chown -R ops /home/ops/.docker")
	s.does("apply", "-restore=latest", "-only=container.late", "-auto-approve")
	s.runOwnImages("late")

	report := s.run("status", "-all")
	fetch := regexp.MustCompile(`(ctr -n moby content fetch) (\S+)`).FindStringSubmatch(strings.Join(strings.Fields(report.both()), " "))
	if fetch == nil {
		t.Fatal("status names no command that fetches the layer")
	}
	s.on("m1", fetch[1]+" --hosts-dir /etc/docker/certs.d --user shop:"+lab.RegistryPassword+" "+fetch[2])
	s.on("r1", "docker stop -t0 registry")
	s.prints(s.does("backup", "run", "state"), "7 protected")
	recovers(true, "-restore="+original)
}

// runOwnImages checks that each service or container runs the image whose release is its name.
func (s movedTag) runOwnImages(names string) {
	s.t.Helper()
	if found := s.on("m1", "for name in "+names+"; do docker exec $(docker ps -qf name=^$name) cat /release; done | xargs"); found != names {
		s.t.Fatalf("the releases are %q, want %q", found, names)
	}
}
