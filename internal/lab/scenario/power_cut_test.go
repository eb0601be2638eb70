//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const deployForPowerCuts = `docker service ls -q | xargs -r docker service rm
tar -ch /bin/sleep /bin/cat $(ldd /bin/sleep | grep -o '/[^ ]*\.so[^ ]*') 2>/dev/null | docker import - localhost/idle:1
docker run -d --restart always --stop-signal KILL --network none --name app -v app:/data localhost/idle:1 /bin/sleep infinity
cd /var/lib/docker/volumes/app/_data; mkdir media; echo old >conf; echo film >media/film`

// failDiskSyncs makes each sync of a whole file system fail, until the next boot.
const failDiskSyncs = `cp /usr/bin/sync /run/sync
printf '#!/bin/sh\n[ "$1" != -f ] && exec /run/sync "$@"\n' >/run/failing; chmod 755 /run/failing
mount --bind /run/failing /usr/bin/sync`

// failImageSync makes the first sync after the load of an image fail: Linux reports a failed write once.
const failImageSync = `cp /usr/bin/sync /run/sync
cat >/run/failing <<'END'
#!/bin/sh
[ "$*" = "-f /var/lib/docker" ] && [ -n "$(ls /var/lib/requeen/loading 2>/dev/null)" ] || exec /run/sync "$@"
[ -e /run/has-failed ] && exec /run/sync "$@"
touch /run/has-failed; exit 1
END
chmod 755 /run/failing; mount --bind /run/failing /usr/bin/sync`

// TestPowerCuts cuts the power right after each run. The seed draws the image store.
func TestPowerCuts(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "power", Suite: "sid", Managers: 1, OwnDisks: true})
	isContainerd := drawVariant(t, "containerd", "classic") == "containerd"
	s.on("m1", fmt.Sprintf(`echo '{"features": {"containerd-snapshotter": %t}}' >/etc/docker/daemon.json; systemctl restart docker`, isContainerd))
	(&shop{swarm: s}).survivesPowerCuts()
}

func (s *shop) survivesPowerCuts() {
	const (
		data       = "/var/lib/docker/volumes/app/_data"
		startImage = "docker run --rm --pull never --network none localhost/idle:1 /bin/sleep 0 && echo starts"
	)
	prepare := func(script string) { s.on("m1", "set -e\n"+script+"\nsync -f /var/lib/docker") }
	restore := func(part string) []string {
		return []string{"apply", "-auto-approve", "-restore=latest", "-only=" + part}
	}
	s.allBack()
	prepare(deployForPowerCuts)
	here, err := s.lab.Operator()
	must(s.t, err)
	bucket, _ := s.bucketAt(here)
	must(s.t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.does("init", "-name", "shop", "-from", "ssh://root@"+s.address("m1"), "-repository", bucket,
		"-new-identity", filepath.Join(s.t.TempDir(), "identity.txt"), "-schedule", time.Now().Add(12*time.Hour).Format("15:04"))
	must(s.t, os.Rename(filepath.Join(s.dir, "cluster.rq.hcl"), filepath.Join(s.dir, "lab.rq.hcl")))
	s.edit(`applications {}`, `applications { exclude_files = ["/media"] }`)

	s.does("apply", "-auto-approve")
	s.on("m1", "echo lost >/root/unsynced")
	s.afterPowerCut("the schedule", `test ! -s /root/unsynced && cd /var/lib/requeen/schedules/*/files && test ! -e ../rehearsal &&
sha256sum --quiet -c sums && ./requeen host-helper check && systemctl is-active 'requeen-schedule-*.timer'`, "ok\nactive")

	prepare("systemctl disable --now $(cd /etc/systemd/system; echo requeen-schedule-*.timer); echo new >" + data + "/conf")
	s.does(append(restore("volume.app"), "-approve=RQ135")...)
	s.afterPowerCut("the data", "cat "+data+"/conf "+data+"/media/film", "old\nfilm")

	s.on("m1", "cd "+data+".requeen-* && mkdir -p media && echo film >media/older") // as an earlier release has left it
	s.prints(s.does("host", "cleanup", "-auto-approve", "-without-copy"), "was kept", "media/older")
	s.on("m1", "rm -f "+data+".requeen-*/media/older")
	s.prints(s.does("host", "cleanup", "-auto-approve", "-without-copy"), "was deleted")

	prepare("rm " + data + "/conf")
	s.does(append(restore("volume.app"), "-files=conf", "-approve=RQ181")...)
	s.afterPowerCut("the file", "cat "+data+"/conf", "old")

	prepare("docker rm -f app; docker volume rm app; docker rmi localhost/idle:1")
	s.does(restore("image.localhost/idle:1")...)
	s.afterPowerCut("the image", startImage, "starts")

	// The power cut may have undone the removal of the image's holder, which then stays until the next run.
	prepare("docker ps -aq --filter label=io.requeen.holder | xargs -r docker rm -f; docker rmi localhost/idle:1")
	s.on("m1", failDiskSyncs)
	s.refuses([]string{"can't be synced"}, restore("image.localhost/idle:1")...)
	s.afterPowerCut("an unsynced image", "docker images -q localhost/idle:1", "")
	s.t.Log("its start:", s.on("m1", "docker run --rm --network none $(docker images -qf dangling=true) /bin/sleep 0 2>&1; echo status $?"))
	s.does(restore("image.localhost/idle:1")...)
	s.afterPowerCut("the image that was loaded again", startImage, "starts")

	s.does(restore("container.app")...)
	s.afterPowerCut("the container", "docker exec app /bin/cat /data/conf", "old")

	engineConfig := s.on("m1", "cat /etc/docker/daemon.json")
	must(s.t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, "m1"))
	prepare("echo '" + engineConfig + "' >/etc/docker/daemon.json; systemctl restart docker\n" + failImageSync)
	recovery := []string{"apply", "-digest", s.planFile("recovery.plan").Digest, "recovery.plan"}
	s.refuses([]string{"can't be synced"}, recovery...)
	s.afterPowerCut("a recovery's unsynced image", "docker images -q localhost/idle:1", "")
	s.does(recovery...)
	s.afterPowerCut("the recovered container", "docker exec app /bin/cat /data/conf", "old")
}

// afterPowerCut cuts the power of m1, boots it, and checks the output of a script.
func (s *swarm) afterPowerCut(subject, script, want string) {
	s.t.Helper()
	must(s.t, s.lab.Break(s.ctx, "m1", lab.PowerCut, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, "m1"))
	s.eventually(time.Minute, "a leader", func() (bool, error) {
		_, err := s.managers("m1")
		return err == nil, nil
	})
	if got := s.on("m1", "{ "+script+"; } 2>&1 || true"); got != want {
		s.t.Errorf("%s after the power cut: %q, want %q", subject, got, want)
	}
}
