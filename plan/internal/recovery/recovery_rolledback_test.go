package recovery_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestRolledBackManagersElectNobodyAlone: after a power cut the machines of all but a few managers were
// put back to older snapshots. They would be a quorum by themselves, and only m1 and those beside it
// have what was written since.
func TestRolledBackManagersElectNobodyAlone(t *testing.T) {
	rolledBack := func(managers, from int) (*schema.Config, *state.State) {
		cfg, st := plantest.PowerCut(managers)
		for i := from; i <= managers; i++ {
			log := st.Host(fmt.Sprintf("m%d", i)).SwarmDir.Raft
			log.Index, log.Commit = 500, 500
		}
		return cfg, st
	}
	for _, c := range []struct {
		managers, from int
		starts, later  string
	}{
		{3, 2, "m1 m2", "m3"},
		{3, 3, "m1 m2 m3", ""}, // m1 and m2 are a majority
		{5, 2, "m1 m2 m3", "m4 m5"},
		{5, 3, "m1 m2 m3 m4", "m5"},
	} {
		cfg, st := rolledBack(c.managers, c.from)
		p := plantest.Build(t, cfg, st)
		var later []string
		for _, u := range p.Unmet {
			if strings.Contains(u.Reason, "rolled back") {
				later = append(later, u.Node)
			}
		}
		if strings.Join(plantest.Started(p), " ") != c.starts || strings.Join(later, " ") != c.later {
			t.Errorf("%d managers, rolled back from m%d on: started are %v, later %v: %s", c.managers, c.from, plantest.Started(p), later, p.Summary)
		}
	}

	// They are rolled back after the plan was made.
	before, st := plantest.PowerCut(3)
	p := plantest.Build(t, before, st)
	_, after := rolledBack(3, 2)
	if stale.Is(stale.Changes(p, st, stale.Done{})) || !stale.Is(stale.Changes(p, after, stale.Done{})) {
		t.Errorf("%s: as it was %+v, after it %+v", p.Summary, stale.Changes(p, st, stale.Done{}), stale.Changes(p, after, stale.Done{}))
	}
	cfg, st := rolledBack(3, 2)
	if p := plantest.Build(t, cfg, st); stale.Is(stale.Changes(p, st, stale.Done{})) {
		t.Errorf("%s: %+v", p.Summary, stale.Changes(p, st, stale.Done{}))
	}

	// They have elected a leader since, without m1: nobody but a person can choose.
	choose, st := rolledBack(3, 2)
	st.Host("m2").SwarmDir.Raft.Term, st.Host("m3").SwarmDir.Raft.Term = 8, 8
	if p := plantest.Build(t, choose, st); len(p.Steps) > 0 || !plantest.Says(p, diag.NotHealthy, "continued on them without m1") {
		t.Errorf("planned: %s; %+v", p.Summary, p.Unmet)
	}

	// m1 can't start as it lies, and what it holds is not given up for that.
	cfg, st = rolledBack(3, 2)
	st.Host("m1").SwarmDir.HasStateFile = false
	if p := plantest.Build(t, cfg, st); len(plantest.Started(p)) > 0 || p.Recovery == nil || p.Recovery.Rung != document.RungForce || p.Recovery.Node != "m1" {
		t.Errorf("started are %v: %s; %+v", plantest.Started(p), p.Summary, p.Unmet)
	}
}

// TestWhatOthersWentOnWithoutIsNotGivenUp: m2 and m3 were put back to older snapshots and have gone on without m1.
// m3's disk is lost since, and m1 can't start as it lies.
func TestWhatOthersWentOnWithoutIsNotGivenUp(t *testing.T) {
	for name, damage := range map[string]*state.LogDamage{"whole": nil, "damaged, and a backup reaches further": {Problem: "a record does not have its checksum"}} {
		cfg, st := plantest.PowerCut(3)
		cfg.Repositories[0].Identity = "/root/identity.txt"
		r := st.Host("m2").SwarmDir.Raft
		r.Term, r.Index, r.Commit, r.Damage = 8, 500, 500, damage
		if damage != nil {
			b := plantest.Aged(time.Hour)
			b.Raft = *plantest.Log("m2", 8, 510)
			plantest.Keep(st, b)
		}
		plantest.Wiped(st, "m3")
		st.Host("m1").SwarmDir.HasStateFile = false
		if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || !plantest.Says(p, diag.NotHealthy, "continued on them without m1") {
			t.Errorf("m2's log is %s, and planned is: %s; %s", name, p.Summary, plantest.UnmetText(p))
		}
	}
}

// TestALeaderThatNeverComesIsNotWaitedFor: the machines of m2 and m3 were put back to older snapshots, and
// all have new addresses since. m1 and m2 were started, and don't find one another.
func TestALeaderThatNeverComesIsNotWaitedFor(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	for _, name := range []string{"m2", "m3"} {
		log := st.Host(name).SwarmDir.Raft
		log.Index, log.Commit = 500, 500
	}
	for _, name := range []string{"m1", "m2"} {
		h := st.Host(name)
		h.Service.ActiveState = "active"
		h.Engine = state.Engine{Answered: state.Present, Version: "28.5.2", LocalNodeState: "active", NodeID: plantest.IDOf(name), ClusterID: plantest.SwarmID, SwarmError: plantest.NoLeader}
	}
	st.FirstLookedAt = st.ObservedAt.Add(-10 * time.Second)
	if p := plantest.Build(t, cfg, st); len(p.Steps) > 0 || p.UndecidedUntil.IsZero() {
		t.Errorf("during an election: %s; %+v", p.Summary, p.Unmet)
	}
	st.FirstLookedAt = st.ObservedAt.Add(-3 * time.Minute)
	if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.Rung != document.RungForce || p.Recovery.Node != "m1" {
		t.Errorf("after it: %s; %+v", p.Summary, p.Unmet)
	}
}
