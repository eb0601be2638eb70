//go:build lab

package scenario

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/distance"
	"github.com/requeen/requeen/internal/lab/objectstore"
)

// countingDelay is long enough for calls that begin together to overlap, also on a busy machine.
const countingDelay = 200 * time.Millisecond

// The most round trips that may happen in sequence. Each is two fifths above the count that the manual gives.
const (
	mostTripsOfPlan      = 24
	mostTripsOfBackup    = 122
	mostTripsOfRestore   = 280
	mostTripsOfRecovery  = 260
	mostTripsOfScheduled = 77
	mostTripsOfWALRun    = 10
)

// distantSwarm is a swarm whose hosts and bucket are reached through counting links.
type distantSwarm struct {
	*shop
	network   distance.Network
	nodes     []string
	bucketDir string
	// growth multiplies the bounds.
	growth float64
}

// TestSequentialTrips bounds the round trips for which each command waits.
func TestSequentialTrips(t *testing.T) {
	s := newDistantSwarm(t, lab.Options{Name: "trips", Workers: 1}, 1, 1)
	s.countsMainCommands()
	s.countsWithManyBackups()
	if torture() {
		s.countsScheduledRuns()
	}
}

func newDistantSwarm(t *testing.T, o lab.Options, volumesPerService int, growth float64) *distantSwarm {
	t.Helper()
	o.Suite, o.Managers = "sid", 1
	s := &distantSwarm{shop: &shop{swarm: newSwarm(t, o)}, growth: growth}
	t.Cleanup(func() { must(t, s.network.Close()) })
	must(t, s.lab.DeployVolumes(s.ctx, volumesPerService, func(line string) { t.Log(line) }))
	nodes, err := s.lab.Nodes()
	must(t, err)
	s.nodes = lists.Map(nodes, func(n lab.Node) string { return n.Name })
	config, err := s.network.LinkHosts(s.lab.SSHConfig(), lists.Map(s.nodes, s.address)...)
	must(t, err)
	sshConfig := filepath.Join(t.TempDir(), "config")
	must(t, os.WriteFile(sshConfig, []byte(config), 0o600))

	here, err := s.lab.Operator()
	must(t, err)
	direct, dir := s.bucketAt("127.0.0.1")
	bucket, server, _ := strings.Cut(direct, "http://")
	link, err := s.network.LinkStorage(here+":0", server)
	must(t, err)
	s.bucketDir, s.env = dir, append(s.env, "RQ_SSH_CONFIG="+sshConfig, "XDG_CACHE_HOME="+t.TempDir())
	s.does("init", "-name", "shop", "-out", "written", "-from", "ssh://root@"+s.address("m1"),
		"-repository", bucket+"http://"+link, "-new-identity", filepath.Join(t.TempDir(), "identity.txt"),
		"-schedule", time.Now().Add(12*time.Hour).Format("15:04"))
	s.adopts("written/cluster.rq.hcl")
	s.does("apply", "-auto-approve")
	s.does("backup", "run", "state") // the day's check of the repository
	return s
}

// bounds runs work with the delay. The count ends with the work, or when that calls stop.
func (s *distantSwarm) bounds(what string, most int, work func(stop func())) {
	s.t.Helper()
	s.network.SetRoundTrip(countingDelay)
	trips, count := s.network.StartCounting(), 0
	stop := func() {
		if count == 0 {
			count = trips()
			s.network.SetRoundTrip(0)
		}
	}
	work(stop)
	stop()
	most = int(float64(most) * s.growth)
	s.t.Logf("trips of %s: %d (at most %d)", what, count, most)
	if count == 0 || count > most {
		s.t.Errorf("%s waits for %d round trips, want 1 to %d", what, count, most)
	}
}

func (s *distantSwarm) boundsCommand(what string, most int, args ...string) {
	s.t.Helper()
	s.bounds(what, most, func(func()) { s.does(args...) })
}

