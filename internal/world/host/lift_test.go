//go:build slow

package host

import (
	"os"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// TestARecoveryEndsAfterTheDataRootMoved: somebody removed the hold, and later moved the manager to a larger disk.
// Every plan would have the step that ends the recovery, and no backup. An engine in no swarm may lack its disk.
func TestARecoveryEndsAfterTheDataRootMoved(t *testing.T) {
	for name, inSwarm := range map[string]bool{"in a swarm": true, "in none": false} {
		t.Run(name, func(t *testing.T) {
			o := newOperation(t)
			o.fence()
			if err := os.Remove(o.path("state/recoveries/" + o.s.ID + "/hold")); err != nil {
				t.Fatal(err)
			}
			write(t, o.path("units/docker.service"), "active\n", 0o644)
			o.s.SwarmDir = o.path("larger/swarm")
			if inSwarm {
				write(t, o.s.SwarmDir+"/docker-state.json", "{}", 0o600)
			}
			err := o.host.Lift(t.Context(), o.s)
			if over := o.recovery().Phase == state.RecoveryLifted; over != inSwarm || (err == nil) != inSwarm {
				t.Errorf("the recovery is over: %t; %v", over, err)
			}
		})
	}
}
