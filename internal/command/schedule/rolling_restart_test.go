package schedule

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestRunYieldsOnlyToRunningMaintenance(t *testing.T) {
	for holder, want := range map[string]bool{"sha256:maintenance": true, "sha256:other": false} {
		now := time.Now()
		seen := &state.State{
			ObservedAt:  now,
			Hosts:       []state.Host{{Name: "m1", BootID: "boot"}},
			Swarm:       &state.Swarm{Lock: &state.Lock{Run: holder, AliveAt: now}},
			Maintenance: &state.Maintenance{Run: "sha256:maintenance", Boots: map[string]string{"m1": "boot"}},
		}
		yields, err := newRunner(t, nil).yieldToMaintenance(BackupRunOptions{On: "m1"}, &document.Plan{}, seen)
		if yields != want || err != nil {
			t.Errorf("with the lock of %s: yields = %t, error = %v", holder, yields, err)
		}
	}
}
