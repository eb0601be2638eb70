package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestAVersionInBackupsAloneCounts: after a power cut the managers that are there hold one version of the swarm, and
// backups show a later one. Its hosts may be out of reach, and alive. A version that was given up keeps nobody down.
func TestAVersionInBackupsAloneCounts(t *testing.T) {
	for name, c := range map[string]struct {
		held, parent string
		backups      []state.Backup
		starts       bool
	}{
		"another was restored from the same epoch": {held: plantest.EpochA, backups: []state.Backup{plantest.OfEpoch(time.Hour, plantest.EpochB, ""), plantest.OfEpoch(9*24*time.Hour, plantest.EpochA, "")}},
		"nothing shows the epoch between":          {held: plantest.EpochA, backups: []state.Backup{plantest.OfEpoch(time.Hour, plantest.EpochC, plantest.EpochB)}},
		"the first epoch has the newest backup":    {backups: []state.Backup{plantest.OfEpoch(10*time.Minute, "", ""), plantest.OfEpoch(time.Hour, plantest.EpochC, plantest.EpochB)}},
		"a trial has long made no backup":          {held: plantest.EpochA, backups: []state.Backup{plantest.OfEpoch(0, plantest.EpochA, ""), plantest.OfEpoch(25*time.Hour, plantest.EpochB, "")}, starts: true},
		"the hosts hold the later restore":         {held: plantest.EpochB, backups: []state.Backup{plantest.OfEpoch(9*24*time.Hour, plantest.EpochA, "")}, starts: true},
		"old backups are kept":                     {held: plantest.EpochC, parent: plantest.EpochB, backups: []state.Backup{plantest.OfEpoch(5*24*time.Hour, plantest.EpochA, ""), plantest.OfEpoch(30*24*time.Hour, "", "")}, starts: true},
	} {
		cfg, st := plantest.PowerCut(3)
		for _, m := range []string{"m1", "m2", "m3"} {
			r := st.Host(m).SwarmDir.Raft
			r.Epoch, r.ParentEpoch = c.held, c.parent
		}
		plantest.Keep(st, c.backups...)
		p := plantest.Build(t, cfg, st)
		if (len(plantest.Started(p)) == 3) != c.starts || plantest.Says(p, diag.NotHealthy, "There are two versions of the swarm") == c.starts {
			t.Errorf("%s: started are %v; %s", name, plantest.Started(p), plantest.UnmetText(p))
		}
	}
}

// TestAnotherVersionKeepsNoManagerOfALivingSwarmDown, which a backup's run has left so.
func TestAnotherVersionKeepsNoManagerOfALivingSwarmDown(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	plantest.Down(st, "m2")
	h, r := st.Host("m2"), plantest.CutRun(2*time.Hour)
	h.SwarmDir.Raft = plantest.Log("m2", 7, 960)
	st.Swarm.Epoch, h.SwarmDir.Raft.Epoch = plantest.EpochA, plantest.EpochA
	r.StartedAt = time.Time{}
	h.Runs, h.Service.ExitedAt = []state.HostRun{r}, r.StoppedAt
	plantest.Keep(st, plantest.OfEpoch(time.Hour, plantest.EpochB, ""))
	p := plantest.Build(t, cfg, st)
	if !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Start && s.Node == "m2" }) {
		t.Errorf("m2 is left down: %s; %s", p.Summary, plantest.UnmetText(p))
	}
}

// TestARestoreOverASurvivorTellsOfTrials: m1 holds the first epoch, and only backups show a recovery.
func TestARestoreOverASurvivorTellsOfTrials(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	cfg.Repositories[0].Identity = "/root/identity.txt"
	plantest.Wiped(st, "m2")
	plantest.Wiped(st, "m3")
	plantest.Keep(st, plantest.OfEpoch(time.Hour, plantest.EpochC, plantest.EpochB), plantest.OfEpoch(25*time.Hour, plantest.EpochB, ""), plantest.OfEpoch(30*time.Hour, "", ""))
	p := plantest.Build(t, cfg, st)
	if !plantest.Warns(p, diag.SurvivorBehind, "only a trial") || p.Recovery == nil {
		t.Errorf("%s; %+v", p.Summary, p.Hazards)
	}
}

