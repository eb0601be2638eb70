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
	"github.com/requeen/requeen/schema"
)

// Three recoveries, one after the other.
const epochA, epochB, epochC = "20250301T010000Z-aaaaaa", "20250309T010000Z-bbbbbb", "20250310T010000Z-cccccc"

func ofEpoch(age time.Duration, epoch, parent string) state.Backup {
	b := backedUp(age, epoch)
	b.ParentEpoch, b.Raft.ParentEpoch = parent, parent
	return b
}

// warns tells whether a hazard of a code has a text in its own or in its remedy.
func warns(p *plan.Plan, code, text string) bool {
	return slices.ContainsFunc(p.Hazards, func(h plan.Hazard) bool { return h.Code == code && strings.Contains(h.Text+" "+h.Remedy, text) })
}

// TestAVersionInBackupsAloneCounts: after a power cut the managers that are there hold one version of the swarm, and
// backups show a later one. Its hosts may be out of reach, and alive. A version that was given up keeps nobody down.
func TestAVersionInBackupsAloneCounts(t *testing.T) {
	for name, c := range map[string]struct {
		held, parent string
		backups      []state.Backup
		starts       bool
	}{
		"another was restored from the same epoch": {held: epochA, backups: []state.Backup{ofEpoch(time.Hour, epochB, ""), ofEpoch(9*24*time.Hour, epochA, "")}},
		"nothing shows the epoch between":          {held: epochA, backups: []state.Backup{ofEpoch(time.Hour, epochC, epochB)}},
		"the first epoch has the newest backup":    {backups: []state.Backup{ofEpoch(10*time.Minute, "", ""), ofEpoch(time.Hour, epochC, epochB)}},
		"a trial has long made no backup":          {held: epochA, backups: []state.Backup{ofEpoch(0, epochA, ""), ofEpoch(25*time.Hour, epochB, "")}, starts: true},
		"the hosts hold the later restore":         {held: epochB, backups: []state.Backup{ofEpoch(9*24*time.Hour, epochA, "")}, starts: true},
		"old backups are kept":                     {held: epochC, parent: epochB, backups: []state.Backup{ofEpoch(5*24*time.Hour, epochA, ""), ofEpoch(30*24*time.Hour, "", "")}, starts: true},
	} {
		cfg, st := powerCut(3)
		for _, m := range []string{"m1", "m2", "m3"} {
			r := st.Host(m).SwarmDir.Raft
			r.Epoch, r.ParentEpoch = c.held, c.parent
		}
		keep(st, c.backups...)
		p := build(t, cfg, st)
		if (len(started(p)) == 3) != c.starts || says(p, diag.NotHealthy, "There are two versions of the swarm") == c.starts {
			t.Errorf("%s: started are %v; %s", name, started(p), unmetText(p))
		}
	}
}

// TestAnotherVersionKeepsNoManagerOfALivingSwarmDown, which a backup's run has left so.
func TestAnotherVersionKeepsNoManagerOfALivingSwarmDown(t *testing.T) {
	cfg, st := literal(3, "state"), observed(3)
	down(st, "m2")
	h, r := st.Host("m2"), cutRun(2*time.Hour)
	h.SwarmDir.Raft = log("m2", 7, 960)
	st.Swarm.Epoch, h.SwarmDir.Raft.Epoch = epochA, epochA
	r.StartedAt = time.Time{}
	h.Runs, h.Service.ExitedAt = []state.HostRun{r}, r.StoppedAt
	keep(st, ofEpoch(time.Hour, epochB, ""))
	p := build(t, cfg, st)
	if !slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Kind == plan.Start && s.Node == "m2" }) {
		t.Errorf("m2 is left down: %s; %s", p.Summary, unmetText(p))
	}
}

