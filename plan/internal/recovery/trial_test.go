package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// The address of m1, and one that no node block has.
const declaredHost, otherHost = "10.0.0.11", "10.9.9.9"

// madeOn is a backup of a swarm with one manager.
func madeOn(address string, b state.Backup) state.Backup {
	b.Address, b.Raft.Members = address, []state.Member{{NodeID: b.NodeID, Addr: address + ":2377"}}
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
		cfg, st := plantest.EmptyManagers()
		first := madeOn(c.first, plantest.OfEpoch(3*time.Hour, "", ""))
		plantest.Keep(st, madeOn(c.later, plantest.OfEpoch(time.Hour, plantest.EpochC, "")), first)
		for _, p := range []*document.Plan{plantest.Build(t, cfg, st), plantest.Restoring(t, cfg, st, "latest", "")} {
			isRefused := plantest.Says(p, diag.BackupUnfit, "(made on "+otherHost+")") && plantest.Says(p, diag.BackupUnfit, "requeen plan -restore="+first.ID)
			if isRefused != c.tells || (p.Recovery == nil) != c.tells {
				t.Errorf("%s: %s; %s", name, p.Summary, plantest.UnmetText(p))
			}
		}
	}
}

// TestLatestIsOfTheEpochThatTheSwarmCameFrom, while it has no backup of its own, unless the newer one was made on its hosts.
func TestLatestIsOfTheEpochThatTheSwarmCameFrom(t *testing.T) {
	for name, c := range map[string]struct{ from, host string }{
		"a trial":                      {host: otherHost},
		"a trial from an older backup": {from: plantest.EpochA, host: otherHost},
		"a rollback":                   {host: declaredHost},
	} {
		cfg, st := allAllowed(3), plantest.Observed(3)
		st.Swarm.Epoch, st.Swarm.ParentEpoch = plantest.EpochC, c.from
		takes, other := plantest.OfEpoch(30*time.Hour, c.from, ""), madeOn(c.host, plantest.OfEpoch(3*time.Hour, plantest.EpochB, ""))
		plantest.Keep(st, takes, other)
		if c.host == declaredHost {
			takes, other = other, takes
		}
		if p := plantest.Restoring(t, cfg, st, "latest", ""); p.Recovery == nil || p.Recovery.Backup != takes.ID || plantest.Warns(p, diag.StateGoesBack, "-restore="+other.ID) != (c.host == otherHost) {
			t.Errorf("%s: %s; %+v", name, p.Summary, p.Hazards)
		}
	}
}

// TestATrialIsToldOfAfterTwoRecoveries without a backup between: nothing shows any more which epoch somebody chose.
func TestATrialIsToldOfAfterTwoRecoveries(t *testing.T) {
	cfg, st := allAllowed(3), plantest.Observed(3)
	st.Swarm.Epoch, st.Swarm.ParentEpoch = "20250310T020000Z-dddddd", plantest.EpochC
	own := plantest.OfEpoch(30*time.Hour, "", "")
	trial := madeOn(otherHost, plantest.OfEpoch(5*time.Hour, plantest.EpochB, ""))
	plantest.Keep(st, trial, own)
	if p := plantest.Restoring(t, cfg, st, "latest", ""); p.Recovery == nil || p.Recovery.Backup != own.ID || !plantest.Warns(p, diag.StateGoesBack, "-restore="+trial.ID) {
		t.Errorf("%s; %+v", p.Summary, p.Hazards)
	}
}

// TestAfterTwoTrialsTheRealSwarmIsNamed, not the other trial.
func TestAfterTwoTrialsTheRealSwarmIsNamed(t *testing.T) {
	cfg, st := plantest.EmptyManagers()
	own := plantest.OfEpoch(30*time.Hour, "", "")
	plantest.Keep(st, madeOn(otherHost, plantest.OfEpoch(time.Hour, plantest.EpochC, "")), madeOn(otherHost, plantest.OfEpoch(25*time.Hour, plantest.EpochB, "")), own)
	if p := plantest.Restoring(t, cfg, st, "latest", ""); !plantest.Says(p, diag.BackupUnfit, "swarm: requeen plan -restore="+own.ID) {
		t.Errorf("%s; %+v", p.Summary, p.Hazards)
	}
}

