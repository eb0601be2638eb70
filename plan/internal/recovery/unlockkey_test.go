package recovery_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// TestTheKeyThatLiesWithABackupIsNamed: after a power cut every manager waits for the unlock key, and
// it is kept with the backups alone.
func TestTheKeyThatLiesWithABackupIsNamed(t *testing.T) {
	for _, kept := range []bool{false, true} {
		cfg, st := allAllowed(3), plantest.Observed(3)
		plantest.Silent(st, "every manager is locked")
		for _, name := range []string{"m1", "m2", "m3"} {
			plantest.Locked(st, name)
		}
		b := plantest.Aged(time.Hour)
		if kept {
			b.Stored = []state.StoredObject{{Name: "swarm.tar.zst.age", Size: 9}, {Name: "unlock-key.tar.zst.age", Size: 1}}
		}
		plantest.Keep(st, b)
		p := plantest.Build(t, cfg, st)
		if named := plantest.Says(p, diag.NoUnlockKey, "in prod/"+b.ID+` of repository "local". To print it: age -d -i IDENTITY unlock-key.tar.zst.age |`); named != kept || !plantest.Says(p, diag.NoUnlockKey, "Set cluster.unlock_key") {
			t.Errorf("it is kept: %v; %+v", kept, p.Unmet)
		}
	}
}
