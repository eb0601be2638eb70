//go:build lab && torture

package scenario

import (
	"bytes"
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

func newFiveNodeLedger(t *testing.T, name, suite string) *ledgerSwarm {
	t.Helper()
	return newLedgerSwarm(t, lab.Options{Name: name, Suite: suite, Managers: 3, Workers: 2, Autolock: true})
}

// TestRebootOfFiveNodes reboots a swarm without a maintenance block.
func TestRebootOfFiveNodes(t *testing.T) {
	s := newFiveNodeLedger(t, "reboot5", "sid")
	leader := s.leader()
	s.appliesMaintenance("-reboot")
	s.expectShutdowns(1, s.nodes...)
	s.expectFinished()
	if order := s.bootOrder(); order[2] != leader || !slices.Equal(slices.Sorted(slices.Values(order[:3])), s.members) {
		t.Errorf("the nodes have booted in the order %v; want the followers, the leader %s, and the workers", order, leader)
	}
}

// TestRebootContinues stops one rolling reboot three times, and continues it. No node may reboot twice.
func TestRebootContinues(t *testing.T) {
	s := newFiveNodeLedger(t, "resume", "sid")
	var isHealthyAfterReboot atomic.Bool
	verify := s.serveCommand(func(string) bool {
		return isHealthyAfterReboot.Load() || !slices.ContainsFunc(s.nodes, s.hasShutDown)
	})
	s.configureMaintenance(fmt.Sprintf("verify = [%q]\ntimeout = \"1m\"", verify))
	leader := s.leader()

	t.Log("verify fails after the first node")
	s.maintenanceFails("-reboot")
	rebooted := slices.DeleteFunc(slices.Clone(s.nodes), func(node string) bool { return !s.hasShutDown(node) })
	if len(rebooted) != 1 {
		t.Fatalf("the run has rebooted %v, want one node", rebooted)
	}
	s.expectUntouched(leader, s.nodesExcept(rebooted...))
	isHealthyAfterReboot.Store(true)

	t.Log("another machine continues, and the leader does not come back")
	must(t, os.RemoveAll(s.journal))
	must(t, s.lab.FailNextReboot(s.ctx, leader))
	s.maintenanceFails("-reboot")
	s.expectShutdowns(1, s.members...)
	s.expectUntouched(rebooted[0], s.nodesExcept(s.members...))
	must(t, s.lab.StartNode(s.ctx, leader))

	t.Log("the same machine continues, and is killed while the database's node reboots")
	s.killsRebootAt(s.databaseNode)

	t.Log("another machine finishes")
	must(t, os.RemoveAll(s.journal))
	s.appliesMaintenance("-reboot", "-lock-timeout=10m")
	s.expectShutdowns(1, s.nodes...)
	s.expectFinished()
}

// TestUpgradeOfFiveNodes upgrades Docker from 26.1 to 28. The first run's install fails on the second node.
func TestUpgradeOfFiveNodes(t *testing.T) {
	s := newFiveNodeLedger(t, "upgrade", "trixie")
	version, err := s.lab.StageEngine(s.ctx, "sid", func(line string) { t.Log(line) })
	must(t, err)
	s.expectVersion("26.1.", s.nodes...)

	const failingInstall = 2
	var mu sync.Mutex
	var installs []string // the node of each attempt
	attempts := func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(installs)
	}
	download := s.serveCommand(func(node string) bool {
		mu.Lock()
		defer mu.Unlock()
		installs = append(installs, node)
		return len(installs) != failingInstall
	})
	s.configureMaintenance(fmt.Sprintf("engine_version = %q\ninstall = %q", version, download+" && "+lab.InstallEngine))

	s.maintenanceFails()
	tried := attempts()
	if len(tried) != failingInstall {
		t.Fatalf("the run has tried to install on %v, want two nodes", tried)
	}
	s.expectVersion(version, tried[0])
	s.expectVersion("26.1.", s.nodesExcept(tried[0])...)
	s.expectUntouched(tried[0], s.nodesExcept(tried...))

	must(t, os.RemoveAll(s.journal))
	s.appliesMaintenance()
	s.expectVersion(version, s.nodes...)
	s.expectShutdowns(0, s.nodes...)
	s.expectFinished()
	if continued := attempts()[failingInstall:]; !slices.Equal(slices.Sorted(slices.Values(continued)), s.nodesExcept(tried[0])) {
		t.Errorf("the first run has upgraded %s, and the second has installed on %v", tried[0], continued)
	}
}

func (s *ledgerSwarm) configureMaintenance(attributes string) {
	s.t.Helper()
	header := fmt.Sprintf("cluster %q {\n", s.lab.Name())
	s.edit(header, header+"maintenance {\n"+attributes+"\n}\n")
}