// TestATrialOnAClonePushesOutNoData: the swarm's newest backup lacks the volume, and the trial's copy looks like its
// own. A backup that the plan makes may lack the volume again.
func TestATrialOnAClonePushesOutNoData(t *testing.T) {
	for name, age := range map[string]time.Duration{"no backup is due": time.Hour, "the plan makes a backup first": 25 * time.Hour} {
		g := plantest.HeldCase("versions", "", nil, nil)
		old, last, trial, own := plantest.HeldData(80*time.Hour), plantest.HeldData(70*time.Hour), madeOn(otherHost, plantest.HeldData(50*time.Hour)), plantest.HeldData(age)
		g.Restore, g.State.Swarm.Epoch, trial.Epoch, own.Epoch = "", plantest.EpochC, plantest.EpochB, plantest.EpochC
		old.Data[0].Node, last.Data[0].Node, trial.Data[0].Node = "w1", "w1", "w1"
		own.Data[0] = state.BackupData{Kind: "volume", Name: "pgdata", Node: "w1", Missing: true}
		plantest.Keep(g.State, own, trial, last, old)
		in := plantest.Given(t, g)
		in.Config.Backups[0].Keep = &schema.Keep{Last: 1}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		deletes := func(id string) bool {
			return slices.ContainsFunc(p.Steps, func(s document.Step) bool {
				return s.Kind == document.PruneBackups && slices.ContainsFunc(s.Prune.Remove, func(j document.Judged) bool { return j.ID == id })
			})
		}
		if !deletes(old.ID) || deletes(last.ID) {
			t.Errorf("%s: %s: the last copy goes: %v", name, p.Summary, deletes(last.ID))
		}
	}
}

// trialOfData is a swarm with a backup of its volume, and a newer one that a trial made on another machine.
func trialOfData() (g plantest.Golden, own, trial state.Backup) {
	g = plantest.HeldCase("versions", "", []string{"volume.pgdata"}, nil)
	own, trial = plantest.HeldData(90*time.Minute), madeOn(otherHost, plantest.HeldData(10*time.Minute))
	g.State.Swarm.Epoch, own.Epoch, trial.Epoch = plantest.EpochA, plantest.EpochA, plantest.EpochC
	own.Data[0].Node, own.Data[0].Machine = "w1", state.MachineMark(g.State.Host("w1").MachineID)
	trial.Data[0].Node, trial.Data[0].Machine = "w1", state.MachineMark("of the trial")
	plantest.Keep(g.State, trial, own)
	return g, own, trial
}

// TestATrialsCopyMakesNoDataFresh.
func TestATrialsCopyMakesNoDataFresh(t *testing.T) {
	for name, c := range map[string]struct {
		epoch, from, host string
		counts            bool
	}{
		"a trial":                           {epoch: plantest.EpochA, host: otherHost},
		"a trial before the recovery":       {epoch: "20250310T020000Z-dddddd", from: plantest.EpochA, host: otherHost},
		"an epoch that the swarm came from": {epoch: plantest.EpochA, from: plantest.EpochC, host: declaredHost, counts: true},
	} {
		g, want, newer := trialOfData()
		g.State.Swarm.Epoch, g.State.Swarm.ParentEpoch = c.epoch, c.from
		plantest.Keep(g.State, madeOn(c.host, newer), want)
		if c.counts {
			want = newer
			plantest.Keep(g.State, madeOn(c.host, newer))
		}
		sources := cluster.Join(plantest.Given(t, g).Config, g.State).DueBackups.Needs(plantest.ObservedAt, nil)[0].Coverage
		at := slices.IndexFunc(sources, func(s cluster.Coverage) bool { return s.ID() == "volume.pgdata" })
		if newest := sources[at].Newest; newest == nil || newest.ID != want.ID {
			t.Errorf("%s: %s, want %s", name, sources[at].Copied(plantest.ObservedAt), want.ID)
		}
	}
}

// TestATrialsCopyIsNotOffered as one of another node: where the swarm is forked, that command is refused.
// Who names the trial's backup hears of the real one.
func TestATrialsCopyIsNotOffered(t *testing.T) {
	g, own, trial := trialOfData()
	for restore, offered := range map[string]bool{"latest": false, trial.ID: true} {
		g.Restore = restore
		p, err := plan.Build(plantest.Given(t, g))
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Steps) == 0 || plantest.Warns(p, diag.ReadElsewhere, "-restore="+trial.ID) || plantest.Warns(p, diag.ReadElsewhere, "-restore="+own.ID) != offered {
			t.Errorf("%s: %s; %+v", restore, p.Summary, p.Hazards)
		}
	}
}

// TestTheDeclaredMachineIsCalledByItsName, whichever of two copies is restored.
func TestTheDeclaredMachineIsCalledByItsName(t *testing.T) {
	g, own, other := trialOfData()
	other.Epoch = own.Epoch
	plantest.Keep(g.State, other, own)
	for _, id := range []string{own.ID, other.ID} {
		g.Restore = id
		p, err := plan.Build(plantest.Given(t, g))
		if err != nil {
			t.Fatal(err)
		}
		at := slices.IndexFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.ReadElsewhere })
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

