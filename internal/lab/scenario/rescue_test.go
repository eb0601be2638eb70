//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
)

// TestRescue recovers swarms whose owner has no configuration and no backup: init, plan, apply.
func TestRescue(t *testing.T) {
	seed.Report(t)
	run := func(name string, o lab.Options, scenarios ...func(*swarm)) {
		t.Run(name, func(t *testing.T) {
			s := newSwarm(t, o)
			s.allBack()
			for _, scenario := range scenarios {
				scenario(s)
			}
		})
	}
	run("one manager", lab.Options{Name: "rs1", Suite: "sid", Managers: 1, Workers: 1}, (*swarm).rescuesDamagedLog, (*swarm).reportsRisks, (*swarm).adoptsLoopback)
	run("another hostname", lab.Options{Name: "rs5", Suite: "sid", Managers: 1}, (*swarm).restoresUnderAnotherHostname)
	run("two managers", lab.Options{Name: "rs2", Suite: "bookworm", Managers: 2}, (*swarm).rescuesAfterLeave)
	run("three managers", lab.Options{Name: "rs3", Suite: "sid", Managers: 3}, (*swarm).rescuesOneOfThree)
	run("auto-locked", lab.Options{Name: "rs4", Suite: "sid", Managers: 1, Workers: 1, Autolock: true}, (*swarm).rescuesLocked)
}

// initsAnew has init write the only configuration, and returns what it printed.
func (s *swarm) initsAnew() string {
	s.t.Helper()
	s.dir = s.t.TempDir()
	return strings.Join(strings.Fields(s.does("init", "-from", "ssh://root@m1").both()), " ")
}

// rescues applies the plan of an unedited configuration, and returns the exit status.
func (s *swarm) rescues() int {
	s.t.Helper()
	p := s.planFile("recovery.plan")
	return s.run("apply", "-digest", p.Digest, "recovery.plan").status
}

func (s *swarm) rescuesDamagedLog() {
	before, worker := s.holdings("m1"), s.containers("w1")
	for _, name := range []string{"a", "b", "c"} {
		s.secret("m1", name)
	}
	s.damagesLog("m1")
	s.on("m1", "systemctl start --no-block docker.socket docker.service")
	if said := s.initsAnew(); !strings.Contains(said, "1 manager and 1 worker") {
		s.t.Errorf("init has not found the nodes: %s", said)
	}
	if status := s.rescues(); status != 0 {
		s.t.Errorf("apply exits with %d", status)
	}
	s.recovered(before, "m1", "w1")
	s.stillRun("w1", worker)
}

func (s *swarm) rescuesAfterLeave() {
	before := s.holdings("m1")
	s.on("m2", "docker swarm leave --force")
	s.leaderless("m1")
	if said := s.initsAnew(); !strings.Contains(said, "m2 is not in any swarm") {
		s.t.Errorf("init does not say that m2 has left: %s", said)
	}
	if status := s.rescues(); status != 0 {
		s.t.Errorf("apply exits with %d", status)
	}
	s.recovered(before, "m1")
}

func (s *swarm) rescuesOneOfThree() {
	s.secret("m1", "before")
	s.crashes("m2", "m3")
	if said := s.initsAnew(); !strings.Contains(said, "gone for good") {
		s.t.Errorf("init does not say what to do about dead managers: %s", said)
	}
	if status := s.rescues(); status != 0 || s.on("m1", "docker ps -q --filter name=web.") == "" {
		s.t.Errorf("apply has ended with %d, or before the service web runs", status)
	}
	s.secret("m1", "after")
	if !s.hasSecret("m1", "before") {
		s.t.Error("a secret is lost")
	}
}

func (s *swarm) rescuesLocked() {
	before := s.holdings("m1")
	key, err := s.lab.UnlockKey()
	must(s.t, err)
	s.on("m1", stopEngine)
	if said := s.initsAnew(); !strings.Contains(said, "export UNLOCK_KEY=") {
		s.t.Errorf("init does not ask for the key: %s", said)
	}
	s.env = append(s.env, "UNLOCK_KEY="+key)
	if status := s.rescues(); status != 0 {
		s.t.Errorf("apply exits with %d", status)
	}
	s.recovered(before, "m1", "w1")
}

// reportsRisks has a swarm that works now, and would not after the next start of an engine.
func (s *swarm) reportsRisks() {
	s.on("m1", `mkdir -p /etc/docker; echo '{"live-restore": true}' >/etc/docker/daemon.json`)
	defer s.on("m1", "rm /etc/docker/daemon.json")
	if r := s.run("status"); r.status == 0 || !strings.Contains(r.both(), "RQ206") {
		s.t.Errorf("status misses live-restore, and exits %d:\n%s", r.status, r.both())
	}
	s.on("w1", stopEngine)
	s.on("m1", "docker swarm ca --rotate --detach >/dev/null")
	s.eventually(time.Minute, "status to name the node that the rotation waits for", func() (bool, error) {
		return strings.Contains(strings.Join(strings.Fields(s.run("status").both()), " "), "waiting for w1"), nil
	})
}

func (s *swarm) adoptsLoopback() {
	s.on("m1", "docker swarm leave --force && docker swarm init --advertise-addr 127.0.0.1 >/dev/null")
	s.initsAnew()
	text, err := os.ReadFile(filepath.Join(s.dir, "cluster.rq.hcl"))
	must(s.t, err)
	if !strings.Contains(string(text), `"127.0.0.1"`) || !strings.Contains(string(text), "root@m1") {
		s.t.Errorf("init wrote:\n%s", text)
	}
}

// restoresUnderAnotherHostname has a service tied to the hostname of a lost manager, and a backup of the swarm alone.
func (s *swarm) restoresUnderAnotherHostname() {
	s.append("\nrecovery {\n  allow = [\"restore\"]\n}\n")
	s.on("m1", "docker service create -d -q --no-resolve-image --name tied --constraint node.hostname==m1 "+lab.Image+" >/dev/null")
	s.atScale("m1")
	s.does("apply", "-auto-approve")
	lost, err := s.lab.Node("m1")
	must(s.t, err)
	other, err := s.lab.AddNode(s.ctx, "manager")
	must(s.t, err)
	must(s.t, s.lab.Kill(s.ctx, "m1"))
	s.edit(lost.Address+`"`, other.Address+`"`)
	s.env = append(s.env, "RQ_TESTONLY_LOOKED_BEFORE=150s")
	s.members = []string{other.Name}
	p := s.planFile("recovery.plan")
	want := "node.hostname==" + other.Name + " in place of node.hostname==m1"
	if !slices.ContainsFunc(p.Hazards, func(h hazard) bool { return strings.Contains(h.Text, "tied") && strings.Contains(h.Text, want) }) {
		s.t.Errorf("no hazard names the service and both hostnames: %+v", p.Hazards)
	}
	s.does("apply", "-digest", p.Digest, "recovery.plan")
	s.atScale(other.Name)
}
