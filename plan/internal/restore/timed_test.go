package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

func TestATimeNamesTheNewestGoodBackupBeforeIt(t *testing.T) {
	last, quick, suspect, old := plantest.HeldData(time.Hour), ofShop(plantest.HeldData(20*time.Hour), state.KindQuick), plantest.HeldData(50*time.Hour), plantest.HeldData(80*time.Hour)
	suspect.Suspect = []string{"it is empty"}
	for _, c := range []struct{ typed, only, want string }{
		{"30m", "volume.pgdata", last.ID},
		{"12h", "volume.pgdata", quick.ID},
		{"12h", "directory.traefik", old.ID},
		{"2d", "volume.*", old.ID},
		{last.TakenAt.Add(time.Hour).Format("2006-01-02 15:04"), "volume.pgdata", quick.ID}, // in a zone two hours ahead
		{"1w", "volume.pgdata", ""},
	} {
		g := plantest.HeldCase("timed", "", []string{c.only}, nil)
		plantest.Keep(g.State, last, quick, suspect, old)
		in := plantest.Given(t, g)
		in.Restore, in.Zone = c.typed, time.FixedZone("east", 2*3600)
		p, err := plan.Build(in)
		switch {
		case err != nil:
			t.Fatal(err)
		case c.want == "":
			if len(p.Steps) > 0 || !plantest.Says(p, diag.BackupUnfit, "a good backup from before") {
				t.Errorf("%s: %s; %s", c.typed, p.Summary, plantest.UnmetText(p))
			}
		case !slices.Equal(restoredFrom(p), []string{c.want}) || !strings.Contains(p.Summary, " means backup "+c.want):
			t.Errorf("%s of %s: %s; %s", c.only, c.typed, p.Summary, plantest.UnmetText(p))
		case !slices.Contains(p.Asked, "-restore="+c.typed):
			t.Errorf("the same command would not continue its run: %v", p.Asked)
		}
	}
}

func TestASwarmIsRecoveredAsOfATime(t *testing.T) {
	cfg, st := plantest.EmptyManagers()
	old := plantest.OfEpoch(80*time.Hour, "", "")
	plantest.Keep(st, plantest.OfEpoch(time.Hour, "", ""), old)
	if p := plantest.Restoring(t, cfg, st, "3d", ""); p.Recovery == nil || p.Recovery.Backup != old.ID {
		t.Errorf("%s; %s", p.Summary, plantest.UnmetText(p))
	}
}

func TestATimePassesOverADatabaseThatWasStartedAnew(t *testing.T) {
	var anew, good state.Backup
	g := plantest.Of("anew", "", func(st *state.State) {
		anew, good = plantest.WithFound(st, 5*time.Hour, "volume.pg w1"), plantest.WithFound(st, 25*time.Hour, "volume.pg w1")
		anew.Data[0].Replaces = "volume.pg"
		plantest.Lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, name)
		}
		plantest.Keep(st, anew, good)
	}).With(plantest.Ruled(3, plantest.AllRungs, ""))
	for restore, want := range map[string]*state.Backup{"latest": &good, "2h": &good, plantest.HeldData(5 * time.Hour).ID: &anew} {
		g.Restore = restore
		if p := plantest.Protected(t, g, ""); !slices.Equal(restoredFrom(p), []string{want.ID}) {
			t.Errorf("-restore=%s takes the data from %v; %s", restore, restoredFrom(p), plantest.UnmetText(p))
		}
	}
}
