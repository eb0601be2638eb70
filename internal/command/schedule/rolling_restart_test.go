package schedule

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func TestRunYieldsOnlyToRunningMaintenance(t *testing.T) {
	for holder, want := range map[string]bool{"sha256:maintenance": true, "sha256:other": false} {
		now := time.Now()
		seen := &state.State{
			ObservedAt:  now,
			Hosts:       []state.Host{{Name: "m1", BootID: "boot"}},
			Swarm:       &state.Swarm{Lock: &state.Lock{Run: holder, IsQuiet: true, AliveAt: now}},
			Maintenance: &state.Maintenance{Run: "sha256:maintenance", Boots: map[string]string{"m1": "boot"}},
		}
		yields, err := newRunner(t, nil).yieldToMaintenance(t.Context(), BackupRunOptions{On: "m1"}, &document.Plan{}, seen)
		if yields != want || err != nil {
			t.Errorf("with the lock of %s: yields = %t, error = %v", holder, yields, err)
		}
	}
}

func TestRunWaitsForTheHeartbeatOfASilentMaintenance(t *testing.T) {
	const run = "sha256:maintenance"
	now := time.Now()
	for name, lock := range map[string]*state.Lock{
		"silent for long":       {Run: run, IsQuiet: true, AliveAt: now.Add(-2 * state.LockStale)},
		"an unanswered request": {Run: run, AliveAt: now},
	} {
		seen := &state.State{
			ObservedAt:  now,
			Hosts:       []state.Host{{Name: "m1", BootID: "boot"}},
			Swarm:       &state.Swarm{Lock: lock},
			Maintenance: &state.Maintenance{Run: run, Boots: map[string]string{"m1": "boot"}},
		}
		runner := newRunner(t, &schema.Config{})
		yields, err := runner.yieldToMaintenance(t.Context(), BackupRunOptions{On: "m1"}, &document.Plan{}, seen)
		if !yields || !locking.IsRetryable(err) {
			t.Errorf("%s: yields = %t, error = %v, want another try", name, yields, err)
		}
	}
}
