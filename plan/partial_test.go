package plan_test

import (
	"cmp"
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
			if p.Recovery == nil || p.Recovery.Backup != whole.ID {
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
		passesOver := len(c.only) > 1
		if got := restoredFrom(p); !slices.Equal(got, c.want) || warns(p, diag.OlderHoldsData, "") != passesOver {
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

func TestARefillTakesASourceThatOnlyAPartialBackupHas(t *testing.T) {
	var whole, hourly state.Backup
	p := protected(t, replacedWorker(func(st *state.State) {
		whole, hourly = withFound(st, time.Hour, "volume.blog w1"), ofShop(withFound(st, time.Minute, "volume.pg w1"), state.KindRegular)
		keep(st, hourly, whole)
	}), "")
	if got := restoredFrom(p); !slices.Equal(got, []string{whole.ID, hourly.ID}) {
		t.Errorf("the data come from %v: %s", got, p.Summary)
	}
}

// planLostService plans a restore into a swarm that has lost the service shop and its volume. The newest backup is a
// quick one of an application, and is what an empty restore stands for.
func planLostService(t *testing.T, application, restore, only string) (p *plan.Plan, quick state.Backup) {
	t.Helper()
	in := given(t, heldCase("partial", "", []string{only}, nil))
	st := in.State
	for i := range st.Hosts {
		st.Hosts[i].Storage = &state.Storage{}
	}
	whole := withFound(st, 5*time.Hour, "volume.shop w1", "volume.blog w1")
	quick = withFound(st, time.Hour, "volume."+application+" w1")
	quick.Kind, quick.Only, quick.Data[0].Application = state.KindQuick, []string{"application." + application}, application
	keep(st, quick, whole)
	shop := heldObject("service", "v1", "shop", "image=shop:1", "replicas=1", "mode=replicated")
	shop.Volumes = []string{"shop"}
	for _, id := range []string{quick.ID, whole.ID} {
		st.Parts = append(st.Parts, state.Parts{Repository: st.Repositories[0].Name, Backup: id, Held: []state.Spec{shop}, Live: nodeSpecs(st.Swarm.Nodes)})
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
		if p, _ := planLostService(t, "blog", "", only); len(p.Steps) > 0 || !says(p, diag.BackupPartial, "application.blog only") {
			t.Errorf("-only=%s: %s; %s", only, p.Summary, unmetText(p))
		}
	}
	if p, quick := planLostService(t, "shop", "", "service.shop"); !slices.Equal(restoredFrom(p), []string{quick.ID}) {
		t.Errorf("its own service: %s; %s", p.Summary, unmetText(p))
	}
}

func TestARestoreNamesTheNewerDataThatItPassesOver(t *testing.T) {
	for _, only := range []string{"service.shop", "missing"} {
		if p, quick := planLostService(t, "shop", "latest", only); !warns(p, diag.OlderHoldsData, "-restore="+quick.ID+" -only=application.shop") {
			t.Errorf("-only=%s: %s; %+v", only, p.Summary, p.Hazards)
		}
	}
	if p, quick := planLostService(t, "blog", "latest", "service.shop"); len(p.Steps) == 0 || warns(p, diag.OlderHoldsData, quick.ID) {
		t.Errorf("the backup of another application: %s; %+v", p.Summary, p.Hazards)
	}
}

func TestANewClusterTakesTheNewerDataOfAWipedHost(t *testing.T) {
	var quick state.Backup
	p := protected(t, edited(alone("force", "", lose).with(ruled(3, allRungs+"  assume_dead = [\"m2\", \"m3\"]\n", "")), func(st *state.State) {
		wipedHost(st, "w1")
		st.Host("m1").SwarmDir.Store = &state.Store{Applications: []state.Application{dbService()}}
		quick = ofShop(withFound(st, time.Minute, "volume.pg w1"), state.KindQuick)
		quick.Data[0].Application = "shop"
		keep(st, quick, withFound(st, time.Hour, "volume.pg w1"))
	}), "")
	if !slices.Equal(restoredFrom(p), []string{quick.ID}) || !warns(p, diag.NewerBackupUsed, quick.ID) {
		t.Errorf("%s; %+v", stepsOf(p), p.Hazards)
	}
}
