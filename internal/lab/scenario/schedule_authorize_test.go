//go:build lab && torture

package scenario

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestScheduleAuthorize has a timer on a manager back up the volumes of workers, on which its root has no
// login. The operator reaches w1 with sudo, at another port than 22.
func TestScheduleAuthorize(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "au", Suite: "sid", Managers: 1, Workers: 2})
	s.sharedRepository("m1")
	w1, err := s.lab.Node("w1")
	must(t, err)
	s.on("w1", `systemd-run --unit=second-sshd -p Type=notify /usr/sbin/sshd -D -p 2222 -o PidFile=none
		usermod -d /var/lib/ops ops; install -d -o ops /var/lib/ops`)
	s.edit(fmt.Sprintf("ssh = \"root@%s\"", w1.Address), fmt.Sprintf("ssh = \"ops@%s:2222\"\n    become = \"sudo\"", w1.Address))
	s.on("w2", "printf '# no newline' >>/root/.ssh/authorized_keys")
	const keysOfRoot = "stat -c '%a %U' /root/.ssh/authorized_keys; sha256sum /root/.ssh/authorized_keys"
	before := s.on("w2", keysOfRoot)
	volumeOn := func(node string) string {
		s.on(node, "docker volume create files && echo "+node+" >/var/lib/docker/volumes/files/_data/name")
		return fmt.Sprintf("  volume \"of-%[1]s\" {\n    node   = %[1]q\n    volume = \"files\"\n  }\n", node)
	}
	const block = "backup \"state\" {\n"
	const schedule = "  schedule {\n    every     = \"10m\"\n    on        = \"m1\"\n    authorize = true\n  }\n"
	s.edit(block, block+schedule+volumeOn("w1"))
	s.does("apply", "-auto-approve")
	s.timerStores("of-w1")
	s.nothingToDo()
	if s.on("w2", keysOfRoot) != before {
		t.Error("the keys of w2 have changed, though no run needs it")
	}
	own := "/var/lib/requeen/schedules/" + s.lab.Name() + ":state/ssh"
	public := s.on("m1", "cat "+own+"/key.pub")
	s.refusesOtherAddress(own + "/config")

	s.edit(block, block+volumeOn("w2"))
	s.does("apply", "-auto-approve")
	s.timerStores("of-w1", "of-w2")
	if s.on("m1", "cat "+own+"/key.pub") != public {
		t.Error("a change of the schedule has replaced its key")
	}

	s.on("w1", ": >~ops/.ssh/authorized_keys")
	if r := s.run("status"); r.status == 0 || !hasText(r.both(), "can't log in to w1") {
		t.Error("status does not report the deleted line")
	}
	s.does("apply", "-auto-approve")
	s.on("m1", "ssh -F "+own+"/config requeen.w1 true")

	s.edit(schedule, "")
	s.does("apply", "-auto-approve")
	s.noSchedule("m1")
	s.nothingToDo()
	if have := s.on("w2", keysOfRoot); have != before {
		t.Errorf("the keys of w2 are\n%s\nand were\n%s", have, before)
	}
	if have := s.on("w1", "stat -c '%a %U' ~ops/.ssh ~ops/.ssh/*; cat ~ops/.ssh/*"); have != "700 ops\n600 ops" {
		t.Errorf("ops on w1 has:\n%s", have)
	}
}

// timerStores waits for a backup by the timer on m1, which must hold these sources.
func (s *swarm) timerStores(sources ...string) {
	s.t.Helper()
	s.outdated("m1")
	s.runEnds("m1")
	shown := s.does("backup", "show", s.oneVerifiedBackup().ID).stdout
	for _, name := range sources {
		if !strings.Contains(shown, name) {
			s.t.Errorf("the timer's backup lacks %s", name)
		}
	}
}

// refusesOtherAddress gives m1 a second address, from which w1 must not accept the schedule's key.
func (s *swarm) refusesOtherAddress(config string) {
	s.t.Helper()
	m1, err := s.lab.Node("m1")
	must(s.t, err)
	second := m1.Address[:strings.LastIndex(m1.Address, ".")] + ".199"
	out := s.on("m1", fmt.Sprintf(`link=$(ip -o addr show to %[1]s | cut -d' ' -f2)
		ip addr add %[2]s/32 dev $link
		for from in %[1]s %[2]s; do ssh -F %[3]s -o BatchMode=yes -b $from requeen.w1 id -un 2>&1 || true; done
		ip addr del %[2]s/32 dev $link`, m1.Address, second, config))
	if !strings.HasPrefix(out, "ops\n") || !strings.Contains(out, "Permission denied") {
		s.t.Errorf("logins from the declared address and from another:\n%s", out)
	}
}
