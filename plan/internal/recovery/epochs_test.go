package recovery_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestAnEpochThatWasLeftIsNoSurvivor: m2 comes back with the log of before a recovery
// whose cluster is lost since. However far that log reaches, what is brought back is
// of the newer epoch: out of m1, which holds it, else out of its backup.
func TestAnEpochThatWasLeftIsNoSurvivor(t *testing.T) {
	const epoch = "20250310T010000Z-c0ffee"
	for name, c := range map[string]struct {
		held bool // m1 holds a log of the newer epoch
		rung document.Rung
		node string
	}{
		"in a log":    {true, document.RungForce, "m1"},
		"in a backup": {false, document.RungRestore, "m1"},
	} {
		e := plantest.Emergency{Managers: []string{"forgot", "forgot", "empty"}, Ahead: -1, Terms: plantest.Terms{Backup: "fresh", Allow: plantest.Allowances()[15]}}
		if !c.held {
			e.Managers[0] = "empty"
		}
		d := e.World()
		st := d.Observe()
		st.Repositories[0].Backups = append([]state.Backup{}, st.Repositories[0].Backups...)
		b := &st.Repositories[0].Backups[0]
		b.Epoch, b.Raft.Term = epoch, 1007
		old := st.Host("m2").SwarmDir.Raft
		old.Term, old.VotedTerm, old.Index = 2000, 2000, 5000 // elections on, with nobody to lead
		if c.held {
			own := st.Host("m1").SwarmDir.Raft
			own.Epoch, own.Term, own.Index = epoch, 1007, 970
		}
		p, err := plan.Build(plan.Input{Config: d.Cfg, State: st, Now: plantest.ObservedAt.Add(time.Minute)})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if plantest.RungOf(p) != c.rung || p.Recovery.Node != c.node {
			t.Errorf("%s: %+v, unmet %s", name, p.Recovery, plantest.UnmetText(p))
			continue
		}
		for _, s := range p.Recovery.Survivors {
			if s.Node == "m2" {
				t.Errorf("%s: m2 is compared as a survivor", name)
			}
		}
		if !hazarded(p, diag.SurvivorBehind, "m2") {
			t.Errorf("%s: that m2 holds what was left is not told: %q", name, plantest.CodesOf(p))
		}
		if p.Recovery.TermAbove < 2000 {
			t.Errorf("%s: the term is lifted above %d, and m2 was in 2000", name, p.Recovery.TermAbove)
		}
	}
}

// TestOneRestoreAfterAnother: somebody restored a backup, and then another one of the same epoch.
// Days later the swarm is lost. What came of the second restore is brought back, and nobody has to
// choose between the two.
func TestOneRestoreAfterAnother(t *testing.T) {
	const first, second = "20250301T020000Z-aaaaaa", "20250301T040000Z-bbbbbb"
	for _, held := range []bool{true, false} { // m1 holds the state, or its disk is empty, too
		cfg, st := plantest.PowerCut(3)
		cfg.Repositories[0].Identity = "/root/identity.txt"
		want := document.RungForce
		st.Host("m1").SwarmDir.Raft.Epoch = second
		if !held {
			want = document.RungRestore
			plantest.Wiped(st, "m1")
		}
		plantest.Wiped(st, "m2")
		plantest.Wiped(st, "m3")
		latest := plantest.BackedUp(time.Hour, second)
		plantest.Keep(st, latest, plantest.BackedUp(9*24*time.Hour, first), plantest.BackedUp(10*24*time.Hour, ""))
		p := plantest.Build(t, cfg, st)
		if plantest.RungOf(p) != want || p.Recovery.Node != "m1" || !held && p.Recovery.Backup != latest.ID {
			t.Errorf("held %t: %s; %+v; %+v", held, p.Summary, p.Recovery, p.Unmet)
		}
	}
}

func hazarded(p *document.Plan, code, node string) bool {
	for _, h := range p.Hazards {
		if h.Code == code && h.Node == node {
			return true
		}
	}
	return false
}

// TestWhatAForcedLogMustKnow: of every log that was read, whoever's, all raft IDs but
// the survivor's own are never members again, and every term is below the new one
// (safety rule 1).
func TestWhatAForcedLogMustKnow(t *testing.T) {
	e := plantest.Emergency{Managers: []string{"forgot", "forgot", "forgot"}, Ahead: 1, Terms: plantest.Terms{Allow: []string{schema.AllowForceNewCluster}}}
	d := e.World()
	st := d.Observe()
	st.Host("m3").SwarmDir.Raft.EverSeen = []string{"beef"}
	st.Host("m3").SwarmDir.Raft.VotedTerm = 44
	p, err := plan.Build(plan.Input{Config: d.Cfg, State: st, Now: plantest.ObservedAt})
	if err != nil {
		t.Fatal(err)
	}
	own := "f" + plantest.IDOf("m2")
	want := map[string]bool{"beef": true, "f" + plantest.IDOf("m1"): true, "f" + plantest.IDOf("m3"): true}
	for _, id := range p.Recovery.RaftIDs {
		if id == own || !want[id] {
			t.Errorf("the raft ID %s may never be a member again", id)
		}
		delete(want, id)
	}
	if p.Recovery.Node != "m2" || len(want) > 0 || p.Recovery.TermAbove != 44 {
		t.Errorf("%+v; not among the raft IDs: %v", p.Recovery, want)
	}
}

// TestAPowerCutChoosesNoVersion: m1 and m2 were each made a new cluster while the other one was out of reach. After a power
// cut both are there, and either could start alone.
func TestAPowerCutChoosesNoVersion(t *testing.T) {
	for _, left := range []bool{false, true} { // a backup's run was cut, and left m1 down
		cfg, st := plantest.PowerCut(3)
		plantest.Wiped(st, "m3")
		for i, epoch := range []string{"20250309T010000Z-c0ffee", "20250309T020000Z-bbbbbb"} {
			r := st.Hosts[i].SwarmDir.Raft
			r.Epoch, r.Term, r.Members = epoch, 1007, r.Members[i:i+1]
		}
		if left {
			r := plantest.CutRun(2 * time.Hour)
			r.NodeID, r.StartedAt = plantest.IDOf("m1"), time.Time{}
			st.Host("m1").Runs, st.Host("m1").Service.ExitedAt = []state.HostRun{r}, r.StoppedAt
		}
		starts := func(s document.Step) bool { return s.Kind == document.Start }
		if p := plantest.Build(t, cfg, st); slices.ContainsFunc(p.Steps, starts) || !plantest.Says(p, diag.NotHealthy, "There are two versions of the swarm") {
			t.Errorf("a run left m1 down: %v: %s; %s", left, p.Summary, plantest.UnmetText(p))
		}
	}
}
