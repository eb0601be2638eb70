package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// The address of m1, and one that no node block has.
const declaredHost, otherHost = "10.0.0.11", "10.9.9.9"

func madeOn(address string, b state.Backup) state.Backup {
	b.Address = address
	return b
}

// TestATrialOnOtherHostsIsToldOfWhenTheManagersAreLost: by its epochs alone the trial is a recovery like any other.
func TestATrialOnOtherHostsIsToldOfWhenTheManagersAreLost(t *testing.T) {
	for name, c := range map[string]struct {
		first, later string
		tells        bool
	}{
		"a trial":                           {first: declaredHost, later: otherHost, tells: true},
		"a recovery onto the same hosts":    {first: declaredHost, later: declaredHost},
		"a recovery onto the hosts of now":  {first: otherHost, later: declaredHost},
		"all hosts are new":                 {first: otherHost, later: otherHost},
		"the later backup names no address": {first: declaredHost},
	} {
		cfg, st := powerCut(3)
		cfg.Repositories[0].Identity = "/root/identity.txt"
		for _, m := range []string{"m1", "m2", "m3"} {
			wiped(st, m)
		}
		first := madeOn(c.first, ofEpoch(3*time.Hour, "", ""))
		keep(st, madeOn(c.later, ofEpoch(time.Hour, epochC, "")), first)
		for _, p := range []*plan.Plan{build(t, cfg, st), restoring(t, cfg, st, "latest", "")} {
			for _, text := range []string{"It was made on " + otherHost + ", which is not in the configuration", "requeen plan -restore=" + first.ID} {
				if p.Recovery == nil || warns(p, diag.StateGoesBack, text) != c.tells {
					t.Errorf("%s: %q in %s; %+v", name, text, p.Summary, p.Hazards)
				}
			}
		}
	}
}

// TestAMoveToOtherHostsIsNoTrial: an old backup may still be needed, for a volume that later ones lack.
func TestAMoveToOtherHostsIsNoTrial(t *testing.T) {
	cfg, st := powerCut(3)
	for _, m := range []string{"m1", "m2", "m3"} {
		wiped(st, m)
	}
	keep(st, ofEpoch(time.Hour, epochC, ""), madeOn(otherHost, ofEpoch(30*time.Hour, "", "")))
	if rivals := cluster.Join(cfg, st).Rivals(""); len(rivals) > 0 {
		t.Errorf("the first epoch has the rivals %q", rivals)
	}
}

// TestLatestIsOfTheEpochThatTheSwarmCameFrom, while it has no backup of its own, unless the newer one was made on its hosts.
func TestLatestIsOfTheEpochThatTheSwarmCameFrom(t *testing.T) {
	for host, takesParent := range map[string]bool{otherHost: true, declaredHost: false} {
		cfg, st := allAllowed(3), observed(3)
		st.Swarm.Epoch = epochC
		takes, other := madeOn(host, ofEpoch(3*time.Hour, epochB, "")), ofEpoch(30*time.Hour, "", "")
		keep(st, takes, other)
		if takesParent {
			takes, other = other, takes
		}
		if p := restoring(t, cfg, st, "latest", ""); p.Recovery == nil || p.Recovery.Backup != takes.ID || !warns(p, diag.StateGoesBack, "-restore="+other.ID) {
			t.Errorf("the newer backup was made on %s: %s; %+v", host, p.Summary, p.Hazards)
		}
	}
}

// trialOfData is a swarm with a backup of its volume, and a newer one that a trial made on another machine.
func trialOfData() (g golden, own, trial state.Backup) {
	g = heldCase("versions", "", []string{"volume.pgdata"}, nil)
	own, trial = heldData(90*time.Minute), heldData(10*time.Minute)
	g.state.Swarm.Epoch, own.Epoch, trial.Epoch = epochA, epochA, epochC
	own.Data[0].Node, own.Data[0].Machine = "w1", state.MachineMark(g.state.Host("w1").MachineID)
	trial.Data[0].Node, trial.Data[0].Machine = "w1", state.MachineMark("of the trial")
	keep(g.state, trial, own)
	return g, own, trial
}

func TestATrialsCopyMakesNoDataFresh(t *testing.T) {
	g, own, _ := trialOfData()
	needs := cluster.Join(given(t, g).Config, g.state).Needs(observedAt, nil)
	at := slices.IndexFunc(needs[0].Sources, func(s cluster.Source) bool { return s.Cfg.ID() == "volume.pgdata" })
	if newest := needs[0].Sources[at].Newest; newest == nil || newest.ID != own.ID {
		t.Errorf("the newest copy is in %+v, want %s", newest, own.ID)
	}
}

// TestATrialsCopyIsNotOffered as one of another node: where the swarm is forked, that command is refused.
func TestATrialsCopyIsNotOffered(t *testing.T) {
	g, _, trial := trialOfData()
	p, err := plan.Build(given(t, g))
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Steps) == 0 || warns(p, diag.ReadElsewhere, trial.ID) {
		t.Errorf("%s; %+v", p.Summary, p.Hazards)
	}
}

// TestTheDeclaredMachineIsCalledByItsName, whichever of two copies is restored.
func TestTheDeclaredMachineIsCalledByItsName(t *testing.T) {
	g, own, other := trialOfData()
	other.Epoch = own.Epoch
	keep(g.state, other, own)
	for _, id := range []string{own.ID, other.ID} {
		g.restore = id
		p, err := plan.Build(given(t, g))
		if err != nil {
			t.Fatal(err)
		}
		at := slices.IndexFunc(p.Hazards, func(h plan.Hazard) bool { return h.Code == diag.ReadElsewhere })
		if at < 0 {
			t.Fatalf("%s: %+v", id, p.Hazards)
		}
		for sentence := range strings.SplitSeq(strings.TrimSuffix(p.Hazards[at].Text, "."), ". ") {
			if strings.HasSuffix(sentence, "as it was on w1") != strings.Contains(sentence, own.ID) {
				t.Errorf("%s is restored: %s", id, p.Hazards[at].Text)
			}
		}
	}
}
