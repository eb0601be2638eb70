package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// ofShop makes a backup one of the application shop, which has the first source.
func ofShop(b state.Backup, kind string) state.Backup {
	b.Kind, b.Only, b.Data = kind, []string{"application.shop"}, b.Data[:1]
	return b
}

// restoredFrom returns the IDs of the backups from which a plan restores data.
func restoredFrom(p *plan.Plan) (ids []string) {
	for _, s := range p.Steps {
		if s.Kind == plan.RestoreVolume {
			ids = append(ids, s.DataRestore.Backup)
		}
	}
	return ids
}

func TestNoSwarmIsRecoveredFromAPartialBackup(t *testing.T) {
	for _, kind := range []string{state.KindQuick, state.KindRegular} {
		cfg, st := emptyManagers()
		whole, partial := ofEpoch(5*time.Hour, "", ""), ofEpoch(time.Hour, "", "")
		partial.Kind, partial.Only = kind, []string{"application.shop"}
		keep(st, partial, whole)
		for _, restore := range []string{"", "latest"} {
			p := restoring(t, cfg, st, restore, "")
			if p.Recovery == nil || p.Recovery.Backup != whole.ID || !warns(p, diag.OlderHoldsData, "-restore="+partial.ID+" -only=application.shop") {
				t.Errorf("%s, -restore=%s: %s; %s", kind, restore, p.Summary, unmetText(p))
			}
		}
		if p := restoring(t, cfg, st, partial.ID, ""); len(p.Steps) > 0 || !says(p, diag.BackupPartial, "application.shop only") {
			t.Errorf("%s, by its ID: %s; %s", kind, p.Summary, unmetText(p))
		}
	}
}

func TestLatestIsAPartialBackupOnlyIfItHoldsAllThatIsAskedFor(t *testing.T) {
	whole, quick := heldData(5*time.Hour), ofShop(heldData(time.Hour), state.KindQuick)
	for _, c := range []struct{ only, want []string }{
		{[]string{"volume.pgdata"}, []string{quick.ID}},
		{[]string{"directory.traefik"}, []string{whole.ID}},
		{[]string{"volume.pgdata", "directory.traefik"}, []string{whole.ID, whole.ID}},
		{[]string{"volume.pgdata", "directory.*"}, []string{whole.ID, whole.ID}},
	} {
		g := heldCase("partial", "", c.only, nil)
		keep(g.state, quick, whole)
		p, err := plan.Build(given(t, g))
		if err != nil {
			t.Fatal(err)
		}
		if got := restoredFrom(p); !slices.Equal(got, c.want) || warns(p, diag.OlderHoldsData, "") {
			t.Errorf("%v comes from %v, want %v; %s %+v", c.only, got, c.want, unmetText(p), p.Hazards)
		}
	}
}

func TestARefillTakesEverySourceFromItsNewestBackup(t *testing.T) {
	var whole, quick state.Backup
	p := protected(t, replacedWorker(func(st *state.State) {
		whole, quick = withFound(st, time.Hour, "volume.pg w1", "volume.blog w1"), ofShop(withFound(st, time.Minute, "volume.pg w1"), state.KindQuick)
		keep(st, quick, whole)
	}), "")
	if got := restoredFrom(p); !slices.Equal(got, []string{quick.ID, whole.ID}) {
		t.Errorf("the data come from %v: %s", got, p.Summary)
	}
}
