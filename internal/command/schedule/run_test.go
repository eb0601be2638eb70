package schedule

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/schema"
)

// A run that could not even begin is the last run that failed, for whoever watches.
func TestARunThatCannotBeginIsLeftAsFailed(t *testing.T) {
	dir := t.TempDir()
	opts := BackupRunOptions{Given: filepath.Join(dir, "gone"), Name: "state", Last: filepath.Join(dir, "last")}
	if _, err := newRunner(t, nil).RunBackup(t.Context(), opts); err == nil {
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
	cfg.Backups[1] = schema.Backup{Name: "nightly", Applications: &schema.Applications{Timeout: 2 * time.Hour}}
	if wait := longestWait(cfg, "hourly"); wait <= time.Hour {
		t.Errorf("it waits only %s for an applications block", wait)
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
		s := newRunner(t, nil)
		s.ScheduleNodeName = test.on
		seen := &state.State{Swarm: test.swarm}
		err := s.othersStart(test.err, test.up, seen)
		var again *locking.RetryableError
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
		s := newRunner(t, &schema.Config{Cluster: schema.Cluster{Name: "prod", ID: "swarm"},
			Nodes: []schema.Node{{Name: "m1", Address: "10.0.0.11", Role: schema.RoleManager}, {Name: "m2", Address: "10.0.0.12", Role: schema.RoleManager}}})
		s.ScheduleNodeName = test.on
		seen := &state.State{Cluster: "prod", Hosts: []state.Host{m1}, Swarm: &state.Swarm{ID: "swarm", Nodes: []state.SwarmNode{leader, test.listed}}}
		if err := s.leftBehind("state", seen); (err != nil) != test.ends {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func newRunner(t *testing.T, cfg *schema.Config) *Runner {
	return New(workflow.NewRunner(workspacetest.With(t, cfg)))
}

// A backup that a full bucket has left without data must not keep the schedule from making one.
func TestABackupWithFailedSourcesIsNotFresh(t *testing.T) {
	seen := &state.State{Repositories: []state.Repository{{Backups: []state.Backup{
		{ID: "failed", Data: []state.BackupData{{}, {Missing: true}}},
		{ID: "skipped", Data: []state.BackupData{{Missing: true, Skipped: true}}},
		{ID: "whole", Data: []state.BackupData{{}}},
	}}}}
	for _, b := range seen.Repositories[0].Backups {
		if got := hasFailedSources(seen, b.ID); got != (b.ID == "failed") {
			t.Errorf("%s: %t", b.ID, got)
		}
	}
}
