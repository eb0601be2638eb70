//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// TestNodesAtOnce has the schedule of a small manager with a slow link read all nodes. Then a recovery that has
// fetched data is given up, and the next one brings the data back.
func TestNodesAtOnce(t *testing.T) {
	const (
		file = "/var/lib/docker/volumes/local/_data/new"
		// The swarm shows a stall by an election, or by a node or task that it has given up.
		standing = `journalctl -u docker -o cat | grep -ciE 'starting a new election|heartbeat (expir|fail)'
			docker node ls -f role=manager --format '{{.ManagerStatus}}'; docker service ps -q local | sort`
	)
	nodes := []string{"m1", "m2", "m3", "w1", "w2", "w3"}
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "nodes", Suite: "sid", Managers: 3, Workers: 3})}
	must(t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	here, err := s.lab.Operator()
	must(t, err)
	bucket, _ := s.bucketAt(here)
	must(t, s.lab.DeployBox(s.ctx, func(string) {}))
	s.on("m1", "docker service create -q --name local --mode global --network host --stop-signal KILL --no-resolve-image --mount src=local,dst=/data "+
		lab.BoxImage+" sleep 9999999")
	s.does("init", "-name", "nodes", "-from", "ssh://root@"+s.address("m1"), "-repository", bucket,
		"-new-identity", filepath.Join(t.TempDir(), "identity.txt"), "-schedule", time.Now().Add(12*time.Hour).Format("15:04"))
	s.does("apply", "-auto-approve")

	sums := map[string]string{}
	for _, node := range nodes {
		sums[node] = s.on(node, "head -c 20000000 /dev/urandom >"+file+"; sha256sum "+file)
	}
	for _, b := range s.backups() { // else the schedule would find a fresh one
		s.does("backup", "remove", "-force", "-auto-approve", b.ID)
	}
	must(t, s.lab.LimitLink(s.ctx, "m1", 40_000_000))
	must(t, s.lab.LimitMemory("m1", 1e9))
	before := s.on("m1", standing)
	const watchedRun = `unit=requeen-schedule-nodes:state.service; systemctl start $unit & run=$!; most=0
		while kill -0 $run 2>/dev/null; do
			now=$(grep -sazl '^ControlMaster=no' /proc/[0-9]*/cmdline | xargs grep -sal 'run_restic [b]ackup' | wc -l); [ $now -le $most ] || most=$now; sleep 0.5
		done
		wait $run && echo $most`
	if most := s.on("m1", watchedRun); most != fmt.Sprint(len(nodes)-1) {
		t.Errorf("%s other nodes were read at once", most)
	}
	if after := s.on("m1", standing); after != before {
		t.Errorf("the swarm was\n%s\nand is\n%s", before, after)
	}

	t.Log("a recovery is given up before it has replaced anything")
	old := map[string]string{}
	for _, node := range nodes {
		old[node] = s.address(node)
	}
	must(t, s.lab.Replace(s.ctx, nodes...))
	config := filepath.Join(s.dir, "cluster.rq.hcl")
	text, err := os.ReadFile(config)
	must(t, err)
	for _, node := range nodes {
		text = regexp.MustCompile(regexp.QuoteMeta(old[node])+`\b`).ReplaceAll(text, []byte(s.address(node)))
	}
	must(t, os.WriteFile(config, text, 0o600))
	const writesBeforeTheSwap = 4
	held := s.pausedAfter(writesBeforeTheSwap, "apply", "-auto-approve", "-approve=RQ121,RQ125")
	s.succeeds("w1", "ls /var/lib/docker/volumes/local/_data.requeen-*.new/new")
	if fetched := s.on("m1", "docker volume ls -q"); fetched != "" {
		t.Errorf("a manager that is still to join fetches %s", fetched)
	}
	held.dies()
	s.does("abandon", "-auto-approve")
	for _, node := range nodes {
		if left := s.on(node, "docker volume ls -q; ls /var/lib/requeen/restores 2>/dev/null; true"); left != "" {
			t.Errorf("the recovery that was given up has left on %s: %s", node, left)
		}
	}
	s.does("apply", "-auto-approve", "-approve=RQ121,RQ125")
	for _, node := range nodes {
		if sum := s.on(node, "docker exec $(docker ps -q) true; sha256sum "+file); sum != sums[node] {
			t.Errorf("%s has %s, want %s", node, sum, sums[node])
		}
	}
}
