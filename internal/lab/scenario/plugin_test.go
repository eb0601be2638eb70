//go:build lab && torture

package scenario

import (
	"os"
	"os/exec"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

const installPluginScript = `set -e
	cd /var/lib/docker/disks-plugin
	mkdir -p /var/lib/docker/disks rootfs/store rootfs/mnt/volumes
	cat >config.json <<'END'
{
  "description": "volumes in a directory", "documentation": "none", "entrypoint": ["/plugin"],
  "interface": {"types": ["docker.volumedriver/1.0"], "socket": "disks.sock"},
  "linux": {"capabilities": ["CAP_SYS_ADMIN"]},
  "mounts": [{"type": "bind", "source": "/var/lib/docker/disks", "destination": "/store", "options": ["rbind"]}],
  "propagatedMount": "/mnt/volumes"
}
END
	docker plugin create localhost/disks .
	docker plugin enable localhost/disks`

// pluginServiceScript makes the volume $name, and a service of that name.
const pluginServiceScript = `
	docker volume create -d localhost/disks $name
	docker service create -dq --no-resolve-image --stop-signal KILL --name $name \
		--mount src=$name,dst=/data,volume-driver=localhost/disks localhost/box:1 sleep 86400`

// manyVolumesScript makes a service with more volumes than sshd gives sessions. A backup holds all of them at once.
const manyVolumesScript = `set -e
	for i in $(seq 11); do
		docker volume create -d localhost/disks many$i
		mounts="$mounts --mount src=many$i,dst=/data$i,volume-driver=localhost/disks"
	done
	docker service create -q --no-resolve-image --stop-signal KILL --name many $mounts localhost/box:1 sleep 86400`

const inPluginsApp = `docker exec $(docker ps -q --filter name=^files) sh -c `

func (s *shop) installsPlugin() {
	s.t.Helper()
	build := exec.CommandContext(s.ctx, "go", "build", "-o", s.lab.Disk(s.manager, "disks-plugin", "rootfs", "plugin"), "./testdata/volumeplugin")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		s.t.Fatalf("%v: %s", err, out)
	}
	s.on(s.manager, installPluginScript)
}

func (s *shop) writesPluginVolume(text string) {
	s.t.Helper()
	s.succeeds(s.manager, inPluginsApp+`'echo `+text+` >/data/note'`)
}

func (s *shop) readsPluginVolume(text string) {
	s.t.Helper()
	s.succeeds(s.manager, inPluginsApp+`'grep -x `+text+` /data/note'`)
}

// TestVolumesOfAManagedPlugin backs up and restores such volumes: incrementally, as archives, and onto a new host.
// The login needs sudo, so each connection to the engine is an ssh session.
func TestVolumesOfAManagedPlugin(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "plug", Suite: "sid", Managers: 1}), manager: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.installsPlugin()
	s.on(s.manager, "name=files"+pluginServiceScript)
	s.on(s.manager, manyVolumesScript)
	s.writesPluginVolume("first")
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://ops@"+s.address(s.manager), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	backsUpAndRestores := func(text string) {
		s.writesPluginVolume(text)
		s.applies(0, "-backup")
		s.writesPluginVolume("spoiled")
		s.applies(0, "-restore=latest", "-only=volume.files")
		s.readsPluginVolume(text)
	}
	backsUpAndRestores("incremental")
	s.edit("incremental = true", "incremental = false")
	backsUpAndRestores("archive")

	must(t, s.lab.Break(s.ctx, s.manager, lab.Destroy, lab.BreakOptions{}))
	n, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "manager", Suite: "sid"})
	must(t, err)
	s.edit(s.address(s.manager)+`"`, n.Address+`"`)
	s.manager, s.members = n.Name, []string{n.Name}
	s.installsPlugin()
	s.applies(0)
	s.readsPluginVolume("archive")

	s.on(s.manager, "name=quiet"+pluginServiceScript)
	s.succeeds(s.manager, "docker ps | grep quiet")
	s.prints(s.applies(1, "-backup"), "volume.quiet", "its driver does not report where it is mounted")
}
