//go:build lab && torture

package scenario

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
)

// lastRelease is the commit whose schedules must keep working until apply renews them.
const lastRelease = "b28a9119"

// TestScheduleOfLastRelease lets this program work beside a schedule that the last release has installed. The schedule
// must keep making backups, keep what the state record knows, and wait for the lock. RQ_LAB_RELEASE may name the
// release's program.
func TestScheduleOfLastRelease(t *testing.T) {
	released := os.Getenv("RQ_LAB_RELEASE")
	if released == "" {
		released = programOf(t, lastRelease)
	}
	s := &upgradedSwarm{labBackend: newLabBackend(t, "up", "sid")}
	s.on("m1", "docker service create --quiet --no-resolve-image --dns 127.0.0.1 --restart-delay 1s --name notes "+
		"--constraint node.hostname==w1 --mount source=notes,target=/data "+waitingImage)
	s.on("w1", "echo text >/var/lib/docker/volumes/notes/_data/note")
	shared := s.shareRepository("m1")
	s.edit("file://"+s.repository(), "file://"+shared)
	s.reachesOthers("m1")
	s.edit("backup \"state\" {\n", "backup \"state\" {\n  applications {}\n"+scheduleBlock("m1"))
	s.program = released
	s.does("apply", "-auto-approve")
	s.stopTimer("m1")
	s.program, s.installed = "", s.scheduleVersion()

	s.edit(shared+`"`, shared+`"`+"\n  survives_host_loss = true") // which the last release does not know
	s.run("status")                                                // reports the stopped timer
	s.exits(0, "backup", "run", "state")
	s.exits(0, "apply", "-auto-approve", "-target=w1")
	s.scheduleKeepsRecord()

	s.moveNotes("w1", "m1")
	s.exits(1, "backup", "run", "state")
	if out := s.scheduleKeepsRecord(); !strings.Contains(out, diag.DataLeftBehind) {
		t.Errorf("the schedule does not report the service without its data:\n%s", out)
	}
	s.moveNotes("m1", "w1")
	s.exits(0, "backup", "run", "state")
	s.scheduleWaitsForLock()

	s.exits(0, "apply", "-auto-approve")
	if s.scheduleVersion() == s.installed {
		t.Error("apply has not renewed the schedule")
	}
	s.stopTimer("m1")
	s.scheduleBacksUp(func() {})
	s.hasNoLegacyLabels()
	s.exits(0, "backup", "verify", "latest")
}

// upgradedSwarm has a schedule on m1, and a service notes whose data is on w1.
type upgradedSwarm struct {
	*labBackend
	installed string // the result of scheduleVersion for the last release
}

const scheduleFiles = "/var/lib/requeen/schedules/*/files"

func (s *upgradedSwarm) scheduleVersion() string {
	return s.on("m1", "sha256sum "+scheduleFiles+"/requeen")
}

// exits checks a command's exit status, and lets the test continue either way.
func (s *upgradedSwarm) exits(status int, args ...string) {
	s.t.Helper()
	if r := s.run(args...); r.status != status {
		s.t.Errorf("requeen %s: exit %d, want %d", strings.Join(args, " "), r.status, status)
	}
}

func (s *upgradedSwarm) labels() (labels map[string]string) {
	s.t.Helper()
	must(s.t, json.Unmarshal([]byte(s.on("m1", "docker info --format '{{json .Swarm.Cluster.Spec.Labels}}'")), &labels))
	return labels
}

func (s *upgradedSwarm) hasNoLegacyLabels() {
	s.t.Helper()
	for name := range s.labels() {
		if name == "io.requeen.homes" || name == "io.requeen.owed" {
			s.t.Errorf("the swarm still has the label %s", name)
		}
	}
}

func (s *upgradedSwarm) moveNotes(from, to string) {
	s.on("m1", "docker service update --quiet --no-resolve-image --constraint-rm node.hostname=="+from+
		" --constraint-add node.hostname=="+to+" notes")
}

