package restore_test

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// ofShop makes a backup one of the application shop, which has the first source.
func ofShop(b state.Backup, kind string) state.Backup {
	b.Kind, b.Only, b.Data = kind, []string{"application.shop"}, b.Data[:1]
	return b
}

// restoredFrom returns the IDs of the backups from which a plan restores data.
func restoredFrom(p *document.Plan) (ids []string) {
	for _, s := range p.Steps {
		if s.Kind == document.RestoreVolume {
			ids = append(ids, s.DataRestore.Backup)
		}
	}
	return ids
}

func TestNoSwarmIsRecoveredFromAPartialBackup(t *testing.T) {
	for _, kind := range []string{state.KindQuick, state.KindRegular} {
		cfg, st := plantest.EmptyManagers()
		whole, partial := plantest.OfEpoch(5*time.Hour, "", ""), plantest.OfEpoch(time.Hour, "", "")
		partial.Kind, partial.Only = kind, []string{"application.shop"}
		plantest.Keep(st, partial, whole)
		for _, restore := range []string{"", "latest"} {
			p := plantest.Restoring(t, cfg, st, restore, "")
			if p.Recovery == nil || p.Recovery.Backup != whole.ID {
				t.Errorf("%s, -restore=%s: %s; %s", kind, restore, p.Summary, plantest.UnmetText(p))
			}
		}
		if p := plantest.Restoring(t, cfg, st, partial.ID, ""); len(p.Steps) > 0 || !plantest.Says(p, diag.BackupPartial, "only the data of application.shop") {
			t.Errorf("%s, by its ID: %s; %s", kind, p.Summary, plantest.UnmetText(p))
		}
	}
}

func TestLatestIsAPartialBackupOnlyIfItHoldsAllThatIsAskedFor(t *testing.T) {
	whole, quick := plantest.HeldData(5*time.Hour), ofShop(plantest.HeldData(time.Hour), state.KindQuick)
	for _, c := range []struct{ only, want []string }{
		{[]string{"volume.pgdata"}, []string{quick.ID}},
		{[]string{"directory.traefik"}, []string{whole.ID}},
		{[]string{"volume.pgdata", "directory.traefik"}, []string{whole.ID, whole.ID}},
		{[]string{"volume.pgdata", "directory.*"}, []string{whole.ID, whole.ID}},
	} {
		g := plantest.HeldCase("partial", "", c.only, nil)
		plantest.Keep(g.State, quick, whole)
		p, err := plan.Build(plantest.Given(t, g))
		if err != nil {
			t.Fatal(err)
		}
		passesOver := len(c.only) > 1
		if got := restoredFrom(p); !slices.Equal(got, c.want) || plantest.Warns(p, diag.OlderHoldsData, "") != passesOver {
			t.Errorf("%v comes from %v, want %v; %s %+v", c.only, got, c.want, plantest.UnmetText(p), p.Hazards)
		}
	}
}

func TestARefillTakesEverySourceFromItsNewestBackup(t *testing.T) {
	var whole, quick state.Backup
	p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
		whole, quick = plantest.WithFound(st, time.Hour, "volume.pg w1", "volume.blog w1"), ofShop(plantest.WithFound(st, time.Minute, "volume.pg w1"), state.KindQuick)
		plantest.Keep(st, quick, whole)
	}), "")
	if got := restoredFrom(p); !slices.Equal(got, []string{quick.ID, whole.ID}) {
		t.Errorf("the data come from %v: %s", got, p.Summary)
	}
}

func TestARefillTakesASourceThatOnlyAPartialBackupHas(t *testing.T) {
	var whole, hourly state.Backup
	p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
		whole, hourly = plantest.WithFound(st, time.Hour, "volume.blog w1"), ofShop(plantest.WithFound(st, time.Minute, "volume.pg w1"), state.KindRegular)
		plantest.Keep(st, hourly, whole)
	}), "")
	if got := restoredFrom(p); !slices.Equal(got, []string{whole.ID, hourly.ID}) {
		t.Errorf("the data come from %v: %s", got, p.Summary)
	}
}

