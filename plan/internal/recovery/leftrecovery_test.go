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
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

const leftID = "20250301T120000Z-aaaaaa"

// upkeep is a healthy swarm of three in which backups are to be removed and a schedule is
// to be put on m3.
func upkeep() (*schema.Config, *state.State) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Backups[0].Keep = &schema.Keep{Last: 2}
	cfg.Backups[0].Schedule = &schema.Schedule{On: "m3", Every: 6 * time.Hour}
	plantest.Keep(st, plantest.Dailies(5*time.Hour, 5)...)
	return cfg, st
}

// TestAnIdleRecoveryKeepsNothingBack: what a recovery that went no further left on a host
// is told where it holds the cluster in clear, and changes nothing of the plan.
func TestAnIdleRecoveryKeepsNothingBack(t *testing.T) {
	cfg, st := upkeep()
	want := plantest.Build(t, cfg, st).Summary
	if !strings.Contains(want, "schedule") || !strings.Contains(want, "delete") {
		t.Fatalf("without a record: %s", want)
	}
	for _, r := range []state.HostRecovery{
		{Phase: state.RecoveryBegun},
		{Phase: state.RecoveryHeld}, // and let go, by a hand or by a give-up that was cut
		{Phase: state.RecoveryStaged, Staged: "/var/lib/docker/swarm.requeen-x.new"},
	} {
		r.ID, r.Cluster = leftID, "prod"
		st.Host("m2").Recoveries = []state.HostRecovery{r}
		p := plantest.Build(t, cfg, st)
		if p.Summary != want || len(p.Unmet) > 0 {
			t.Errorf("%s: %s; %v", r.Phase, p.Summary, p.Unmet)
		}
		told := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool {
			return h.Code == diag.RecoveryLeft && h.Node == "m2" && strings.Contains(h.Remedy, "requeen abandon")
		})
		if told != (r.Staged != "") {
			t.Errorf("%s: told %v: %v", r.Phase, told, p.Hazards)
		}
	}
}

// TestWhatARecoveryKeepsBackIsTold: a goal that waits for the end of a recovery is one
// that the plan does not reach.
func TestWhatARecoveryKeepsBackIsTold(t *testing.T) {
	cfg, st := upkeep()
	cfg.Backups[0].Schedule.On = "m2"
	plantest.Cut(st, "m2", state.RecoveryFenced)
	st.Host("m2").Service.Unit = "" // so that nothing can be done there
	p := plantest.Build(t, cfg, st)
	if p.Recovery != nil || len(p.Steps) > 0 {
		t.Fatalf("the plan goes on with it, so that this shows nothing: %s", p.Summary)
	}
	for _, code := range []string{diag.ScheduleWaits, diag.PruneWaits} {
		if !slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == code && strings.Contains(u.Reason, "not finished on m2") }) {
			t.Errorf("%s is not told: %+v", code, p.Unmet)
		}
	}
}

// TestAnIdleRecoveryShortensNoPatience: m1 sees no leader for 30 s, and nobody else can be
// reached. Whether that is an election or a loss is told after two minutes.
func TestAnIdleRecoveryShortensNoPatience(t *testing.T) {
	for _, r := range []state.HostRecovery{{}, {Phase: state.RecoveryBegun}, {Phase: state.RecoveryStaged}} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster, schema.AllowRestore, schema.AllowStart, schema.AllowUnlock}}
		plantest.Lost(st)
		st.Host("m1").Engine.SwarmError = plantest.NoLeader
		plantest.Lose(st, "m2")
		plantest.Lose(st, "m3")
		st.FirstLookedAt = st.ObservedAt.Add(-30 * time.Second)
		if r.Phase != "" {
			r.ID, r.Cluster = leftID, "prod"
			st.Host("m1").Recoveries = []state.HostRecovery{r}
		}
		p := plantest.Build(t, cfg, st)
		if len(p.Steps) > 0 || !p.UndecidedUntil.Equal(st.FirstLookedAt.Add(2*time.Minute)) {
			t.Errorf("record %q: %s, undecided until %v", r.Phase, p.Summary, p.UndecidedUntil)
		}
		st.FirstLookedAt = st.ObservedAt.Add(-3 * time.Minute)
		if p := plantest.Build(t, cfg, st); p.Recovery == nil || p.Recovery.ID == leftID {
			t.Errorf("record %q: later, %s", r.Phase, p.Summary)
		}
	}
}