// TestLatestAmongVersions: the swarm that answers gets its own backup, and the plan names a version that it passes over.
// All ran on the same addresses. It refuses where backup verify, which asks no host, would take another backup.
func TestLatestAmongVersions(t *testing.T) {
	older, newer := 90*time.Minute, 10*time.Minute
	for name, c := range map[string]struct {
		answers, anew  bool
		epoch          string
		takes, other   state.Backup
		tells, refuses bool
	}{
		"a trial has the newest backup":              {answers: true, takes: plantest.OfEpoch(older, "", ""), other: plantest.OfEpoch(newer, plantest.EpochC, plantest.EpochB), tells: true},
		"a trial follows the swarm directly":         {answers: true, takes: plantest.OfEpoch(older, "", ""), other: plantest.OfEpoch(newer, plantest.EpochC, ""), refuses: true},
		"a manager began anew without its log":       {answers: true, anew: true, takes: plantest.OfEpoch(older, plantest.EpochC, ""), other: plantest.OfEpoch(30*time.Hour, "", "")},
		"old managers answer, days after it":         {answers: true, takes: plantest.OfEpoch(older, plantest.EpochA, ""), other: plantest.OfEpoch(10*24*time.Hour, "", ""), refuses: true},
		"the first epoch went on long after a trial": {takes: plantest.OfEpoch(8*24*time.Hour, plantest.EpochA, ""), other: plantest.OfEpoch(newer, "", ""), refuses: true},
		"the swarm that answers has no backup yet":   {answers: true, epoch: plantest.EpochB, takes: plantest.OfEpoch(30*time.Hour, "", ""), other: plantest.OfEpoch(newer, plantest.EpochC, ""), refuses: true},
		"the swarm that was left has":                {answers: true, epoch: plantest.EpochC, takes: plantest.OfEpoch(older, plantest.EpochC, plantest.EpochB), other: plantest.OfEpoch(newer, "", ""), tells: true},
		"no host has either":                         {takes: plantest.OfEpoch(newer, plantest.EpochC, plantest.EpochB), other: plantest.OfEpoch(older, "", ""), refuses: true},
		"one recovery, and no host has state":        {takes: plantest.OfEpoch(newer, plantest.EpochC, ""), other: plantest.OfEpoch(30*time.Hour, "", "")},
	} {
		cfg, st := allAllowed(3), plantest.Observed(3)
		if st.Swarm.Epoch = c.epoch; !c.answers {
			cfg, st = plantest.PowerCut(3)
			for _, m := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, m)
			}
		}
		if c.anew {
			st.Swarm.CreatedAt = plantest.ObservedAt.Add(-time.Minute)
		}
		plantest.Keep(st, c.takes, c.other)
		p := plantest.Restoring(t, cfg, st, "latest", "")
		if c.refuses {
			if p.Recovery != nil || !plantest.Says(p, diag.BackupUnfit, "-restore="+c.takes.ID) || !plantest.Says(p, diag.BackupUnfit, "-restore="+c.other.ID) {
				t.Errorf("%s: %s; %s", name, p.Summary, plantest.UnmetText(p))
			}
		} else if p.Recovery == nil || p.Recovery.Backup != c.takes.ID || plantest.Warns(p, diag.StateGoesBack, "-restore="+c.other.ID) != c.tells {
			t.Errorf("%s: %s; %+v", name, p.Summary, p.Hazards)
		}
		if p := plantest.Restoring(t, cfg, st, c.takes.ID, ""); plantest.Warns(p, diag.StateGoesBack, "another branch") {
			t.Errorf("%s: who names a backup has chosen: %+v", name, p.Hazards)
		}
	}
}

// TestLatestDataIsOfTheSwarmThatAnswers: another version has made the newest backup. The plan names that one where it
// may be the real one.
func TestLatestDataIsOfTheSwarmThatAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		own, other  string
		gone, tells bool
	}{
		"a trial":                 {own: plantest.EpochA, other: plantest.EpochC, tells: true},
		"the volume is gone":      {own: plantest.EpochA, other: plantest.EpochC, gone: true, tells: true},
		"the swarm that was left": {own: plantest.EpochC, tells: true},
	} {
		g := plantest.HeldCase("versions", "", []string{"volume.pgdata"}, nil)
		own, other := plantest.HeldData(90*time.Minute), plantest.HeldData(10*time.Minute)
		g.State.Swarm.Epoch, own.Epoch, other.Epoch = c.own, c.own, c.other
		code := diag.DataReplaced
		if c.gone {
			g.State.Host("w1").Volumes, code = []state.Volume{{Name: "db_pgdata", Looked: state.Absent}}, diag.OlderHoldsData
		}
		plantest.Keep(g.State, other, own)
		p, err := plan.Build(plantest.Given(t, g))
		if err != nil {
			t.Fatal(err)
		}
		restores := func(s document.Step) bool {
			return s.Kind == document.RestoreVolume && strings.Contains(s.Reason, own.ID)
		}
		if !slices.ContainsFunc(p.Steps, restores) || plantest.Warns(p, code, other.ID) != c.tells {
			t.Errorf("%s: %+v; %+v", name, p.Steps, p.Hazards)
		}
		if plantest.Warns(p, diag.OlderHoldsData, "before you apply the plan: requeen backup show -verbose "+own.ID) != c.gone {
			t.Errorf("%s: what to do about the doubt: %+v", name, p.Hazards)
		}
	}
}

