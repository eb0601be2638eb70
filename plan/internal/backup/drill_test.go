package backup_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestADrillIsDue: a new backup is booted where none was for so long. One that did not come back whole, was
// never tried, or was dated by a clock that is ahead proves nothing.
func TestADrillIsDue(t *testing.T) {
	day := 24 * time.Hour
	for name, c := range map[string]struct {
		last *state.Drill
		ago  time.Duration
		due  bool
	}{
		"none yet":                 {nil, 0, true},
		"young enough":             {&state.Drill{}, 6 * day, false},
		"too long ago":             {&state.Drill{}, 7 * day, true},
		"it did not come back":     {&state.Drill{Problem: "2 of 3 services are not in the swarm"}, day, true},
		"it could not be tried":    {&state.Drill{Untried: "w1 is down"}, day, true},
		"of a clock that is ahead": {&state.Drill{}, -30 * day, true},
	} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		cfg.Backups[0].Drill = &schema.Drill{Every: 7 * day, On: "m3"}
		if c.last != nil {
			c.last.At = st.ObservedAt.Add(-c.ago)
			st.Repositories[0].Backups = []state.Backup{{ID: "old", Backup: "state", Cluster: "prod", Checked: &state.Checks{Drill: c.last}}}
		}
		on := "no verify step"
		for _, s := range plantest.Build(t, cfg, st).Steps {
			if s.Kind == document.Verify {
				on = s.Drill
				if strings.Contains(s.Reason, "test-boots it") != c.due {
					t.Errorf("%s: %s", name, s.Reason)
				}
			}
		}
		if want := map[bool]string{true: "m3"}[c.due]; on != want {
			t.Errorf("%s: it is booted on %q, want %q", name, on, want)
		}
	}
}

// TestADrillJudgesData: what runs on the drill's host is in the plan.
func TestADrillJudgesData(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	cfg.Backups[0].Drill = &schema.Drill{Every: time.Hour, On: "m3"}
	cfg.Backups[0].Data = []schema.Data{
		{Kind: schema.DataDirectory, Name: "app", Node: "m1", Path: "/srv/app", Timeout: time.Minute, OnError: schema.OnErrorFail, Drill: []string{"sqlite3", "app.db", ".tables"}},
		{Kind: schema.DataDirectory, Name: "web", Node: "m1", Path: "/srv/web", Timeout: time.Minute, OnError: schema.OnErrorFail},
	}
	for _, s := range plantest.Build(t, cfg, st).Steps {
		if s.Kind != document.Verify {
			continue
		}
		if len(s.DrillCommands) != 1 || s.DrillCommands[0].Source != "directory.app" || s.DrillCommands[0].Node != "m3" || s.DrillCommands[0].TimeoutSeconds != 60 ||
			!strings.Contains(s.Reason, `"sqlite3 app.db .tables" checks directory.app`) {
			t.Errorf("%+v: %s", s.DrillCommands, s.Reason)
		}
		return
	}
	t.Error("no backup is verified")
}

// TestADamagedBackupIsMadeAnew: where a drill found what is stored damaged, the next backup is none the worse for it.
// One that an engine did not boot may be like the next one, and no manager is stopped for that unasked.
func TestADamagedBackupIsMadeAnew(t *testing.T) {
	for _, damaged := range []bool{true, false} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		b := state.Backup{ID: "old", Backup: "state", Cluster: "prod", Kind: state.KindRegular, SwarmID: st.Swarm.ID, Epoch: st.Swarm.Epoch, Verified: "raft", TakenAt: st.ObservedAt.Add(-time.Hour)}
		b.Raft.Objects = st.Swarm.Objects
		b.Drilled(state.Drill{At: b.TakenAt, Node: "w1", Problem: "bad", Damaged: damaged})
		st.Repositories[0].Backups = []state.Backup{b}
		if made := len(plantest.Build(t, cfg, st).Steps) > 0; made != damaged {
			t.Errorf("damaged %v: a new backup is made: %v", damaged, made)
		}
	}
}

// TestARestoreSaysWhetherItsBackupWasBooted: who restores learns whether it came back before, and on what.
func TestARestoreSaysWhetherItsBackupWasBooted(t *testing.T) {
	for says, drill := range map[string]*state.Drill{
		"No drill has tested this backup yet":                     nil,
		"This backup passed a drill 30 min ago, with engine 28.5": {At: plantest.ObservedAt.Add(-30 * time.Minute), Node: "w1", EngineVersion: "28.5.2"},
	} {
		cfg, st := plantest.Literal(1, "state"), plantest.Observed(1)
		cfg.Recovery = &schema.Recovery{Allow: []string{schema.AllowRestore}}
		b := plantest.BackedUp(time.Hour, plantest.CutID)
		if b.Raft.Members = b.Raft.Members[:1]; drill != nil {
			b.Drilled(*drill)
		}
		plantest.Keep(st, b)
		st.Swarm.CreatedAt = plantest.ObservedAt.Add(-10 * time.Minute)
		told := ""
		for _, s := range plantest.Restoring(t, cfg, st, "latest", "").Steps {
			told += s.Reason + "\n"
		}
		if !strings.Contains(told, says) {
			t.Errorf("want %q:\n%s", says, told)
		}
	}
}
