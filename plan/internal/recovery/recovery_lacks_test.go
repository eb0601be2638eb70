package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func TestARecoveryNamesAllLacks(t *testing.T) {
	const notified = plantest.NightlyOnW1 + "  notify { urls = [env(\"ALERT_URL\")] }\n  swarm {"
	build := func(isAutolocked bool, here plan.Here) *document.Plan {
		st := plantest.Observed(3)
		b := plantest.WithFound(st, 5*time.Hour)
		b.Raft, b.Autolocked = *plantest.Log("m2", 7, 940), isAutolocked
		plantest.Lost(st)
		for _, m := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, m)
		}
		st.Repositories[0].Backups = []state.Backup{b}
		cfg := plantest.LoadText(t, strings.Replace(plantest.Ruled(3, plantest.AllRungs, ""), "  swarm {", notified, 1))
		cfg.Cluster.UnlockKey = schema.UnknownSecret()
		here.Known, here.Unset = true, []string{"ALERT_URL"}
		return plantest.PlanOf(t, plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, Here: here})
	}
	names := func(p *document.Plan, code, text string) {
		t.Helper()
		if u := plantest.UnmetWith(p, code); u == nil || !strings.Contains(u.Reason, text) {
			t.Errorf("no %s with %q: %+v", code, text, p.Unmet)
		}
	}

	p := build(true, plan.Here{CannotDecrypt: map[string]string{"local": "identity file /key can't be read"}})
	if len(p.Steps) > 0 {
		t.Errorf("a refused recovery has steps: %s", p.Summary)
	}
	names(p, diag.BackupUnfit, "/key")
	names(p, diag.NoUnlockKey, "unlock_key")
	names(p, diag.ScheduleUnplaced, "ALERT_URL")

	if p = build(false, plan.Here{}); p.Recovery == nil {
		t.Errorf("a schedule's variable holds the recovery up: %s", p.Summary)
	}
	names(p, diag.ScheduleUnplaced, "ALERT_URL")
}

func TestARecoveryLeavesTheHostsLogAlone(t *testing.T) {
	restored := func(only ...string) (ids []string) {
		g := plantest.AllWiped("", "", "directory./var/log m1", "directory./var/log/blog m1")
		if len(only) > 0 {
			g.Restore, g.Only = "latest", only
		}
		p := plantest.Protected(t, g, "")
		for _, s := range p.Steps {
			if s.Await != nil && len(s.Await.Lacks) > 0 {
				t.Errorf("the recovery would fail: %q", s.Await.Lacks)
			}
			if s.Kind == document.RestoreVolume {
				ids = append(ids, s.DataRestore.Path)
			}
		}
		return ids
	}
	if got := restored(); !slices.Equal(got, []string{"/var/log/blog"}) {
		t.Errorf("a recovery restores %q", got)
	}
	if got := restored(plan.PartSwarm, "directory./var/log", "directory./var/log/blog"); len(got) != 2 {
		t.Errorf("by name it restores %q", got)
	}
}

// An older backup has /var/log/blog only within /var/log.
func TestARecoveryDropsNoDataBelowTheHostsLog(t *testing.T) {
	in := plantest.Given(t, plantest.AllWiped("", "", "directory./var/log m1"))
	blog := state.Application{Name: "blog", Mode: state.ModeReplicated, Replicas: 1, Mounts: []state.DataMount{{Type: state.MountBind, Source: "/var/log/blog"}}}
	for i := range in.State.Repositories[0].Backups {
		in.State.Repositories[0].Backups[i].Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{blog}}}
	}
	if p := plantest.PlanOf(t, in); !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume }) {
		t.Errorf("/var/log is left out: %s", p.Summary)
	}
}

// A recovery restores only into an empty place, so the forecast promises the backup's data only there.
func TestTheForecastOfAPlaceThatMayHoldData(t *testing.T) {
	db := plantest.DbService("node.hostname==w1")
	db.Tasks = []state.PlannedTask{{Slot: 1, NodeID: plantest.IDOf("w1"), Running: true}}
	for _, isThere := range []bool{false, true} {
		in := plantest.Given(t, plantest.AllWiped("", "", "volume.pg w1"))
		for i := range in.State.Repositories[0].Backups {
			in.State.Repositories[0].Backups[i].Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{db},
				Nodes: map[string]state.StoreNode{plantest.IDOf("m2"): {Hostname: "m2"}}}} // so w1 joins as a new node
		}
		storage := &state.Storage{}
		if isThere {
			storage.Volumes = []state.LocalVolume{{Name: "pg"}}
		}
		in.State.Host("w1").Storage = storage
		list := plantest.PlanOf(t, in).Applications
		if len(list) != 1 || strings.Contains(list[0].Text, "If volume.pg already holds data") != isThere {
			t.Errorf("the volume is there: %t; the forecast is %+v", isThere, list)
		}
	}
}

// A recovery starts a service on the node that gets the volume which was in use, wherever older copies go.
func TestACopyThatWasLeftBehindRaisesNoAlarm(t *testing.T) {
	db := plantest.DbService()
	db.Tasks = []state.PlannedTask{{Slot: 1, NodeID: plantest.IDOf("m3"), Running: true}}
	in := plantest.Given(t, plantest.AllWiped("", "", "volume.pg m3", "volume.pg@m1 m1"))
	in.State.Repositories[0].Backups[0].Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{db}}}
	for _, name := range []string{"m1", "m2", "m3"} {
		in.State.Host(name).Storage = &state.Storage{}
	}
	if list := plantest.PlanOf(t, in).Applications; len(list) != 1 || list[0].Outcome == document.WithoutData || !slices.Equal(list[0].After, []string{"m3"}) {
		t.Errorf("want db on m3, with its data; the forecast is %+v", list)
	}
}