// TestLeftRecoveries tells which recoveries can be given up: as long as no state was
// replaced, and no other cluster can have been made since.
func TestLeftRecoveries(t *testing.T) {
	held := func(phase state.RecoveryPhase) state.HostRecovery {
		return state.HostRecovery{ID: leftID, Cluster: "prod", Phase: phase, Held: true}
	}
	staged := held(state.RecoveryStaged)
	staged.Staged = "/x.new"
	for name, c := range map[string]struct {
		m1            state.HostRecovery
		set           func(*schema.Config, *state.State)
		stuck, unseen string
	}{
		"begun":                      {m1: state.HostRecovery{ID: leftID, Phase: state.RecoveryBegun}},
		"held, the swarm answers":    {m1: held(state.RecoveryHeld)},
		"held, nobody answers":       {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) { plantest.Lost(st) }},
		"held, and m3 can't be seen": {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) { plantest.Lost(st); plantest.Lose(st, "m3") }, unseen: "m3"},
		"held, and m3 is dead": {m1: held(state.RecoveryHeld), set: func(c *schema.Config, st *state.State) {
			plantest.Lost(st)
			plantest.Lose(st, "m3")
			c.Recovery = &schema.Recovery{AssumeDead: []string{"m3"}}
		}},
		"staged, and m3 can't be seen": {m1: staged, set: func(_ *schema.Config, st *state.State) { plantest.Lost(st); plantest.Lose(st, "m3") }},
		"fenced":                       {m1: held(state.RecoveryFenced), stuck: "moved the swarm state of m1 aside"},
		"swapped":                      {m1: held(state.RecoverySwapped), stuck: "moved the swarm state of m1 aside"},
		"fenced elsewhere":             {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) { cutBy(st, "m2", leftID, state.RecoveryFenced) }, stuck: "moved the swarm state of m2 aside"},
		"let go elsewhere":             {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) { cutBy(st, "m2", leftID, state.RecoveryLifted) }, stuck: "restarted Docker on m2"},
		"recovered since":              {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) { recoveredWithout(st, "m1", "20250302T120000Z-bbbbbb") }, stuck: "been recovered since"},
		"recovered before":             {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) { st.Swarm.Epoch = "20250201T120000Z-bbbbbb" }},
		"another one came after it": {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) {
			plantest.Lost(st)
			cutBy(st, "m2", "20250302T120000Z-bbbbbb", state.RecoverySwapped)
		}, stuck: "may have run after it"},
		"another one by a clock that is late": {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) {
			plantest.Lost(st)
			cutBy(st, "m2", "20250301T115000Z-bbbbbb", state.RecoverySwapped)
		}, stuck: "may have run after it"},
		"another one by a clock that is late, over": {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) {
			plantest.Lost(st)
			cutBy(st, "m2", "20250301T115000Z-bbbbbb", state.RecoveryLifted)
		}, stuck: "may have run after it"},
		"recovered since by a clock that is late": {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) { recoveredWithout(st, "m1", "20250301T115000Z-bbbbbb") }, stuck: "may have been recovered since"},
		"recovered before without m1, as m2 tells, and nobody answers": {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) {
			plantest.Lost(st)
			cutBy(st, "m2", "20250301T115000Z-bbbbbb", state.RecoveryLifted)
			cutBy(st, "m2", leftID, state.RecoveryHeld)
		}},
		"recovered before, and joined since": {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) { st.Swarm.Epoch = "20250301T115000Z-bbbbbb" }},
		"recovered before by a clock that is early": {m1: held(state.RecoveryHeld), set: func(_ *schema.Config, st *state.State) {
			st.Swarm.Epoch = "20250301T121000Z-bbbbbb"
			cutBy(st, "m1", st.Swarm.Epoch, state.RecoveryLifted)
		}},
	} {
		cfg, st := plantest.Literal(3), plantest.Observed(3)
		st.Host("m1").Recoveries = []state.HostRecovery{c.m1}
		if c.set != nil {
			c.set(cfg, st)
		}
		list := cluster.LeftRecoveries(cfg, st)
		i := slices.IndexFunc(list, func(l cluster.LeftRecovery) bool { return l.ID == leftID })
		if i < 0 || !slices.Contains(list[i].Nodes, "m1") {
			t.Errorf("%s: %+v", name, list)
			continue
		}
		l := list[i]
		if (l.Stuck == "") != (c.stuck == "") || !strings.Contains(l.Stuck, c.stuck) || (l.Unseen == "") != (c.unseen == "") || !strings.Contains(l.Unseen, c.unseen) {
			t.Errorf("%s: stuck %q, unseen %q", name, l.Stuck, l.Unseen)
		}
		if l.Ends() != (c.stuck+c.unseen == "") || slices.Contains(l.Held, "m1") != c.m1.Held {
			t.Errorf("%s: %+v", name, l)
		}
	}
}