// TestARestoreOverASurvivorTellsOfTrials: m1 holds the first epoch, and only backups show a recovery.
func TestARestoreOverASurvivorTellsOfTrials(t *testing.T) {
	cfg, st := powerCut(3)
	cfg.Repositories[0].Identity = "/root/identity.txt"
	wiped(st, "m2")
	wiped(st, "m3")
	keep(st, ofEpoch(time.Hour, epochC, epochB), ofEpoch(25*time.Hour, epochB, ""), ofEpoch(30*time.Hour, "", ""))
	p := build(t, cfg, st)
	if !warns(p, diag.SurvivorBehind, "only a trial") || p.Recovery == nil {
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
		"a trial has the newest backup":              {answers: true, takes: ofEpoch(older, "", ""), other: ofEpoch(newer, epochC, epochB), tells: true},
		"a trial follows the swarm directly":         {answers: true, takes: ofEpoch(older, "", ""), other: ofEpoch(newer, epochC, ""), refuses: true},
		"a manager began anew without its log":       {answers: true, anew: true, takes: ofEpoch(older, epochC, ""), other: ofEpoch(30*time.Hour, "", "")},
		"old managers answer, days after it":         {answers: true, takes: ofEpoch(older, epochA, ""), other: ofEpoch(10*24*time.Hour, "", ""), refuses: true},
		"the first epoch went on long after a trial": {takes: ofEpoch(8*24*time.Hour, epochA, ""), other: ofEpoch(newer, "", ""), refuses: true},
		"the swarm that answers has no backup yet":   {answers: true, epoch: epochB, takes: ofEpoch(30*time.Hour, "", ""), other: ofEpoch(newer, epochC, ""), refuses: true},
		"the swarm that was left has":                {answers: true, epoch: epochC, takes: ofEpoch(older, epochC, epochB), other: ofEpoch(newer, "", ""), tells: true},
		"no host has either":                         {takes: ofEpoch(newer, epochC, epochB), other: ofEpoch(older, "", ""), refuses: true},
		"one recovery, and no host has state":        {takes: ofEpoch(newer, epochC, ""), other: ofEpoch(30*time.Hour, "", "")},
	} {
		cfg, st := allAllowed(3), observed(3)
		if st.Swarm.Epoch = c.epoch; !c.answers {
			cfg, st = powerCut(3)
			for _, m := range []string{"m1", "m2", "m3"} {
				wiped(st, m)
			}
		}
		if c.anew {
			st.Swarm.CreatedAt = observedAt.Add(-time.Minute)
		}
		keep(st, c.takes, c.other)
		p := restoring(t, cfg, st, "latest", "")
		if c.refuses {
			if p.Recovery != nil || !says(p, diag.BackupUnfit, "-restore="+c.takes.ID) || !says(p, diag.BackupUnfit, "-restore="+c.other.ID) {
				t.Errorf("%s: %s; %s", name, p.Summary, unmetText(p))
			}
		} else if p.Recovery == nil || p.Recovery.Backup != c.takes.ID || warns(p, diag.StateGoesBack, "-restore="+c.other.ID) != c.tells {
			t.Errorf("%s: %s; %+v", name, p.Summary, p.Hazards)
		}
		if p := restoring(t, cfg, st, c.takes.ID, ""); warns(p, diag.StateGoesBack, "another branch") {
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
		"a trial":                 {own: epochA, other: epochC, tells: true},
		"the volume is gone":      {own: epochA, other: epochC, gone: true, tells: true},
		"the swarm that was left": {own: epochC, tells: true},
	} {
		g := heldCase("versions", "", []string{"volume.pgdata"}, nil)
		own, other := heldData(90*time.Minute), heldData(10*time.Minute)
		g.state.Swarm.Epoch, own.Epoch, other.Epoch = c.own, c.own, c.other
		code := diag.DataReplaced
		if c.gone {
			g.state.Host("w1").Volumes, code = []state.Volume{{Name: "db_pgdata", Looked: state.Absent}}, diag.OlderHoldsData
		}
		keep(g.state, other, own)
		p, err := plan.Build(given(t, g))
		if err != nil {
			t.Fatal(err)
		}
		restores := func(s plan.Step) bool { return s.Kind == plan.RestoreVolume && strings.Contains(s.Reason, own.ID) }
		if !slices.ContainsFunc(p.Steps, restores) || warns(p, code, other.ID) != c.tells {
			t.Errorf("%s: %+v; %+v", name, p.Steps, p.Hazards)
		}
		if warns(p, diag.OlderHoldsData, "before you apply the plan: requeen backup show -verbose "+own.ID) != c.gone {
			t.Errorf("%s: what to do about the doubt: %+v", name, p.Hazards)
		}
	}
}

// TestThreeVersionsAreNotCalledTwo: the swarm and two trials were restored from one epoch, and all make backups.
func TestThreeVersionsAreNotCalledTwo(t *testing.T) {
	trials := []state.Backup{ofEpoch(100*time.Minute, epochA, ""), ofEpoch(90*time.Minute, epochB, ""), ofEpoch(time.Hour, epochC, "")}
	cfg, st := powerCut(3)
	for _, m := range []string{"m1", "m2", "m3"} {
		st.Host(m).SwarmDir.Raft.Epoch = epochA
	}
	keep(st, trials...)
	if p := build(t, cfg, st); !says(p, diag.NotHealthy, "There are 3 versions of the swarm") {
		t.Errorf("%s; %s", p.Summary, unmetText(p))
	}
	for _, m := range []string{"m1", "m2", "m3"} {
		wiped(st, m)
	}
	if p := restoring(t, cfg, st, "latest", ""); slices.ContainsFunc(trials, func(b state.Backup) bool { return !says(p, diag.BackupUnfit, "-restore="+b.ID) }) {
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
		g := heldCase("versions", "", []string{"volume.pgdata"}, nil)
		own, trial := heldData(time.Hour), heldData(2*time.Hour)
		g.state.Swarm.Epoch, own.Epoch, trial.Epoch = epochA, epochA, epochC
		spoil(&own)
		keep(g.state, own, trial)
		p, err := plan.Build(given(t, g))
		if err != nil {
			t.Fatal(err)
		}
		if len(p.Steps) > 0 || !says(p, diag.BackupUnfit, "-restore="+trial.ID) {
			t.Errorf("%s: %s; %s", name, p.Summary, unmetText(p))
		}
	}
}

// TestAnObjectOfOneVersionNamesTheOther, also where that lacks it. A swarm that is forked says so.
func TestAnObjectOfOneVersionNamesTheOther(t *testing.T) {
	own, other := heldData(90*time.Minute), heldData(10*time.Minute)
	own.Epoch, other.Epoch = epochA, epochC
	planned := func(part string, holder state.Backup) *plan.Plan {
		g := heldCase("versions", "", []string{part}, nil)
		g.state.Swarm.Epoch = epochA
		keep(g.state, other, own)
		in := given(t, g)
		for _, id := range []string{own.ID, other.ID} {
			parts := state.Parts{Repository: g.state.Repositories[0].Name, Backup: id, Live: alsoNode(nil)}
			if id == holder.ID {
				parts.Held = shop()
			}
			in.State.Parts = append(in.State.Parts, parts)
		}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	if p := planned("network.shop_net", own); len(p.Steps) == 0 || !warns(p, diag.OlderHoldsData, other.ID) {
		t.Errorf("%s; %+v; %s", p.Summary, p.Hazards, unmetText(p))
	}
	if p := planned("network.shop_net", other); len(p.Steps) > 0 || !says(p, diag.PartUnfit, "-restore="+other.ID) {
		t.Errorf("%s; %+v; %s", p.Summary, p.Hazards, unmetText(p))
	}
	other.ParentEpoch = epochA
	for _, part := range []string{"network.shop_net", "volume.pgdata"} {
		if p := planned(part, own); len(p.Steps) > 0 || !says(p, diag.NotHealthy, "only a trial") || says(p, diag.NotHealthy, "No manager answers") {
			t.Errorf("%s: %s; %s", part, p.Summary, unmetText(p))
		}
	}
}

// TestNoRivalWithoutATrial: in each history of up to three recoveries in a row, whatever backups are left of
// each epoch, the plan tells of no other version. Each epoch makes its backups before the next one begins.
func TestNoRivalWithoutATrial(t *testing.T) {
	epochs := []string{"", epochA, epochB, epochC}
	ages := []time.Duration{20 * 24 * time.Hour, 5 * 24 * time.Hour, 20 * time.Hour, time.Hour}
	kinds := []string{"", state.KindRegular, state.KindSafety, state.KindImported}
	for last := 1; last < len(epochs); last++ {
		for drawn := range 1 << (2 * (last + 1)) {
			cfg, st := allAllowed(3), observed(3)
			st.Swarm.Epoch, st.Swarm.ParentEpoch = epochs[last], epochs[last-1]
			var list []state.Backup
			for i := range last + 1 {
				b := ofEpoch(ages[i], epochs[i], epochs[max(i-1, 0)])
				if b.Kind = kinds[drawn>>(2*i)&3]; b.Kind != "" {
					list = append(list, b)
				}
			}
			keep(st, list...)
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
	cfg, st := powerCut(3)
	for _, m := range []string{"m1", "m2", "m3"} {
		wiped(st, m)
	}
	between := ofEpoch(2*time.Hour, "20250310T000000Z-bbbbbb", "")
	between.Kind = state.KindSafety
	keep(st, ofEpoch(time.Hour, epochC, ""), between, ofEpoch(30*time.Hour, "", ""))
	if p := restoring(t, cfg, st, "latest", ""); p.Recovery == nil || warns(p, diag.StateGoesBack, "another branch") {
		t.Errorf("%s; %+v", p.Summary, p.Hazards)
	}
}

// rivalsOf counts the backups of other branches that are named where only b holds what is asked for.
func rivalsOf(cfg *schema.Config, st *state.State, b state.Backup) int {
	c := cluster.Join(cfg, st)
	return len(c.Selector(c.PlacesFirst(), observedAt).Select(func(o *state.Backup) bool { return o.ID == b.ID }).Others)
}

// TestLatestOfManyBackups: what it takes to choose does not grow by their square.
func TestLatestOfManyBackups(t *testing.T) {
	takes := func(n int) uint64 {
		cfg, st := allAllowed(3), observed(3)
		cfg.Repositories[0].Identity = "/root/identity.txt"
		list := make([]state.Backup, n)
		for i := range list {
			list[i] = backedUp(time.Duration(i+1)*time.Hour, "")
		}
		keep(st, list...)
		_, bytes := cost(t, plan.Input{Config: cfg, State: st, Now: observedAt, Restore: "latest"}, 1, 0)
		return bytes
	}
	if few, many := takes(200), takes(2000); many > 25*few {
		t.Errorf("200 backups take %d bytes, and 2000 take %d", few, many)
	}
}

// TestTwoTrialsAreNotTheChoice: each left a backup, and then the power failed for the real managers.
func TestTwoTrialsAreNotTheChoice(t *testing.T) {
	cfg, st := powerCut(3)
	keep(st, ofEpoch(time.Hour, "", ""), ofEpoch(25*time.Hour, epochB, ""), ofEpoch(9*24*time.Hour, epochA, ""))
	if p := build(t, cfg, st); !says(p, diag.NotHealthy, "m1, m2 and m3 are down") || !says(p, diag.NotHealthy, "only a trial") {
		t.Error(unmetText(p))
	}
}

// TestTheSideToStopIsNamed: two swarms run, and one of them was recovered twice.
func TestTheSideToStopIsNamed(t *testing.T) {
	cfg, st := literal(3, "state"), observed(3)
	st.Host("m1").Account = &state.Account{Leader: idOf("m1"), Epoch: epochC, ParentEpoch: epochB}
	for _, m := range []string{"m2", "m3"} {
		st.Host(m).Account = &state.Account{Leader: idOf("m2")}
	}
	member(st, "m1").Leader, member(st, "m2").Leader = true, true
	if got := cluster.ByHand(cfg, st); !strings.Contains(got, "Leave the newer one running: m1") {
		t.Error(got)
	}
}
