package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

const ordersBlock = "  database \"orders\" {\n    service = \"shop_db\"\n    kind = \"postgresql\"\n  }\n"

// holdOrders adds the dump of a service that kept its data in the volume shop_1 on w1.
func holdOrders(st *state.State, b *state.Backup) {
	d := state.BackupData{Kind: "database", Name: "orders", Node: "w1", NodeID: plantest.IDOf("w1"), Machine: state.MachineMark(st.Host("w1").MachineID), Files: 2, Object: "database-orders.tar",
		Dump: &state.Dump{Service: "shop_db", Kind: state.PostgreSQL, Mounts: []state.DataMount{{Type: state.MountVolume, Source: "shop_1"}}}}
	b.Data, b.Stored = append(b.Data, d), append(b.Stored, state.StoredObject{Name: d.Object})
}

func TestADumpComesBackWithItsService(t *testing.T) {
	const fed = "quiesce, image, create, database.orders on m1, resume, await-services"
	for name, c := range map[string]struct {
		only, exclude string
		edit          func(*state.State, *state.Backup)
		want, says    string
	}{
		"its volume is left out": {only: "stack.shop", exclude: "volume.shop_1", says: "would start without volume.shop_1"},
		"it is named in place of the volume": {only: "stack.shop,database.orders", exclude: "volume.shop_1",
			want: strings.Replace(fed, "on m1", "on m1 replacing", 1)},
		"its volume is there": {only: "stack.shop", want: "image, create at home, await-services", says: "database.orders is not restored",
			edit: func(st *state.State, _ *state.Backup) {
				st.Host("w1").Storage.Volumes = []state.LocalVolume{{Name: "shop_1"}}
			}},
		"the server's own files come back": {only: "stack.shop", want: "image, volume.shop_1 on w1, create at home, await-services",
			edit: func(_ *state.State, b *state.Backup) {
				b.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: state.ByBaseBackup}}
			}},
		"the server's files have corrupt pages": {only: "stack.shop", want: "image, volume.shop_1 on w1, create at home, await-services",
			edit: func(_ *state.State, b *state.Backup) {
				markCorrupt(b)
				b.Data[0].Databases[0].Name = "shop_db"
			}},
		"the server ran away from its files": {only: "stack.shop", want: "image, volume.shop_1 on w1, create at home, await-services",
			edit: func(_ *state.State, b *state.Backup) {
				away := b.Data[0]
				away.Name, away.Node, away.NodeID, away.IsLeftBehind = "shop_1@m2", "m2", plantest.IDOf("m2"), true
				away.Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: state.ByBaseBackup}}
				b.Data[0].AwayOn = "m2"
				b.Data = append(b.Data, away)
			}},
		"its files were read while it ran": {only: "stack.shop", want: "quiesce, image, volume.shop_1 on w1, create at home, database.orders on m1, resume, await-services",
			edit: func(_ *state.State, b *state.Backup) {
				b.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: state.ByReading}}
			}},
		"its volume is on another node": {only: "stack.shop", says: "not known whether shop_db will find its data",
			edit: func(st *state.State, _ *state.Backup) {
				st.Host("m2").Storage.Volumes = []state.LocalVolume{{Name: "shop_1"}}
			}},
		"the backup was made without it": {only: "stack.shop", says: "database.orders is not in backup",
			edit: func(_ *state.State, b *state.Backup) { b.Source("database.orders").Missing = true }},
		"alone, without its service": {only: "database.orders", says: "no service shop_db"},
	} {
		t.Run(name, func(t *testing.T) {
			p := lostShopWith(t, ordersBlock, "shop:1", strings.Split(c.only, ","), strings.Fields(c.exclude), func(st *state.State, b *state.Backup) {
				if holdOrders(st, b); c.edit != nil {
					c.edit(st, b)
				}
			})
			if have := strings.ReplaceAll(plantest.Brought(p), string(document.CreateObjects), "create"); have != c.want {
				t.Errorf("have %s\nwant %s\n%s", have, c.want, plantest.InLines(p))
			}
			isSaid := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return strings.Contains(h.Text, c.says) }) ||
				slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return strings.Contains(u.Reason, c.says) })
			if c.says != "" && !isSaid {
				t.Errorf("the plan does not say %q: %+v %+v", c.says, p.Hazards, p.Unmet)
			}
		})
	}
}

