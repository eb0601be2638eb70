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

const workerDirectory = "  directory \"site\" {\n    node = \"w1\"\n    path = \"/srv/site\"\n  }\n"

const unsetNotify = "  notify {\n    urls = [env(\"NEVER_SET\")]\n  }\n"

// TestScheduleRehearsal installs a schedule on a host that has neither the repository nor a login to the
// worker with the data, and fixes one after the other.
func TestScheduleRehearsal(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "s6h", Suite: "sid", Managers: 1, Workers: 1})
	shared := s.sharedRepository("m1")
	s.on("m1", "rm "+shared)
	s.on("w1", "mkdir -p /srv/site && echo hello >/srv/site/index.html")
	const hook = `  on_failure = ["/bin/sh", "-c", "[ ! -d /var/lib/requeen/schedules ] || cat >>/run/failed.json"]` + "\n"
	s.edit("backup \"state\" {\n", "backup \"state\" {\n"+hook+unsetNotify+workerDirectory+scheduleBlock("m1"))

	s.refuses([]string{"does not see the same repository", "Mount the same share at " + shared, "can't log in to w1", "authorize = true",
		"notify block", "NEVER_SET"}, "apply", "-auto-approve")
	s.oneVerifiedBackup()
	s.statusSays("found a different repository")
	s.eventually(2*time.Minute, "the first run to report its failure", func() (bool, error) {
		return strings.Contains(s.on("m1", "cat /run/failed.json 2>/dev/null; true"), "does not see the same repository"), nil
	})
	if out := s.on("m1", "ls -d "+shared+" /var/lib/requeen/schedules/*/journal/.repositories/* 2>/dev/null; true"); out != "" {
		t.Errorf("m1 has begun a repository of its own: %s", out)
	}

	s.on("m1", "ln -s /var/lib/docker/repository "+shared)
	s.edit(unsetNotify, "")
	s.confinementCounts()
	s.reachesOthers("m1")
	if out := s.does("apply", "-auto-approve").both(); !hasText(out, "preflight check passed") {
		t.Errorf("the step does not report its preflight check:\n%s", out)
	}
	s.nothingToDo()
	s.outdated("m1")
	s.runEnds("m1")
	s.oneVerifiedBackup()
	s.does("backup", "verify", "latest") // the host has no identity to open it with
	s.eventually(time.Minute, "w1 to find its restarted manager", func() (bool, error) {
		return s.on("m1", "docker node inspect -f '{{.Status.State}}' w1") == "ready", nil
	})
	s.does("status")
	left, err := filepath.Glob(filepath.Join(s.repository(), s.lab.Name(), ".requeen-*"))
	must(t, err)
	if out := s.on("m1", "ls -d /var/lib/requeen/schedules/*/twin.* /run/systemd/system/requeen-twin-* 2>/dev/null; true"); len(left) > 0 || out != "" {
		t.Errorf("the rehearsals have left %v %s", left, out)
	}

	s.storesElsewhereLater(shared)
}

// confinementCounts makes the repository read-only to the service alone. A drop-in's command must not run.
func (s *swarm) confinementCounts() {
	s.t.Helper()
	dropIns := "/etc/systemd/system/" + s.scheduleUnit() + ".service.d"
	s.on("m1", "mkdir "+dropIns+` && printf '[Service]\nReadOnlyPaths=/var/lib/docker/repository\nExecStartPre=/bin/sh -c \\\n  "echo %%n >>/run/pinged"\n' >`+dropIns+"/lab.conf")
	if r := s.refuses([]string{"can't use repository", "read-only", "can't log in to w1"}, "apply", "-auto-approve"); hasText(r.both(), "same repository") {
		s.t.Error("m1 has the repository now, and the rehearsal does not find it")
	}
	s.statusSays("preflight check failed")
	if out := s.on("m1", "cat /run/pinged 2>/dev/null; rm -r "+dropIns); strings.Contains(out, "twin") {
		s.t.Error("the rehearsal has run a command of the drop-in")
	}
}

// storesElsewhereLater gives the host another repository after its rehearsal has passed.
func (s *swarm) storesElsewhereLater(shared string) {
	s.t.Helper()
	other := s.lab.Disk("m1", "other")
	must(s.t, os.MkdirAll(other, 0o700))
	must(s.t, os.WriteFile(filepath.Join(other, ".requeen"), nil, 0o600))
	s.on("m1", "ln -sfn /var/lib/docker/other "+shared+" && systemctl start "+s.scheduleUnit()+".service")
	s.statusSays("is not in repository")
}

// statusSays expects a problem with these words.
func (s *swarm) statusSays(text string) {
	s.t.Helper()
	if r := s.run("status"); r.status == 0 || !strings.Contains(strings.Join(strings.Fields(r.both()), " "), text) {
		s.t.Errorf("status ends with %d, and has to say %q", r.status, text)
	}
}