func (s *distantSwarm) countsMainCommands() {
	s.t.Helper()
	s.boundsCommand("plan", mostTripsOfPlan, "plan")
	s.boundsCommand("status", mostTripsOfPlan, "status")
	s.bounds("the page's overview", mostTripsOfPlan, func(stop func()) {
		s.withPage(func(get func(string) string) {
			if overview := get(""); !strings.Contains(overview, "app0") {
				s.t.Errorf("the overview lacks the applications:\n%s", overview)
			}
			stop()
		})
	})
	s.boundsCommand("an unchanged backup", mostTripsOfBackup, "backup", "run", "state")

	const files = "cat /var/lib/docker/volumes/app1/_data/* | sha256sum"
	want := s.on("w1", files)
	s.on("w1", "date >/var/lib/docker/volumes/app1/_data/aa")
	s.boundsCommand("a restore", mostTripsOfRestore,
		"apply", "-auto-approve", "-approve="+diag.DataReplaced, "-restore=latest", "-only=volume.app1")

	s.atOnce(s.nodes, func(node string) error { return s.lab.Break(s.ctx, node, lab.Destroy, lab.BreakOptions{}) })
	s.atOnce(s.nodes, func(node string) error { return s.lab.Heal(s.ctx, node) })
	s.bounds("a recovery", mostTripsOfRecovery, s.recovers)
	if got := s.on("w1", files); got != want {
		s.t.Errorf("the restored and recovered volume has checksum %s, want %s", got, want)
	}
}

var servicesRunLine = regexp.MustCompile(`^\[.*wait for \d+ services.* done`)

// recovers runs a recovery to its end, and calls onRunning once the services run.
func (s *distantSwarm) recovers(onRunning func()) {
	s.t.Helper()
	apply := s.command(nil, "apply", "-auto-approve", "-approve=RQ125")
	out, err := apply.StdoutPipe()
	must(s.t, err)
	apply.Stderr = apply.Stdout
	must(s.t, apply.Start())
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if s.t.Log(lines.Text()); servicesRunLine.MatchString(lines.Text()) {
			onRunning()
		}
	}
	must(s.t, apply.Wait())
}

// countsWithManyBackups adds older copies of a backup, and removes them again.
func (s *distantSwarm) countsWithManyBackups() {
	s.t.Helper()
	const copies = 300
	original, cluster := s.backups()[0].ID, filepath.Join(s.bucketDir, "shop")
	dates := regexp.MustCompile(`("(taken|uploaded)_at": ")[^"]*`)
	text, err := os.ReadFile(filepath.Join(cluster, original, "manifest.json"))
	must(s.t, err)
	for age := range copies {
		at := time.Now().UTC().Add(-time.Duration(2+age) * time.Hour)
		id := at.Format("20060102T150405Z") + "-000000"
		dir := filepath.Join(cluster, id)
		must(s.t, os.CopyFS(dir, os.DirFS(filepath.Join(cluster, original))))
		defer func() { must(s.t, os.RemoveAll(dir)) }()
		dated := dates.ReplaceAllString(string(text), "${1}"+at.Format(time.RFC3339))
		must(s.t, os.WriteFile(filepath.Join(dir, "manifest.json"), []byte(strings.ReplaceAll(dated, original, id)), 0o600))
	}
	meta := filepath.Join(s.bucketDir, "../../meta/backups")
	must(s.t, objectstore.RecordETags(s.bucketDir, meta, "shop/*-000000/*"))
	s.does("plan") // fills the cache
	s.boundsCommand(fmt.Sprintf("plan with %d backups", copies), mostTripsOfPlan, "plan")
	s.boundsCommand(fmt.Sprintf("status with %d backups", copies), mostTripsOfPlan, "status")
}

// countsScheduledRuns counts on the schedule's host, from which only the bucket is far away.
func (s *distantSwarm) countsScheduledRuns() {
	s.t.Helper()
	const scheduled = "sh /var/lib/requeen/schedules/*/files/command backup "
	s.edit("  schedule {\n", "  point_in_time {\n    databases = [\"database.shop_db\"]\n  }\n\n  schedule {\n")
	s.does("apply", "-auto-approve")
	s.on("m1", "systemctl stop 'requeen-*.timer'; "+scheduled+"run state && "+scheduled+"wal state")
	s.bounds("a schedule's backup", mostTripsOfScheduled, func(func()) { s.on("m1", scheduled+"run state") })
	s.on("w1", inDatabase("pgbench -t 100"))
	s.bounds("a schedule's WAL run", mostTripsOfWALRun, func(func()) { s.on("m1", scheduled+"wal state") })
}