// planLostService plans a restore into a swarm that has lost the service shop and its volume. The newest backup is a
// quick one of an application, and is what an empty restore stands for.
func planLostService(t *testing.T, application, restore, only string) (p *document.Plan, quick state.Backup) {
	t.Helper()
	in := plantest.Given(t, plantest.HeldCase("partial", "", []string{only}, nil))
	st := in.State
	for i := range st.Hosts {
		st.Hosts[i].Storage = &state.Storage{}
	}
	whole := plantest.WithFound(st, 5*time.Hour, "volume.shop w1", "volume.blog w1")
	quick = plantest.WithFound(st, time.Hour, "volume."+application+" w1")
	quick.Kind, quick.Only, quick.Data[0].Application = state.KindQuick, []string{"application." + application}, application
	plantest.Keep(st, quick, whole)
	shop := plantest.HeldObject("service", "v1", "shop", "image=shop:1", "replicas=1", "mode=replicated")
	shop.Volumes = []string{"shop"}
	for _, id := range []string{quick.ID, whole.ID} {
		st.Parts = append(st.Parts, state.Parts{Repository: st.Repositories[0].Name, Backup: id, Held: []state.Spec{shop}, Live: plantest.NodeSpecs(st.Swarm.Nodes)})
	}
	in.Restore = cmp.Or(restore, quick.ID)
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p, quick
}

func TestAPartialBackupRestoresNoOtherApplication(t *testing.T) {
	for _, only := range []string{"service.shop", "service.*", "missing", "swarm"} {
		if p, _ := planLostService(t, "blog", "", only); len(p.Steps) > 0 || !plantest.Says(p, diag.BackupPartial, "only the data of application.blog") {
			t.Errorf("-only=%s: %s; %s", only, p.Summary, plantest.UnmetText(p))
		}
	}
	if p, quick := planLostService(t, "shop", "", "service.shop"); !slices.Equal(restoredFrom(p), []string{quick.ID}) {
		t.Errorf("its own service: %s; %s", p.Summary, plantest.UnmetText(p))
	}
}

func TestARestoreNamesTheNewerDataThatItPassesOver(t *testing.T) {
	for only, code := range map[string]string{"service.shop": diag.OlderHoldsData, "missing": diag.OlderCopyUsed} {
		if p, quick := planLostService(t, "shop", "latest", only); !plantest.Warns(p, code, "-restore="+quick.ID+" -only=application.shop") {
			t.Errorf("-only=%s: %s; %+v", only, p.Summary, p.Hazards)
		}
	}
	if p, quick := planLostService(t, "blog", "latest", "service.shop"); len(p.Steps) == 0 || plantest.Warns(p, diag.OlderHoldsData, quick.ID) {
		t.Errorf("the backup of another application: %s; %+v", p.Summary, p.Hazards)
	}
}

func TestANewClusterTakesTheNewerDataOfAWipedHost(t *testing.T) {
	var quick state.Backup
	p := plantest.Protected(t, plantest.Edited(plantest.Alone("force", "", plantest.Lose).With(plantest.Ruled(3, plantest.AllRungs+"  assume_dead = [\"m2\", \"m3\"]\n", "")), func(st *state.State) {
		plantest.WipedHost(st, "w1")
		st.Host("m1").SwarmDir.Store = &state.Store{Applications: []state.Application{plantest.DbService()}}
		quick = ofShop(plantest.WithFound(st, time.Minute, "volume.pg w1"), state.KindQuick)
		quick.Data[0].Application = "shop"
		plantest.Keep(st, quick, plantest.WithFound(st, time.Hour, "volume.pg w1"))
	}), "")
	if !slices.Equal(restoredFrom(p), []string{quick.ID}) || !plantest.Warns(p, diag.NewerBackupUsed, quick.ID) {
		t.Errorf("%s; %+v", plantest.StepsOf(p), p.Hazards)
	}
}
