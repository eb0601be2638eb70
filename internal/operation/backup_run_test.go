package operation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

// goldenPlan reads a plan of plan/testdata.
func goldenPlan(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("..", "..", "plan", "testdata", name, "plan.json"))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// A schedule runs whatever a declared backup takes, with its data and its copies, and
// nothing that somebody is to look at first.
func TestWhatAScheduleRuns(t *testing.T) {
	for name, runs := range map[string]bool{
		"due": true, "autolocked": true, "data": true, "data-continue": true, "data-at-rest": true, "copies-due": true, "copies-missing": true, "prune-and-due": true, "leftover-adoptable": true,
		"restore": false, "force": false, "data-restore": false, "shape-labels": false, "grow-wiped": false, "schedule-and-due": false, "rotate-cut": false,
	} {
		p, _, err := planfile.Decode(goldenPlan(t, name))
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Steps) == 0 {
			t.Errorf("%s has no step: it tells nothing", name)
		}
		if err := backupOnly(p); (err == nil) != runs {
			t.Errorf("%s: %v, and it runs: %v", name, err, runs)
		}
	}
}

// A run that could not even begin is the last run that failed, for whoever watches.
func TestARunThatCannotBeginIsLeftAsFailed(t *testing.T) {
	dir := t.TempDir()
	opts := BackupRunOptions{Given: filepath.Join(dir, "gone"), Name: "state", Last: filepath.Join(dir, "last")}
	if err := newSession(io.Discard, io.Discard).RunBackup(t.Context(), opts); err == nil {
		t.Fatal("there is nothing to run with, and it ran")
	}
	text, err := os.ReadFile(opts.Last)
	var run state.ScheduledRun
	if err != nil || json.Unmarshal(text, &run) != nil || run.OK || run.EndedAt.IsZero() {
		t.Errorf("%s (%v)", text, err)
	}
}

// An hourly backup of the swarm does not fail, and wake nobody, while another block reads
// its data for hours.
func TestARunWaitsForTheDataOfOthers(t *testing.T) {
	cfg := &schema.Config{Backups: []schema.Backup{{Name: "hourly"}, {Name: "nightly", Data: []schema.Data{{Timeout: time.Hour}}}}}
	if wait := longestWait(cfg, "hourly"); wait != 5*time.Hour {
		t.Errorf("the hourly one waits for %s", wait)
	}
	if wait := longestWait(cfg, "nightly"); wait != time.Hour {
		t.Errorf("the nightly one waits for %s", wait)
	}
	cfg.Backups[1].Data[0].Timeout = 24 * time.Hour
	if wait := longestWait(cfg, "hourly"); wait != 10*time.Hour {
		t.Errorf("longer than its service runs: %s", wait)
	}
}

// Two runs from one machine, such as two lines of a crontab: the later one waits, and no hook
// says that the backup failed which the other is about to make.
func TestARunWaitsForAnotherOfTheSameMachine(t *testing.T) {
	s, dir, _ := hooked(t)
	busy := fmt.Errorf("finishing what was cut: %w", &apply.BusyError{Journal: "/root/.local/state/requeen/prod/0a1b"})
	var again *waitError
	if !errors.As(waits(busy), &again) {
		t.Errorf("it fails: %v", waits(busy))
	}
	s.hooks(backupPlan(), apply.Result{}, s.Now(), busy)
	if _, err := os.Stat(filepath.Join(dir, "failure")); err == nil {
		t.Error("on_failure was run")
	}
}

// A schedule's run that systemd ends is told as a failure: nobody was there who interrupted it.
func TestWhoHearsOfAnInterrupt(t *testing.T) {
	for node, told := range map[string]bool{"": false, "m1": true} {
		s, _, _ := hooked(t)
		s.scheduledOn = node
		if s.untold("state", &apply.InterruptedError{}) != told || s.untold("state", context.Canceled) != told || !s.untold("state", errors.New("the disk is full")) {
			t.Errorf("by the schedule of %q: told is %v", node, !told)
		}
	}
}

// After a power cut the managers are back one after another. The schedule's run that the first of
// them begins waits for a leader; later, and by hand, that there is none is told at once.
func TestAScheduleWaitsForManagersThatStart(t *testing.T) {
	notMade := errors.New("the backup state was not made")
	for name, test := range map[string]struct {
		on    string
		up    time.Duration
		swarm *state.Swarm
		err   error
		waits bool
	}{
		"the host was just started": {"m1", time.Minute, nil, notMade, true},
		"it has been up for long":   {"m1", time.Hour, nil, notMade, false},
		"by hand":                   {"", time.Minute, nil, notMade, false},
		"a leader answers":          {"m1", time.Minute, &state.Swarm{}, notMade, false},
		"nothing is wrong":          {"m1", time.Minute, nil, nil, false},
	} {
		s := &Session{scheduledOn: test.on, seen: &state.State{Swarm: test.swarm}}
		err := s.othersStart(test.err, test.up)
		var again *waitError
		if errors.As(err, &again) != test.waits || !errors.Is(err, test.err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// m1 was replaced by a new machine, and the old one is still up: its schedule makes no backups by the
// configuration of its time. A node that has lost its state is listed still, and its schedule goes on.
func TestTheScheduleOfAReplacedMachineEnds(t *testing.T) {
	manager := func(id, hostname, address string) state.SwarmNode {
		return state.SwarmNode{ID: id, Hostname: hostname, Role: state.RoleManager, Status: "ready", Reachability: "reachable", ManagerAddr: address + ":2377"}
	}
	for name, test := range map[string]struct {
		on, id string
		listed state.SwarmNode
		ends   bool
	}{
		"replaced":           {"m1", "", manager("new", "m1", "10.0.0.21"), true},
		"replaced, not left": {"m1", "old", manager("new", "m1", "10.0.0.21"), true},
		"by hand":            {"", "", manager("new", "m1", "10.0.0.21"), false},
		"a node":             {"m1", "old", manager("old", "m1", "10.0.0.11"), false},
		"without its state":  {"m1", "", manager("old", "m1", "10.0.0.11"), false},
	} {
		leader := manager("other", "m2", "10.0.0.12")
		leader.Leader = true
		m1 := state.Host{Name: "m1", Address: "10.0.0.11", Looked: state.Present, SwarmDir: state.SwarmDir{Presence: state.Absent}}
		if test.id != "" {
			m1.SwarmDir = state.SwarmDir{Presence: state.Present, NodeID: test.id, ClusterID: "swarm", Role: state.RoleManager}
		}
		s := &Session{scheduledOn: test.on, cfg: &schema.Config{Cluster: schema.Cluster{Name: "prod", ID: "swarm"},
			Nodes: []schema.Node{{Name: "m1", Address: "10.0.0.11", Role: schema.RoleManager}, {Name: "m2", Address: "10.0.0.12", Role: schema.RoleManager}}},
			seen: &state.State{Cluster: "prod", Hosts: []state.Host{m1}, Swarm: &state.Swarm{ID: "swarm", Nodes: []state.SwarmNode{leader, test.listed}}}}
		if err := s.leftBehind("state"); (err != nil) != test.ends {
			t.Errorf("%s: %v", name, err)
		}
	}
}