// TestThreeVersionsAreNotCalledTwo: the swarm and two trials were restored from one epoch, and all make backups.
func TestThreeVersionsAreNotCalledTwo(t *testing.T) {
	trials := []state.Backup{plantest.OfEpoch(100*time.Minute, plantest.EpochA, ""), plantest.OfEpoch(90*time.Minute, plantest.EpochB, ""), plantest.OfEpoch(time.Hour, plantest.EpochC, "")}
	cfg, st := plantest.PowerCut(3)
	for _, m := range []string{"m1", "m2", "m3"} {
		st.Host(m).SwarmDir.Raft.Epoch = plantest.EpochA
	}
	plantest.Keep(st, trials...)
	if p := plantest.Build(t, cfg, st); !plantest.Says(p, diag.NotHealthy, "There are 3 versions of the swarm") {
		t.Errorf("%s; %s", p.Summary, plantest.UnmetText(p))
	}
	for _, m := range []string{"m1", "m2", "m3"} {
		plantest.Wiped(st, m)
	}
	if p := plantest.Restoring(t, cfg, st, "latest", ""); slices.ContainsFunc(trials, func(b state.Backup) bool { return !plantest.Says(p, diag.BackupUnfit, "-restore="+b.ID) }) {
		t.Errorf("%s; %+v", p.Summary, p.Hazards)
	}
}

// TestATrialsVolumeIsToldOf: no backup of the swarm itself serves, and that of a trial is only named.
func TestATrialsVolumeIsToldOf(t *testing.T) {
	for name, spoil := range map[string]func(*state.Backup){
		"it lacks the volume": func(b *state.Backup) { b.Data = nil },
		"it is suspect":       func(b *state.Backup) { b.Suspect = []string{"its drill failed"} },
		"it is imported":      func(b *state.Backup) { b.Kind, b.Data = state.KindImported, nil },
	} {
		g := plantest.HeldCase("versions", "", []string{"volume.pgdata"}, nil)
		own, trial := plantest.HeldData(time.Hour), plantest.HeldData(2*time.Hour)
		g.State.Swarm.Epoch, own.Epoch, trial.Epoch = plantest.EpochA, plantest.EpochA, plantest.EpochC
		spoil(&own)
		plantest.Keep(g.State, own, trial)
		p, err := plan.Build(plantest.Given(t, g))
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Steps) > 0 || !plantest.Says(p, diag.BackupUnfit, "-restore="+trial.ID) {
			t.Errorf("%s: %s; %s", name, p.Summary, plantest.UnmetText(p))
		}
	}
}

