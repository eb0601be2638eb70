package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func markDamaged(b *state.Backup) { b.AddDamage(state.Damage{Sources: []string{b.Data[0].ID()}}) }

func markCorrupt(b *state.Backup) {
	pages := &state.PageCheck{CorruptFiles: []state.CorruptFile{{Path: "base/5/16384"}}}
	b.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "db", Method: state.ByBaseBackup, Pages: pages}}
}

func TestARecoveryTakesTheNewestCopyThatCanStart(t *testing.T) {
	method := func(method string) func(*state.Backup) {
		return func(b *state.Backup) {
			b.Data[0].Disturbed, b.Data[0].Databases = true, []state.Database{{Kind: "redis", Name: "db", Method: method}}
		}
	}
	orders, coupons := state.NewTable("shop.orders", 60), state.NewTable("shop.coupons", 2000)
	for name, c := range map[string]struct {
		spoil   func(*state.Backup)
		isOlder bool
		says    string
	}{
		"a dropped table": {func(b *state.Backup) {
			b.Data[0].Suspect, b.Data[0].LostSince = "has lost a table", plantest.HeldData(25*time.Hour).ID
			b.Data[0].Contents = []state.Contents{state.NewContents("mysql", "db", []state.Table{orders}).Public()}
		}, false, "Rows are missing from shop.coupons."},
		"fewer bytes":     {func(b *state.Backup) { b.Data[0].ShrunkFrom = 1 << 40 }, false, "has shrunk"},
		"an old snapshot": {method(state.ByOldSnapshot), false, "no new snapshot"},
		"corrupt pages":   {markCorrupt, false, "corrupt pages in PostgreSQL of db (file base/5/16384)"},
		"torn":            {method(state.ByReading), true, "no consistent copy"},
		"crashing":        {func(b *state.Backup) { b.Data[0].Suspect, b.Data[0].Crashing = "can't start", []string{"db"} }, true, "can't start"},
		"damaged":         {markDamaged, true, "is damaged"},
	} {
		var used, offered state.Backup
		p := plantest.Protected(t, plantest.Of("grades", "", func(st *state.State) {
			used, offered = plantest.WithFound(st, 5*time.Hour, "volume.pg w1"), plantest.WithFound(st, 25*time.Hour, "volume.pg w1")
			offered.Data[0].Contents = []state.Contents{state.NewContents("mysql", "db", []state.Table{orders, coupons})}
			c.spoil(&used)
			plantest.Lost(st)
			for _, node := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, node)
			}
			plantest.Keep(st, used, offered)
		}).With(plantest.Ruled(3, plantest.AllRungs, "")), "")
		if c.isOlder {
			used, offered = offered, used
		}
		h := lists.Find(p.Hazards, func(h document.Hazard) bool {
			return h.Task.Commands == "requeen apply -restore="+offered.ID+" -only=volume.pg"
		})
		isExplained := strings.Contains(h.Text, c.says) && strings.Contains(h.Text+h.Remedy, "misses 20 h of later changes")
		if !slices.Equal(restoredFrom(p), []string{used.ID}) || !isExplained || (h.Code == diag.OlderCopyUsed) != c.isOlder {
			t.Errorf("%s: the data are from %v; %+v", name, restoredFrom(p), p.Hazards)
		}
	}
}

func TestARecoveryFailsForATornStoreInASharedDirectory(t *testing.T) {
	var torn, older state.Backup
	p := plantest.Protected(t, plantest.Of("grades", "", func(st *state.State) {
		torn, older = plantest.WithFound(st, 5*time.Hour, "directory./srv/apps w1"), plantest.WithFound(st, 25*time.Hour, "directory./srv/apps w1")
		d := &torn.Data[0]
		d.OtherApplications, d.Disturbed, d.Databases = []string{"wiki"}, true, []state.Database{{Kind: state.SQLite, Name: "wiki", Method: state.ByReading}}
		plantest.Lost(st)
		for _, node := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, node)
		}
		plantest.Keep(st, torn, older)
	}).With(plantest.Ruled(3, plantest.AllRungs, "")), "")
	tasks := document.Tasks(p.Hazards, document.TaskMissing)
	if !slices.Equal(restoredFrom(p), []string{torn.ID}) || len(tasks) != 1 || !strings.Contains(tasks[0].Task.Commands, older.ID) {
		t.Errorf("the data are from %v; %+v", restoredFrom(p), p.Hazards)
	}
}