// recoveredWithout is a swarm that was made anew, and of which a manager is none.
func recoveredWithout(st *state.State, name, epoch string) {
	st.Swarm.Epoch = epoch
	for i := range st.Swarm.Nodes {
		if n := &st.Swarm.Nodes[i]; n.Hostname == name {
			n.Leader, n.Reachability, n.ManagerAddr, n.Status = false, "", "", "down"
		}
	}
}

// cutBy leaves on a host what a recovery has come to there.
func cutBy(st *state.State, name, id string, phase state.RecoveryPhase) {
	h := st.Host(name)
	h.Recoveries = append(h.Recoveries, state.HostRecovery{ID: id, Cluster: "prod", Phase: phase, Held: phase != state.RecoveryLifted})
}

// TestWhatALivingRecoveryHoldsIsItsOwn: the swarm answers as long as a restore has not
// stopped a majority, and who plans meanwhile does not start again what it has stopped.
func TestWhatALivingRecoveryHoldsIsItsOwn(t *testing.T) {
	for silent, starts := range map[time.Duration]bool{8 * time.Second: false, 5 * time.Minute: true} {
		cfg, st := upkeep()
		plantest.Cut(st, "m2", state.RecoveryHeld)
		for i := range st.Swarm.Nodes {
			if n := &st.Swarm.Nodes[i]; n.Hostname == "m2" {
				n.Reachability, n.Status = "unreachable", "down"
			}
		}
		st.Swarm.Lock = plantest.LockedBy(silent)
		p := plantest.Build(t, cfg, st)
		touched := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Node == "m2" })
		told := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool {
			return u.Code == diag.RunInProgress && strings.Contains(u.Goal, "m2") && strings.Contains(u.Reason, "The next plan shows what remains") // the run may be a backup
		})
		if touched != starts || told == starts {
			t.Errorf("silent for %s: %s; %+v", silent, p.Summary, p.Unmet)
		}
	}
}

// TestTheHolderOfTheSurvivorIsGoneOnWith: of two recoveries that were cut one holds m1, and
// the other one, which could not reach m1, has set aside what m2 and m3 held. The new cluster
// comes out of m1, where only the first can do anything.
func TestTheHolderOfTheSurvivorIsGoneOnWith(t *testing.T) {
	for _, other := range []string{"20250301T115000Z-bbbbbb", "20250301T121000Z-bbbbbb"} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowForceNewCluster, schema.AllowRestore, schema.AllowStart, schema.AllowUnlock}}
		plantest.Lost(st)
		plantest.Cut(st, "m1", state.RecoveryHeld)
		plantest.Cut(st, "m2", state.RecoveryFenced)
		plantest.Cut(st, "m3", state.RecoveryFenced)
		for name, id := range map[string]string{"m1": leftID, "m2": other, "m3": other} {
			h := st.Host(name)
			h.Recoveries[0].ID, h.Service.Holds = id, []string{"/var/lib/requeen/recoveries/" + id + "/hold"}
		}
		p := plantest.Build(t, cfg, st)
		if p.Recovery == nil || p.Recovery.Node != "m1" || p.Recovery.ID != leftID {
			t.Errorf("%s: %s, %+v", other, p.Summary, p.Recovery)
		}
		for _, s := range p.Steps {
			if s.Node == "m2" || s.Node == "m3" {
				t.Errorf("%s: %s %s, which the other recovery holds", other, s.Kind, s.Node)
			}
		}
	}
}

// TestNoManagerIsStoppedBesideALivingRecovery: m1 is the only manager of the new cluster yet,
// and the others are about to join it. Where that run dies, they join before any backup.
func TestNoManagerIsStoppedBesideALivingRecovery(t *testing.T) {
	for silent, joins := range map[time.Duration]bool{8 * time.Second: false, 5 * time.Minute: true} {
		cfg, st := upkeep()
		plantest.Cut(st, "m2", state.RecoveryFenced)
		plantest.Cut(st, "m3", state.RecoveryFenced)
		st.Swarm.Epoch = st.Host("m2").Recoveries[0].ID
		st.Swarm.Nodes = st.Swarm.Nodes[:1]
		st.Swarm.Lock = plantest.LockedBy(silent)
		p := plantest.Build(t, cfg, st)
		if (len(p.Steps) > 0) != joins || slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Stop }) {
			t.Errorf("silent for %s: %s", silent, p.Summary)
		}
		waits := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.RunInProgress && strings.HasPrefix(u.Goal, "backup") })
		if waits == joins {
			t.Errorf("silent for %s: the backup waits: %v, %+v", silent, waits, p.Unmet)
		}
	}
}
