//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestScheduleAndNewNode begins with init on one manager. A worker joins and is added. Then a second
// init with another repository must not end the schedule by accident.
func TestScheduleAndNewNode(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "nn", Suite: "sid", Managers: 1})
	shared := s.shareRepository("m1")
	m1, err := s.lab.Node("m1")
	must(t, err)
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	identity := filepath.Join(t.TempDir(), "identity")
	initWith := func(flags ...string) result {
		return s.does(append([]string{"init", "-from", "ssh://root@" + m1.Address, "-name", s.lab.Name()}, flags...)...)
	}
	initWith("-repository", "file://"+shared, "-new-identity", identity, "-schedule", "10m")
	config := filepath.Join(s.dir, "cluster.rq.hcl")
	text, err := os.ReadFile(config)
	must(t, err)
	must(t, os.WriteFile(config, regexp.MustCompile(`drill \{[^}]*\}`).ReplaceAll(text, nil), 0o600)) // TestScheduleProves waits for drills
	missing := "sftp://root@" + m1.Address + "/srv/not-yet"
	if r := initWith("-repository", missing, "-identity", identity, "-out", "early", "-schedule", "10m"); !hasText(r.stdout, "keep block retains") {
		t.Error("init writes no keep block for a directory that it has to make")
	}
	s.does("apply", "-auto-approve")

	worker, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "worker", Join: true})
	must(t, err)
	s.on(worker.Name, "docker create -v uploads:/data "+lab.Image+" && echo photo >/var/lib/docker/volumes/uploads/_data/file")
	s.refuses([]string{"no undeclared node"}, "node", "add", "w99")
	s.refuses([]string{"Can't add", "Nothing was changed"}, "node", "add", "-ssh", "root@"+worker.Address+":1")
	s.refuses([]string{"different machine"}, "node", "add", "-ssh", "root@"+m1.Address)

	s.noNodeFile(".")
	s.refuses([]string{"RQ175"}, "-chdir=early", "node", "add")
	s.noNodeFile("early")

	other := "file://" + t.TempDir()
	initWith("-repository", other, "-identity", identity, "-out", "removes")
	initWith("-repository", other, "-identity", identity, "-out", "replaces", "-schedule", "10m")

	s.does("node", "add")
	s.outdated("m1")
	s.runEnds("m1")
	if shown := s.does("backup", "show", s.backups()[0].ID).stdout; !strings.Contains(shown, "uploads") {
		t.Error("the timer's backup lacks the volume of the new worker")
	}
	s.nothingToDo()

	foreign := []string{"RQ175", shared}
	s.refuses(foreign, "-chdir=removes", "apply", "-auto-approve")
	s.refuses(foreign, "-chdir=replaces", "apply", "-auto-approve")

	// Earlier releases leave no note of the repository.
	s.on("m1", "cd /var/lib/requeen/schedules/*/files && sed -i -e /^stores_in=/d -e /^protection=/d meta && xargs sha256sum <paths >sums")
	s.refuses(foreign, "-chdir=replaces", "apply", "-auto-approve")
	must(t, os.WriteFile(filepath.Join(s.dir, "more.rq.hcl"), []byte("locals {\n  changed = true\n}\n"), 0o600))
	s.does("apply", "-auto-approve")

	s.does("-chdir=removes", "apply", "-auto-approve", "-approve=RQ175")
	s.noSchedule("m1")
}

func (s *swarm) noNodeFile(dir string) {
	s.t.Helper()
	if files, _ := filepath.Glob(filepath.Join(s.dir, dir, "node-*")); len(files) > 0 {
		s.t.Errorf("a command that failed has left %v", files)
	}
}
