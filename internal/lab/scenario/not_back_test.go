//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// notBackScript starts two brokers that file their data under their hostnames, a container with limits, a stack, a
// service that crashes seven seconds after its start once /run/late/crash exists, a container with the volumes of a
// removed one, and a container that ends well again and again.
const notBackScript = `set -e
	broker='mkdir -p /var/lib/rabbitmq/mnesia/rabbit@$(hostname); echo 1 >/var/lib/rabbitmq/mnesia/rabbit@$(hostname)/queue; exec sleep 86400'
	serve() { name=$1; shift; docker service create -d --no-resolve-image --stop-signal KILL --restart-delay 1s --name $name "$@"; }
	run() { name=$1; shift; docker run -d --stop-signal KILL --name $name "$@"; }
	mkdir -p /run/late
	serve mq --hostname old --mount src=mq,dst=/var/lib/rabbitmq localhost/box:1 sh -c "$broker"
	run bus --hostname old -v bus:/var/lib/rabbitmq localhost/box:1 sh -c "$broker"
	run tool --restart always --cpus 0.5 --memory 64m -v tool:/data localhost/box:1 sh -c 'echo 1 >/data/file; exec sleep 86400'
	for name in web worker; do serve shop_$name --label com.docker.stack.namespace=shop localhost/box:1 sleep 86400; done
	serve late --mount type=bind,src=/run/late,dst=/late localhost/box:1 sh -c '[ -e /late/crash ] || exec sleep 86400; sleep 7; exit 1'
	until [ $(docker ps -q | wc -l) = 6 ] && [ -d /var/lib/docker/volumes/mq/_data/mnesia ]; do sleep 0.2; done
	docker create --name wikidata -v /own -v pages:/pages -v /srv/wiki:/conf localhost/box:1 true
	run wiki --restart always --volumes-from wikidata localhost/box:1 sleep 86400
	docker exec wiki sh -c 'for dir in own pages conf; do echo $dir >/$dir/file; done'
	docker rm wikidata
	run cycler --restart always localhost/box:1 sleep 11`

// TestWhatIsNotBackFailsTheRun has runs whose steps all succeed, and which leave an application wrong.
func TestWhatIsNotBackFailsTheRun(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "notback", Suite: "sid", Managers: 1}), manager: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", notBackScript)
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)
	s.restoresWithoutTheVolumesOwner()

	s.on("m1", "mkdir /srv/web && docker run -d --stop-signal KILL --name web -v /srv/web:/data localhost/box:1 sleep 86400 && mv /srv/web /srv/old && cp -a /srv/old /srv/web")
	s.applies(0, "-backup")
	s.on("m1", "docker exec web touch /data/order")
	s.prints(s.applies(1, "-backup"), "container web on m1 wrote to /data")
	s.on("m1", "docker rm -f web")

	const update = "docker update --cpus 0.5 --memory 67108864 --memory-swap 134217728 --restart always tool"
	s.on("m1", "docker update --restart no --cpus 0.2 --memory 16m --memory-swap 16m tool")
	s.prints(s.applies(1, "-restore=latest", "-only=application.tool", "-skip-backup"), update)
	s.on("m1", update+" && docker rm -f tool")
	s.applies(0, "-restore=latest", "-only=container.tool")

	brokers := []string{"-restore=latest", "-only=volume.mq,volume.bus"}
	s.applies(0, brokers...)
	s.on("m1", `docker service update -q --hostname new mq && docker rm -f bus &&
		docker run -d --stop-signal KILL --name bus --hostname new -v bus:/var/lib/rabbitmq localhost/box:1 sleep 86400`)
	s.prints(s.applies(1, brokers...), "mq has the hostname new", "bus has the hostname new", "hostname: 'old'")
	s.on("m1", "docker service update -q --hostname old mq && docker rm -f bus && docker volume rm bus")

	s.on("m1", "rm /var/lib/docker/volumes/tool/_data/file")
	s.refuses([]string{"volume.tool is empty"}, "plan", "-restore=latest", "-only=container.tool")
	s.on("m1", "docker restart tool && docker service rm shop_worker")
	s.applies(0, "-backup")
	s.refuses([]string{"-only=service.shop_worker"}, "plan", "-restore=latest", "-only=stack.shop")

	s.on("m1", "touch /run/late/crash && docker swarm leave --force")
	s.prints(s.applies(1, "-restore=latest"), "Service late does not run")
	s.on("m1", "rm /run/late/crash && docker swarm leave --force")
	s.applies(0, "-restore=latest")

	s.on("m1", "docker service rm late && docker service create -d --no-resolve-image --name files --mount type=cluster,src=uploads,dst=/data localhost/box:1 sleep 86400")
	s.prints(s.applies(1, "-backup"), "volume.uploads", "cluster volume")
}

// restoresWithoutTheVolumesOwner restores a container whose --volumes-from names a container that no backup has.
func (s *shop) restoresWithoutTheVolumesOwner() {
	s.t.Helper()
	s.on("m1", "docker rm -fv wiki && docker volume rm pages && rm -r /srv/wiki")
	s.applies(0, "-restore=latest", "-only=container.wiki")
	if have := s.on("m1", "docker exec wiki cat /own/file /pages/file /conf/file"); have != "own\npages\nconf" {
		s.t.Errorf("the container has %q", have)
	}
}
