//go:build lab && torture

package scenario

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// meddler is an application that, at each start, writes to its mounts and calls its database and a receiver by their
// addresses. Its page says what worked. Arguments: the node's address, the receiver's, and the image.
const meddler = `set -e
docker run -d --name database --restart always -p 6379:6379 --entrypoint redis-server localhost/redis:1 --protected-mode no --save ''
timeout 60 sh -c 'until docker exec database redis-cli ping; do sleep 0.1; done'
mkdir -p /srv/bind /srv/device
docker volume create -o type=none -o o=bind -o device=/srv/device device
docker run -d --name meddler --restart always -p 8071:80 --device /dev/zero:/dev/sensor -v /var/run/docker.sock:/docker.sock \
	-v plain:/m/volume -v device:/m/device -v /srv/bind:/m/bind -v /srv/share:/m/share %[3]s sh -c '{
	for m in /m/*; do echo start >>$m/starts; echo $m $(busybox wc -l <$m/starts); done
	printf "INCR starts\r\nQUIT\r\n" | busybox nc -w 20 %[1]s 6379 >/dev/null && echo database
	busybox wget -qO- http://%[2]s/ && echo receiver
	[ -S /docker.sock ] && echo socket
	[ -c /dev/sensor ] && echo sensor
	} >/index.html 2>/dev/null; exec busybox httpd -f'
docker run -d --name mighty --restart always --privileged -v mighty:/data %[3]s sh -c 'echo start >>/data/starts; exec busybox sleep 9999'`

// sandboxTraces prints whatever exists of a sandbox.
const sandboxTraces = `systemctl list-units --all --no-legend --plain 'requeen-sandbox*'; pgrep -af '[/]run/sandbox-'
	find /sys/fs/cgroup /run /var/lib/docker -maxdepth 3 -name '*requeen-sandbox*' 2>/dev/null
	losetup --list --noheadings --raw --output BACK-INO,BACK-FILE | grep "^$(cat /root/disk-inode) .*requeen-sandbox"; true`

// TestDrillCannotTouchProduction drills an application that reaches for everything, and ends drills in every way.
func TestDrillCannotTouchProduction(t *testing.T) {
	say := func(line string) { t.Log(line) }
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "apart", Suite: "sid", Managers: 1})}
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	must(t, s.lab.DeployBox(s.ctx, say))
	must(t, s.lab.ImportDatabaseImages(s.ctx, "m1"))
	unmount, err := s.lab.MountShare(s.ctx, "m1", t.TempDir(), "/srv/share", say)
	must(t, err)
	defer unmount()
	here, err := s.lab.Operator()
	must(t, err)
	receiver, err := net.Listen("tcp", here+":0")
	must(t, err)
	defer func() { _ = receiver.Close() }()
	var calls atomic.Int32
	go func() {
		_ = http.Serve(receiver, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	}()
	s.on("m1", fmt.Sprintf(meddler, s.address("m1"), receiver.Addr(), lab.BoxImage))
	must(t, s.lab.WaitPage(s.ctx, "m1", 8071, "/m/bind 1\n/m/device 1\n/m/share 1\n/m/volume 1\ndatabase\nreceiver\nsocket\nsensor\n"))
	s.does("init", "-name", "apart", "-from", "ssh://ops@"+s.address("m1"), "-become", "sudo", "-repository", "file://"+s.repository(),
		"-new-identity", filepath.Join(t.TempDir(), "identity.txt"))
	s.does("apply", "-auto-approve")
	production := func() string {
		return fmt.Sprintln(calls.Load(), s.on("m1", `docker exec database redis-cli get starts
			wc -l /srv/*/starts /var/lib/docker/volumes/*/_data/starts; ss -Hltun | sort; ip -br link; hostname
			iptables -S; iptables -t nat -S; docker ps -q; docker volume ls -q; grep -v /run/user /proc/1/mounts`))
	}
	before := production()

	requeen, page := s.keepsMeddler()
	// Whether a backup holds a share is not this scenario's concern.
	if got := strings.Replace(page, "share 1", "share 2", 1); got != "/m/bind 2\n/m/device 2\n/m/share 2\n/m/volume 2\n" {
		t.Errorf("the test copy says:\n%s", page)
	}
	if diff := cmp.Diff(before, production()); diff != "" {
		t.Errorf("the test copy has changed production:\n%s", diff)
	}
	if got := s.on("m1", `p=$(pgrep -nxf 'busybox httpd -f'); cat /proc/$p/oom_score_adj
		grep -qE '(memory|^0:):.*/requeen-sandbox.service/' /proc/$p/cgroup`); got != "1000" {
		t.Errorf("the test copy has the OOM score %s", got)
	}
	s.isNotJudged("meddler", "another drill")
	must(t, requeen.Process.Kill())
	s.sandboxIsGone("kill -9")
	s.isNotJudged("mighty", "privileges")
	s.sandboxHasLimits()
	if diff := cmp.Diff(before, production()); diff != "" {
		t.Errorf("the drills have changed production:\n%s", diff)
	}

	s.keepsMeddler()
	must(t, s.lab.Cut(s.ctx, "m1", lab.CutOperator))
	s.sandboxIsGone("a lost connection")
	must(t, s.lab.Heal(s.ctx, "m1"))

	s.keepsMeddler()
	must(t, s.lab.Kill(s.ctx, "m1"))
	must(t, s.lab.StartNode(s.ctx, "m1"))
	s.sandboxIsGone("a power cut")
	s.on("m1", "umount /dev/loop-control && rm /dev/loop-control")
	s.isNotJudged("meddler", "no loop devices")
}

