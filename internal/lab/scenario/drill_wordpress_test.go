//go:build lab && torture

package scenario

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

const firstPost, secondPost = "Written on Tuesday", "Written on Friday"

// TestDrillOfWordPress proves a real application, reads its earlier state, and finds the backups from which it would not come back.
func TestDrillOfWordPress(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "diary", Suite: "current", Managers: 1}), manager: "m1"}
	must(t, s.lab.DeployWordPress(s.ctx, firstPost, func(line string) { t.Log(line) }))
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit(initApplications, initApplications+"\n  drill {\n    expect \"diary\" { text = \""+firstPost+"\" }\n  }")
	s.does("apply", "-auto-approve")
	good := s.backups()[0].ID
	s.prints(s.does("backup", "drill", "-only=application.diary"), "restored volume.diary_db", "diary is proved")
	s.prints(s.does("status", "-all"), "diary: proved")

	s.on("m1", "docker exec $(docker ps -qf name=diary.1) /post '"+secondPost+"' | grep published")
	if page := s.pageOfTestCopy(good); !strings.Contains(page, firstPost) || strings.Contains(page, secondPost) {
		t.Errorf("the test copy shows:\n%s", page)
	}

	s.on("m1", `docker service create -dq --no-resolve-image --name lost localhost/lost:1 && docker service scale -d diary-db=0`)
	s.succeeds("m1", `[ -z "$(docker ps -qf name=diary-db)" ]`)
	s.on("m1", `dd if=/dev/urandom of=/var/lib/docker/volumes/diary_db/_data/ib_logfile0 bs=64k count=1 conv=notrunc && docker service scale -d diary-db=1`)
	s.run("apply", "-auto-approve", "-backup") // the run may raise an alarm too
	bad := s.backups()[0].ID
	s.refuses([]string{`"result":"failed"`, "localhost/lost:1"}, "backup", "drill", bad, "-only=application.lost", "-json")
	s.refuses([]string{`"result":"failed"`, `"certain":true`, "diary-db does not start", "InnoDB"}, "backup", "drill", bad, "-only=application.diary", "-json")
	if files, _ := exec.Command("grep", "-rlF", "diary-db | ", s.repository()).Output(); len(files) > 0 {
		t.Errorf("the log is stored in %s", files)
	}
}

// pageOfTestCopy returns the diary's front page from a backup, and ends the copy with Ctrl-C.
func (s *shop) pageOfTestCopy(backup string) string {
	s.t.Helper()
	cmd := s.command(nil, "backup", "drill", backup, "-only=application.diary", "-keep", "-json")
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	defer func() {
		must(s.t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT))
		must(s.t, cmd.Wait())
		s.succeeds("m1", `[ "$(pgrep -cx dockerd)" = 1 ]`)
	}()
	var line struct {
		Ports []struct{ Name, Address string }
	}
	must(s.t, json.NewDecoder(out).Decode(&line))
	for _, port := range line.Ports {
		if port.Name == "diary" {
			page, err := exec.Command("curl", "-fsS", "--noproxy", "*", "--max-time", "60", "http://"+port.Address).Output()
			must(s.t, err)
			return string(page)
		}
	}
	return "no port of diary"
}
