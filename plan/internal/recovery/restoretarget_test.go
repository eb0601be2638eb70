package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/schema"
)

// TestANodeIDStaysWithItsHost: the backup is of the machine at 10.0.0.11, which was called m1 then
// and is called m2 now; m1 is the name of another manager.
func TestANodeIDStaysWithItsHost(t *testing.T) {
	for onto, want := range map[string]struct {
		node  string
		fresh bool
	}{"": {"m2", false}, "m2": {"m2", false}, "m1": {"m1", true}} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
		cfg.Node("m1").Address, cfg.Node("m2").Address = "10.0.0.12", "10.0.0.11"
		st.Host("m1").Name, st.Host("m2").Name = "m2", "m1"
		plantest.Keep(st, plantest.BackedUp(5*time.Hour, ""))
		p := plantest.Restoring(t, cfg, st, "latest", onto)
		if r := p.Recovery; r == nil || r.Node != want.node || r.FreshIdentity != want.fresh {
			t.Errorf("-onto=%s: %+v; %+v", onto, r, p.Unmet)
		}
	}
}

// Whom a backup could be restored onto is named only if there is somebody. The command works as it stands, also for
// somebody who has not asked for a restore: -onto alone is refused.
func TestTheRemedyNamesAManagerThatIsThere(t *testing.T) {
	id := plantest.BackedUp(5*time.Hour, "").ID
	for _, c := range []struct{ alive, restore, onto, set, want string }{
		{"m3", "latest", "", "", ": requeen plan -restore=" + id + " -onto=m3"},
		{"m3", "", "", "", ": requeen plan -restore=" + id + " -onto=m3"},
		{"m3", "latest", "m1", "", ": requeen plan -restore=" + id + " -onto=m3"},
		{"m3", "", "", "m1", ": requeen plan -restore=" + id + " -onto=m3"},
		{"", "latest", "", "", "Make the host of a manager reachable"},
		{"", "latest", "m1", "", "Bring that host back, then plan again."},
	} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}, RestoreOnto: c.set, AssumeDead: []string{"m1", "m2"}}
		plantest.Keep(st, plantest.BackedUp(5*time.Hour, ""))
		for _, name := range []string{"m1", "m2", "m3"} {
			if plantest.Wiped(st, name); name != c.alive {
				plantest.Lose(st, name)
			}
		}
		plantest.Lost(st)
		p := plantest.Restoring(t, cfg, st, c.restore, c.onto)
		if len(p.Unmet) == 0 || !strings.Contains(p.Unmet[0].Remedy, c.want) {
			t.Errorf("%+v: %+v", c, p.Unmet)
		}
		if p := plantest.Restoring(t, cfg, st, id, "m3"); c.alive == "m3" && (p.Recovery == nil || p.Recovery.Node != "m3") {
			t.Errorf("%+v: the command that is named plans no restore: %+v", c, p.Unmet)
		}
	}
}

// TestAReplacingCommandSaysSo: restore_onto keeps the data that nodes have, and -restore moves them aside.
func TestAReplacingCommandSaysSo(t *testing.T) {
	for restore, warned := range map[string]bool{"": true, "latest": false} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}, AssumeDead: []string{"m1"}}
		b := plantest.BackedUp(5*time.Hour, "")
		b.Data = []state.BackupData{{Kind: "volume", Name: "pgdata"}}
		plantest.Keep(st, b)
		plantest.Lost(st)
		plantest.Wiped(st, "m2")
		plantest.Wiped(st, "m3")
		plantest.Lose(st, "m1")
		if p := plantest.Restoring(t, cfg, st, restore, ""); plantest.Says(p, diag.BackupUnfit, "if the backup may also overwrite the current data: requeen plan -restore=") != warned {
			t.Errorf("-restore=%s: %+v", restore, p.Unmet)
		}
	}
}