// serveCommand returns a shell command for this machine or a node. It asks a server of the test, and succeeds if
// succeeds returns true for the node that runs it. For this machine that name is empty.
func (s *ledgerSwarm) serveCommand(succeeds func(node string) bool) string {
	s.t.Helper()
	nodes, err := s.lab.Nodes()
	must(s.t, err)
	names := map[string]string{}
	for _, n := range nodes {
		names[n.Address] = n.Name
	}
	operator, err := s.lab.Operator()
	must(s.t, err)
	listener, err := net.Listen("tcp", net.JoinHostPort(operator, "0"))
	must(s.t, err)
	handler := func(w http.ResponseWriter, r *http.Request) {
		if address, _, _ := net.SplitHostPort(r.RemoteAddr); !succeeds(names[address]) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(handler)}}
	server.Start()
	s.t.Cleanup(server.Close)
	return "curl --noproxy '*' -fsS " + server.URL
}

func maintenanceArgs(flags ...string) []string {
	return append([]string{"apply", "-auto-approve", "-json"}, flags...)
}

func (s *ledgerSwarm) appliesMaintenance(flags ...string) {
	s.t.Helper()
	s.expectRun(s.run(maintenanceArgs(flags...)...), 0, "run_done")
}

// maintenanceFails expects a run to fail at a node other than the database's, and to harm nothing.
func (s *ledgerSwarm) maintenanceFails(flags ...string) {
	s.t.Helper()
	s.expectRun(s.run(maintenanceArgs(flags...)...), 1, "run_failed")
	must(s.t, s.writer.Verify(s.ctx))
	s.expectNoDamage()
}

// killsRebootAt runs apply -reboot, and kills it as soon as a node has shut down. It returns once that node is back.
func (s *ledgerSwarm) killsRebootAt(node string) {
	s.t.Helper()
	var output bytes.Buffer
	cmd := s.command(nil, maintenanceArgs("-reboot")...)
	cmd.Stdout, cmd.Stderr = &output, &output
	cmd.WaitDelay = 5 * time.Second // for its ssh processes
	must(s.t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	err := lab.WaitFor(s.ctx, 15*time.Minute, node+" to shut down", func() (bool, error) {
		return len(ended) > 0 || s.hasShutDown(node), nil
	})
	_ = cmd.Process.Kill() // the exit status shows whether it had already ended
	waitErr := <-ended
	s.t.Logf("the killed run has ended (%v), and has printed:\n%s", waitErr, &output)
	must(s.t, err)
	if status := cmd.ProcessState.ExitCode(); status != -1 {
		s.t.Fatalf("the run has ended with %d before it was killed", status)
	}
	s.eventually(time.Minute, node+" to boot", func() (bool, error) { return s.lab.Running(node) })
	must(s.t, s.lab.StartNode(s.ctx, node)) // it already runs, so this only waits for its sshd and Docker
}

// hasShutDown may be called from any goroutine.
func (s *ledgerSwarm) hasShutDown(node string) bool {
	count, err := s.lab.Shutdowns(node)
	if err != nil {
		s.t.Error(err)
	}
	return count > 0
}

func (s *ledgerSwarm) nodesExcept(excluded ...string) []string {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(node string) bool { return slices.Contains(excluded, node) })
}

// expectUntouched expects nodes that were not rebooted, and that a manager sees ready and active.
func (s *ledgerSwarm) expectUntouched(manager string, nodes []string) {
	s.t.Helper()
	s.expectShutdowns(0, nodes...)
	for _, node := range nodes {
		have := s.on(manager, "docker node inspect -f '{{.Status.State}} {{.Spec.Availability}}' "+node)
		if have != "ready active" {
			s.t.Errorf("%s is %s, although the run has stopped before it", node, have)
		}
	}
}

func (s *ledgerSwarm) expectVersion(prefix string, nodes ...string) {
	s.t.Helper()
	for _, node := range nodes {
		if have := s.on(node, "docker version -f '{{.Server.Version}}'"); !strings.HasPrefix(have, prefix) {
			s.t.Fatalf("%s runs Docker %s, want %s", node, have, prefix)
		}
	}
}

// bootOrder sorts the nodes by the start of their first process. They share the clock of this machine's kernel.
func (s *ledgerSwarm) bootOrder() []string {
	s.t.Helper()
	started := map[string]int{}
	for _, node := range s.nodes {
		ticks, err := strconv.Atoi(s.on(node, "cut -d ' ' -f 22 /proc/1/stat"))
		must(s.t, err)
		started[node] = ticks
	}
	return slices.SortedFunc(slices.Values(s.nodes), func(a, b string) int { return cmp.Compare(started[a], started[b]) })
}
