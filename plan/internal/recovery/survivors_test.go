package recovery_test

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/schema"
)

// TestTheLogOfARemovedManagerProvesNothing: of the members m1, m2 and m3 only m1 can be reached. m4
// was removed while it was off, and is back with its old log, which lacks what m2 and m3 wrote.
func TestTheLogOfARemovedManagerProvesNothing(t *testing.T) {
	cfg, st := plantest.Literal(4, "state"), plantest.Observed(4)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}}
	plantest.Lost(st)
	plantest.Lose(st, "m2")
	plantest.Lose(st, "m3")
	plantest.Down(st, "m4")
	st.Host("m1").Engine.SwarmError = plantest.NoLeader
	st.Host("m4").SwarmDir.Raft = plantest.Log("m4", 5, 500)
	p := plantest.Build(t, cfg, st)
	if p.Recovery == nil || p.Recovery.Node != "m1" || !hazarded(p, diag.WritesMayBeLost, "m1") {
		t.Errorf("that writes may be lost is not told: %s; %+v", p.Summary, p.Hazards)
	}
}

// TestABackupFromBeforeARollBack: the managers were put back to older snapshots and have elected a leader
// since, in a new term. Then only m1 was left.
func TestABackupFromBeforeARollBack(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}}
	plantest.Lost(st)
	plantest.Wiped(st, "m2")
	plantest.Wiped(st, "m3")
	st.Host("m1").Engine.SwarmError, st.Host("m1").SwarmDir.Raft = plantest.NoLeader, plantest.Log("m1", 8, 500)
	b := plantest.Aged(time.Hour)
	b.Raft = *plantest.Log("m2", 7, 960)
	plantest.Keep(st, b)
	if p := plantest.Build(t, cfg, st); p.Recovery == nil || !hazarded(p, diag.SurvivorBehind, "m1") {
		t.Errorf("that the backup reaches further is not told: %s; %+v", p.Summary, p.Hazards)
	}
}

// TestManagersWithoutAConnectionCanBeGivenUp: requeen runs on m1 and reaches no other host. Who is
// gone for good the configuration alone can say.
func TestManagersWithoutAConnectionCanBeGivenUp(t *testing.T) {
	for _, dead := range [][]string{nil, {"m2"}, {"m2", "m3"}} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}, AssumeDead: dead}
		plantest.Lost(st)
		st.Host("m1").Engine.SwarmError = plantest.NoLeader
		for _, name := range []string{"m2", "m3"} {
			cfg.Node(name).Connection.None = true
			*st.Host(name) = state.Host{Name: name, Address: cfg.Node(name).Address, Target: "none"}
		}
		p := plantest.Build(t, cfg, st)
		switch {
		case (p.Recovery != nil) != (len(dead) > 0): // the other two may be a quorum
			t.Errorf("said to be dead are %v: %s; %+v", dead, p.Summary, p.Unmet)
		case p.Recovery == nil:
		case len(p.Recovery.Unfenced) != 2 || hazarded(p, diag.ManagerUnfenced, "m3") != (len(dead) == 1):
			t.Errorf("said to be dead are %v: %+v; %+v", dead, p.Recovery.Unfenced, p.Hazards)
		}
	}
}

// TestManagersWithoutAConnectionMayWriteOn: web runs on m3 and w1, and writes to a share. m3 is taken
// for dead, which proves nothing; w1 comes back by itself, unless it is said to be dead, too.
func TestManagersWithoutAConnectionMayWriteOn(t *testing.T) {
	for _, dead := range [][]string{{"m2", "m3"}, {"m2", "m3", "w1"}} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster}, AssumeDead: dead}
		plantest.Lost(st)
		st.Host("m1").Engine.SwarmError, st.Host("m1").SwarmDir.Store = plantest.NoLeader, plantest.Store()
		for _, name := range []string{"m2", "m3", "w1"} {
			cfg.Node(name).Connection.None = true
			*st.Host(name) = state.Host{Name: name, Address: cfg.Node(name).Address, Target: "none"}
		}
		p := plantest.Build(t, cfg, st)
		if !hazarded(p, diag.SharedMounts, "m3") || hazarded(p, diag.SharedMounts, "w1") != (len(dead) == 3) {
			t.Errorf("said to be dead are %v: %s; %+v", dead, p.Summary, p.Hazards)
		}
	}
}