func TestARestoreOfPartsSkipsASuspectOrDamagedCopy(t *testing.T) {
	for _, spoil := range []func(*state.Backup){markDamaged, markCorrupt, func(b *state.Backup) { b.Data[0].ShrunkFrom = 1 << 40 }} {
		for _, part := range []string{"volume.pgdata", "volume.*"} {
			in, older := plantest.Given(t, plantest.HeldCase("grades", "", []string{part}, func(_ *state.State, b *state.Backup) { spoil(b) })), plantest.HeldData(25*time.Hour)
			in.State.Repositories[0].Backups = append(in.State.Repositories[0].Backups, older)
			p, err := plan.Build(in)
			if err != nil || !slices.Equal(restoredFrom(p), []string{older.ID}) || !plantest.Warns(p, diag.DataReplaced, "misses 20 h of later changes") {
				t.Errorf("%s: %v, %+v", part, err, p)
			}
		}
	}
}

func TestAnInterruptedRestoreKeepsItsChoiceOfCopies(t *testing.T) {
	newest, older := plantest.HeldData(5*time.Hour), plantest.HeldData(25*time.Hour)
	for want, borrowed := range map[string]map[string]string{newest.ID: nil, older.ID: {"volume.pgdata": older.ID}} {
		in := plantest.Given(t, plantest.HeldCase("grades", "", nil, func(st *state.State, b *state.Backup) {
			b.Data[0].Replaces = "volume.pgdata"
			st.Swarm.Restores = []state.RestoreRecord{{ID: "r1", Backup: b.ID, Sources: []string{"volume.pgdata"}, Borrowed: borrowed}}
		}))
		in.Restore, in.State.Repositories[0].Backups = "", append(in.State.Repositories[0].Backups, older)
		if p, err := plan.Build(in); err != nil || !slices.Equal(restoredFrom(p), []string{want}) {
			t.Errorf("want %s: %v, %+v", want, err, p)
		}
	}
}

func TestAGoodDumpBesideTornFilesIsNotLost(t *testing.T) {
	var torn, older state.Backup
	g := plantest.Of("grades", "", func(st *state.State) {
		torn, older = plantest.WithFound(st, 5*time.Hour, "volume.pg w1"), plantest.WithFound(st, 25*time.Hour, "volume.pg w1")
		torn.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: state.ByReading}}
		older.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: state.ByPause}}
		holdOrders(st, &torn)
		plantest.Lost(st)
		for _, node := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, node)
		}
		plantest.Keep(st, torn, older)
	}).With(plantest.Ruled(3, plantest.AllRungs, ""))
	g.Restore = "latest"
	p := plantest.Protected(t, g, ordersBlock)
	if have := restoredFrom(p); !slices.Equal(have, []string{older.ID, torn.ID}) {
		t.Errorf("restores from %v\n%s", have, plantest.InLines(p))
	}
}

func TestADeletedStackGetsNoSuspectCopy(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("grades", "", []string{"stack.db"}, func(st *state.State, b *state.Backup) {
		st.Host("w1").Volumes[0].Looked, st.Swarm.Services, b.Data[0].ShrunkFrom = state.Absent, nil, 1<<40
	}))
	r, older := &in.State.Repositories[0], plantest.HeldData(25*time.Hour)
	r.Backups = append(r.Backups, older)
	in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: []state.Spec{postgres()}, Live: plantest.AlsoNode(nil)}}
	if p, err := plan.Build(in); err != nil || !slices.Equal(restoredFrom(p), []string{older.ID}) || !plantest.Warns(p, diag.OlderCopyUsed, "misses 20 h") {
		t.Errorf("%v, %+v", err, p)
	}
}

