package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestWorkersThatAreToBeManagersHoldNothingUp: m2 and m3 are declared managers and were not promoted
// yet when the disk of m1, the only one, was lost.
func TestWorkersThatAreToBeManagersHoldNothingUp(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
	cfg.Repositories[0].Identity = "/root/identity.txt"
	backup := plantest.BackedUp(5*time.Hour, "")
	backup.Raft.Members = backup.Raft.Members[:1]
	plantest.Keep(st, backup)
	plantest.Lost(st)
	plantest.Wiped(st, "m1")
	for _, name := range []string{"m2", "m3"} {
		h := plantest.Host(name, st.Host(name).Address, "worker")
		h.ContainersLooked = st.Host(name).ContainersLooked
		*st.Host(name) = h
	}
	if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.Rung != document.RungRestore || p.Recovery.Node != "m1" {
		t.Errorf("%s: %s; %+v", p.Condition.Name, p.Summary, p.Unmet)
	}
}

// TestADiskThatIsNotMountedMayHoldTheQuorum: m3 has a new disk, and m2's is not mounted, whether its
// engine runs beside it or is down. Once it is, m1 and m2 are a quorum.
func TestADiskThatIsNotMountedMayHoldTheQuorum(t *testing.T) {
	for _, is := range []func(*state.State, string){plantest.Wiped, plantest.Down} {
		cfg, st := allAllowed(3), plantest.Observed(3)
		plantest.Lost(st)
		st.Host("m1").Engine.SwarmError = plantest.NoLeader
		plantest.Wiped(st, "m3")
		is(st, "m2")
		st.Host("m2").SwarmDir = state.SwarmDir{Path: "/var/lib/docker/swarm", Problem: &state.Problem{Code: diag.DiskUnread, Text: "/var/lib/docker is not mounted"}}
		if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || !plantest.Says(p, diag.DataRootUnknown, "m2 may still have the complete swarm state") {
			t.Errorf("planned: %s; %+v", p.Summary, p.Unmet)
		}
	}
}

// TestWorkersOfALivingSwarmAreNoLostManagers: all nodes that are declared managers are workers, so the
// swarm's managers are elsewhere, or m1 leads it where nobody can look. Only who asks for a restore gets one.
func TestWorkersOfALivingSwarmAreNoLostManagers(t *testing.T) {
	for _, unseen := range []bool{false, true} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
		cfg.Repositories[0].Identity = "/root/identity.txt"
		plantest.Keep(st, plantest.BackedUp(5*time.Hour, ""))
		plantest.Lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			h := plantest.Host(name, st.Host(name).Address, "worker")
			h.ContainersLooked = st.Host(name).ContainersLooked
			*st.Host(name) = h
		}
		if unseen {
			plantest.Lose(st, "m1")
			cfg.Recovery.RestoreOnto = "m2"
		}
		p := plantest.Build(t, cfg, st)
		if len(p.Steps) > 0 || !plantest.Says(p, diag.UndeclaredManager, "m3 are workers of a swarm") || !strings.Contains(p.Condition.Reason, "as a worker") {
			t.Errorf("m1 unseen: %t; %s; %s; %+v", unseen, p.Condition.Reason, p.Summary, p.Unmet)
		}
		p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: st.ObservedAt, Restore: "latest"})
		if err != nil || p.Recovery == nil || p.Recovery.Rung != document.RungRestore {
			t.Errorf("m1 unseen: %t; asked for: %v, %s; %+v", unseen, err, p.Summary, p.Unmet)
		}
	}
}
