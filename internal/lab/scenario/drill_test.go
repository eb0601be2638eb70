//go:build lab

package scenario

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

// hostLooks is what a drill must leave as it was: processes, units, mounts, files, networks, and what the
// host's own engine has. It leaves out what a login brings: systemd unmounts /run/user/0 a moment after
// requeen has ended. It also leaves out the history, which the backup of the host's data writes.
const hostLooks = `pgrep -ax dockerd | grep -v "fd://"; pgrep -axP 1 dockerd; systemctl show -p InvocationID docker
	systemctl list-units --all --no-legend --plain 'requeen-drill*'; ls -d /run/requeen-drill* 2>/dev/null
	awk '$5 !~ "^/run/user/" { print "mount", $5 }' /proc/1/mountinfo | sort
	ls /run | grep -v motd; ls /run/docker /run/containerd /var/lib/requeen /tmp /var/tmp 2>/dev/null | grep -vx history
	ip -br link | cut -d@ -f1 | sort; ip netns list; iptables-save | grep -v '^#' | sed 's/\[.*//' | sort
	docker ps -a --no-trunc --format '{{with .Label "com.docker.swarm.task.id"}}task {{.}} {{end}}{{.ID}}' | sort; docker volume ls -q | sort; docker network ls -q | sort; docker images -q | sort`

// staysAsItIs gives a check that the worker's host is as it is now.
func (s *swarm) staysAsItIs() (same func(when string)) {
	must(s.t, s.lab.WaitServices(s.ctx, "m1"))
	before := s.on("w1", hostLooks)
	return func(when string) {
		s.t.Helper()
		diff := ""
		err := lab.WaitFor(s.ctx, time.Minute, "w1 to be as before", func() (bool, error) {
			now, tasks := s.on("w1", hostLooks), s.on("m1", "docker node ps w1 -q --no-trunc")
			diff = cmp.Diff(withoutRemoved(before, tasks), withoutRemoved(now, tasks))
			return diff == "", nil
		})
		if err != nil {
			s.t.Fatalf("%s has changed w1:\n%s", when, diff)
		}
	}
}

// withoutRemoved gives the lines of hostLooks without the containers of tasks that are not among those of
// the swarm any more: it removes old ones, and their containers, whenever others have ended.
func withoutRemoved(looks, tasks string) []string {
	return slices.DeleteFunc(strings.Split(looks, "\n"), func(line string) bool {
		words := strings.Fields(line)
		return len(words) == 3 && words[0] == "task" && !strings.Contains(tasks, words[1])
	})
}

// drills boots backups on the worker's host, which stays as it was: the new one before it is stored, then the
// same one out of the repository, and once requeen is killed while the second engine runs.
func (s *swarm) drills() {
	s.edit(`from = "follower"`, "from = \"follower\"\n    consistency = \"live\"") // no task moves to w1
	s.edit("  swarm {", "  drill {\n    every = \"7d\"\n    on    = \"w1\"\n  }\n\n  swarm {")
	same := s.staysAsItIs()
	if r := s.does("apply", "-auto-approve"); !hasText(r.stdout, "drill on w1") {
		s.t.Errorf("the plan does not show the drill")
	}
	same("the first drill")
	id := s.oneVerifiedBackup().ID
	s.booted(id, "w1", "28.")
	s.does("backup", "drill", "-on", "w1")
	same("the second drill")

	requeen, _ := s.drillUnderWay()
	must(s.t, requeen.Process.Kill())
	_ = requeen.Wait()
	same("the kill")
	s.nothingToDo()
	if !torture() {
		return
	}
	s.rebootedMeanwhile()
	for _, suite := range []string{"bookworm", "trixie", "moby"} {
		n, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "worker", Suite: suite})
		must(s.t, err)
		s.append(fmt.Sprintf("\nnode %q {\n  role    = \"worker\"\n  address = %q\n  connection {\n    ssh = \"root@%[2]s\"\n  }\n}\n", n.Name, n.Address))
		s.does("backup", "drill", "-on", n.Name)
		s.booted(id, n.Name, map[string]string{"bookworm": "20.10.", "trixie": "26.1.", "moby": "29."}[suite])
	}
}

// drillUnderWay starts a drill on the worker's host, and gives requeen once the second engine leads there.
// requeen waits then, and that engine runs, until held is closed.
func (s *swarm) drillUnderWay() (requeen *exec.Cmd, held io.Closer) {
	s.t.Helper()
	requeen = s.command([]string{"RQ_TESTONLY_PAUSE_IN_DRILL=1"}, "backup", "drill", "-on", "w1")
	held, err := requeen.StdinPipe()
	must(s.t, err)
	s.t.Cleanup(func() { _ = held.Close() })
	out, err := requeen.StderrPipe()
	must(s.t, err)
	must(s.t, requeen.Start())
	for said, lines := "", bufio.NewScanner(out); !strings.Contains(said, "testonly: paused"); said += lines.Text() + "\n" {
		if !lines.Scan() {
			s.t.Fatalf("the drill ended before its engine led: %v\n%s", requeen.Wait(), said)
		}
	}
	bus := s.on("w1", `pid=$(pgrep -of '[-]-data-root=/run/requeen-drill') && cd "/proc/$pid/root/run" || exit
		if [ -S dbus/system_bus_socket ]; then echo reached; else echo apart; fi`)
	if bus != "apart" {
		s.t.Errorf("the second engine and the host's bus, by which a firewall is changed: %s", bus)
	}
	return requeen, held
}

// rebootedMeanwhile has the worker's host lose its power during a drill: requeen says so, nothing is left there,
// and nothing is held against the backup.
func (s *swarm) rebootedMeanwhile() {
	requeen, held := s.drillUnderWay()
	must(s.t, s.lab.Break(s.ctx, "w1", lab.Crash, lab.BreakOptions{}))
	must(s.t, held.Close())
	if err := requeen.Wait(); err == nil {
		s.t.Error("a drill whose host lost its power has succeeded")
	}
	must(s.t, s.lab.Heal(s.ctx, "w1"))
	if left := s.on("w1", "pgrep -ax dockerd | grep requeen-drill; ls -d /run/requeen-drill* /var/tmp/requeen* 2>/dev/null; systemctl list-units --all --no-legend --plain 'requeen-drill*'"); left != "" {
		s.t.Errorf("after the power cut w1 still has:\n%s", left)
	}
	if b := s.manifest(s.oneVerifiedBackup().ID); len(b.Suspect) > 0 {
		s.t.Errorf("the backup is suspect for a power cut: %q", b.Suspect)
	}
	s.does("backup", "drill", "-on", "w1")
}

// booted looks at what a backup's manifest says of its newest drill.
func (s *swarm) booted(id, node, engine string) {
	s.t.Helper()
	b := s.manifest(id)
	var d state.Drill
	if b.Checked != nil && b.Checked.Drill != nil {
		d = *b.Checked.Drill
	}
	if d.Node != node || !d.Whole() || !strings.HasPrefix(d.EngineVersion, engine) || d.Took <= 0 || b.Checked.Boot.IsZero() {
		s.t.Errorf("the manifest says of the drill: %+v", d)
	}
}

// manifest is what a repository says of a backup.
func (s *swarm) manifest(id string) state.Backup {
	s.t.Helper()
	repo := s.opened()
	defer repo.Close()
	b, err := repo.GetBackup(s.ctx, id)
	must(s.t, err)
	return b
}
