//go:build lab && torture

package scenario

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// pruneLoopSetup starts the service site and the container notes, each with a volume and an image that no registry has.
// So does the container once, which has no restart policy. It then prunes in a loop, also from the next boot on.
const pruneLoopSetup = `set -e
for name in site notes once; do
	docker create --name template localhost/box:1 sh; docker commit -c "LABEL of=$name" template localhost/$name:1; docker rm template
done
docker run -d --name notes --restart always --stop-signal KILL -v notes:/notes localhost/notes:1 sleep 86400
docker run -d --name once --stop-signal KILL -v once:/once localhost/once:1 sleep 86400
docker exec once sh -c 'echo kept >/once/value'
docker service create -q --no-resolve-image --restart-delay 1s --stop-signal KILL --dns 127.0.0.1 --name site \
	--constraint node.hostname==m1 --mount src=rows,dst=/rows localhost/site:1 sleep 86400
cat >/etc/systemd/system/prune.service <<'UNIT'
[Service]
ExecStart=/bin/sh -c 'while sleep 0.2; do systemctl -q is-active docker || continue; docker system prune -af; docker volume prune -af || docker volume prune -f; done'
StandardOutput=null
[Install]
WantedBy=multi-user.target
UNIT`

// pruneAtStart prunes containers whenever Docker starts, before anything else can start those that have exited.
const pruneAtStart = `set -e
mkdir -p /etc/systemd/system/docker.service.d
printf '[Service]\nExecStartPost=-/bin/sh -c "docker container prune -f"\n' >/etc/systemd/system/docker.service.d/prune.conf
systemctl daemon-reload`

// TestStopsUnderAPruneLoop stops the applications of m1 in each way that requeen has, while m1 is pruned all the time.
func TestStopsUnderAPruneLoop(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "loop", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", pruneLoopSetup)
	writes := func(value string) {
		s.succeeds("m1", inSite+"sh -c 'echo "+value+" >/rows/value'; docker exec notes sh -c 'echo "+value+" >/notes/value'")
	}
	has := func(after, want string) {
		t.Helper()
		s.succeeds("m1", inSite+"true")
		if got := oneLine(s.on("m1", inSite+"cat /rows/value; docker exec notes cat /notes/value")); got != want {
			t.Fatalf("after %s the applications have %q, want %q", after, got, want)
		}
		s.hasNoHolders("m1", "w1")
	}
	s.succeeds("m1", inSite+"true")
	writes("1")
	s.initialisesForMove()
	s.edit(`"30s"`, `"3m"`) // a prune also removes new tasks before they start
	s.edit("  applications {", "  volume \"rows\" {\n    node    = \"m1\"\n    quiesce = [\"site\"]\n  }\n  applications {")
	s.on("m1", "systemctl enable --now prune.service && docker volume create unused")
	s.succeeds("m1", "! docker volume inspect unused")

	s.applies(0)
	has("a backup with quiesce", "1 1")

	s.on("m1", pruneAtStart)
	s.edit(`"live"`, `"stopped"`)
	s.prints(s.applies(1, "-backup"), "-only=container.once@m1")
	s.edit(`"stopped"`, `"live"`)
	s.on("m1", "docker volume create unused")
	s.succeeds("m1", "! docker volume inspect unused")
	s.on("m1", "docker volume inspect once && docker image inspect localhost/once:1")
	s.applies(0, "-restore=latest", "-only=container.once@m1")
	s.succeeds("m1", "docker exec once grep -x kept /once/value")
	s.on("m1", "docker update --restart always once")
	has("a backup that stops Docker", "1 1")

	writes("2")
	s.applies(0, "-restore=latest", "-only=volume.rows,volume.notes")
	has("a restore", "1 1")

	writes("3")
	s.edit(`availability = "active"`, "")
	s.edit(`node "m1" {`, "node \"m1\" {\n availability = \"drain\"")
	s.applies(0)
	// uutils refuses to run if the kernel has executed a file with another name.
	const executable = "readlink /proc/$(docker inspect -f '{{.State.Pid}}' $(docker ps -qf name=requeen-holder-site))/exe"
	if got := s.on("m1", executable); !strings.HasSuffix(got, "/sleep") {
		t.Errorf("the holder runs %s", got)
	}
	s.edit(`availability = "drain"`, `availability = "active"`)
	s.applies(0)
	has("a drain", "3 3")

	s.applies(0, "-reboot", "-target=m1")
	has("a reboot", "3 3")

	writes("4")
	s.applies(0, "-restore=latest", "-only=swarm") // it restores neither volumes nor images
	has("a recovery", "4 4")

	s.edit(`node "w1" {`, "node \"w1\" {\n takes = [\"site\"]")
	s.edit("  volume \"rows\" {\n    node    = \"m1\"\n    quiesce = [\"site\"]\n  }\n", "")
	s.does("apply", "-auto-approve")
	s.does(cutOver...)
	if got := s.on("w1", inSite+"cat /rows/value"); got != "4" {
		t.Errorf("after a move site has %q", got)
	}
	s.hasNoHolders("m1", "w1")
}