// A recovery that nobody has asked to replace data feeds no server that may still have its own. It fails if that
// is not sure.
func TestARecoveryFeedsOnlyAServerWithoutData(t *testing.T) {
	volume := []state.LocalVolume{{Name: "shop_1"}}
	for name, c := range map[string]struct {
		edit           func(*state.State, *state.BackupData)
		isFed, isLacks bool
	}{
		"its volume is gone":         {edit: func(*state.State, *state.BackupData) {}, isFed: true},
		"its volume is there":        {edit: func(st *state.State, _ *state.BackupData) { st.Host("w1").Storage.Volumes = volume }},
		"it has moved":               {edit: func(st *state.State, _ *state.BackupData) { st.Host("m1").Storage = &state.Storage{Volumes: volume} }, isLacks: true},
		"its container has the data": {isLacks: true, edit: func(_ *state.State, d *state.BackupData) { d.Dump.Mounts = nil }},
		"a new machine has made an empty volume": {isLacks: true, edit: func(st *state.State, d *state.BackupData) {
			st.Host("w1").Storage.Volumes, d.Machine = volume, "lost"
		}},
	} {
		g := plantest.Of("dump", "", func(st *state.State) {
			b := plantest.WithFound(st, time.Hour)
			holdOrders(st, &b)
			b.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{{Name: "shop_db", Stack: "shop"}, {Name: "shop_app", Stack: "shop"}, {Name: "blog"}}}}
			plantest.Lost(st)
			for _, name := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, name)
			}
			st.Host("w1").Storage = new(state.Storage)
			c.edit(st, &b.Data[0])
			plantest.Keep(st, b)
		}).With(plantest.Ruled(3, plantest.AllRungs, ""))
		p := plantest.Protected(t, g, ordersBlock)
		at := slices.IndexFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume })
		lacks := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Await != nil && len(s.Await.Lacks) > 0 })
		if len(p.Steps) == 0 || at >= 0 != c.isFed || lacks != c.isLacks {
			t.Fatalf("%s:\n%s", name, plantest.InLines(p))
		}
		if at >= 0 && !slices.Equal(p.Steps[at].DataRestore.Services, []string{"shop_app"}) {
			t.Errorf("%v wait for the dump", p.Steps[at].DataRestore.Services)
		}
	}
}

func TestARefillFeedsOnlyAServerThatIsDown(t *testing.T) {
	const fed = "quiesce m1, join w1, remove-node w1, restore-volume m1, resume m1, await-services m1"
	for name, c := range map[string]struct {
		runsOn, want  string
		isInterrupted bool
	}{
		"down":           {want: fed},
		"interrupted":    {want: fed, isInterrupted: true},
		"runs elsewhere": {runsOn: "m2", want: "join w1, remove-node w1, await-services m1"},
	} {
		p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
			b := plantest.WithFound(st, time.Hour)
			holdOrders(st, &b)
			plantest.Keep(st, b)
			db, app := plantest.DbService(), plantest.RunningOn("shop_app", "m1")
			db.Name, db.Stack, app.Stack = "shop_db", "shop", "shop"
			if c.runsOn != "" {
				db.Tasks[0].NodeID, db.Tasks[0].Running = plantest.IDOf(c.runsOn), true
			}
			if st.Swarm.Applications = []state.Application{app, db}; c.isInterrupted {
				st.Swarm.Restores = []state.RestoreRecord{{ID: plantest.EpochA, Backup: b.ID, Repository: "local", Sources: []string{"database.orders"}}}
			}
		}), ordersBlock)
		if plantest.StepsOf(p) != c.want {
			t.Fatalf("%s: %s\n%s", name, plantest.StepsOf(p), plantest.InLines(p))
		}
		wait := p.Steps[len(p.Steps)-1].Await
		if isFed := c.want == fed; slices.Equal(wait.Services, []string{"shop_app", "shop_db"}) != isFed || len(wait.Lacks) == 0 != isFed {
			t.Errorf("%s: waits for %+v", name, wait)
		}
	}
}

func TestTheNewerOfADumpAndItsServersFilesWins(t *testing.T) {
	for name, c := range map[string]struct {
		method                  string
		isDumpNewer, isRecovery bool
	}{
		"a recovery with a newer dump": {state.ByBaseBackup, true, true},
		"a recovery with newer files":  {state.ByBaseBackup, false, true},
		"a refill with a newer dump":   {state.ByBaseBackup, true, false},
		"a refill with newer files":    {"", false, false},
	} {
		p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
			night, hourly := plantest.WithFound(st, 5*time.Hour, "volume.shop_1 w1"), ofShop(plantest.WithFound(st, time.Hour, "volume.shop_1 w1"), state.KindRegular)
			night.Data[0].Application = "shop"
			if c.method != "" {
				night.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: c.method}}
			}
			hourly.Data[0] = night.Data[0]
			if holdOrders(st, &night); c.isDumpNewer {
				hourly.Data = nil
				holdOrders(st, &hourly)
			}
			db := plantest.DbService()
			db.Name, db.Stack, db.Mounts[0].Source = "shop_db", "shop", "shop_1"
			if st.Swarm.Applications = []state.Application{db}; c.isRecovery {
				night.Opening = &state.Opening{Store: &state.Store{Applications: st.Swarm.Applications}}
				specs := []state.Spec{plantest.HeldObject("service", "v1", "shop_db", "mode=replicated")}
				st.Parts = []state.Parts{{Repository: "local", Backup: hourly.ID, Held: specs, Live: specs}}
				plantest.Lost(st)
				for _, name := range []string{"m1", "m2", "m3"} {
					plantest.Wiped(st, name)
				}
			}
			plantest.Keep(st, hourly, night)
		}), ordersBlock)
		want := []string{plantest.HeldData(time.Hour).ID}
		if c.isDumpNewer {
			want = slices.Insert(want, 0, plantest.HeldData(5*time.Hour).ID)
		}
		if have := restoredFrom(p); !slices.Equal(have, want) {
			t.Errorf("%s: restores from %v, want %v\n%s", name, have, want, plantest.InLines(p))
		}
	}
}