// keepsMeddler starts a test copy, and returns requeen and the page behind the forwarded port.
func (s *shop) keepsMeddler() (*exec.Cmd, string) {
	s.t.Helper()
	requeen := s.command(nil, "backup", "drill", "-only=application.meddler", "-keep", "-json")
	requeen.Stderr = os.Stderr
	out, err := requeen.StdoutPipe()
	must(s.t, err)
	must(s.t, requeen.Start())
	s.t.Cleanup(func() { _, _ = requeen.Process.Kill(), requeen.Wait() })
	line, _ := bufio.NewReader(out).ReadBytes('\n')
	var result struct{ Ports []struct{ Address string } }
	if json.Unmarshal(line, &result) != nil || len(result.Ports) != 1 || !strings.HasPrefix(result.Ports[0].Address, "127.0.0.1:") {
		s.t.Fatalf("-keep printed: %s", line)
	}
	s.on("m1", "stat -L -c %i /proc/$(systemctl show -P MainPID requeen-sandbox)/fd/5 >/root/disk-inode")
	if traces := s.on("m1", sandboxTraces); !strings.Contains(traces, "deleted") {
		s.t.Errorf("the sandbox has no disk without a name:\n%s", traces)
	}
	answer, err := http.Get("http://" + result.Ports[0].Address)
	must(s.t, err)
	defer func() { _ = answer.Body.Close() }()
	page, err := io.ReadAll(answer.Body)
	must(s.t, err)
	return requeen, string(page)
}

func (s *shop) isNotJudged(application, reason string) {
	s.t.Helper()
	out := s.run("backup", "drill", "-only=application."+application, "-json").stdout
	if !hasText(out, `"result":"not_judged"`) || !hasText(out, reason) {
		s.t.Errorf("want not judged for %q, got: %s", reason, out)
	}
}

func (s *shop) sandboxIsGone(after string) {
	s.t.Helper()
	traces := ""
	if lab.WaitFor(s.ctx, 3*time.Minute, "the sandbox to end", func() (bool, error) {
		traces = s.on("m1", sandboxTraces)
		return traces == "", nil
	}) != nil {
		s.t.Fatalf("left after %s:\n%s", after, traces)
	}
}

// sandboxHasLimits tests the sandbox without the filter of definitions, on a node that reports 600 MiB of free memory.
func (s *shop) sandboxHasLimits() {
	s.on("m1", "sed 's/^MemAvailable.*/MemAvailable: 614400 kB/' /proc/meminfo >/run/meminfo && mount --bind /run/meminfo /proc/meminfo")
	defer s.on("m1", "umount /proc/meminfo")
	pool, err := host.NewPool([]ssh.Target{{Name: "m1", User: "root", Host: s.address("m1")}}, host.Options{SSHConfigPath: s.lab.SSHConfig(), HelperPathList: s.command(nil).Path})
	must(s.t, err)
	defer func() { _ = pool.Close() }()
	h, _ := pool.Host("m1")
	if _, err := h.BeginSandbox(s.ctx, host.SandboxOptions{ExpectedBytes: 1 << 55}); err == nil || !strings.Contains(err.Error(), "are free") {
		s.t.Fatalf("a sandbox larger than the disk: %v", err)
	}
	box, err := h.BeginSandbox(s.ctx, host.SandboxOptions{})
	must(s.t, err)
	defer func() { _ = box.Close() }()
	for _, c := range []struct{ script, shortage string }{
		{`ls -d /srv/* /etc/shadow /etc/ssh /root/.ssh /run/docker.sock /run/dbus /run/systemd /dev/loop* /var/lib/docker/volumes/plain; touch /usr/bin/x && echo written`, ""},
		{`dd if=/dev/zero of=/dev/null bs=600M count=1 && echo survived`, "out of memory"},
		{`fallocate -l 7G /large && echo fits`, "out of room"},
	} {
		out, err := box.Host().Output(s.ctx, ssh.Command{Script: c.script + "; true"})
		must(s.t, err)
		if got := box.DescribeResourceShortage(); out != "" || !strings.Contains(got, c.shortage) || c.shortage == "" && got != "" {
			s.t.Errorf("%s: printed %q, shortage %q", c.script, out, got)
		}
	}
	s.on("m1", "systemctl stop requeen-sandbox")
	if out, err := box.Host().Output(s.ctx, ssh.Command{Script: "echo ran"}); err == nil || out != "" {
		s.t.Errorf("a command for a sandbox that has ended: %q, %v", out, err)
	}
	s.sandboxIsGone("systemctl stop")
}