// dataHome is what the state record must not lose about the data of a service.
type dataHome struct {
	Service       string
	Hosts, Others []int
	Roles         []state.HomeRole
	Directories   []state.HomeDirectory
}

func (s *upgradedSwarm) recordedHomes() string {
	s.t.Helper()
	var record struct {
		Homes struct {
			Hosts []state.HomeHost
			Data  []dataHome
		}
	}
	must(s.t, json.Unmarshal([]byte(s.labels()[state.StateRecordLabel]), &record))
	if len(record.Homes.Data) != 1 {
		s.t.Fatalf("the record has the homes %+v", record.Homes)
	}
	text, err := json.Marshal(record.Homes)
	must(s.t, err)
	return string(text)
}

// scheduleKeepsRecord runs the old schedule on a record that this program has written, and returns the run's output.
func (s *upgradedSwarm) scheduleKeepsRecord() string {
	s.t.Helper()
	if s.scheduleVersion() != s.installed {
		s.t.Fatal("the schedule has already been renewed")
	}
	s.hasNoLegacyLabels()
	before := s.recordedHomes()
	out := s.scheduleBacksUp(func() {})
	if after := s.recordedHomes(); after != before {
		s.t.Errorf("the schedule has changed the homes from\n%s\nto\n%s", before, after)
	}
	return out
}

// scheduleBacksUp runs the installed schedule's program without its -fresh flag, and calls meanwhile. The run must add
// one backup that has the data from w1. It returns the run's output.
func (s *upgradedSwarm) scheduleBacksUp(meanwhile func()) string {
	s.t.Helper()
	before := len(s.backups())
	s.on("m1", "rm -f /run/scheduled.*; systemd-run --quiet sh -c "+singleQuoted(
		"sh "+scheduleFiles+"/command backup run state >/run/scheduled.out 2>&1; echo $? >/run/scheduled.status"))
	meanwhile()
	s.eventually(8*time.Minute, "the scheduled run to end", func() (bool, error) {
		return s.on("m1", "cat /run/scheduled.status 2>/dev/null; true") != "", nil
	})
	status, out := s.on("m1", "cat /run/scheduled.status"), s.on("m1", "cat /run/scheduled.out")
	s.t.Logf("the scheduled run exits %s:\n%s", status, out)
	if status != "0" && !strings.Contains(out, diag.DataLeftBehind) {
		s.t.Error("the scheduled run has failed")
	}
	manifests, err := filepath.Glob(filepath.Join(s.repository(), s.lab.Name(), "2*", "manifest.json"))
	must(s.t, err)
	if len(manifests) != before+1 {
		s.t.Fatalf("the repository has %d backups, and had %d", len(manifests), before)
	}
	made := s.manifest(filepath.Base(filepath.Dir(manifests[before])))
	for _, d := range made.Data {
		if d.Kind == state.DataVolume && d.Node == "w1" && !d.IsSuspect() {
			return out
		}
	}
	s.t.Errorf("the backup has no good copy from w1: %+v", made.Data)
	return out
}

// scheduleWaitsForLock holds the lock for longer than a silent holder could keep it, and then kills the holder.
func (s *upgradedSwarm) scheduleWaitsForLock() {
	s.t.Helper()
	lock := func() (l struct {
		state.Lock
		Nonce string
		Beat  int
	}) {
		must(s.t, json.Unmarshal([]byte(s.clusterLock()), &l))
		return l
	}
	holder := s.pausedAfter(2, "apply", "-auto-approve", "-backup")
	held := lock()
	if !held.IsQuiet {
		s.t.Errorf("the lock is %+v", held)
	}
	s.scheduleBacksUp(func() {
		s.eventually(4*time.Minute, "the holder to answer the schedule's requests", func() (bool, error) {
			now := lock()
			if now.Nonce != held.Nonce {
				s.t.Fatalf("the lock was taken from a live run: %+v", now)
			}
			return now.Beat >= 2 && time.Since(held.CreatedAt) > state.LockStale*3/2, nil
		})
		holder.dies()
	})
}
