package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

func TestATimeNamesTheNewestGoodBackupBeforeIt(t *testing.T) {
	last, quick, suspect, old := heldData(time.Hour), ofShop(heldData(20*time.Hour), state.KindQuick), heldData(50*time.Hour), heldData(80*time.Hour)
	suspect.Suspect = []string{"it is empty"}
	for _, c := range []struct{ typed, only, want string }{
		{"30m", "volume.pgdata", last.ID},
		{"12h", "volume.pgdata", quick.ID},
		{"12h", "directory.traefik", old.ID},
		{"2d", "volume.*", old.ID},
		{last.TakenAt.Add(time.Hour).Format("2006-01-02 15:04"), "volume.pgdata", quick.ID}, // in a zone two hours ahead
		{"1w", "volume.pgdata", ""},
	} {
		g := heldCase("timed", "", []string{c.only}, nil)
		keep(g.state, last, quick, suspect, old)
		in := given(t, g)
		in.Restore, in.Zone = c.typed, time.FixedZone("east", 2*3600)
		p, err := plan.Build(in)
		switch {
		case err != nil:
			t.Fatal(err)
		case c.want == "":
			if len(p.Steps) > 0 || !says(p, diag.BackupUnfit, "a good backup from before") {
				t.Errorf("%s: %s; %s", c.typed, p.Summary, unmetText(p))
			}
		case !slices.Equal(restoredFrom(p), []string{c.want}) || !strings.Contains(p.Summary, " means backup "+c.want):
			t.Errorf("%s of %s: %s; %s", c.only, c.typed, p.Summary, unmetText(p))
		case !slices.Contains(p.Asked, "-restore="+c.typed):
			t.Errorf("the same command would not continue its run: %v", p.Asked)
		}
	}
}

func TestASwarmIsRecoveredAsOfATime(t *testing.T) {
	cfg, st := emptyManagers()
	old := ofEpoch(80*time.Hour, "", "")
	keep(st, ofEpoch(time.Hour, "", ""), old)
	if p := restoring(t, cfg, st, "3d", ""); p.Recovery == nil || p.Recovery.Backup != old.ID {
		t.Errorf("%s; %s", p.Summary, unmetText(p))
	}
}

func TestATimePassesOverADatabaseThatWasStartedAnew(t *testing.T) {
	var anew, good state.Backup
	g := of("anew", "", func(st *state.State) {
		anew, good = withFound(st, 5*time.Hour, "volume.pg w1"), withFound(st, 25*time.Hour, "volume.pg w1")
		anew.Data[0].Replaces = "volume.pg"
		lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			wiped(st, name)
		}
		keep(st, anew, good)
	}).with(ruled(3, allRungs, ""))
	for restore, want := range map[string]*state.Backup{"latest": &good, "2h": &good, heldData(5 * time.Hour).ID: &anew} {
		g.restore = restore
		if p := protected(t, g, ""); !slices.Equal(restoredFrom(p), []string{want.ID}) {
			t.Errorf("-restore=%s takes the data from %v; %s", restore, restoredFrom(p), unmetText(p))
		}
	}
}