func TestFilesWithoutTheirImageNameTheRollback(t *testing.T) {
	for image, isNamed := range map[string]bool{"postgres:15.1": false, "postgres:17": true} {
		var newest, older state.Backup
		p := plantest.Protected(t, plantest.Of("grades", "", func(st *state.State) {
			newest, older = plantest.WithFound(st, 5*time.Hour, "volume.pg w1"), plantest.WithFound(st, 25*time.Hour, "volume.pg w1")
			newest.Data[0].Suspect, newest.Data[0].Crashing = "can't start", []string{"pgtag"}
			older.Data[0].Application, older.Data[0].Databases = "shop", []state.Database{{Kind: state.PostgreSQL, Name: "pgtag", Method: state.ByBaseBackup}}
			newest.TaskImages, older.TaskImages = []state.TaskImage{{Service: "pgtag", Reference: image}}, []state.TaskImage{{Service: "pgtag", Reference: "postgres:15"}}
			plantest.Lost(st)
			for _, node := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, node)
			}
			plantest.Keep(st, newest, older)
		}).With(plantest.Ruled(3, plantest.AllRungs, "")), "")
		namesRollback := func(h document.Hazard) bool {
			return h.Task.Commands == "requeen apply -restore="+older.ID+" -only=application.shop"
		}
		if slices.ContainsFunc(p.Hazards, namesRollback) != isNamed {
			t.Errorf("%s: %+v", image, p.Hazards)
		}
	}
}

func TestAReplacementGetsTheCorruptCopyOfDataThatHadMovedToItsPredecessor(t *testing.T) {
	for _, hasShrunk := range []bool{false, true} {
		var clean, corrupt state.Backup
		p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
			clean, corrupt = plantest.WithFound(st, 25*time.Hour, "volume.pg w1"), plantest.WithFound(st, time.Hour, "volume.pg w1")
			clean.Data[0].Machine = "former"
			if markCorrupt(&corrupt); hasShrunk { // the service may have run there without its data
				corrupt.Data[0].ShrunkFrom = 1 << 40
			}
			plantest.Keep(st, corrupt, clean)
		}), "")
		want := corrupt.ID
		if hasShrunk {
			want = clean.ID
		}
		if !slices.Equal(restoredFrom(p), []string{want}) {
			t.Errorf("shrunk: %t; the data are from %v, want %s", hasShrunk, restoredFrom(p), want)
		}
	}
}

func TestOnlyARecoveryTakesACorruptCopyFromABackupWithASuspectSwarm(t *testing.T) {
	spoil := func(b *state.Backup) {
		markCorrupt(b)
		b.Suspect = []string{emptied}
	}
	for _, isSwarmLost := range []bool{false, true} {
		if p, _, newer := planAfterLoss(t, isSwarmLost, spoil); !slices.Contains(sourcesFrom(p, newer.ID), "pg") {
			t.Errorf("the swarm is lost: %t; the data are from %v", isSwarmLost, restoredFrom(p))
		}
	}
	in, newer := plantest.Given(t, plantest.HeldCase("grades", "", []string{"volume.*"}, nil)), plantest.HeldData(time.Minute)
	r := &in.State.Repositories[0]
	clean := r.Backups[0].ID
	spoil(&newer)
	r.Backups = append([]state.Backup{newer}, r.Backups...)
	if p, err := plan.Build(in); err != nil || !slices.Equal(restoredFrom(p), []string{clean}) {
		t.Errorf("a restore of parts: %v, %+v", err, p)
	}
}

func TestNoOlderDumpIsLoadedOverTheLaterFilesOfACorruptServer(t *testing.T) {
	var older, newer state.Backup
	g := plantest.Of("grades", "", func(st *state.State) {
		older, newer = plantest.WithFound(st, 25*time.Hour, "volume.pg w1"), plantest.WithFound(st, 5*time.Hour, "volume.pg w1")
		markCorrupt(&older)
		older.Data[0].Databases[0].Name, newer.Suspect = "shop_db", []string{emptied}
		holdOrders(st, &older)
		plantest.Lost(st)
		for _, node := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, node)
		}
		plantest.Keep(st, newer, older)
	}).With(plantest.Ruled(3, plantest.AllRungs, ""))
	g.Restore = "latest"
	if p := plantest.Protected(t, g, ordersBlock); !slices.Equal(restoredFrom(p), []string{newer.ID}) {
		t.Errorf("restores from %v\n%s", restoredFrom(p), plantest.InLines(p))
	}
}