// TestAnObjectOfOneVersionNamesTheOther, also where that lacks it. A swarm that is forked says so.
func TestAnObjectOfOneVersionNamesTheOther(t *testing.T) {
	own, other := plantest.HeldData(90*time.Minute), plantest.HeldData(10*time.Minute)
	own.Epoch, other.Epoch = plantest.EpochA, plantest.EpochC
	planned := func(part string, holder state.Backup) *document.Plan {
		g := plantest.HeldCase("versions", "", []string{part}, nil)
		g.State.Swarm.Epoch = plantest.EpochA
		plantest.Keep(g.State, other, own)
		in := plantest.Given(t, g)
		for _, id := range []string{own.ID, other.ID} {
			parts := state.Parts{Repository: g.State.Repositories[0].Name, Backup: id, Live: plantest.AlsoNode(nil)}
			if id == holder.ID {
				parts.Held = plantest.Shop()
			}
			in.State.Parts = append(in.State.Parts, parts)
		}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	if p := planned("network.shop_net", own); len(p.Steps) == 0 || !plantest.Warns(p, diag.OlderHoldsData, other.ID) {
		t.Errorf("%s; %+v; %s", p.Summary, p.Hazards, plantest.UnmetText(p))
	}
	if p := planned("network.shop_net", other); len(p.Steps) > 0 || !plantest.Says(p, diag.PartUnfit, "-restore="+other.ID) {
		t.Errorf("%s; %+v; %s", p.Summary, p.Hazards, plantest.UnmetText(p))
	}
	other.ParentEpoch = plantest.EpochA
	for _, part := range []string{"network.shop_net", "volume.pgdata"} {
		if p := planned(part, own); len(p.Steps) > 0 || !plantest.Says(p, diag.NotHealthy, "only a trial") || plantest.Says(p, diag.NotHealthy, "No manager answers") {
			t.Errorf("%s: %s; %s", part, p.Summary, plantest.UnmetText(p))
		}
	}
}

// TestNoRivalWithoutATrial: in each history of up to three recoveries in a row, whatever backups are left of
// each epoch, the plan tells of no other version. Each epoch makes its backups before the next one begins.
func TestNoRivalWithoutATrial(t *testing.T) {
	epochs := []string{"", plantest.EpochA, plantest.EpochB, plantest.EpochC}
	ages := []time.Duration{20 * 24 * time.Hour, 5 * 24 * time.Hour, 20 * time.Hour, time.Hour}
	kinds := []string{"", state.KindRegular, state.KindSafety, state.KindImported}
	for last := 1; last < len(epochs); last++ {
		for drawn := range 1 << (2 * (last + 1)) {
			cfg, st := allAllowed(3), plantest.Observed(3)
			st.Swarm.Epoch, st.Swarm.ParentEpoch = epochs[last], epochs[last-1]
			var list []state.Backup
			for i := range last + 1 {
				b := plantest.OfEpoch(ages[i], epochs[i], epochs[max(i-1, 0)])
				if b.Kind = kinds[drawn>>(2*i)&3]; b.Kind != "" {
					list = append(list, b)
				}
			}
			plantest.Keep(st, list...)
			for _, b := range list {
				if rivals := rivalsOf(cfg, st, b); rivals > 0 {
					t.Errorf("%d recoveries, kinds %b: %q has %d rivals", last, drawn, b.Epoch, rivals)
				}
			}
		}
	}
}

// TestASafetyCopyIsNoRival: two restores within an hour, and all managers are lost that night.
func TestASafetyCopyIsNoRival(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	for _, m := range []string{"m1", "m2", "m3"} {
		plantest.Wiped(st, m)
	}
	between := plantest.OfEpoch(2*time.Hour, "20250310T000000Z-bbbbbb", "")
	between.Kind = state.KindSafety
	plantest.Keep(st, plantest.OfEpoch(time.Hour, plantest.EpochC, ""), between, plantest.OfEpoch(30*time.Hour, "", ""))
	if p := plantest.Restoring(t, cfg, st, "latest", ""); p.Recovery == nil || plantest.Warns(p, diag.StateGoesBack, "another branch") {
		t.Errorf("%s; %+v", p.Summary, p.Hazards)
	}
}

// rivalsOf counts the backups of other branches that are named where only b holds what is asked for.
func rivalsOf(cfg *schema.Config, st *state.State, b state.Backup) int {
	c := cluster.Join(cfg, st)
	return len(c.History.LatestSelector(c.History.ObservedRepositories(), plantest.ObservedAt).SelectLatest(func(o *state.Backup) bool { return o.ID == b.ID }).OnOtherBranches)
}

// TestLatestOfManyBackups: what it takes to choose does not grow by their square.
func TestLatestOfManyBackups(t *testing.T) {
	takes := func(n int) uint64 {
		cfg, st := allAllowed(3), plantest.Observed(3)
		cfg.Repositories[0].Identity = "/root/identity.txt"
		list := make([]state.Backup, n)
		for i := range list {
			list[i] = plantest.BackedUp(time.Duration(i+1)*time.Hour, "")
		}
		plantest.Keep(st, list...)
		_, bytes := plantest.Cost(t, plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, Restore: "latest"})
		return bytes
	}
	if few, many := takes(200), takes(2000); many > 25*few {
		t.Errorf("200 backups take %d bytes, and 2000 take %d", few, many)
	}
}

// TestTwoTrialsAreNotTheChoice: each left a backup, and then the power failed for the real managers.
func TestTwoTrialsAreNotTheChoice(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	plantest.Keep(st, plantest.OfEpoch(time.Hour, "", ""), plantest.OfEpoch(25*time.Hour, plantest.EpochB, ""), plantest.OfEpoch(9*24*time.Hour, plantest.EpochA, ""))
	if p := plantest.Build(t, cfg, st); !plantest.Says(p, diag.NotHealthy, "m1, m2 and m3 are down") || !plantest.Says(p, diag.NotHealthy, "only a trial") {
		t.Error(plantest.UnmetText(p))
	}
}

// TestTheSideToStopIsNamed: two swarms run, and one of them was recovered twice.
func TestTheSideToStopIsNamed(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	st.Host("m1").Account = &state.Account{Leader: plantest.IDOf("m1"), Epoch: plantest.EpochC, ParentEpoch: plantest.EpochB}
	for _, m := range []string{"m2", "m3"} {
		st.Host(m).Account = &state.Account{Leader: plantest.IDOf("m2")}
	}
	plantest.Member(st, "m1").Leader, plantest.Member(st, "m2").Leader = true, true
	if got := cluster.ByHand(cfg, st); !strings.Contains(got, "Leave the newer one running: m1") {
		t.Error(got)
	}
}
