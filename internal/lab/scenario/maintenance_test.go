//go:build lab

package scenario

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/ledgerclient"
)

// TestRollingReboot reboots an auto-locked manager, and the worker that has the database.
func TestRollingReboot(t *testing.T) {
	s := newLedgerSwarm(t, lab.Options{Name: "reboot", Suite: "sid", Managers: 1, Workers: 1, Autolock: true})

	// The only manager's reboot loses the quorum, which needs an approval.
	s.refuses([]string{diag.MaintenanceLosesQuorum, "ledger_db is down while w1 restarts", "ledger_web stays available"},
		"apply", "-auto-approve", "-reboot")
	s.expectShutdowns(0, s.nodes...)

	s.does("plan", "-reboot", "-out", "reboot.plan")
	s.expectRun(s.run("apply", "-json", "-digest", s.planDocument("reboot.plan").Digest, "reboot.plan"), 0, "run_done")
	s.expectShutdowns(1, s.nodes...)
	s.expectFinished()
}

// ledgerSwarm is a swarm that runs the lab's ledger under its clients.
type ledgerSwarm struct {
	*swarm
	nodes        []string // the managers, then the workers
	databaseNode string
	settings     string // the result of readSettings before the first run

	writer   *ledgerclient.Writer
	monitors map[string]*ledgerclient.Monitor // by what they monitor
}

func newLedgerSwarm(t *testing.T, o lab.Options) *ledgerSwarm {
	t.Helper()
	s := &ledgerSwarm{swarm: newSwarm(t, o)}
	nodes, err := s.lab.Nodes()
	must(t, err)
	for _, n := range nodes {
		s.nodes = append(s.nodes, n.Name)
	}
	s.databaseNode, err = s.lab.DeployLedger(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	// Each node has its own build of the web image, so a replica that moves would make another backup due.
	s.edit("swarm {\n    from = \"follower\"\n  }", "swarm { consistency = \"live\" }\n  applications { exclude = [\"image.*\"] }")
	s.settings = s.readSettings()

	s.writer = ledgerclient.StartWriter(s.ctx, nodes)
	t.Cleanup(s.writer.Stop)
	must(t, s.writer.Verify(s.ctx))
	s.monitors = map[string]*ledgerclient.Monitor{"the web service": ledgerclient.MonitorWeb(s.ctx, s.lab, s.nodes)}
	if o.Managers >= 3 {
		s.monitors["the quorum"] = ledgerclient.MonitorQuorum(s.ctx, s.lab, s.members)
	}
	for _, monitor := range s.monitors {
		t.Cleanup(monitor.Stop)
	}
	return s
}

// readSettings returns what a run may change only temporarily: availabilities, placements, replicas and labels.
func (s *ledgerSwarm) readSettings() string {
	s.t.Helper()
	return s.on("m1", `set -e
docker node inspect -f '{{.Description.Hostname}} {{json .Spec}}' $(docker node ls -q)
docker service inspect $(docker service ls -q) \
	-f '{{.Spec.Name}} {{.Spec.TaskTemplate.Placement.Constraints}} {{json .Spec.Mode}} {{json .Spec.Labels}}'`)
}

// expectRun checks the exit status of apply -json, and the type of the line that ends its last run.
func (s *ledgerSwarm) expectRun(r result, status int, ending string) {
	s.t.Helper()
	last := ""
	for text := range strings.Lines(r.stdout) {
		var line struct{ Type string }
		must(s.t, json.Unmarshal([]byte(text), &line))
		if line.Type == "run_done" || line.Type == "run_failed" || line.Type == "interrupted" {
			last = line.Type
		}
	}
	if r.status != status || last != ending {
		s.t.Fatalf("apply exits with %d after %q, want %d after %q", r.status, last, status, ending)
	}
}

func (s *ledgerSwarm) shutdowns(node string) int {
	s.t.Helper()
	count, err := s.lab.Shutdowns(node)
	must(s.t, err)
	return count
}

// expectShutdowns checks how often each of the nodes has gone down since the lab was made.
func (s *ledgerSwarm) expectShutdowns(want int, nodes ...string) {
	s.t.Helper()
	for _, node := range nodes {
		if have := s.shutdowns(node); have != want {
			s.t.Fatalf("%s has shut down %d times, want %d", node, have, want)
		}
	}
}

// expectNoDamage checks what must hold even after a failed run: there was no outage, and the database has never started
// on another node.
func (s *ledgerSwarm) expectNoDamage() {
	s.t.Helper()
	for subject, monitor := range s.monitors {
		if err := monitor.Err(); err != nil {
			s.t.Errorf("%s was unavailable: %v", subject, err)
		}
	}
	for _, node := range s.nodes {
		_, err := os.Stat(s.lab.Disk(node, "volumes", lab.LedgerVolume))
		if node != s.databaseNode && !os.IsNotExist(err) {
			s.t.Errorf("the database belongs on %s, but %s has a volume for it (%v)", s.databaseNode, node, err)
		}
	}
}

// expectFinished checks the swarm after a successful run.
func (s *ledgerSwarm) expectFinished() {
	s.t.Helper()
	if have := s.on("m1", "docker service ls --format '{{.Name}} {{.Replicas}}'"); have != "ledger_db 1/1\nledger_web 2/2" {
		s.t.Errorf("the services are\n%s", have)
	}
	if have := s.on("m1", "docker node ls --format '{{.Status}}' | sort -u"); have != "Ready" {
		s.t.Errorf("the states of the nodes are %q", have)
	}
	if have := s.readSettings(); have != s.settings {
		s.t.Errorf("the settings were\n%s\nand are\n%s", s.settings, have)
	}
	must(s.t, s.writer.Verify(s.ctx))
	s.expectNoDamage()
	if len(s.backups()) == 0 {
		s.t.Error("the run has made no backup")
	}
	s.allBack()
	s.nothingLeft()
	for _, node := range s.nodes {
		const list = `ls -d /var/lib/requeen/maintenance 2>/dev/null; systemctl list-units --all --no-legend 'requeen-install*'`
		if left := s.on(node, list); left != "" {
			s.t.Errorf("the maintenance has left this on %s:\n%s", node, left)
		}
	}
	s.nothingToDo()
}
