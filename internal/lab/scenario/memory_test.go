//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// largeService starts the host's largest process: a shell with 300 MB in variables.
const largeService = `docker service ls -q | xargs -r docker service rm
tar -ch /bin/sh /bin/sleep $(ldd /bin/sh /bin/sleep | grep -o '/[^ ]*\.so[^ ]*' | sort -u) 2>/dev/null | docker import - localhost/large:1
docker service create -dq --no-resolve-image --name app --mount src=app,dst=/data localhost/large:1 /bin/sh -c 'trap exit TERM
a=$(printf %1000000s) i=0
while [ $((i += 1)) -le 300 ]; do eval "v$i=\$a"; done
: >/data/ready
while :; do /bin/sleep 1; done'
timeout 120 sh -c 'until [ -e /var/lib/docker/volumes/app/_data/ready ]; do sleep 0.2; done'`

// TestSmallServer lets backups run out of memory beside a large service, and reboots the host during a night.
func TestSmallServer(t *testing.T) {
	const (
		unit       = " requeen-schedule-small:state.service"
		data       = "/var/lib/docker/volumes/app/_data"
		newData    = "head -c 100000000 /dev/urandom >" + data + "/upload"
		container  = "docker ps -q --filter status=running --filter name=app."
		findRestic = `restic=$(timeout 180 sh -c 'until grep -slzx -e "--jso[n]" /proc/[0-9]*/cmdline | grep .; do sleep 0.05; done' | cut -d / -f 3 | head -n 1); `
		// The stopped restic keeps the night at that point. Its process number is in $restic.
		heldNight = "systemctl start --no-block" + unit + "; " + findRestic + "kill -STOP $restic; "
	)
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "oom", Suite: "sid", Managers: 1})}
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	here, err := s.lab.Operator()
	must(t, err)
	bucket, _ := s.bucketAt(here)
	phone, messages := phoneAt(t, here)
	s.env = append(s.env, "ALERT_URL=ntfy://"+phone+"/small?scheme=http")
	s.on("m1", largeService)
	s.does("init", "-name", "small", "-from", "ssh://root@"+s.address("m1"), "-repository", bucket,
		"-new-identity", filepath.Join(t.TempDir(), "identity.txt"), "-notify", "ALERT_URL", "-schedule", time.Now().Add(12*time.Hour).Format("15:04"))
	s.does("apply", "-auto-approve")
	before := s.on("m1", container)
	leaveMemory := func(bytes int64) {
		used, err := s.lab.Memory("m1")
		must(t, err)
		must(t, s.lab.LimitMemory("m1", used+bytes))
	}
	removeBackups := func() { // else a night would find a fresh one
		for _, b := range s.backups() {
			s.does("backup", "remove", "-force", "-auto-approve", b.ID)
		}
	}

	t.Log("memory runs out during a night")
	removeBackups()
	s.on("m1", newData)
	if got := s.on("m1", heldNight+`cat /proc/$restic/oom_score_adj /proc/$(systemctl show -P MainPID`+unit+`)/oom_score_adj
		grep -z ^TMPDIR= /proc/$restic/environ | tr -d '\0'`); got != "1000\n900\nTMPDIR=/var/lib/requeen/restic/cache" {
		t.Errorf("the scores of restic and the run, and the place of the packs: %q", got)
	}
	leaveMemory(200e6)
	// Another program grows until restic is gone, to 300 MB at most. It is a unit, so that the node's limit applies to it.
	s.on("m1", findRestic+`cat >/run/grow <<'END'
a=$(printf %2000000s) i=0
while [ $((i += 1)) -le 150 ] && kill -0 $1 2>/dev/null; do eval "v$i=\$a"; sleep 0.05; done
END
systemd-run --quiet --wait /bin/sh /run/grow $restic`)
	s.eventually(3*time.Minute, "the message of the failure", func() (bool, error) { return len(messages) > 0, nil })
	message := <-messages
	if t.Log(message); !strings.Contains(message, "out of memory") {
		t.Error("the message does not name the cause")
	}
	if now := s.on("m1", container); now != before {
		t.Fatalf("the service's container %s has ended or is paused; running: %q", before, now)
	}
	leaveMemory(4e9)
	s.eventually(3*time.Minute, "the run and its clean-up to end", func() (bool, error) {
		return s.on("m1", "systemctl list-units --no-legend --state=active,activating,deactivating 'requeen-*.service' | sed /requeen-lab/d") == "", nil
	})

	t.Log("a reboot interrupts a night")
	removeBackups()
	s.on("m1", heldNight+"touch /run/before-reboot; systemctl --no-block reboot; kill -CONT $restic")
	s.eventually(10*time.Minute, "a good run after the boot", func() (bool, error) {
		out, _ := s.lab.Run(s.ctx, "m1", "[ -e /run/before-reboot ] || find /var/lib/requeen/schedules/*/last -newer /run/docker.pid -exec cat {} +")
		return strings.Contains(out, `"ok":true`), nil
	})

	t.Log("status counts what a rollback sets aside")
	want := s.on("m1", "sha256sum "+data+"/upload; "+newData)
	s.does("apply", "-auto-approve", "-approve=RQ135", "-restore=latest", "-only=volume.app")
	if got := s.on("m1", "sha256sum "+data+"/upload"); got != want {
		t.Errorf("the backup after the boot has restored %s, want %s", got, want)
	}
	s.does("backup", "verify", "latest") // the backup that was test-decrypted is removed
	s.prints(s.does("status", "-all"), "an application's data (95 MiB")
}