// TestATrialThatPrunesKeepsTheRealSwarmsBackups: to the trial, the real swarm looks like its past.
func TestATrialThatPrunesKeepsTheRealSwarmsBackups(t *testing.T) {
	for name, c := range map[string]struct {
		host  string
		age   time.Duration
		stays bool
	}{
		"it runs on other hosts":        {host: otherHost, age: 30 * time.Hour, stays: true},
		"it was recovered on its hosts": {host: declaredHost, age: 30 * time.Hour},
		"it has long made no backup":    {host: otherHost, age: 31 * 24 * time.Hour},
	} {
		older, last := madeOn(c.host, plantest.OfEpoch(c.age+time.Hour, "", "")), madeOn(c.host, plantest.OfEpoch(c.age, "", ""))
		own := madeOn(declaredHost, plantest.OfEpoch(90*time.Minute, plantest.EpochC, ""))
		m := cluster.Measure{Cluster: own.Cluster, Block: own.Backup, SwarmID: own.SwarmID, Epoch: plantest.EpochC, EpochKnown: true, Now: plantest.ObservedAt}
		verdicts, err := keeping.Judge(m, document.KeepRules{Last: 1, TimeZone: "UTC"}, []state.Backup{own, last, older})
		if err != nil || verdicts[1].Keep != c.stays || verdicts[2].Keep != c.stays {
			t.Errorf("%s: %+v (%v)", name, verdicts, err)
		}
	}
}

// TestAnOldTrialDoesNotJoinARecoveryOntoNewHosts: the real swarm went on for weeks after the trial, and has no declared host left.
func TestAnOldTrialDoesNotJoinARecoveryOntoNewHosts(t *testing.T) {
	for _, trialHost := range []string{"10.8.8.8", declaredHost} {
		cfg, st := allAllowed(3), plantest.Observed(3)
		st.Swarm.Epoch = plantest.EpochC
		own, trial := madeOn(otherHost, plantest.OfEpoch(20*time.Hour, "", "")), madeOn(trialHost, plantest.OfEpoch(500*time.Hour, epochAgo(501*time.Hour), ""))
		plantest.Keep(st, own, trial)
		if p := plantest.Restoring(t, cfg, st, "latest", ""); p.Recovery == nil || p.Recovery.Backup != own.ID {
			t.Errorf("a trial on %s: %s; %s", trialHost, p.Summary, plantest.UnmetText(p))
		}
	}
}

// epochAgo names an epoch by its age.
func epochAgo(age time.Duration) string {
	return plantest.ObservedAt.Add(-age).Format(state.IDTime) + "-eeeeee"
}

// TestANamedBackupIsCompletedFromItsOwnBranch, although the trial ran on the hosts that are declared now.
func TestANamedBackupIsCompletedFromItsOwnBranch(t *testing.T) {
	var named, earlier state.Backup
	g := plantest.Of("earlier", "", func(st *state.State) {
		made := func(host string, age time.Duration) state.Backup {
			return madeOn(host, plantest.WithFound(st, age, "volume.pg w1", "volume.uploads m1"))
		}
		named, earlier = made(otherHost, time.Hour), made(otherHost, 25*time.Hour)
		named.Data[0].Missing, named.Data[0].Object = true, ""
		named.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{plantest.DbService()}}}
		trial := made(declaredHost, 500*time.Hour)
		trial.Epoch = epochAgo(501 * time.Hour)
		plantest.Lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, name)
		}
		plantest.Keep(st, named, earlier, trial)
	}).With(plantest.Ruled(3, plantest.AllRungs, ""))
	g.Restore = named.ID
	p := plantest.Protected(t, g, "")
	at := slices.IndexFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume && s.DataRestore.Name == "pg" })
	if at < 0 {
		t.Fatalf("%s; %s", p.Summary, plantest.UnmetText(p))
	}
	if from := p.Steps[at].DataRestore.Backup; from != earlier.ID {
		t.Errorf("the volume comes from %s, want %s", from, earlier.ID)
	}
}

// TestTheCopiesOfAnotherBranchAgeOut: its volume was read on another machine, so no copy of the swarm's own takes that place.
func TestTheCopiesOfAnotherBranchAgeOut(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		age    time.Duration
		parent string // of the swarm's own epoch
		stays  bool
	}{
		"a trial of last week":  {age: 7 * day, stays: true},
		"a trial of last month": {age: 31 * day},
		"it may be an ancestor": {age: 31 * day, parent: epochAgo(10 * day), stays: true},
	} {
		other := func(days time.Duration, node string) state.Backup {
			b := madeOn(otherHost, plantest.ReadOn(plantest.HeldData(c.age+days*day), node, "222222222222"))
			b.Epoch = epochAgo(40 * day)
			return b
		}
		own := madeOn(declaredHost, plantest.ReadOn(plantest.HeldData(90*time.Minute), "w1", "0a1b2c3d4e5f"))
		own.Epoch, own.ParentEpoch = plantest.EpochC, c.parent
		m := cluster.Measure{Cluster: own.Cluster, Block: own.Backup, SwarmID: own.SwarmID, Epoch: plantest.EpochC, EpochKnown: true, Now: plantest.ObservedAt}
		list := []state.Backup{own, other(0, "w1"), other(1, "w1"), other(2, "m2"), other(3, "m2")}
		verdicts, err := keeping.Judge(m, document.KeepRules{Last: 1, TimeZone: "UTC"}, list)
		if err != nil {
			t.Fatal(err)
		}
		for i, stays := range []bool{true, c.stays, c.age < 30*day, c.stays, c.age < 30*day} {
			if verdicts[i].Keep != stays {
				t.Errorf("%s: backup %d is %s", name, i, verdicts[i].Reason)
			}
		}
	}
}
